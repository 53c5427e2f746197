package http

import "github.com/prometheus/client_golang/prometheus"

// configMonitor collects the nacos_monitor gauges of the config module.
type configMonitor struct{ s *Server }

// Describe implements [prometheus.Collector]. It sends nothing, because [monitor] describes the
// nacos_monitor gauges.
func (configMonitor) Describe(chan<- *prometheus.Desc) {}

var listenedDesc = prometheus.NewDesc("nacos_config_subscriber",
	"Config subscriptions on this node, one per client and config.", []string{"version"}, nil)

// Collect implements [prometheus.Collector].
func (m configMonitor) Collect(ch chan<- prometheus.Metric) {
	gauge := func(name string, v int) {
		ch <- prometheus.MustNewConstMetric(monitorDesc, prometheus.GaugeValue, float64(v), "config", name)
	}
	gauge("configCount", m.s.cfg.Configs.Total())
	gauge("longPolling", int(m.s.longPolls.Load()))
	reads, writes := m.s.cfg.Configs.RequestCounts()
	gauge("getConfig", int(reads))
	gauge("publish", int(writes))
	ch <- prometheus.MustNewConstMetric(listenedDesc, prometheus.GaugeValue, float64(m.s.cfg.Configs.ListenCount()), "all")
	if l := m.s.cfg.Loader; l != nil {
		ch <- prometheus.MustNewConstMetric(monitorDesc, prometheus.GaugeValue, float64(l.Count()), "core", "longConnection")
	}
}
