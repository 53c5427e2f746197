package node

import (
	"regexp"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"nactor/cluster/guard"
	"nactor/internal/grpc"
	"nactor/internal/nodestate"
	"nactor/internal/rollout"
)

// metrics returns a registry with the metrics of all parts.
func (n *Node) metrics() *prometheus.Registry {
	all := prometheus.NewRegistry()
	r := registry{all}
	// Live heap bytes show memory use without the sawtooth of garbage collection.
	liveHeap := collectors.GoRuntimeMetricsRule{Matcher: regexp.MustCompile("^/gc/heap/live:bytes$")}
	r.MustRegister(
		collectors.NewGoCollector(collectors.WithGoCollectorRuntimeMetrics(liveHeap)),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name:        "nactor_info",
			Help:        "Always 1; the labels give the Nactor version and commit.",
			ConstLabels: prometheus.Labels{"version": n.opts.Version, "commit": n.opts.Commit},
		}, func() float64 { return 1 }),
	)
	r.counter("nactor_log_lines_dropped_total", "Log lines, including those of the audit log, lost because a file was too slow.",
		func() float64 { return float64(n.logs.Dropped()) })
	if len(n.ports.certificates) > 0 {
		r.gauge("nactor_certificate_expiry_timestamp_seconds", "When the first of the TLS certificates that this node serves expires.",
			func() float64 { return float64(n.ports.expiry().Unix()) })
	}
	n.storeMetrics(r)
	n.registryMetrics(r)
	n.clientMetrics(r)
	n.dnsMetrics(r)
	n.upgradeMetrics(r)
	n.rolloutMetrics(r)
	n.eventMetrics(r)
	n.webhookMetrics(r)
	return all
}

func (n *Node) storeMetrics(r registry) {
	hasLeader := func() bool { return !n.clustered || n.raft.Leaderless() <= 0 }
	stalledDisk := func() bool { return n.clustered && n.raft.Stall() == nodestate.SlowDisk }
	r.flag("nactor_store_writable", "1 if this node accepts persistent writes; "+
		"0 if its disk is full, its data was deleted, its disk has stalled, or it has no contact with the raft leader.",
		func() bool { return !stalledDisk() && n.store.Writable() == nil && hasLeader() })
	if n.clustered {
		r.gauge("nactor_store_behind_seconds",
			"How long this node has been missing a committed write, or has had no contact with the raft leader.",
			func() float64 { return max(n.raft.Behind(), n.raft.Leaderless()).Seconds() })
		r.flag("nactor_store_has_leader",
			"1 if this node is in contact with the raft leader; 0 if contact has been lost for longer than an election takes.",
			hasLeader)
		r.counter("nactor_config_writes_unconfirmed_total", "Config writes acknowledged although a ready node may not have served them yet.",
			func() float64 { return float64(n.visibility.Unconfirmed()) })
	}
	if n.database != nil {
		n.databaseMetrics(r)
	}
}

func (n *Node) registryMetrics(r registry) {
	stats := n.services.Stats
	r.gauge("nactor_service_outages", "Services in the cluster that have lost their last available instance, and that clients still ask for.",
		func() float64 { return float64(len(n.outages.Status().Services)) })
	r.gauge("nactor_grains", "Service grains on this node, active or passivated.",
		func() float64 { return float64(stats().Grains) })
	r.gauge("nactor_grains_active", "Active service grains on this node.",
		func() float64 { return float64(stats().Activations) })
	r.counter("nactor_grain_restarts_total", "Grains that failed and were restarted.",
		func() float64 { return float64(stats().Restarts) })
	r.counter("nactor_replication_alone_total", "Changes acknowledged with fewer replicas than nactor.replication.min-acks.",
		func() float64 { return float64(stats().UnderReplicated) })
	r.counter("nactor_beats_dropped_total", "Heartbeats not forwarded to other nodes because a queue was full.",
		func() float64 { return float64(stats().BeatsDropped) })
	if n.clustered {
		r.MustRegister(roundTrips{n})
		r.counter("nactor_unknown_messages_total", "Messages of unknown type, received from nodes of a newer release.",
			func() float64 { return float64(n.actorPort.Rejected()[guard.ReasonUnknown]) })
	}
}

func (n *Node) eventMetrics(r registry) {
	stats := n.events.Stats
	r.counter("nactor_events_stored_total", "Events added to this node's timeline.",
		func() float64 { return float64(stats().Stored) })
	r.counter("nactor_events_throttled_total", "Events held back because their subject was flapping, or by a rate limit.",
		func() float64 { return float64(stats().Throttled) })
	r.counter("nactor_events_dropped_total", "Events lost because a queue was full, or the disk was full or failed.",
		func() float64 { return float64(stats().Dropped) })
	r.gauge("nactor_events_bytes", "Disk space that this node's events take.",
		func() float64 { return float64(stats().Bytes) })
}

