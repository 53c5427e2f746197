package nacostest

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// Beta releases and releases for tags are in no list. From 2.5 on the history tells of them, by the name that they have there; by that name they are
// removed, too.

// release is one; its name is "beta", or "tag_" and the tag.
type release struct{ Content, BetaIPs string }

const (
	beta = "beta"
	tag  = "tag_"
)

// PutRelease publishes a release of a configuration, as an operator does; "": it ends.
func (n *Nacos) PutRelease(dataID, name, content, ips string) {
	n.configs.putRelease(configKey{"", "g", dataID}, name, content, ips)
}

// Release returns the text of a release and whom it is for; "": there is none.
func (n *Nacos) Release(dataID, name string) string {
	r, _ := n.configs.release(configKey{"", "g", dataID}, name)
	return strings.TrimSpace(r.Content + " " + r.BetaIPs)
}

func (c *configurations) putRelease(k configKey, name, content, ips string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.releases == nil {
		c.releases = map[configKey]map[string]release{}
	}
	if c.releases[k] == nil {
		c.releases[k] = map[string]release{}
	}
	if c.releases[k][name] = (release{content, ips}); content == "" {
		delete(c.releases[k], name)
	}
}

func (c *configurations) release(k configKey, name string) (release, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r, is := c.releases[k][name]
	return r, is
}

// publishesRelease publishes a release if that is what a request wants.
func (c *configurations) publishesRelease(k configKey, r *http.Request) bool {
	name, ips := "", r.Header.Get("betaIps")
	if t := r.FormValue("tag"); t != "" {
		name = tag + t
	}
	if ips != "" {
		name = beta
	}
	if name != "" {
		c.putRelease(k, name, r.FormValue("content"), ips)
	}
	return name != ""
}

// removesRelease removes a release if that is what a request wants, unless it names it wrongly.
func (n *Nacos) removesRelease(k configKey, r *http.Request) (is, ok bool) {
	name := r.FormValue("tag")
	if name != "" && n.Version < "2.5" {
		name = tag + name
	}
	if r.FormValue("beta") == "true" || strings.HasSuffix(r.URL.Path, "/beta") {
		name = beta
	}
	if name == "" {
		return false, false
	}
	_, ok = n.configs.release(k, name)
	n.configs.putRelease(k, name, "", "")
	return true, ok
}

// readsRelease answers a request for a release.
func (n *Nacos) readsRelease(w http.ResponseWriter, r *http.Request, k configKey) bool {
	switch t := r.FormValue("tag"); {
	case t != "":
		if x, is := n.configs.release(k, tag+t); is {
			w.Write([]byte(x.Content))
		} else {
			http.Error(w, "config data not exist", http.StatusNotFound)
		}
	case r.FormValue("beta") == "true":
		var data any
		if x, is := n.configs.release(k, beta); is {
			data = map[string]string{"content": x.Content, "betaIps": x.BetaIPs}
		}
		json.NewEncoder(w).Encode(map[string]any{"code": 200, "data": data})
	default:
		return false
	}
	return true
}

// grayHistory returns what the history tells of releases. 3.x tells their names only to who asks for an entry.
func (n *Nacos) grayHistory(k configKey) (entries []map[string]string) {
	n.configs.mu.Lock()
	defer n.configs.mu.Unlock()
	if n.Version < "2.5" {
		return nil
	}
	for i, name := range slices.Sorted(maps.Keys(n.configs.releases[k])) {
		entries = append(entries, map[string]string{"id": strconv.Itoa(i + 1), "opType": "U         ", "publishType": "gray", "grayName": name})
	}
	return entries
}
