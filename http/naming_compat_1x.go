package http

import (
	"bytes"
	"slices"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// While the v1 data model is the serving one, Nacos uses different messages and response formats: a
// few in 2.0.3 before the switchover, and more in 1.4.2, which a 1.X node emulates. This file has
// the differences in responses; package naming/fsm has those in commands.

// selectsDataModel reports whether the request names a data model, as the upgrade operations do.
// Others use the serving one.
func (r *request) selectsDataModel() bool { return r.dataModel != 0 }

// usesV1Model reports whether the response comes from the v1 data model, because that is the serving model
// or because the request selects it.
func (r *request) usesV1Model() bool {
	switch {
	case r.sinceV2():
		return false
	case r.selectsDataModel():
		return r.dataModel == naming.V1
	}
	return r.s.emulates142 || r.s.cfg.In1XMode()
}

// emulates142 reports whether to respond as Nacos 1.4.2. That excludes the upgrade operations, which
// 1.4.2 lacks, and the v2 API, which has only one response format.
func (r *request) emulates142() bool { return r.s.emulates142 && !r.selectsDataModel() && !r.sinceV2() }

// serviceNotFound returns the error for a service that is missing from the v1 data model. Nacos
// 2.0.3 has one message for all endpoints; 1.4.2 has one per endpoint, passed as err142.
func (r *request) serviceNotFound(key naming.Key, err142 error) error {
	if r.emulates142() {
		return err142
	}
	return errdefs.Rejected("service not found, namespace: %s, serviceName: %s", key.Namespace, key.Grouped())
}

// isJavaClient reports whether the client is the Java SDK 1.0.0 or later, which 1.4.2 treats
// specially.
func (r *request) isJavaClient() bool {
	agent := r.agent()
	_, v, _ := bytes.Cut(agent, []byte(":v"))
	return bytes.HasPrefix(agent, []byte("Nacos-Java-Client")) && naming.ParseNacosVersion(string(v)).Major >= 1
}

// list142 responds with an instance list as Nacos 1.4.2 does. With isCheck=true the response is an
// empty object if any instance matches.
func (r *request) list142(key naming.Key, v *naming.View, q wire.Query) error {
	env := r.optionalText("env")
	if r.err != nil {
		return r.err
	}
	if v != nil && parseStrict(r.optional("isCheck")) {
		clusters := wire.SplitClusters(q.Clusters)
		for _, in := range v.Instances {
			if len(clusters) == 0 || slices.Contains(clusters, in.Cluster) {
				r.json(append(r.begin(), "{}"...))
				return nil
			}
		}
	}
	r.jsonList(wire.AppendList142(r.begin(), key, v, wire.Query142{Query: q, Grouped: r.isJavaClient(), Env: env}), q)
	return nil
}

// only142 wraps the handler of a route that exists in Nacos 1.4.2 but not in 2.0.3.
func only142(handle func(*request) error) func(*request) error {
	return func(r *request) error {
		if r.s.emulates142 {
			return handle(r)
		}
		r.s.notFound(r)
		return nil
	}
}

// since2 wraps the handler of a route that exists in Nacos 2.0.3 but not in 1.4.2.
func since2(handle func(*request) error) func(*request) error {
	return func(r *request) error {
		if !r.s.emulates142 {
			return handle(r)
		}
		r.s.notFound(r)
		return nil
	}
}
