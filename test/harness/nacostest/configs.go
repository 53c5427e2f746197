package nacostest

import (
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// The config store has these quirks:
//   - Gray releases are not listed. Since 2.5 the history has them under their gray name: "beta", or
//     "tag_" and the tag. They survive the deletion of their config.
//   - Modification times are eight hours early, as with the shipped db.url and a database in UTC.
//   - Since 2.1 it has an encryption plugin for data IDs that start with "cipher-". Only gRPC returns
//     the ciphertext, but checksums are those of the ciphertext. After a restart, it returns gray
//     releases without their data key until they are published again.

const (
	beta         = "beta"
	tagPrefix    = "tag_"
	timeZoneSkew = 8 * time.Hour
)

// configKey identifies a config, or with gray set, one of its gray releases.
type configKey struct{ tenant, group, dataID, gray string }

func (k configKey) with(gray string) configKey { k.gray = gray; return k }

// Config is a config or gray release, in the form of the v1 API.
type Config struct {
	Tenant     string `json:"tenant"`
	Group      string `json:"group"`
	DataID     string `json:"dataId"`
	Content    string `json:"content,omitempty"`
	MD5        string `json:"md5,omitempty"`
	DataKey    string `json:"encryptedDataKey"`
	Type       string `json:"type"`
	AppName    string `json:"appName"`
	Desc       string `json:"desc,omitempty"`
	Use        string `json:"use,omitempty"`
	ConfigTags string `json:"configTags,omitempty"`
	BetaIPs    string `json:"betaIps,omitempty"`
	ModifyTime int64  `json:"modifyTime"`

	reloaded bool // at a restart
}

type historyEntry struct {
	ID          string `json:"id"`
	OpType      string `json:"opType"`
	PublishType string `json:"publishType,omitempty"`
	GrayName    string `json:"grayName,omitempty"`
}

// Namespace is a created namespace.
type Namespace struct{ Name, Desc string }

type configStore struct {
	version string

	mu         sync.Mutex
	all        map[configKey]Config
	history    map[configKey][]historyEntry // newest first
	namespaces map[string]Namespace
	writes     int
}

// testKey returns the key of a config in group "g". The name is a data ID, or "namespace/dataId".
func testKey(name, gray string) configKey {
	if tenant, dataID, ok := strings.Cut(name, "/"); ok {
		return configKey{tenant, "g", dataID, gray}
	}
	return configKey{"", "g", name, gray}
}

// PutConfig publishes a config as a client would, which clears its description. The name is a data
// ID in the public namespace, or "namespace/dataId".
func (n *Nacos) PutConfig(name, content string) {
	n.configs.put(testKey(name, ""), Config{Content: content, Type: "text"})
}

// EditConfig changes a config as an operator would in the console.
func (n *Nacos) EditConfig(name string, edit func(*Config)) {
	x := n.Config(name)
	edit(x)
	n.configs.put(testKey(name, ""), *x)
}

// RemoveConfig deletes a config. If lost is set, its history and gray releases vanish too.
func (n *Nacos) RemoveConfig(name string, lost bool) {
	c, k := &n.configs, testKey(name, "")
	if !lost {
		c.remove(k)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.all, func(other configKey, _ Config) bool { return other.with("") == k })
	delete(c.history, k)
}

// Config returns a config as it is stored, or nil if it does not exist.
func (n *Nacos) Config(name string) *Config { return n.configs.get(testKey(name, "")) }

// PutGray publishes a gray release, as an operator would. Empty content deletes it.
func (n *Nacos) PutGray(name, gray, content, ips string) {
	if content == "" {
		n.configs.remove(testKey(name, gray))
	} else {
		n.configs.put(testKey(name, gray), Config{Content: content, BetaIPs: ips})
	}
}

// Gray returns the stored content and the beta IPs of a gray release, or "" if it does not exist.
func (n *Nacos) Gray(name, gray string) string {
	if x := n.configs.get(testKey(name, gray)); x != nil {
		return strings.TrimSpace(x.Content + " " + x.BetaIPs)
	}
	return ""
}

// ConfigWrites returns the number of writes to configs and gray releases so far.
func (n *Nacos) ConfigWrites() int {
	n.configs.mu.Lock()
	defer n.configs.mu.Unlock()
	return n.configs.writes
}

// PutNamespace creates or updates a namespace. The zero Namespace deletes it.
func (n *Nacos) PutNamespace(id string, ns Namespace) {
	n.configs.mu.Lock()
	defer n.configs.mu.Unlock()
	if n.configs.namespaces[id] = ns; ns == (Namespace{}) {
		delete(n.configs.namespaces, id)
	}
}

// Namespace returns a namespace, or the zero Namespace.
func (n *Nacos) Namespace(id string) Namespace {
	n.configs.mu.Lock()
	defer n.configs.mu.Unlock()
	return n.configs.namespaces[id]
}

// DataKey is the key with which the server encrypts configs.
const DataKey = "data-key"

// Encrypt returns the ciphertext of content.
func Encrypt(content string) string { return base64.StdEncoding.EncodeToString([]byte(content)) }

func (c *configStore) encrypts(k configKey) bool {
	return c.version >= "2.1" && strings.HasPrefix(k.dataID, "cipher-")
}

// put stores a config, and encrypts it unless it has a data key.
func (c *configStore) put(k configKey, x Config) {
	if c.encrypts(k) && x.DataKey == "" {
		x.Content, x.DataKey = Encrypt(x.Content), DataKey
	}
	x.Tenant, x.Group, x.DataID, x.MD5, x.ModifyTime = k.tenant, k.group, k.dataID, sum(x.Content), clock().Add(-timeZoneSkew).UnixMilli()
	c.mu.Lock()
	defer c.mu.Unlock()
	x.reloaded = false
	c.all[k] = x
	c.record(k, "U")
}

func (c *configStore) remove(k configKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.all[k]; ok {
		delete(c.all, k)
		c.record(k, "D")
	}
}

func (c *configStore) reload() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for k, x := range c.all {
		x.reloaded = k.gray != ""
		c.all[k] = x
	}
}

