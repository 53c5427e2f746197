package nacostest

import (
	"cmp"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strconv"
)

func writeJSON(w http.ResponseWriter, v any) {
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(v)
}

func key1(r *http.Request) configKey {
	return configKey{tenant: r.FormValue("tenant"), group: r.FormValue("group"), dataID: r.FormValue("dataId")}
}

// routeConfigs serves the config and namespace APIs of 1.x and 2.x.
func (n *Nacos) routeConfigs(mux *http.ServeMux) {
	c := &n.configs
	mux.HandleFunc("/nacos/v1/console/namespaces", func(w http.ResponseWriter, r *http.Request) {
		id := cmp.Or(r.FormValue("customNamespaceId"), r.FormValue("namespace"), r.FormValue("namespaceId"))
		switch {
		case r.Method != http.MethodGet:
			n.PutNamespace(id, Namespace{cmp.Or(r.FormValue("namespaceName"), r.FormValue("namespaceShowName")), r.FormValue("namespaceDesc")})
			writeJSON(w, true)
		case id != "":
			writeJSON(w, map[string]string{"namespaceShowName": n.Namespace(id).Name, "namespaceDesc": n.Namespace(id).Desc})
		default:
			writeJSON(w, map[string]any{"code": 200, "data": c.listNamespaces()})
		}
	})
	mux.HandleFunc("/nacos/v1/cs/history", func(w http.ResponseWriter, r *http.Request) { writeJSON(w, page(r, c.historyOf(key1(r)))) })
	mux.HandleFunc("POST /nacos/v1/cs/configs", func(w http.ResponseWriter, r *http.Request) {
		if r.ParseForm(); n.Version < "2.3" {
			r.Form.Del("encryptedDataKey")
		}
		if !c.publish(key1(r), r.FormValue, r.FormValue("content"), r.FormValue("config_tags"), r.Header.Get("betaIps"), r.Header.Get("casMd5")) {
			http.Error(w, "Cas publish fail", http.StatusInternalServerError)
			return
		}
		writeJSON(w, true)
	})
	mux.HandleFunc("DELETE /nacos/v1/cs/configs", func(w http.ResponseWriter, r *http.Request) {
		gray := r.FormValue("tag") // since 2.5 the gray name; any other is acknowledged and ignored
		if gray != "" && n.Version < "2.5" {
			gray = tagPrefix + gray
		}
		if r.FormValue("beta") == "true" {
			gray = beta
		}
		c.remove(key1(r).with(gray))
		writeJSON(w, true)
	})
	mux.HandleFunc("GET /nacos/v1/cs/configs", func(w http.ResponseWriter, r *http.Request) {
		k := key1(r)
		switch {
		case r.FormValue("search") != "":
			list := c.list(k.tenant)
			for _, x := range list {
				x.MD5 = ""
			}
			writeJSON(w, page(r, list))
		case r.FormValue("beta") == "true":
			writeJSON(w, map[string]any{"code": 200, "data": c.decrypted(c.get(k.with(beta)))})
		case r.FormValue("show") == "":
			n.serveConfig(w, r)
		default:
			if x := c.decrypted(c.get(k)); x != nil {
				writeJSON(w, x)
			}
		}
	})
}

// serveConfig is the v1 client API.
func (n *Nacos) serveConfig(w http.ResponseWriter, r *http.Request) {
	ip, _, _ := net.SplitHostPort(r.RemoteAddr)
	if x := n.configs.decrypted(n.configs.served(key1(r), ip, r.FormValue("tag"))); x != nil {
		io.WriteString(w, x.Content)
	} else {
		http.Error(w, "config data not exist", http.StatusNotFound)
	}
}

// handleConfigRequest serves the gRPC requests of a config client at an address.
func (n *Nacos) handleConfigRequest(kind, ip string, body []byte) map[string]any {
	var r struct {
		Tenant, Group, DataID, Tag, Content, CasMD5 string
		AdditionMap                                 map[string]string
	}
	json.Unmarshal(body, &r)
	k, param := configKey{tenant: r.Tenant, group: r.Group, dataID: r.DataID}, func(name string) string { return r.AdditionMap[name] }
	if kind == "ConfigPublishRequest" {
		if !n.configs.publish(k, param, r.Content, param("config_tags"), param("betaIps"), r.CasMD5) {
			return map[string]any{"resultCode": 500, "errorCode": 500, "message": "Cas publish fail"}
		}
		return map[string]any{"resultCode": 200}
	}
	x := n.configs.served(k, ip, r.Tag)
	if x == nil {
		return map[string]any{"resultCode": 500, "errorCode": 300, "message": "config data not exist"}
	}
	if x.reloaded {
		x.DataKey = ""
	}
	return map[string]any{"resultCode": 200, "content": x.Content, "encryptedDataKey": x.DataKey, "beta": x.BetaIPs != ""}
}

// page returns the requested page of a list.
func page[T any](r *http.Request, all []T) map[string]any {
	pageNo, _ := strconv.Atoi(r.FormValue("pageNo"))
	size, _ := strconv.Atoi(r.FormValue("pageSize"))
	from, to := min(len(all), (pageNo-1)*size), min(len(all), pageNo*size)
	return map[string]any{"totalCount": len(all), "pageItems": append([]T{}, all[from:to]...)}
}
