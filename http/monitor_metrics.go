package http

import (
	"math"
	"runtime/debug"
	runtimemetrics "runtime/metrics"
	"runtime/pprof"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/valyala/fasthttp"
	"github.com/valyala/fasthttp/fasthttpadaptor"
)

const metricsPath = "/actuator/prometheus"

func metricRows() []row {
	return []row{
		{get, metricsPath, op(coreArea, public, (*request).prometheus).with(exportsMetrics)},
	}
}

// metrics holds the server's request metrics and serves the Prometheus registry, including the
// metrics that Nacos's dashboards read.
type metrics struct {
	requests *prometheus.SummaryVec
	serve    fasthttp.RequestHandler
}

func newMetrics(s *Server) *metrics {
	m := &metrics{requests: prometheus.NewSummaryVec(prometheus.SummaryOpts{
		Name: "http_server_requests_seconds",
		Help: "Request count and latency, by route and status code.",
	}, []string{"method", "uri", "status"})}
	reg := s.cfg.Metrics
	reg.MustRegister(m.requests, monitor{s}, configMonitor{s}, javaProcess{}, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "nactor_http_connections", Help: "Open client connections.",
	}, func() float64 { return float64(s.conns.count()) }), prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "nactor_http_connections_limit", Help: "Limit on client connections, from nactor.http.max-connections.",
	}, func() float64 { return float64(s.cfg.Limits.Connections) }))
	m.serve = fasthttpadaptor.NewFastHTTPHandler(promhttp.HandlerFor(reg, promhttp.HandlerOpts{DisableCompression: true}))
	return m
}

func (r *request) prometheus() error {
	r.s.metrics.serve(r.RequestCtx)
	return nil
}

// monitor collects those of Nacos's nacos_monitor gauges that apply to Nactor.
type monitor struct{ s *Server }

var monitorDesc = prometheus.NewDesc("nacos_monitor", "Gauges of the naming module, named as in Nacos.", []string{"module", "name"}, nil)

var pushDesc = prometheus.NewDesc("nactor_push_seconds", "Time from sending a push to its acknowledgment.", nil, nil)

// Describe implements [prometheus.Collector].
func (monitor) Describe(ch chan<- *prometheus.Desc) {
	ch <- monitorDesc
	ch <- pushDesc
}

// Collect implements [prometheus.Collector].
func (m monitor) Collect(ch chan<- prometheus.Metric) {
	gauge := func(name string, v float64) {
		ch <- prometheus.MustNewConstMetric(monitorDesc, prometheus.GaugeValue, v, "naming", name)
	}
	n, p := m.s.cfg.Reader.Counts(), m.s.cfg.Pushes()
	c := m.s.cfg.Checks()
	leads := 0.0
	if m.s.cfg.Members.Store().Role == "LEADER" {
		leads = 1
	}
	gauge("leaderStatus", leads)
	gauge("mysqlHealthCheck", float64(c.MySQL))
	gauge("httpHealthCheck", float64(c.HTTP))
	gauge("tcpHealthCheck", float64(c.TCP))
	gauge("serviceCount", float64(n.Services))
	gauge("domCount", float64(n.Services)) // its name before Nacos 2.4
	gauge("ipCount", float64(n.Instances))
	gauge("subscriberCount", float64(n.Subscribers))
	gauge("totalPush", float64(p.Sent))
	gauge("failedPush", float64(p.Failed))
	gauge("avgPushCost", float64(costMillis(p.AvgCost, p.Sent)))
	gauge("maxPushCost", float64(costMillis(p.MaxCost, p.Sent)))
	ch <- prometheus.MustNewConstSummary(pushDesc, uint64(p.Acked), p.AvgCost.Seconds()*float64(p.Acked), nil)
}

// javaProcess exports the closest equivalents of the JVM and host metrics on Nacos's Grafana
// dashboard.
type javaProcess struct{}

var (
	cpuDesc     = prometheus.NewDesc("system_cpu_usage", "CPU utilization of the host, 0 to 1.", nil, nil)
	loadDesc    = prometheus.NewDesc("system_load_average_1m", "One-minute load average of the host.", nil, nil)
	usedDesc    = prometheus.NewDesc("jvm_memory_used_bytes", "Go heap in use (there is no JVM).", []string{"area"}, nil)
	maxDesc     = prometheus.NewDesc("jvm_memory_max_bytes", "Heap limit: GOMEMLIMIT, or else the memory of the container or host.", []string{"area"}, nil)
	threadsDesc = prometheus.NewDesc("jvm_threads_daemon_threads", "OS threads created by this process.", nil, nil)
	pausesDesc  = prometheus.NewDesc("jvm_gc_pause_seconds", "Garbage collection pauses.", nil, nil)
)

// Describe implements [prometheus.Collector].
func (javaProcess) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{cpuDesc, loadDesc, usedDesc, maxDesc, threadsDesc, pausesDesc} {
		ch <- d
	}
}

// Collect implements [prometheus.Collector].
func (javaProcess) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	l := readLoad()
	gauge(cpuDesc, l.cpu)
	gauge(loadDesc, l.load)
	heap := []runtimemetrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	runtimemetrics.Read(heap)
	gauge(usedDesc, float64(heap[0].Value.Uint64()), "heap")
	limit := float64(debug.SetMemoryLimit(-1))
	if limit == math.MaxInt64 {
		limit = memoryLimit(l.total)
	}
	gauge(maxDesc, limit, "heap")
	gauge(threadsDesc, float64(pprof.Lookup("threadcreate").Count()))
	var gc debug.GCStats
	debug.ReadGCStats(&gc)
	ch <- prometheus.MustNewConstSummary(pausesDesc, uint64(gc.NumGC), gc.PauseTotal.Seconds(), nil)
}

// costMillis returns d in milliseconds, or -1 if the sample count n is 0.
func costMillis(d time.Duration, n int64) int64 {
	if n == 0 {
		return -1
	}
	return d.Milliseconds()
}
