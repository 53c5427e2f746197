package loadtest

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strconv"

	"github.com/valyala/fastjson"

	"nactor/internal/naming"
)

// Variety says whether services and instances differ in more than their names and addresses.
type Variety bool

const (
	plain Variety = false
	// Mixed uses several namespaces, groups and clusters, changes weights and metadata, and
	// disables some instances.
	Mixed Variety = true
)

// Key returns the key of the service with the given number.
func (v Variety) Key(service int) naming.Key {
	k := naming.Key{Namespace: naming.DefaultNamespace, Group: naming.DefaultGroup, Name: ServiceName(service)}
	if isBulk(service) {
		k.Namespace = BulkNamespace((service - firstBulk) / 4) // each has services of both kinds
	} else if v == Mixed {
		k.Namespace = [...]string{naming.DefaultNamespace, "blue", "green"}[service%3]
		k.Group = [...]string{naming.DefaultGroup, "orders"}[service/3%2]
	}
	return k
}

// Params returns the query parameters that identify a service.
func (v Variety) Params(service int) string {
	k := v.Key(service)
	return "serviceName=" + url.QueryEscape(k.Grouped()) + "&namespaceId=" + k.Namespace
}

func (v Variety) cluster(id int) string {
	if v == Mixed && id%3 == 2 {
		return "west"
	}
	return naming.DefaultCluster
}

// disabled reports whether an operator has disabled the instance. It still sends heartbeats.
func (v Variety) disabled(id int) bool { return v == Mixed && id%10 == 9 }

// content holds an instance's attributes other than its address.
type content struct {
	weight   float64
	metadata map[string]string
}

// EditKey is the metadata key that holds the edit number.
const EditKey = "edit"

// content returns an instance's attributes after a number of edits. Each edit changes the weight
// and one value, adds a key and removes a key.
func (v Variety) content(id, edit int) content {
	if v == plain {
		return content{weight: 1, metadata: map[string]string{}}
	}
	return content{weight: float64(1 + (id+edit)%9), metadata: map[string]string{
		EditKey: strconv.Itoa(edit), fmt.Sprint("key-", edit%3): strconv.Itoa(id),
	}}
}

func (c content) json() string {
	b, err := json.Marshal(c.metadata)
	if err != nil {
		panic(err)
	}
	return string(b)
}

// read parses an instance from a list response.
func (v Variety) read(host *fastjson.Value) ListedInstance {
	s := ListedInstance{ID: idOf(string(host.GetStringBytes("ip"))), healthy: host.GetBool("healthy")}
	if v == plain || s.ID < 0 {
		return s
	}
	c := content{weight: host.GetFloat64("weight"), metadata: map[string]string{}}
	host.GetObject("metadata").Visit(func(k []byte, value *fastjson.Value) { c.metadata[string(k)] = string(value.GetStringBytes()) })
	edit, err := strconv.Atoi(c.metadata[EditKey])
	s.edit = edit
	s.torn = err != nil || !v.content(s.ID, edit).containedIn(c) ||
		string(host.GetStringBytes("clusterName")) != v.cluster(s.ID) || !host.GetBool("enabled")
	return s
}

// containedIn reports whether other matches c, ignoring extra metadata keys: an edit replaces the
// metadata in 1.x, but is merged into the registration's metadata in 2.0.
func (c content) containedIn(other content) bool {
	for k, v := range c.metadata {
		if other.metadata[k] != v {
			return false
		}
	}
	return c.weight == other.weight
}

// ServiceName returns the name of a service of the load.
func ServiceName(s int) string {
	if isConfig(s) {
		return fmt.Sprintf("config-%d", s-firstConfig)
	}
	if isBulk(s) {
		return fmt.Sprintf("bulk-%d", s-firstBulk)
	}
	return fmt.Sprintf("load-%d", s)
}
