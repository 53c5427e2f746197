package cutover

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/sys/wake"
	"nactor/test/harness/nacostest"
)

// simulated is a standalone Java without a network, for virtual time.
type simulated struct {
	t       *testing.T
	cluster *nacostest.Cluster
	api     *nacosclient.SyncAPI
	latency func(*http.Request) time.Duration

	mu       sync.Mutex
	requests []string // of api
}

func simulate(t *testing.T, requests ...string) *simulated {
	s := &simulated{t: t, cluster: nacostest.NewCluster(), latency: func(*http.Request) time.Duration { return 0 }}
	s.cluster.Standalone = true
	t.Cleanup(s.cluster.Started("java:8848", t.TempDir()))
	s.api = nacosclient.New("java:8848", nacosclient.Options{HTTP: &http.Client{Transport: s}}).SyncAPI(nacostest.ClusterVersion)
	s.send(requests...)
	return s
}

func (s *simulated) RoundTrip(r *http.Request) (*http.Response, error) {
	s.mu.Lock()
	s.requests = append(s.requests, r.Method+" "+r.URL.Path)
	s.mu.Unlock()
	if err := wake.Sleep(r.Context(), s.latency(r)); err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	s.cluster.ServeHTTP(w, r)
	return w.Result(), nil
}

// send executes requests to the naming API, such as "POST /service serviceName=a".
func (s *simulated) send(requests ...string) {
	for _, request := range requests {
		parts := strings.Fields(request)
		params, _ := url.ParseQuery(parts[2])
		w := httptest.NewRecorder()
		s.cluster.ServeHTTP(w, httptest.NewRequest(parts[0], "/nacos/v1/ns"+parts[1]+"?"+params.Encode(), nil))
		if w.Code != http.StatusOK {
			s.t.Errorf("%s: %s", request, w.Body)
		}
	}
}
