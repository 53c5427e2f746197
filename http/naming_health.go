package http

import (
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

var (
	opUpdateCluster  = op(namingArea, clientWrite, (*request).updateCluster)
	opSetHealth      = op(namingArea, clientWrite, (*request).setHealth)
	opHealthCheckers = op(namingArea, public, (*request).healthCheckers)
)

func healthCheckRows() []row {
	return []row{
		{put, "/v1/ns/cluster", opUpdateCluster},
		{put, "/v1/ns/health", opSetHealth},
		{put, "/v1/ns/health/instance", opSetHealth},
		{get, "/v1/ns/health/checkers", opHealthCheckers},
	}
}

// updateCluster creates or replaces the settings of one cluster of a service.
func (r *request) updateCluster() error {
	cluster := naming.ClusterMeta{Name: r.requiredName("clusterName")}
	key := r.key()
	port := r.requiredLenientInt("checkPort")
	use := r.required("useInstancePort4Check")
	checker := r.required("healthChecker")
	if r.err == nil {
		r.setErrIf(checkUTF8("healthChecker", checker))
	}
	if r.err == nil {
		var err error
		cluster.Checker, err = wire.ParseChecker(string(checker))
		r.setErrIf(err)
	}
	cluster.Metadata = r.metadata()
	if r.err != nil {
		return r.err
	}
	if err := (naming.Addr{Cluster: cluster.Name}).Check(); err != nil {
		return err
	}
	if port < 0 || port > 65535 {
		return errdefs.Invalid("checkPort %d is not between 0 and 65535", port)
	}
	cluster.CheckPort, cluster.UseInstancePort = port, parseLoose(use)
	return r.doOK(key, naming.UpdateCluster{Cluster: cluster})
}

// setHealth sets the health of a persistent instance that has no health check.
func (r *request) setHealth() error {
	flag := r.optional("healthy")
	if len(flag) == 0 {
		flag = r.optional("valid")
	}
	if len(flag) == 0 {
		r.setErr(r.missing("healthy", errdefs.Invalid("Param 'healthy' is required.")))
	}
	healthy := r.looseBool("healthy", r.looseBool("valid", false))
	key, addr := r.key(), r.addr()
	if r.err != nil {
		return r.err
	}
	return r.doOK(key, naming.SetHealth{Addr: addr, Healthy: healthy})
}

func (r *request) healthCheckers() error {
	const checkers = `{"TCP":{"type":"TCP"},` +
		`"HTTP":{"type":"HTTP","path":"","headers":"","expectedResponseCode":200},` +
		`"MYSQL":{"type":"MYSQL","user":null,"pwd":null,"cmd":null},` +
		`"NONE":{"type":"NONE"}}`
	r.json(append(r.begin(), checkers...))
	return nil
}
