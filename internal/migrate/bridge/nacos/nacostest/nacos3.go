package nacostest

import (
	"encoding/json"
	"net/http"
	"strings"
)

// Nacos 3 tells at other addresses what the bridge asks for, and hardly anything at the old ones.

// is3 reports whether the server is one of 3.x.
func (n *Nacos) is3() bool { return n.Version >= "3" }

// config3 is a configuration as 3.x tells it.
type config3 struct {
	*Config
	GroupName string `json:"groupName"`
	MD5       string `json:"md5"`
	Content   string `json:"content,omitempty"` // lists do not have it
}

func (n *Nacos) route3(mux *http.ServeMux) {
	answer := func(pattern string, f func(*http.Request) any) {
		method, path, _ := strings.Cut(pattern, " ")
		mux.HandleFunc(method+" /nacos/v3/admin"+path, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			code, data := 0, f(r)
			if err, failed := data.(refusal); failed {
				w.WriteHeader(int(err))
				code = 20004
			}
			json.NewEncoder(w).Encode(map[string]any{"code": code, "data": data})
		})
	}
	answer("GET /core/state", func(*http.Request) any { return map[string]string{"version": n.Version, "startup_mode": "standalone"} })
	answer("GET /ns/service/list", func(r *http.Request) any {
		brief, whole := n.services(r.FormValue("namespaceId"))
		if r.FormValue("withInstances") == "true" {
			return page(r, whole)
		}
		return page(r, brief)
	})
	mux.HandleFunc("/nacos/v1/cs/configs", func(w http.ResponseWriter, r *http.Request) {
		n.readsRelease(w, r, configKey{r.FormValue("tenant"), r.FormValue("group"), r.FormValue("dataId")})
	})
	mux.HandleFunc("/nacos/v1/", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusGone) })
	c := &n.configs
	answer("GET /core/namespace/list", func(*http.Request) any { return c.namespaces() })
	answer("POST /core/namespace", func(r *http.Request) any { return c.create(r.FormValue("namespaceId")) })
	answer("GET /cs/history/list", func(r *http.Request) any {
		entries := n.grayHistory(key3(r))
		for _, e := range entries {
			delete(e, "grayName")
		}
		return page(r, append(c.history(key3(r)), entries...))
	})
	answer("GET /cs/history", func(r *http.Request) any {
		for _, e := range n.grayHistory(key3(r)) {
			if e["id"] == r.FormValue("nid") {
				return e
			}
		}
		return refusal(http.StatusNotFound)
	})
	answer("GET /cs/config/beta", func(r *http.Request) any {
		x, is := c.release(key3(r), beta)
		if !is {
			return refusal(http.StatusNotFound)
		}
		rule, _ := json.Marshal(map[string]string{"type": beta, "expr": x.BetaIPs})
		return map[string]string{"content": x.Content, "grayRule": string(rule)}
	})
	answer("DELETE /cs/config/beta", func(r *http.Request) any {
		_, ok := n.removesRelease(key3(r), r)
		return ok
	})
	answer("GET /cs/config/list", func(r *http.Request) any {
		var all []config3
		for _, x := range c.of(key3(r).tenant) {
			all = append(all, config3{Config: x, GroupName: x.Group, MD5: c.listedSum(x)})
		}
		return page(r, all)
	})
	answer("GET /cs/config", func(r *http.Request) any {
		if x := c.get(key3(r)); x != nil {
			return config3{x, x.Group, sum(x.Content), x.Content}
		}
		return refusal(http.StatusNotFound)
	})
	answer("POST /cs/config", func(r *http.Request) any {
		if !c.publish(key3(r), r, r.FormValue("configTags")) {
			return refusal(http.StatusInternalServerError)
		}
		return true
	})
	answer("DELETE /cs/config", func(r *http.Request) any {
		if release, ok := n.removesRelease(key3(r), r); release {
			return ok
		}
		c.remove(key3(r), false)
		return true
	})
}

// refusal is a status.
type refusal int

// key3 reads the name of a configuration.
func key3(r *http.Request) configKey {
	tenant := r.FormValue("namespaceId")
	if tenant == "public" {
		tenant = ""
	}
	return configKey{tenant, r.FormValue("groupName"), r.FormValue("dataId")}
}
