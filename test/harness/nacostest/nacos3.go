package nacostest

import (
	"cmp"
	"encoding/json"
	"net/http"
	"strings"
)

// Nacos 3 has moved the endpoints that the bridge needs to new paths. Up to 3.1 it still has the v1
// client API; 3.2 has no v1 or v2 API at all.

// is3 reports whether the server is Nacos 3.x.
func (n *Nacos) is3() bool { return n.Version >= "3" }

// config3 is a config as 3.x returns it.
type config3 struct {
	*Config
	NamespaceID string `json:"namespaceId"`
	GroupName   string `json:"groupName"`
	GrayRule    string `json:"grayRule,omitempty"`
}

// toConfig3 returns a config or beta release in the form of 3.x, or the error for nil.
func toConfig3(x *Config) any {
	if x == nil {
		return notFound
	}
	rule, _ := json.Marshal(map[string]string{"type": beta, "expr": x.BetaIPs})
	x.Use, x.BetaIPs = "", ""
	return config3{x, cmp.Or(x.Tenant, "public"), x.Group, string(rule)}
}

// apiError is what a handler returns instead of data.
type apiError struct {
	status, code int
	detail       string
}

var notFound = apiError{http.StatusNotFound, 20004, "not exist"}

// respond writes a response of the v2 or v3 API.
func respond(w http.ResponseWriter, data any) {
	if err, failed := data.(apiError); failed {
		w.WriteHeader(err.status)
		writeJSON(w, map[string]any{"code": err.code, "message": "error", "data": err.detail})
		return
	}
	writeJSON(w, map[string]any{"code": 0, "data": data})
}

func (n *Nacos) route3(mux *http.ServeMux) {
	handle := func(pattern string, f func(*http.Request) any) {
		method, path, _ := strings.Cut(pattern, " ")
		mux.HandleFunc(method+" /nacos/v3/admin"+path, func(w http.ResponseWriter, r *http.Request) { respond(w, f(r)) })
	}
	handle("GET /core/state", func(*http.Request) any { return map[string]string{"version": n.Version, "startup_mode": "standalone"} })
	handle("GET /ns/client/list", func(*http.Request) any { return []string{} })
	handle("GET /ns/service/list", func(r *http.Request) any {
		brief, full := n.services(r.FormValue("namespaceId"))
		if r.FormValue("withInstances") == "true" {
			return page(r, full)
		}
		return page(r, brief)
	})
	handle("GET /ns/service", func(r *http.Request) any {
		s, _ := instanceOf(r)
		names, exists := n.clusters(s)
		if !exists {
			return apiError{http.StatusBadRequest, 21008, "service not found, namespace: " + s.Namespace + ", serviceName: " + s.Group + "@@" + s.Name}
		}
		clusters := map[string]any{}
		for _, name := range names {
			clusters[name] = map[string]any{"healthChecker": tcpChecker, "healthyCheckPort": 80, "useInstancePortForCheck": true}
		}
		return map[string]any{"clusterMap": clusters}
	})
	if n.Version < "3.2" {
		mux.HandleFunc("GET /nacos/v1/cs/configs", n.serveConfig)
		mux.HandleFunc("/nacos/v1/", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGone) })
	}
	c := &n.configs
	handle("GET /core/namespace/list", func(*http.Request) any { return c.listNamespaces() })
	for _, method := range []string{"POST", "PUT", "DELETE"} {
		handle(method+" /core/namespace", func(r *http.Request) any {
			n.PutNamespace(r.FormValue("namespaceId"), Namespace{r.FormValue("namespaceName"), r.FormValue("namespaceDesc")})
			return true
		})
	}
	handle("GET /cs/history/list", func(r *http.Request) any {
		entries := c.historyOf(key3(r))
		for i := range entries {
			entries[i].GrayName = "" // only in the details
		}
		return page(r, entries)
	})
	handle("GET /cs/history", func(r *http.Request) any {
		for _, e := range c.historyOf(key3(r)) {
			if e.ID == r.FormValue("nid") {
				return e
			}
		}
		return notFound
	})
	handle("GET /cs/config/list", func(r *http.Request) any {
		var all []any
		for _, x := range c.list(key3(r).tenant) {
			x.Content = ""
			all = append(all, toConfig3(x))
		}
		return page(r, all)
	})
	handle("GET /cs/config", func(r *http.Request) any { return toConfig3(c.decrypted(c.get(key3(r)))) })
	handle("GET /cs/config/beta", func(r *http.Request) any { return toConfig3(c.decrypted(c.get(key3(r).with(beta)))) })
	handle("POST /cs/config", func(r *http.Request) any {
		if !c.publish(key3(r), r.FormValue, r.FormValue("content"), r.FormValue("configTags"), r.Header.Get("betaIps"), r.Header.Get("casMd5")) {
			return apiError{http.StatusInternalServerError, 20005, "Cas publish fail"}
		}
		return true
	})
	handle("DELETE /cs/config", func(r *http.Request) any { c.remove(key3(r).with(r.FormValue("tag"))); return true })
	handle("DELETE /cs/config/beta", func(r *http.Request) any { c.remove(key3(r).with(beta)); return true })
}

// key3 parses the config key of a 3.x request.
func key3(r *http.Request) configKey {
	tenant := r.FormValue("namespaceId")
	if tenant == "public" {
		tenant = ""
	}
	return configKey{tenant: tenant, group: r.FormValue("groupName"), dataID: r.FormValue("dataId")}
}
