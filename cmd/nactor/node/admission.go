package node

import (
	"context"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"nactor/internal/admission"
	"nactor/internal/events"
	"nactor/internal/sys/wake"
)

// startAdmission starts the admission control that HTTP and gRPC share.
func (n *Node) startAdmission(context.Context) error {
	n.admission = admission.New(admission.Options{
		Memory: admission.MemoryLimit(), Disabled: !n.cfg.Admission, Proxies: n.cfg.TrustedProxies,
		Lost:      func() map[string]netip.Addr { return n.views.LostConnections(n.services.Table.Process()) },
		Exchange:  n.services.Mesh.ExchangeMemory,
		OnEpisode: n.reportEpisode,
		Heap:      n.env.Heap,
		Yield:     n.env.Yield,
	})
	fit := admission.ClientsIn(int64(float64(n.admission.Status().MemoryLimit) * admission.Full))
	if n.cfg.GRPCMaxSet && fit > 0 && (n.cfg.GRPCMaxClients == 0 || int64(n.cfg.GRPCMaxClients) > fit) {
		n.logs.Main.Warn("nactor.grpc.max-clients allows more clients than this node has memory for: lower or remove it", "fit", fit)
	}
	n.run(func(ctx context.Context) { n.failOn(n.admission.Run(ctx)) })
	n.run(func(ctx context.Context) { // a container can be resized
		wake.Every(ctx, time.Second, func() { n.admission.SetLimit(admission.MemoryLimit()) })
	})
	return nil
}

func (n *Node) admissionMetrics(r registry) {
	status := n.admission.Status
	r.gauge("nactor_request_memory_bytes", "Memory reserved by large requests.",
		func() float64 { return float64(status().LargeRequests) })
	r.counter("nactor_request_memory_refused_total", "Large requests rejected because the memory budget was exhausted.",
		func() float64 { return float64(status().LargeRejected) })
	r.gauge("nactor_memory_held_bytes", "Memory that a garbage collection would not free.",
		func() float64 { return float64(status().MemoryHeld) })
	r.gauge("nactor_memory_connections_bytes", "Estimated part of nactor_memory_held_bytes that is for connections and their subscriptions.",
		func() float64 { return float64(status().MemoryConnections) })
	r.gauge("nactor_memory_admission_limit_bytes", "The value of nactor_memory_held_bytes from which new clients are rejected; 0 for none.",
		func() float64 { return float64(status().MemoryLimit) * admission.RejectFrom })
	r.gauge("nactor_overload_waiting_requests", "Requests and pushes that are waiting for their turn.",
		func() float64 { return float64(status().Waiting) })
	r.counter("nactor_overload_wait_seconds_total", "Time that requests and pushes have waited for their turn.",
		func() float64 { return status().Waited.Seconds() })
	for _, resource := range []admission.Resource{admission.CPU, admission.Memory} {
		r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
			Name: "nactor_overload_rejected_total", Help: "Requests and connections rejected for overload, by resource.",
			ConstLabels: prometheus.Labels{"resource": resource.String()},
		}, func() float64 { return float64(status().Rejected[resource]) }))
	}
}

// reportEpisode logs and records that an overload has begun or ended.
func (n *Node) reportEpisode(e admission.Episode) {
	if e.Resource == admission.CPU && n.opts.ShortOfCPU != nil {
		n.opts.ShortOfCPU(!e.Ended)
	}
	kind, log, message := events.NodeOverloaded, n.logs.Main.Warn, "this node is overloaded; run nactor doctor"
	if e.Ended {
		kind, log, message = events.NodeOverloadEnded, n.logs.Main.Info, "this node is no longer overloaded"
	}
	log(message, "resource", e.Resource, "rejected", e.Rejected, "heaviest", events.JoinShares(e.Heaviest))
	n.events.Record(events.Event{
		Kind: kind, Origin: events.Origin{Cause: events.Cause(e.Resource.String())},
		Details: &events.Details{Member: n.directory.Addr, Count: int(e.Rejected), Heaviest: e.Heaviest},
	})
}
