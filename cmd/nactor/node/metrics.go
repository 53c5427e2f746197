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

// metrics returns a registry with all of the node's metrics.
func (l *listeners) metrics() *prometheus.Registry {
	metrics := prometheus.NewRegistry()
	// Live heap bytes show memory use without the sawtooth of garbage collection.
	live := collectors.WithGoCollectorRuntimeMetrics(collectors.GoRuntimeMetricsRule{Matcher: regexp.MustCompile("^/gc/heap/live:bytes$")})
	metrics.MustRegister(collectors.NewGoCollector(live), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	l.registerMetrics(metrics)
	return metrics
}

// pushStats returns the combined statistics of UDP and gRPC pushes.
func (l *listeners) pushStats() http.PushStats {
	udp := l.registry.push.Stats()
	out := http.PushStats{Sent: udp.Sent, Failed: udp.Failed, Acked: udp.Acked, AvgCost: udp.AvgCost, MaxCost: udp.MaxCost}
	if f := l.grpcServer.Load(); f != nil {
		s := f.Pushes()
		out.Sent, out.Failed, out.MaxCost = out.Sent+s.Sent, out.Failed+s.Failed, max(out.MaxCost, s.MaxLatency)
		if out.Acked += s.Acked; out.Acked > 0 {
			out.AvgCost = (udp.AvgCost*time.Duration(udp.Acked) + s.TotalLatency) / time.Duration(out.Acked)
		}
	}
	return out
}

// checkStats returns the number of health checks by type.
func (r *registry) checkStats() http.CheckStats {
	s := r.prober.Stats()
	return http.CheckStats{TCP: s.TCP, HTTP: s.HTTP, MySQL: s.MySQL}
}

// registerMetrics registers the metrics of the node's components.
func (l *listeners) registerMetrics(r *prometheus.Registry) {
	counter := func(name, help string, value func() float64) {
		r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, value))
	}
	gauge := func(name, help string, value func() float64) {
		r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
	}
	r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "nactor_info", Help: "Always 1; the labels give the Nactor version and commit.",
		ConstLabels: l.release,
	}, func() float64 { return 1 }))
	l.grpcRequests = prometheus.NewSummaryVec(prometheus.SummaryOpts{
		Name: "grpc_server_requests_seconds", Help: "Count and duration of gRPC requests from 2.x clients (same name as in Nacos).",
	}, []string{"requestClass"})
	r.MustRegister(l.grpcRequests)
	if l.memory != nil {
		gauge("nactor_request_memory_bytes", "Memory reserved by large requests.", func() float64 { return float64(l.memory.Used()) })
		counter("nactor_request_memory_refused_total", "Large requests rejected because the memory budget was exhausted.", func() float64 { return float64(l.memory.Rejected()) })
	}
	gauge("nactor_grains", "Service grains on this node, active or passivated.", func() float64 { return float64(l.registry.services.Stats().Grains) })
	gauge("nactor_grains_active", "Active service grains on this node.", func() float64 { return float64(l.registry.services.Stats().Activations) })
	counter("nactor_grain_restarts_total", "Grains that failed and were restarted.", func() float64 { return float64(l.registry.services.Stats().Restarts) })
	if l.platform.database != nil {
		r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "nacos_exception_total", Help: "Errors by source (same name as in Nacos).", ConstLabels: prometheus.Labels{"name": "db"},
		}, func() float64 { return float64(l.platform.database.Failures()) }))
		gauge("nactor_database_up", "1 if the external database is reachable, else 0: configs, users and namespaces are then read-only.", func() float64 {
			if l.platform.database.Health() != nil {
				return 0
			}
			return 1
		})
	}
	gauge("nactor_store_writable", "1 if this node accepts persistent writes; 0 if its disk is full, its data was deleted, or it has no contact with the raft leader.", func() float64 {
		if l.storage.store.Writable() != nil || l.storage.raft != nil && l.storage.raft.Leaderless() > 0 {
			return 0
		}
		return 1
	})
	if l.storage.raft != nil {
		gauge("nactor_store_behind_seconds", "How long this node has been missing a committed write, or has had no contact with the raft leader.", func() float64 {
			return max(l.storage.raft.Behind(), l.storage.raft.Leaderless()).Seconds()
		})
		gauge("nactor_store_has_leader", "1 if this node is in contact with the raft leader; 0 if contact has been lost for longer than an election takes.", func() float64 {
			if l.storage.raft.Leaderless() > 0 {
				return 0
			}
			return 1
		})
	}
	if l.membership.remote != nil {
		counter("nactor_unknown_messages_total", "Messages of unknown type, received from nodes of a newer release.", func() float64 { return float64(l.membership.remote.Rejected()[guard.ReasonUnknown]) })
	}
	counter("nactor_replication_alone_total", "Changes acknowledged with fewer replicas than nactor.replication.min-acks.", func() float64 { return float64(l.registry.services.Stats().UnderReplicated) })
	counter("nactor_beats_dropped_total", "Heartbeats not forwarded to other nodes because a queue was full.", func() float64 { return float64(l.registry.services.Stats().BeatsDropped) })
	pushes := func() (s grpc.PushStats) {
		if f := l.grpcServer.Load(); f != nil {
			s = f.Pushes()
		}
		return s
	}
	counter("nactor_connection_pushes_total", "gRPC pushes sent to 2.x clients.", func() float64 { return float64(pushes().Sent) })
	counter("nactor_connection_pushes_acked_total", "gRPC pushes that were acknowledged.", func() float64 { return float64(pushes().Acked) })
	counter("nactor_connection_pushes_failed_total", "gRPC pushes that were not acknowledged in time.", func() float64 { return float64(pushes().Failed) })
	gauge("nactor_connections", "Connected 2.x clients.", func() float64 { return float64(l.registry.clients.Len()) })
	counter("nactor_push_acked_total", "UDP pushes that were acknowledged.", func() float64 { return float64(l.registry.push.Stats().Acked) })
	counter("nactor_push_dropped_total", "UDP datagrams dropped because a queue was full.", func() float64 { return float64(l.registry.push.Stats().Dropped) })
	counter("nactor_push_oversized_total", "UDP pushes that were too large for a datagram.", func() float64 { return float64(l.registry.push.Stats().Oversized) })
}