// record adds a history entry. mu must be held.
func (c *configStore) record(k configKey, op string) {
	c.writes++
	e := historyEntry{ID: strconv.Itoa(c.writes), OpType: fmt.Sprintf("%-10s", op), GrayName: k.gray}
	if c.version >= "2.5" {
		e.PublishType = map[bool]string{true: "formal", false: "gray"}[k.gray == ""]
	} else if k.gray != "" {
		return
	}
	c.history[k.with("")] = append([]historyEntry{e}, c.history[k.with("")]...)
}

func (c *configStore) historyOf(k configKey) []historyEntry {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.history[k])
}

// publish applies a publish request. It returns false if the compare-and-swap fails.
func (c *configStore) publish(k configKey, param func(string) string, content, tags, betaIPs, casMD5 string) bool {
	if tag := param("tag"); tag != "" {
		k.gray = tagPrefix + tag
	}
	if betaIPs != "" {
		k.gray = beta
	}
	if current := c.get(k); casMD5 != "" && current != nil && current.MD5 != casMD5 {
		return false
	}
	c.put(k, Config{Content: content, DataKey: param("encryptedDataKey"), Type: param("type"), AppName: param("appName"), Desc: param("desc"), Use: param("use"), ConfigTags: tags, BetaIPs: betaIPs})
	return true
}

func (c *configStore) get(k configKey) *Config {
	c.mu.Lock()
	defer c.mu.Unlock()
	if x, ok := c.all[k]; ok {
		return &x
	}
	return nil
}

// decrypted returns a config as the HTTP APIs do, or nil.
func (c *configStore) decrypted(x *Config) *Config {
	if x != nil && c.encrypts(configKey{dataID: x.DataID}) {
		plain, _ := base64.StdEncoding.DecodeString(x.Content)
		x.Content = string(plain)
	}
	return x
}

// served returns what a client with an address and a tag gets, or nil.
func (c *configStore) served(k configKey, ip, tag string) *Config {
	if x := c.get(k.with(beta)); x != nil && slices.Contains(strings.Split(x.BetaIPs, ","), ip) {
		return x
	}
	if tag != "" {
		k.gray = tagPrefix + tag
	}
	return c.get(k)
}

// list returns the configs of a namespace, or of all for "*", with the fields that listings have.
func (c *configStore) list(tenant string) (all []*Config) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for k, x := range c.all {
		if k.gray == "" && (k.tenant == tenant || tenant == "*") {
			x.Desc, x.Use, x.ConfigTags = "", "", ""
			all = append(all, c.decrypted(&x))
		}
	}
	slices.SortFunc(all, func(a, b *Config) int { return strings.Compare(a.Tenant+"/"+a.DataID, b.Tenant+"/"+b.DataID) })
	return all
}

func (c *configStore) listNamespaces() []map[string]any {
	c.mu.Lock()
	defer c.mu.Unlock()
	list := []map[string]any{{"namespace": "", "namespaceShowName": "public", "type": 0}}
	for _, id := range slices.Sorted(maps.Keys(c.namespaces)) {
		list = append(list, map[string]any{"namespace": id, "namespaceShowName": c.namespaces[id].Name, "namespaceDesc": c.namespaces[id].Desc, "type": 2})
	}
	return list
}

func sum(content string) string {
	s := md5.Sum([]byte(content))
	return hex.EncodeToString(s[:])
}
