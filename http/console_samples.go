package http

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	dto "github.com/prometheus/client_model/go"

	"nactor/internal/nodestate"
)

func sampleRows() []row {
	return []row{
		{get, "/v1/console/figures", op(coreArea, authenticated, (*request).listSamples)},
	}
}

// A node keeps samples of a few metrics for the last hour, for the console's charts.
const (
	// SampleInterval is how often [Server.RecordSample] should be called.
	SampleInterval = 20 * time.Second
	maxSamples     = int(time.Hour / SampleInterval)
)

// sample is a snapshot of a node's metrics. Counters are cumulative; a chart plots the difference
// between samples.
type sample struct {
	At       int64 `json:"at"`                 // Unix ms
	Starting bool  `json:"starting,omitempty"` // the node may not have all data yet, so its totals may be too low
	totals
	Connections float64 `json:"connections"` // of 2.x clients
	Requests    float64 `json:"requests"`    // this and the following fields are counters
	Beats       float64 `json:"beats"`
	Pushes      float64 `json:"pushes"`
	PushSeconds float64 `json:"pushSeconds"`
	CPUSeconds  float64 `json:"cpuSeconds"`
}

// totals are the figures that depend on what the caller may read.
type totals struct {
	Services    float64 `json:"services"`
	Instances   float64 `json:"instances"`
	Configs     float64 `json:"configurations"`
	Subscribers float64 `json:"subscribers"`
}

type sampleHistory struct {
	mu   sync.Mutex
	list []sample

	beats atomic.Int64 // the metrics cannot tell those of the v3 API from registrations
}

// RecordSample adds the current metrics to the history.
func (s *Server) RecordSample() {
	f := s.takeSample()
	s.samples.mu.Lock()
	defer s.samples.mu.Unlock()
	if len(s.samples.list) >= maxSamples {
		s.samples.list = slices.Delete(s.samples.list, 0, 1)
	}
	s.samples.list = append(s.samples.list, f)
}

// takeSample reads a sample from the metrics registry.
func (s *Server) takeSample() sample {
	f := sample{
		At:       time.Now().UnixMilli(),
		Starting: s.cfg.Members.Status().State == nodestate.Starting,
		Beats:    float64(s.samples.beats.Load()),
	}
	families, _ := s.cfg.Metrics.Gather() // an error only leaves a gap in one point of a chart
	for _, family := range families {
		for _, m := range family.Metric {
			switch family.GetName() {
			case "nacos_monitor":
				switch labelValue(m, "name") {
				case "serviceCount":
					f.Services = m.Gauge.GetValue()
				case "ipCount":
					f.Instances = m.Gauge.GetValue()
				case "configCount":
					f.Configs = m.Gauge.GetValue()
				case "subscriberCount":
					f.Subscribers = m.Gauge.GetValue()
				case "longConnection":
					f.Connections = m.Gauge.GetValue()
				}
			case "http_server_requests_seconds", "grpc_server_requests_seconds":
				f.Requests += float64(m.Summary.GetSampleCount())
			case "nactor_push_seconds":
				f.Pushes, f.PushSeconds = float64(m.Summary.GetSampleCount()), m.Summary.GetSampleSum()
			case "process_cpu_seconds_total":
				f.CPUSeconds = m.Counter.GetValue()
			}
		}
	}
	return f
}

func labelValue(m *dto.Metric, name string) string {
	for _, l := range m.Label {
		if l.GetName() == name {
			return l.GetValue()
		}
	}
	return ""
}

// recentSamples returns the samples of the last hour, followed by a current one.
func (s *Server) recentSamples() []sample {
	s.samples.mu.Lock()
	list := slices.Clone(s.samples.list)
	s.samples.mu.Unlock()
	return append(list, s.takeSample())
}

func (r *request) listSamples() error {
	list := r.s.recentSamples()
	if !r.readsAll() {
		for i := range list {
			list[i].totals = totals{}
		}
		list[len(list)-1].totals = r.readableTotals()
	}
	return r.result(list)
}
