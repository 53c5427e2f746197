package http

import (
	"cmp"
	"slices"
	"strings"

	"nactor/internal/adminapi"
	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

var opSearch = op(coreArea, authenticated, (*request).search).with(nactorOnly)

func searchRows() []row {
	return []row{
		{get, "/v1/console/search", opSearch},
		{post, "/v1/console/search", opSearch}, // the console sends what is typed for a content search too
	}
}

const maxSearchLimit = 500 // results of each kind

// compareResults puts short matches first, so that an exact one is never cut off by longer ones.
func compareResults(a, b adminapi.SearchResult) int {
	x, y := cmp.Or(a.Address, a.Name), cmp.Or(b.Address, b.Name)
	if order := cmp.Or(cmp.Compare(len(x), len(y)), strings.Compare(x, y)); order != 0 {
		return order
	}
	return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Group, b.Group))
}

// ranking keeps the first distinct results, and one beyond its limit to show that there are more.
type ranking struct {
	limit     int
	namespace string // "" for all
	list      []adminapi.SearchResult
}

func (k *ranking) add(found adminapi.SearchResult) {
	if k.namespace != "" && found.Namespace != k.namespace {
		return
	}
	if i, known := slices.BinarySearchFunc(k.list, found, compareResults); !known && i <= k.limit {
		k.list = slices.Insert(k.list[:min(len(k.list), k.limit)], i, found)
	}
}

// search finds the services, configs, MCP servers and instance addresses that contain a text, in any
// letter case. It makes one pass over this node's copies, and so activates no grain.
func (r *request) search() error {
	text, limit := strings.ToLower(strings.TrimSpace(r.filterParam("text"))), r.intOr("limit", 20)
	empty := ranking{limit: limit, namespace: r.filterParam("namespaceId")}
	if r.err == nil && (text == "" || limit < 1 || limit > maxSearchLimit) {
		return errdefs.Invalid("a search needs a text, and a limit from 1 to %d", maxSearchLimit)
	}
	if err := cmp.Or(r.err, r.checkConfigsReady()); err != nil { // without all configs, it may lack services too
		return err
	}
	services, dataIDs, instances := empty, empty, empty
	if r.s.cfg.Functions != "config" {
		r.searchRegistry(text, &services, &instances)
	}
	if r.s.cfg.Functions != "naming" {
		matches := func(k configs.Key) bool { return containsLower(k.DataID, text) }
		for _, k := range append(r.s.cfg.Configs.Keys(matches), r.grayOnlyConfigs(matches)...) {
			if r.allowsConfig(auth.Read, k) {
				dataIDs.add(adminapi.SearchResult{Kind: "config", Namespace: cmp.Or(k.Namespace, naming.DefaultNamespace), Group: k.Group, Name: k.DataID})
			}
		}
	}
	servers := empty
	if err := r.searchMCPServers(text, &servers); err != nil {
		return err
	}
	results, more := []adminapi.SearchResult{}, false
	for _, k := range []ranking{servers, services, dataIDs, instances} {
		results, more = append(results, k.list[:min(len(k.list), limit)]...), more || len(k.list) > limit
	}
	return r.result(map[string]any{"results": results, "more": more})
}

func (r *request) searchMCPServers(text string, servers *ranking) error {
	for _, ns := range r.mcpNamespaces() {
		list, err := r.mcpSession(ns).List("*")
		if err != nil {
			return err
		}
		for _, s := range list {
			if containsLower(s.Name, text) {
				servers.add(adminapi.SearchResult{Kind: "mcp", Namespace: cmp.Or(ns, naming.DefaultNamespace), Name: s.Name})
			}
		}
	}
	return nil
}

func (r *request) searchRegistry(text string, services, instances *ranking) {
	namesGroup := strings.Contains(text, "@@") // logs and clients write GROUP@@name
	match := func(v *naming.View) {
		if !r.canRead(v.Key) {
			return
		}
		if containsLower(v.Key.Name, text) || (namesGroup && containsLower(v.Key.Grouped(), text)) {
			services.add(adminapi.SearchResult{Kind: "service", Namespace: v.Key.Namespace, Group: v.Key.Group, Name: v.Key.Name})
		}
		for _, in := range v.Instances {
			if address := ipaddr.JoinHostPort(in.IP, in.Port); containsLower(address, text) {
				instances.add(adminapi.SearchResult{Kind: "instance", Namespace: v.Key.Namespace, Group: v.Key.Group, Name: v.Key.Name, Address: address})
			}
		}
	}
	for key := range r.s.outages() { // the service may have been removed for being empty
		match(&naming.View{Key: key})
	}
	for p := range naming.Partitions { // much faster than a lookup for each name
		for _, v := range prefetch(r.s.cfg.Partition(p)) {
			match(v)
		}
	}
}

// prefetch loads the names and addresses into the CPU's cache. A search mostly waits for memory, and
// only in a loop as short as this do those waits overlap.
func prefetch(views []*naming.View) []*naming.View {
	var sink [8]byte
	for _, v := range views {
		copy(sink[:], v.Key.Name)
		for _, in := range v.Instances {
			copy(sink[:], in.IP)
		}
	}
	return views
}

// containsLower reports whether s, in lower case, contains part.
func containsLower(s, part string) bool { return strings.Contains(strings.ToLower(s), part) }
