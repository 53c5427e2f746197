package nacostest

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

// Nacos has no listing of gray releases (beta and tag). Since 2.5 the history includes them under
// their gray name, which is also used to delete them.

// grayRelease is a gray release. Its name is "beta", or "tag_" followed by the tag.
type grayRelease struct{ Content, BetaIPs string }

const (
	beta      = "beta"
	tagPrefix = "tag_"
)

// PutGray publishes a gray release, as an operator would. Empty content deletes it.
func (n *Nacos) PutGray(dataID, name, content, ips string) {
	n.configs.putGray(configKey{"", "g", dataID}, name, content, ips)
}

// Gray returns the content and beta IPs of a gray release, or "" if it does not exist.
func (n *Nacos) Gray(dataID, name string) string {
	r, _ := n.configs.gray(configKey{"", "g", dataID}, name)
	return strings.TrimSpace(r.Content + " " + r.BetaIPs)
}

func (c *configStore) putGray(k configKey, name, content, ips string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.grays == nil {
		c.grays = map[configKey]map[string]grayRelease{}
	}
	if c.grays[k] == nil {
		c.grays[k] = map[string]grayRelease{}
	}
	if c.grays[k][name] = (grayRelease{content, ips}); content == "" {
		delete(c.grays[k], name)
	}
}

func (c *configStore) gray(k configKey, name string) (grayRelease, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	r, found := c.grays[k][name]
	return r, found
}

// handleGrayPublish handles a request that publishes a gray release, and reports whether r is one.
func (c *configStore) handleGrayPublish(k configKey, r *http.Request) bool {
	name, ips := "", r.Header.Get("betaIps")
	if t := r.FormValue("tag"); t != "" {
		name = tagPrefix + t
	}
	if ips != "" {
		name = beta
	}
	if name != "" {
		c.putGray(k, name, r.FormValue("content"), ips)
	}
	return name != ""
}

// handleGrayDelete handles a request that deletes a gray release. It reports whether r is one, and
// whether a release of that name existed.
func (n *Nacos) handleGrayDelete(k configKey, r *http.Request) (isGray, ok bool) {
	name := r.FormValue("tag")
	if name != "" && n.Version < "2.5" {
		name = tagPrefix + name
	}
	if r.FormValue("beta") == "true" || strings.HasSuffix(r.URL.Path, "/beta") {
		name = beta
	}
	if name == "" {
		return false, false
	}
	_, ok = n.configs.gray(k, name)
	n.configs.putGray(k, name, "", "")
	return true, ok
}

// handleGrayRead handles a request that reads a gray release, and reports whether r is one.
func (n *Nacos) handleGrayRead(w http.ResponseWriter, r *http.Request, k configKey) bool {
	switch t := r.FormValue("tag"); {
	case t != "":
		if x, found := n.configs.gray(k, tagPrefix+t); found {
			w.Write([]byte(x.Content))
		} else {
			http.Error(w, "config data not exist", http.StatusNotFound)
		}
	case r.FormValue("beta") == "true":
		var data any
		if x, found := n.configs.gray(k, beta); found {
			data = map[string]string{"content": x.Content, "betaIps": x.BetaIPs}
		}
		json.NewEncoder(w).Encode(map[string]any{"code": 200, "data": data})
	default:
		return false
	}
	return true
}

// grayHistory returns the history entries of gray releases. 3.x includes their names only in the
// details of an entry.
func (n *Nacos) grayHistory(k configKey) (entries []map[string]string) {
	n.configs.mu.Lock()
	defer n.configs.mu.Unlock()
	if n.Version < "2.5" {
		return nil
	}
	for i, name := range slices.Sorted(maps.Keys(n.configs.grays[k])) {
		entries = append(entries, map[string]string{"id": strconv.Itoa(i + 1), "opType": "U         ", "publishType": "gray", "grayName": name})
	}
	return entries
}
