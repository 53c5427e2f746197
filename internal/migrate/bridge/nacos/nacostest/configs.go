package nacostest

import (
	"crypto/md5"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"
)

type configKey struct{ tenant, group, dataID string }

// Config is a config as Nacos returns it.
type Config struct {
	Tenant     string `json:"tenant"`
	Group      string `json:"group"`
	DataID     string `json:"dataId"`
	Content    string `json:"content"`
	Type       string `json:"type"`
	Desc       string `json:"desc"`
	ConfigTags string `json:"configTags"`
	ModifyTime int64  `json:"modifyTime"`
}

type configStore struct {
	mu      sync.Mutex
	all     map[configKey]*Config
	removed map[configKey]bool // the latest history entry is a deletion
	created []string           // IDs of the created namespaces

	encrypts  bool
	readDelay time.Duration

	grays  map[configKey]map[string]grayRelease // by name
	writes int
}

// PutConfig publishes a config in the public namespace, as a client would.
func (n *Nacos) PutConfig(dataID, content string) {
	n.configs.put(&Config{Group: "g", DataID: dataID, Content: content, Type: "text"})
}

// SlowConfigs delays each read of a single config by d.
func (n *Nacos) SlowConfigs(d time.Duration) {
	n.configs.mu.Lock()
	defer n.configs.mu.Unlock()
	n.configs.readDelay = d
}

// RemoveConfig deletes a config. If lost is set, it leaves no trace in the history.
func (n *Nacos) RemoveConfig(dataID string, lost bool) {
	n.configs.remove(configKey{"", "g", dataID}, lost)
}

// Config returns a config, or nil if it does not exist.
func (n *Nacos) Config(dataID string) *Config {
	n.configs.mu.Lock()
	defer n.configs.mu.Unlock()
	return n.configs.all[configKey{"", "g", dataID}]
}

// ConfigWrites returns the number of config writes so far.
func (n *Nacos) ConfigWrites() int {
	n.configs.mu.Lock()
	defer n.configs.mu.Unlock()
	return n.configs.writes
}

func (c *configStore) put(x *Config) {
	c.mu.Lock()
	defer c.mu.Unlock()
	x.ModifyTime = clock().UnixMilli()
	k := configKey{x.Tenant, x.Group, x.DataID}
	c.all[k] = x
	delete(c.removed, k)
	c.writes++
}

func (c *configStore) remove(k configKey, lost bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.removed == nil {
		c.removed = map[configKey]bool{}
	}
	delete(c.all, k)
	if lost { // gray releases survive an ordinary deletion
		delete(c.grays, k)
	}
	c.removed[k] = !lost
	c.writes++
}

// publish applies a publish request. It returns false if the compare-and-swap fails.
func (c *configStore) publish(k configKey, r *http.Request, tags string) bool {
	if c.handleGrayPublish(k, r) {
		return true
	}
	current := c.get(k)
	if want := r.Header.Get("casMd5"); want != "" && (current == nil || c.listedSum(current) != want) {
		return false
	}
	c.put(&Config{k.tenant, k.group, k.dataID, r.FormValue("content"), r.FormValue("type"), r.FormValue("desc"), tags, 0})
	return true
}

// listedSum returns the checksum that 3.x lists. For an encrypted config it is that of the
// ciphertext, although reads return the plaintext.
func (c *configStore) listedSum(x *Config) string {
	if c.encrypts && strings.HasPrefix(x.DataID, "cipher-") {
		return sum("encrypted " + x.Content)
	}
	return sum(x.Content)
}

func (c *configStore) get(k configKey) *Config {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.all[k]
}

// inNamespace returns the configs of a namespace.
func (c *configStore) inNamespace(tenant string) (all []*Config) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for k, x := range c.all {
		if k.tenant == tenant {
			all = append(all, x)
		}
	}
	return all
}

func (c *configStore) history(k configKey) (entries []map[string]string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.removed[k] {
		entries = append(entries, map[string]string{"opType": "D         "})
	}
	return entries
}

func (c *configStore) create(namespace string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.created = append(c.created, namespace)
	return true
}

func (c *configStore) namespaces() []map[string]any {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := []map[string]any{{"namespace": "", "namespaceShowName": "public", "type": 0}}
	for _, id := range c.created {
		list = append(list, map[string]any{"namespace": id, "namespaceShowName": id, "type": 2})
	}
	return list
}

func (n *Nacos) routeConfigs(mux *http.ServeMux) {
	c := &n.configs
	write := func(w http.ResponseWriter, v any) {
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(v)
	}
	mux.HandleFunc("/nacos/v1/console/namespaces", func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			write(w, c.create(r.FormValue("customNamespaceId")))
			return
		}
		write(w, map[string]any{"code": 200, "data": c.namespaces()})
	})
	mux.HandleFunc("/nacos/v1/cs/history", func(w http.ResponseWriter, r *http.Request) {
		k := configKey{r.FormValue("tenant"), r.FormValue("group"), r.FormValue("dataId")}
		write(w, page(r, append(c.history(k), n.grayHistory(k)...)))
	})
	mux.HandleFunc("/nacos/v1/cs/configs", func(w http.ResponseWriter, r *http.Request) {
		k := configKey{r.FormValue("tenant"), r.FormValue("group"), r.FormValue("dataId")}
		switch {
		case r.Method == http.MethodPost:
			if !c.publish(k, r, r.FormValue("config_tags")) {
				http.Error(w, "Cas publish fail", http.StatusInternalServerError)
				return
			}
			write(w, true)
		case r.Method == http.MethodDelete:
			if isGray, ok := n.handleGrayDelete(k, r); isGray && !ok {
				http.Error(w, "there is no such release", http.StatusInternalServerError)
				return
			} else if !isGray {
				c.remove(k, false)
			}
			write(w, true)
		case r.FormValue("search") != "":
			write(w, page(r, c.inNamespace(k.tenant)))
		case n.handleGrayRead(w, r, k):
		default: // show=all
			c.mu.Lock()
			readDelay := c.readDelay
			c.mu.Unlock()
			time.Sleep(readDelay)
			if x := c.get(k); x != nil {
				write(w, x)
			}
		}
	})
}

// page returns the requested page of a list.
func page[T any](r *http.Request, all []T) map[string]any {
	pageNo, _ := strconv.Atoi(r.FormValue("pageNo"))
	size, _ := strconv.Atoi(r.FormValue("pageSize"))
	from, to := min(len(all), (pageNo-1)*size), min(len(all), pageNo*size)
	return map[string]any{"totalCount": len(all), "pageItems": append([]T{}, all[from:to]...)}
}

func sum(content string) string {
	s := md5.Sum([]byte(content))
	return hex.EncodeToString(s[:])
}
