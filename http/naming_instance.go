package http

import (
	"cmp"
	"slices"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

var (
	opRegisterInstance   = op(namingArea, clientWrite, (*request).registerInstance).with(registration | clientAPI)
	opDeregisterInstance = op(namingArea, clientWrite, (*request).deregisterInstance).with(registration | critical | clientAPI)
	opUpdateInstance     = op(namingArea, clientWrite, (*request).updateInstance).with(sdkAdmin)
	opPatchInstance      = op(namingArea, clientWrite, (*request).patchInstance)
	opShowInstance       = op(namingArea, clientRead, (*request).showInstance).with(mirrored | sdkAdmin)
)

func instanceRows() []row {
	return []row{
		{post, "/v1/ns/instance", opRegisterInstance},
		{deleteAny, "/v1/ns/instance", opDeregisterInstance},
		{put, "/v1/ns/instance", opUpdateInstance},
		{patch, "/v1/ns/instance", opPatchInstance},
		{get, "/v1/ns/instance", opShowInstance},
	}
}

func (r *request) registerInstance() error {
	key, in := r.instance()
	if r.err != nil {
		return r.err
	}
	return r.doOK(key, naming.Register{Instance: in})
}

func (r *request) deregisterInstance() error {
	key, in := r.instance()
	if r.err != nil {
		return r.err
	}
	return r.doOK(key, naming.Deregister{Addr: in.Addr(), Ephemeral: in.Ephemeral})
}

func (r *request) updateInstance() error {
	key, in := r.instance()
	if r.err != nil {
		return r.err
	}
	if r.emulates142() && !r.isJavaClient() {
		in.IP = r.s.cfg.Reader.View(key).Respell(in.Addr()).IP
		return r.doOK(key, naming.Register{Instance: in})
	}
	return r.doOK(key, naming.Update{Addr: in.Addr(), Ephemeral: in.Ephemeral,
		Override: naming.Override{Weight: in.Weight, Enabled: in.Enabled, Metadata: in.Metadata}})
}

func (r *request) patchInstance() error {
	key, addr := r.key(), r.addr()
	patch := naming.Patch{Addr: addr}
	if b := r.optional("metadata"); len(b) > 0 && string(b) != "null" { // null changes nothing, {} removes all
		m := r.metadata()
		patch.Metadata = &m
	}
	if b := r.optional("weight"); len(b) > 0 {
		w := r.weight(1)
		patch.Weight = &w
	}
	if b := r.optional("healthy"); len(b) > 0 {
		h := parseLoose(b)
		patch.Healthy = &h
	}
	if b := r.optional("enabled"); len(b) > 0 {
		e := parseLoose(b)
		patch.Enabled = &e
	}
	if len(r.optional(keepParam)) > 0 {
		patch.KeptUntil = r.keptUntil(patch)
	}
	patch.WholeHost = r.springBool("wholeHost", false)
	if patch.WholeHost && patch.KeptUntil == 0 {
		r.setErr(errdefs.Invalid("wholeHost needs %s", keepParam))
	}
	if r.err != nil {
		return r.err
	}
	return r.doOK(key, patch)
}

// instance reads the parameters of register, deregister and update, in Nacos's order.
func (r *request) instance() (naming.Key, *naming.Instance) {
	key, addr := r.key(), r.addr()
	in := &naming.Instance{
		IP: addr.IP, Port: addr.Port, Cluster: addr.Cluster,
		Weight:    r.weight(1),
		Enabled:   r.looseBool("enabled", r.looseBool("enable", true)),
		Healthy:   r.looseBool("healthy", true),
		Ephemeral: r.looseBool("ephemeral", r.s.cfg.Settings.Switches().DefaultInstanceEphemeral),
		Metadata:  r.metadata(),
	}
	return key, in
}

// addr reads the IP, port and cluster of an instance.
func (r *request) addr() naming.Addr {
	a := naming.Addr{IP: r.requiredName("ip")}
	port := r.required("port")
	if r.err == nil {
		a.Port = r.portOf(port)
	}
	a.Cluster = r.cluster()
	r.setErrIf(naming.CheckPort(a.Port))
	return a
}

func (r *request) portOf(b []byte) int {
	n, err := parseInt(string(b))
	r.setErrIf(err)
	return n
}

// cluster reads clusterName, or cluster as some clients call it.
func (r *request) cluster() string {
	return r.name("clusterName", r.name("cluster", naming.DefaultCluster))
}

func (r *request) weight(def float64) float64 {
	b := r.optional("weight")
	if len(b) == 0 {
		return def
	}
	w, err := parseDouble(string(b))
	if err == nil {
		err = withCode(codeWeightError, naming.CheckWeight(w))
	}
	r.setErrIf(err)
	return w
}

func (r *request) showInstance() error {
	key, in, err := r.findInstance()
	if err != nil {
		return err
	}
	r.json(wire.AppendDetail(r.begin(), "service", key, in))
	return nil
}

// findInstance returns the requested instance.
func (r *request) findInstance() (naming.Key, *naming.Instance, error) {
	key, addr := r.key(), r.addr()
	if r.err != nil {
		return key, nil, r.err
	}
	v, err := r.viewOrNotFound(key, errdefs.NotFound("no service %s found!", key.Grouped()))
	if err != nil {
		return key, nil, err
	}
	if v == nil || len(v.Instances) == 0 || r.usesV1Model() && !slices.Contains(v.Clusters(), addr.Cluster) {
		return key, nil, errdefs.NotFound("no ips found for cluster %s in service %s", addr.Cluster, key.Grouped())
	}
	in := v.Find(v.Respell(addr))
	if in != nil && r.selectsDataModel() { // the address may have an instance of each kind
		in = cmp.Or(naming.V1.Lookup(v.Registered(), in.Addr(), r.looseBool("ephemeral", in.Ephemeral)), in)
	}
	if in == nil {
		return key, nil, errdefs.NotFound("no matched ip found!")
	}
	return key, in, nil
}
