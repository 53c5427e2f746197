package nacostest

import (
	"encoding/json"
	"net/http"
	"strings"
)

// Nacos 3 has moved the endpoints that the bridge needs to new paths, and removed almost all the
// old ones.

// is3 reports whether the server is Nacos 3.x.
func (n *Nacos) is3() bool { return n.Version >= "3" }

// config3 is a config as 3.x returns it.
type config3 struct {
	*Config
	GroupName string `json:"groupName"`
	MD5       string `json:"md5"`
	Content   string `json:"content,omitempty"` // omitted in lists
}

func (n *Nacos) route3(mux *http.ServeMux) {
	handle := func(pattern string, f func(*http.Request) any) {
		method, path, _ := strings.Cut(pattern, " ")
		mux.HandleFunc(method+" /nacos/v3/admin"+path, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			code, data := 0, f(r)
			if err, failed := data.(errorStatus); failed {
				w.WriteHeader(int(err))
				code = 20004
			}
			json.NewEncoder(w).Encode(map[string]any{"code": code, "data": data})
		})
	}
	handle("GET /core/state", func(*http.Request) any { return map[string]string{"version": n.Version, "startup_mode": "standalone"} })
	handle("GET /ns/service/list", func(r *http.Request) any {
		brief, full := n.services(r.FormValue("namespaceId"))
		if r.FormValue("withInstances") == "true" {
			return page(r, full)
		}
		return page(r, brief)
	})
	mux.HandleFunc("/nacos/v1/cs/configs", func(w http.ResponseWriter, r *http.Request) {
		n.handleGrayRead(w, r, configKey{r.FormValue("tenant"), r.FormValue("group"), r.FormValue("dataId")})
	})
	mux.HandleFunc("/nacos/v1/", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGone) })
	c := &n.configs
	handle("GET /core/namespace/list", func(*http.Request) any { return c.namespaces() })
	handle("POST /core/namespace", func(r *http.Request) any { return c.create(r.FormValue("namespaceId")) })
	handle("GET /cs/history/list", func(r *http.Request) any {
		entries := n.grayHistory(key3(r))
		for _, e := range entries {
			delete(e, "grayName")
		}
		return page(r, append(c.history(key3(r)), entries...))
	})
	handle("GET /cs/history", func(r *http.Request) any {
		for _, e := range n.grayHistory(key3(r)) {
			if e["id"] == r.FormValue("nid") {
				return e
			}
		}
		return errorStatus(http.StatusNotFound)
	})
	handle("GET /cs/config/beta", func(r *http.Request) any {
		x, ok := c.gray(key3(r), beta)
		if !ok {
			return errorStatus(http.StatusNotFound)
		}
		rule, _ := json.Marshal(map[string]string{"type": beta, "expr": x.BetaIPs})
		return map[string]string{"content": x.Content, "grayRule": string(rule)}
	})
	handle("DELETE /cs/config/beta", func(r *http.Request) any {
		_, ok := n.handleGrayDelete(key3(r), r)
		return ok
	})
	handle("GET /cs/config/list", func(r *http.Request) any {
		var all []config3
		for _, x := range c.inNamespace(key3(r).tenant) {
			all = append(all, config3{Config: x, GroupName: x.Group, MD5: c.listedSum(x)})
		}
		return page(r, all)
	})
	handle("GET /cs/config", func(r *http.Request) any {
		if x := c.get(key3(r)); x != nil {
			return config3{x, x.Group, sum(x.Content), x.Content}
		}
		return errorStatus(http.StatusNotFound)
	})
	handle("POST /cs/config", func(r *http.Request) any {
		if !c.publish(key3(r), r, r.FormValue("configTags")) {
			return errorStatus(http.StatusInternalServerError)
		}
		return true
	})
	handle("DELETE /cs/config", func(r *http.Request) any {
		if isGray, ok := n.handleGrayDelete(key3(r), r); isGray {
			return ok
		}
		c.remove(key3(r), false)
		return true
	})
}

// errorStatus is an HTTP status that a handler returns instead of data.
type errorStatus int

// key3 parses the config key of a 3.x request.
func key3(r *http.Request) configKey {
	tenant := r.FormValue("namespaceId")
	if tenant == "public" {
		tenant = ""
	}
	return configKey{tenant, r.FormValue("groupName"), r.FormValue("dataId")}
}
