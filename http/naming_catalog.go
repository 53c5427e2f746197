package http

import (
	"iter"
	"slices"
	"strings"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
	"nactor/internal/sys/ipaddr"
)

// The catalog endpoints serve the console's service pages.

var (
	opCatalogServices  = op(namingArea, clientList, (*request).catalogServices).with(listsAll | mirrored)
	opCatalogInstances = op(namingArea, clientRead, (*request).catalogInstances).with(listsAll | mirrored)
)

func catalogRows() []row {
	return []row{
		{get, "/v1/ns/catalog/service", op(namingArea, clientRead, (*request).catalogService).with(listsAll | mirrored)},
		{get, "/v1/ns/catalog/services", opCatalogServices},
		{get, "/v1/ns/catalog/instances", opCatalogInstances},
		{get, "/v1/ns/catalog/rt/service", op(namingArea, clientRead, (*request).checkResponseTimes).with(listsAll)},
	}
}

func (r *request) catalogService() error {
	key := r.springKey()
	if r.err != nil {
		return r.err
	}
	v := r.s.cfg.Reader.View(key)
	if v == nil {
		return r.notInCatalog(key)
	}
	r.json(wire.AppendCatalogService(r.begin(), v, r.usesV1Model()))
	return nil
}

func (r *request) catalogInstances() error {
	key := r.springKey()
	cluster := r.springString("clusterName")
	no, size := r.springInt("pageNo"), r.springInt("pageSize")
	health, words := r.healthFilter(), strings.Fields(strings.ToLower(r.filterParam("contains")))
	withOverrides := r.springBool("withOverrides", false)
	if len(words) > maxFilterWords {
		r.setErr(errdefs.Invalid("contains has more than %d words", maxFilterWords))
	}
	if r.err != nil {
		return r.err
	}
	if err := naming.CheckName("clusterName", cluster); err != nil {
		return err
	}
	v := r.s.cfg.Reader.View(key)
	if v == nil {
		return r.notInCatalog(key)
	}
	var list []*naming.Instance
	for _, in := range v.Registered() {
		if (cluster == "" || in.Cluster == cluster) && (health == "" || !in.Healthy) && hasWords(in, words) {
			list = append(list, in)
		}
	}
	if withOverrides { // for the console and the commands
		slices.SortStableFunc(list, func(a, b *naming.Instance) int { return ipaddr.Compare(a.IP, b.IP) })
		return r.listWithOverrides(v, pageOf(list, no, size), len(list))
	}
	v1 := r.usesV1Model()
	r.stream(func(b []byte, flush wire.Flush) []byte {
		return wire.AppendCatalogInstances(b, flush, "list", key, pageOf(list, no, size), len(list), v1)
	})
	return nil
}

const maxFilterWords = 16 // each is a pass over all instances and their metadata

// hasWords reports whether each word occurs in an instance's address or in a key=value of its metadata.
func hasWords(in *naming.Instance, words []string) bool {
	return !slices.ContainsFunc(words, func(word string) bool {
		inPair := func(p naming.Pair) bool { return containsLower(p.Key+"="+p.Value, word) }
		return !containsLower(ipaddr.JoinHostPort(in.IP, in.Port), word) && !slices.ContainsFunc(in.Metadata.Pairs(), inPair)
	})
}

// notInCatalog returns the error for an unknown service. Nacos 2.0.3 in 1.X mode omits the group.
func (r *request) notInCatalog(key naming.Key) error {
	if r.usesV1Model() && !r.emulates142() {
		return errdefs.Rejected("service not found, namespace: %s, serviceName: %s", key.Namespace, key.Name)
	}
	return errdefs.NotFound("service %s is not found!", key.Grouped())
}

func (r *request) catalogServices() error {
	details := r.springBool("withInstances", false)
	page, total, err := r.catalogPage(r.springPrimitive("pageNo"), r.springPrimitive("pageSize"), details, nil)
	if err != nil {
		return err
	}
	v1 := r.usesV1Model()
	r.stream(func(b []byte, flush wire.Flush) []byte {
		if details {
			return wire.AppendCatalogDetails(b, flush, page, v1)
		}
		return wire.AppendCatalogServices(b, flush, page, total, v1)
	})
	return nil
}

