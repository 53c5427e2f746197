package http

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// key reads the service key as the instance endpoints do.
func (r *request) key() naming.Key {
	if r.err == nil && r.service.Name != "" {
		return r.service
	}
	if r.s.emulates142 && !r.has("serviceName") && r.has("dom") { // its name in clients before 1.0
		return r.keyOf(r.optional("dom"))
	}
	return r.keyOf(r.required("serviceName"))
}

// springKey is key for the endpoints that read serviceName as a Spring parameter.
func (r *request) springKey() naming.Key {
	name := r.springString("serviceName")
	if r.err != nil {
		return naming.Key{}
	}
	return r.keyOf([]byte(strings.TrimSpace(name)))
}

var separator = []byte("@@")

// maxServiceV2 is the limit on service names in Nacos 2.5, which the v2 API follows.
const maxServiceV2 = 512

// keyOf returns the key for a trimmed serviceName parameter, with or without a group prefix.
func (r *request) keyOf(name []byte) naming.Key {
	if r.err != nil {
		return naming.Key{}
	}
	// The length limit of a single name also applies to the grouped name.
	if err := naming.CheckName("serviceName", name); err != nil {
		r.setErr(err)
		return naming.Key{}
	}
	if len(name) == 0 {
		r.blankIsMissing("serviceName")
		r.setErr(errdefs.Invalid("Param 'serviceName' is illegal, it should be format as 'groupName@@serviceName'"))
		return naming.Key{}
	}
	k := naming.Key{
		Namespace: r.name("namespaceId", naming.DefaultNamespace),
		Group:     r.name("groupName", naming.DefaultGroup),
	}
	if r.err != nil {
		return naming.Key{}
	}
	group, service, grouped := bytes.Cut(name, separator)
	var err error
	switch {
	case grouped && len(group) > 0 && len(service) > 0 && !bytes.Contains(service, separator) && strings.IndexByte(k.Namespace, '@') < 0:
		// What official clients send.
		k.Group, k.Name = r.copyName("groupName", group), string(service)
		err = k.Check()
	default:
		k, err = naming.NewKey(k.Namespace, k.Group, string(name))
	}
	r.setErrIf(err)
	if r.sinceV2() && utf8.RuneCountInString(k.Name) > maxServiceV2 {
		r.setErr(errdefs.Invalid("parameter serviceName is longer than %d characters", maxServiceV2))
	}
	return k
}
