package node

import (
	"regexp"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"nactor/cluster/guard"
	"nactor/http"
	"nactor/internal/grpc"
)

// metrics returns all that the node exports.
func (l *listeners) metrics() *prometheus.Registry {
	metrics := prometheus.NewRegistry()
	// Live bytes are what a collection found in use: memory in a metric that does not swing.
	live := collectors.WithGoCollectorRuntimeMetrics(collectors.GoRuntimeMetricsRule{Matcher: regexp.MustCompile("^/gc/heap/live:bytes$")})
	metrics.MustRegister(collectors.NewGoCollector(live), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	l.measure(metrics)
	return metrics
}

// pushes tells the front what to report of pushes, by UDP and to clients of 2.x.
func (l *listeners) pushes() http.PushStats {
	udp := l.registry.push.Stats()
	out := http.PushStats{Sent: udp.Sent, Failed: udp.Failed, Acked: udp.Acked, AvgCost: udp.AvgCost, MaxCost: udp.MaxCost}
	if f := l.clientFront.Load(); f != nil {
		s := f.Pushes()
		out.Sent, out.Failed, out.MaxCost = out.Sent+s.Sent, out.Failed+s.Failed, max(out.MaxCost, s.MaxCost)
		if out.Acked += s.Acked; out.Acked > 0 {
			out.AvgCost = (udp.AvgCost*time.Duration(udp.Acked) + s.Costs) / time.Duration(out.Acked)
		}
	}
	return out
}

// checks returns what was checked.
func (r *registry) checks() http.CheckStats {
	s := r.prober.Stats()
	return http.CheckStats{TCP: s.TCP, HTTP: s.HTTP, MySQL: s.MySQL}
}

// measure registers what the parts count.
func (l *listeners) measure(r *prometheus.Registry) {
	counter := func(name, help string, value func() float64) {
		r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, value))
	}
	gauge := func(name, help string, value func() float64) {
		r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
	}
	r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "nactor_info", Help: "Always 1; the labels tell which release this is.",
		ConstLabels: l.release,
	}, func() float64 { return 1 }))
	l.clientRequests = prometheus.NewSummaryVec(prometheus.SummaryOpts{
		Name: "grpc_server_requests_seconds", Help: "Requests of clients of 2.x and the time that they took, named as in Nacos.",
	}, []string{"requestClass"})
	r.MustRegister(l.clientRequests)
	if l.memory != nil {
		gauge("nactor_request_memory_bytes", "Memory that large requests have reserved.", func() float64 { return float64(l.memory.Used()) })
		counter("nactor_request_memory_refused_total", "Large requests that were refused because they did not fit into memory.", func() float64 { return float64(l.memory.Refused()) })
	}
	gauge("nactor_grains", "Service grains on this node, active or passivated.", func() float64 { return float64(l.registry.services.Stats().Grains) })
	gauge("nactor_grains_active", "Service grains that are active.", func() float64 { return float64(l.registry.services.Stats().Activations) })
	counter("nactor_grain_restarts_total", "Grains that failed and were restarted.", func() float64 { return float64(l.registry.services.Stats().Restarts) })
	if l.platform.database != nil {
		r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "nacos_exception_total", Help: "How often something failed, named as in Nacos.", ConstLabels: prometheus.Labels{"name": "db"},
		}, func() float64 { return float64(l.platform.database.Failures()) }))
		gauge("nactor_database_up", "1: the database of configurations, users and namespaces answers. 0: they cannot be changed.", func() float64 {
			if l.platform.database.Health() != nil {
				return 0
			}
			return 1
		})
	}
	gauge("nactor_store_writable", "1: this node takes persistent changes. 0: its disk is full, its data were deleted, or it has no contact with the raft leader.", func() float64 {
		if l.storage.store.Writable() != nil || l.storage.raft != nil && l.storage.raft.Leaderless() > 0 {
			return 0
		}
		return 1
	})
	if l.storage.raft != nil {
		gauge("nactor_store_behind_seconds", "For how long this node has lacked a persistent change that other nodes have, or has had no contact with the raft leader.", func() float64 {
			return max(l.storage.raft.Behind(), l.storage.raft.Leaderless()).Seconds()
		})
		gauge("nactor_store_has_leader", "1: this node is in contact with the raft leader. 0: it has not been for longer than an election takes.", func() float64 {
			if l.storage.raft.Leaderless() > 0 {
				return 0
			}
			return 1
		})
	}
	if l.membership.remote != nil {
		counter("nactor_unknown_messages_total", "Messages of nodes of a later release that this one does not know.", func() float64 { return float64(l.membership.remote.Rejected()[guard.ReasonUnknown]) })
	}
	counter("nactor_replication_alone_total", "Changes acknowledged with fewer replicas than nactor.replication.min-acks.", func() float64 { return float64(l.registry.services.Stats().Alone) })
	counter("nactor_beats_dropped_total", "Heartbeats for other nodes dropped at full queues.", func() float64 { return float64(l.registry.services.Stats().BeatsDropped) })
	pushes := func() (s grpc.PushStats) {
		if f := l.clientFront.Load(); f != nil {
			s = f.Pushes()
		}
		return s
	}
	counter("nactor_connection_pushes_total", "Pushes to clients of 2.x.", func() float64 { return float64(pushes().Sent) })
	counter("nactor_connection_pushes_acked_total", "Of them, those acknowledged.", func() float64 { return float64(pushes().Acked) })
	counter("nactor_connection_pushes_failed_total", "Of them, those not acknowledged in time.", func() float64 { return float64(pushes().Failed) })
	gauge("nactor_connections", "Clients of 2.x that are connected.", func() float64 { return float64(l.registry.clients.Len()) })
	counter("nactor_push_acked_total", "Pushes acknowledged.", func() float64 { return float64(l.registry.push.Stats().Acked) })
	counter("nactor_push_dropped_total", "Datagrams dropped at full queues.", func() float64 { return float64(l.registry.push.Stats().Dropped) })
	counter("nactor_push_oversized_total", "States too large for a datagram.", func() float64 { return float64(l.registry.push.Stats().Oversized) })
}