// catalogPage returns one page of the services that match the request's filters, and their total
// count. It includes those in lost, also if they have been removed for being empty.
func (r *request) catalogPage(no, size int, details bool, lost outages) (page []*naming.View, total int, err error) {
	ns := r.stringOr("namespaceId", naming.DefaultNamespace)
	nonEmpty := r.springBool("hasIpCount", false)
	inGroup, inName := r.stringOr("groupNameParam", ""), r.stringOr("serviceNameParam", "")
	match := r.namePattern("serviceNameParam", inGroup+"*@@*"+inName)
	health, worst := r.healthFilter(), r.springBool("worstFirst", false)
	if lost != nil && r.springBool("outage", false) {
		health = inOutage
	}
	instanceAddr := ""
	if r.usesV1Model() && !details { // 2.0 ignores it
		instanceAddr = strings.TrimSpace(r.stringOr("instance", ""))
	}
	if r.err != nil {
		return nil, 0, r.err
	}
	size = min(size, maxPageSize)
	var candidates iter.Seq[naming.Key]
	switch {
	case worst:
		candidates = r.s.sortWorstFirst(ns, lost, health == "")
	case health != "":
		candidates = r.s.irregularAndLost(ns, lost)
	default:
		candidates = r.s.servicesAndLost(ns, lost)
	}
	found := filterSeq(r.readable(candidates), func(k naming.Key) bool {
		if !match(k) {
			return false
		}
		if !nonEmpty && instanceAddr+health == "" {
			return true
		}
		v := r.s.viewOrLost(k, lost)
		if v == nil || (nonEmpty && len(v.Instances) == 0 && lost[k] == nil) {
			return false
		}
		hasAddr := instanceAddr == "" || hasInstance(v, instanceAddr)
		return hasAddr && healthOf(v, lost).matches(health)
	})
	var keys []naming.Key
	unfiltered := inGroup+inName+instanceAddr+health == ""
	if unfiltered && r.canReadGroup(ns, "*") {
		keys, total = r.s.cfg.Reader.ServicePage(ns, "", nonEmpty, no, size)
		if worst || len(lost) > 0 {
			total += r.s.countUnlisted(ns, lost, nonEmpty)
			keys = pageOfSeq(found, total, no, size)
		}
	} else {
		keys, total = naming.PageOf(found, no, size)
	}
	for _, k := range keys {
		if v := r.s.viewOrLost(k, lost); v != nil {
			page = append(page, v)
		}
	}
	return page, total, nil
}

// hasInstance reports whether a service has an instance at "ip" or "ip:port".
func hasInstance(v *naming.View, addr string) bool {
	return slices.ContainsFunc(v.Instances, func(in *naming.Instance) bool { return ipaddr.Names(addr, in.IP, in.Port) })
}

// checkResponseTimes reports health check response times per cluster. They are not measured, so all
// are -1, Nacos's value for unknown.
func (r *request) checkResponseTimes() error {
	key := r.key()
	if r.err != nil {
		return r.err
	}
	v := r.s.cfg.Reader.View(key)
	if v == nil {
		return r.serviceNotFound(key, errdefs.Invalid("request service doesn't exist"))
	}
	b := append(r.begin(), `{"clusters":[`...)
	for i, name := range v.Clusters() {
		if i > 0 {
			b = append(b, ',')
		}
		b = wire.AppendString(append(b, `{"name":`...), name)
		b = append(b, `,"checkRTBest":-1,"checkRTWorst":-1,"checkRTNormalized":-1}`...)
	}
	r.json(append(b, `]}`...))
	return nil
}

// springPrimitive returns an int parameter that Nacos declares optional but fails without, because
// its type is primitive.
func (r *request) springPrimitive(param string) int {
	if len(r.raw(param)) == 0 {
		r.setErr(errdefs.Rejected("Optional int parameter '%s' is present but cannot be translated into a null value "+
			"due to being declared as a primitive type. "+
			"Consider declaring it as object wrapper for the corresponding primitive type.", param))
		return 0
	}
	return r.springInt(param)
}