func (n *Node) webhookMetrics(all registry) {
	for i, target := range n.cfg.Webhooks {
		r := registry{prometheus.WrapRegistererWith(prometheus.Labels{"target": target.Name}, all)}
		r.counter("nactor_webhook_sent_total", "Messages that a webhook has accepted.",
			func() float64 { return float64(n.webhooks.Stats(i).Sent) })
		r.counter("nactor_webhook_failed_total", "Failed requests to a webhook, including those that are retried.",
			func() float64 { return float64(n.webhooks.Stats(i).Failed) })
		r.counter("nactor_webhook_dropped_total", "Events not sent to a webhook because a queue was full or it kept failing.",
			func() float64 { return float64(n.webhooks.Stats(i).Dropped) })
		r.gauge("nactor_webhook_queued", "Events that wait to be sent to a webhook.",
			func() float64 { return float64(n.webhooks.Stats(i).Queued) })
	}
}

func (n *Node) clientMetrics(r registry) {
	r.MustRegister(n.grpcRequests)
	r.gauge("nactor_connections", "Connected 2.x clients.",
		func() float64 { return float64(n.clients.Len()) })
	if n.grpc != nil {
		r.gauge("nactor_connections_limit", "Limit on 2.x clients, from nactor.grpc.max-clients or the limit rule; 0 for none.",
			func() float64 { return float64(n.grpc.MaxClients()) })
		r.counter("nactor_connections_shed_total", "2.x clients that were asked to move to a node with more memory free.",
			func() float64 { return float64(n.grpc.Shed()) })
	}
	r.counter("nactor_connection_pushes_total", "gRPC pushes sent to 2.x clients.",
		func() float64 { return float64(n.grpcPushes().Sent) })
	r.counter("nactor_connection_pushes_acked_total", "gRPC pushes that were acknowledged.",
		func() float64 { return float64(n.grpcPushes().Acked) })
	r.counter("nactor_connection_pushes_failed_total", "gRPC pushes that were not acknowledged in time.",
		func() float64 { return float64(n.grpcPushes().Failed) })
	r.counter("nactor_push_acked_total", "UDP pushes that were acknowledged.",
		func() float64 { return float64(n.push.Stats().Acked) })
	r.counter("nactor_push_dropped_total", "UDP datagrams dropped because a queue was full.",
		func() float64 { return float64(n.push.Stats().Dropped) })
	r.counter("nactor_push_oversized_total", "UDP pushes that were too large for a datagram.",
		func() float64 { return float64(n.push.Stats().Oversized) })
	n.admissionMetrics(r)
}

func (n *Node) rolloutMetrics(r registry) {
	rollouts := n.driver.Rollouts
	for _, state := range []rollout.State{rollout.Proposed, rollout.Running, rollout.Paused} {
		r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name:        "nactor_rollouts",
			Help:        "Config rollouts and proposals in the cluster, by state.",
			ConstLabels: prometheus.Labels{"state": string(state)},
		}, func() float64 { return float64(rollouts.Count(state)) }))
	}
	for _, state := range rollout.FinalStates {
		r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name:        "nactor_rollouts_ended_total",
			Help:        "Config rollouts and proposals that this node has ended, by final state.",
			ConstLabels: prometheus.Labels{"state": string(state)},
		}, func() float64 { return float64(rollouts.Ended(state)) }))
	}
}

func newGRPCRequests() *prometheus.SummaryVec {
	return prometheus.NewSummaryVec(prometheus.SummaryOpts{
		Name: "grpc_server_requests_seconds",
		Help: "Count and duration of gRPC requests from 2.x clients (same name as in Nacos).",
	}, []string{"requestClass"})
}

func (n *Node) grpcPushes() grpc.PushStats {
	if n.grpc == nil {
		return grpc.PushStats{}
	}
	return n.grpc.Pushes()
}

// registry registers metrics that are computed on each scrape.
type registry struct{ prometheus.Registerer }

func (r registry) counter(name, help string, value func() float64) {
	r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: help}, value))
}

func (r registry) gauge(name, help string, value func() float64) {
	r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
}

// flag registers a gauge that is 1 or 0.
func (r registry) flag(name, help string, value func() bool) {
	r.gauge(name, help, func() float64 { return oneIf(value()) })
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
