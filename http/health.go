package http

import (
	"github.com/valyala/fasthttp"

	"nactor/internal/nodestate"
)

var (
	opLiveness      = op(coreArea, public, (*request).liveness).with(probe)
	opReadiness     = op(coreArea, public, (*request).readiness).with(probe)
	opClusterHealth = op(coreArea, public, (*request).clusterHealth)
	opHealth        = op(coreArea, public, (*request).health).with(probe)
)

func healthRows() []row {
	return []row{
		{get, "/v1/ns/health/server", op(namingArea, public, (*request).healthServer)},
		{get, "/v1/console/health/liveness", opLiveness},
		{get, "/v1/console/health/readiness", opReadiness},
		{get, "/v1/core/cluster/health", opClusterHealth},
		{get, "/actuator/health", opHealth},
		{get, "/v1/cs/health", op(configArea, public, (*request).configHealth)},
	}
}

func (r *request) liveness() error {
	r.text("OK")
	return nil
}

// readiness reports whether this node can serve. As in Nacos, an operator's status override is
// ignored: a cluster that was made read-only must still get reads.
func (r *request) readiness() error {
	if st := r.s.probeStatus(); st.State != nodestate.Up {
		r.SetStatusCode(fasthttp.StatusServiceUnavailable) // Nacos returns 500, which looks like a server error
		text := "Naming is not in readiness"
		if st.Reason != "" {
			text += ": " + st.Reason
		}
		r.text(text)
		return nil
	}
	r.text("OK")
	return nil
}

// FailReadiness makes the readiness probes fail from now on. All other requests are served as before.
func (s *Server) FailReadiness() { s.leaving.Store(true) }

// probeStatus returns the status for readiness probes. After a pause, a probe can arrive before
// the node has changed its state to rejoin the cluster.
func (s *Server) probeStatus() nodestate.Status {
	if s.leaving.Load() {
		return nodestate.Status{State: nodestate.Down, Reason: "this node is shutting down"}
	}
	paused := s.cfg.Paused() // first, because a pause is cleared after the state has changed
	st := s.cfg.Members.Status()
	if paused && st.State == nodestate.Up {
		return nodestate.Status{State: nodestate.Starting, Reason: "this node stalled"}
	}
	return st
}

// health is readiness in Spring Boot's format, which load balancers and compose files probe.
func (r *request) health() error {
	if r.s.probeStatus().State != nodestate.Up {
		r.SetStatusCode(fasthttp.StatusServiceUnavailable)
		r.json(append(r.begin(), `{"status":"DOWN"}`...))
		return nil
	}
	if r.s.cfg.Database() != nil { // still UP: naming and config reads do not need the database
		r.json(append(r.begin(), `{"status":"UP","components":{"db":{"status":"DOWN"}}}`...))
		return nil
	}
	r.json(append(r.begin(), `{"status":"UP"}`...))
	return nil
}

func (r *request) healthServer() error {
	b := append(r.begin(), `{"msg":"Hello! I am Nacos-Naming and healthy! total services: `...)
	b = append(b, itoa(r.s.cfg.Reader.Counts().Services)...)
	b = append(b, `, local port:`...)
	b = append(b, itoa(r.s.cfg.Members.Self().Port)...)
	r.json(append(b, `"}`...))
	return nil
}

// configHealth reports the health of the database in Nacos's format.
func (r *request) configHealth() error {
	if r.s.cfg.Database() != nil { // the reason is only logged, since this endpoint is public
		r.text("DOWN:master db down. ")
		return nil
	}
	r.text("UP")
	return nil
}

func (r *request) clusterHealth() error { return r.result(r.s.cfg.Members.Self().State) }
