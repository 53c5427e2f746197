package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"nactor/actors/upgrade"
	"nactor/internal/naming/switchover"
)

func (n *Node) upgradeMetrics(r registry) {
	r.MustRegister(upgradeCollector{n.upgrading})
	r.gauge("nactor_upgrade_rejected_clients", "2.x clients that this node has rejected in the last minute, because of 1.x mode.",
		func() float64 { return float64(n.rejections.Clients()) })
	r.counter("nactor_upgrade_rejected_requests_total", "Requests of 2.x clients that were rejected because of 1.x mode.",
		func() float64 { return float64(n.rejections.Requests()) })
}

// upgradeCollector exports the progress of the upgrade, which it computes once for each scrape.
type upgradeCollector struct{ node *upgrade.Node }

var (
	modeDesc        = upgradeDesc("mode", "The data model that this node serves: 1 in 1.x mode, 2 in 2.0 mode.")
	doubleWriteDesc = upgradeDesc("double_write", "1 while double write is on, and a downgrade to 1.x is possible.")
	nodesDesc       = upgradeDesc("nodes", "Nodes that take part in the upgrade, including Java nodes.")
	replacedDesc    = upgradeDesc("nodes_replaced", "Nodes that run Nactor as 2.x.")
	votesDesc       = upgradeDesc("votes", "Nodes that vote for 2.0.")
	waitingDesc     = upgradeDesc("waiting", "1 for the cause that keeps the cluster in 1.x mode.", "cause")
	blockedDesc     = upgradeDesc("blocked", "1 if no old node is left, and the switch to 2.0 is overdue.")
)

func upgradeDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("nactor_upgrade_"+name, help, labels, nil)
}

// Describe implements [prometheus.Collector].
func (upgradeCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{modeDesc, doubleWriteDesc, nodesDesc, replacedDesc, votesDesc, waitingDesc, blockedDesc} {
		ch <- d
	}
}

// Collect implements [prometheus.Collector].
func (c upgradeCollector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	state, p := c.node.Progress()
	gauge(modeDesc, float64(state.Mode))
	gauge(doubleWriteDesc, oneIf(state.DoubleWrite))
	gauge(nodesDesc, float64(len(p.Nodes)))
	gauge(replacedDesc, float64(p.Replaced))
	gauge(votesDesc, float64(p.Votes))
	gauge(blockedDesc, oneIf(p.Blocked))
	for _, cause := range switchover.Causes() {
		gauge(waitingDesc, oneIf(p.Cause == cause), string(cause))
	}
}
