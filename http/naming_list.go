package http

import (
	"strings"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

const statusesPath = "/v1/ns/instance/statuses"

var (
	opListInstances    = op(namingArea, clientRead, (*request).listInstances).with(mirrored | clientAPI)
	opInstanceStatuses = op(namingArea, clientRead, (*request).instanceStatuses).with(calledByNodes).onService((*request).statusesKey)
)

func instanceListRows() []row {
	return []row{
		{get, "/v1/ns/instance/list", opListInstances},
		{get, statusesPath, opInstanceStatuses},
	}
}

func (r *request) listInstances() error {
	key := r.key()
	clusters := r.name("clusters", "")
	udpPort := r.intOr("udpPort", 0)
	healthyOnly := parseStrict(r.optional("healthyOnly"))
	if r.err != nil {
		return r.err
	}
	sw := r.s.cfg.Settings.Switches()
	by1X := r.usesV1Model()
	cache := sw.DefaultPushCacheMillis
	if pushed := udpPort > 0 && sw.PushEnabled && r.subscribe(key, udpPort, clusters, sw); !pushed && by1X {
		cache = sw.DefaultCacheMillis // 2.0 uses one value for all clients
	}
	v, q := r.consume(key), wire.Query{Clusters: clusters, HealthyOnly: healthyOnly, CacheMillis: cache, Now: time.Now()}
	q.Gap = &r.gap
	switch {
	case r.emulates142():
		return r.list142(key, v, q)
	case by1X:
		r.jsonList(wire.AppendListV1(r.begin(), key, v, q), q)
	default:
		r.jsonList(wire.AppendList(r.begin(), key, v, q), q)
	}
	return nil
}

func (r *request) instanceStatuses() error {
	key := r.statusesKey()
	if r.err != nil {
		return r.err
	}
	v := r.s.cfg.Reader.View(key)
	if v == nil && r.usesV1Model() {
		return r.serviceNotFound(key, errdefs.NotFound("service: %s not found.", key.Grouped()))
	}
	r.json(wire.AppendStatuses(r.begin(), v))
	return nil
}

// statusesKey parses a service key of the form "namespace##group@@service".
func (r *request) statusesKey() (key naming.Key) {
	s := r.springString("key")
	if r.err != nil {
		return key
	}
	ns, name, ok := strings.Cut(s, "##")
	if !ok {
		ns, name = "", s
	}
	err := naming.CheckName("key", s)
	if err == nil && !strings.Contains(name, "@@") {
		err = errdefs.Invalid("Param 'serviceName' is illegal, it should be format as 'groupName@@serviceName'")
	}
	if err == nil {
		key, err = naming.NewKey(ns, "", name)
	}
	r.setErrIf(err)
	return key
}
