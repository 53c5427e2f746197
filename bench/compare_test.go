package bench

import (
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nactor/test/harness/proctest"
)

func TestPairedRatio(t *testing.T) {
	for _, tt := range []struct {
		a, b []float64
		want string
	}{
		{[]float64{2, 20, 200}, []float64{1, 10, 100}, "2.000 (2.000–2.000)"}, // a drift that hits both cancels out
		{[]float64{11, 10}, []float64{10, 11}, "1.000 (0.298–3.357)"},
		{[]float64{11, 10, 11, 10, 11, 10}, []float64{10, 11, 10, 11, 10, 11}, "1.000 (0.896–1.116)"},
	} {
		if got := pairedRatio(tt.a, tt.b).String(); got != tt.want {
			t.Errorf("%v / %v: %s, want %s", tt.a, tt.b, got, tt.want)
		}
	}
}

// Deferred work counts, and the cost does not depend on how long the other sides take.
func TestCPUAccount(t *testing.T) {
	const ms, idleDivisor = time.Millisecond, 10
	for _, tt := range []struct {
		waited, deferred, quieter time.Duration
		want                      float64
	}{
		{time.Second, 0, 0, 500}, {time.Minute, 0, 0, 500}, {time.Second, 200 * ms, 0, 700}, {time.Minute, 200 * ms, 0, 700},
		{time.Minute, 0, time.Second, 500}, // the idle level was lower between the rounds
	} {
		after := func(s cpuSample, elapsed, used time.Duration) cpuSample {
			return cpuSample{s.at.Add(elapsed), s.used + used}
		}
		a := cpuAccount{opened: cpuSample{time.Now(), time.Hour}}
		a.addRound(400, 300*ms, 200*ms)
		a.addRound(600, 700*ms, 300*ms)
		samples := []cpuSample{after(a.opened, time.Second+tt.waited, 500*ms+tt.waited/idleDivisor-tt.quieter)}
		for _, burst := range []time.Duration{0, 0, 0, tt.deferred, 0} {
			samples = append(samples, after(samples[len(samples)-1], time.Second, time.Second/idleDivisor+burst))
		}
		got := a.close(samples)
		if math.Abs(got.cpu-tt.want) > 0.001 || got.rate != 1000 {
			t.Errorf("%+v: got %+v", tt, got)
		}
	}
}

func runCompare(t *testing.T, args string) error {
	proctest.RequireLinux(t, "the load generator")
	c := compareCommand()
	c.SetArgs(strings.Fields(strings.ReplaceAll(args, "PID", strconv.Itoa(os.Getpid()))))
	c.SetOut(io.Discard)
	c.SetErr(io.Discard)
	return c.ExecuteContext(t.Context())
}

func TestCompareRejectsBadOptions(t *testing.T) {
	for args, want := range map[string]string{
		"--bare":                                "nothing to compare",
		"--bare absent":                         "absent is not a nactor binary",
		"--starts 1":                            "at least 2",
		"--rounds 0":                            "must be positive",
		"--requests 1000000":                    "at most",
		"--rate -1":                             "not be negative",
		"--rows beat":                           "choose from",
		"--nodes 2":                             "--nodes must be",
		"--bare --server a=127.0.0.1:1":         "give the --pid",
		"--bare --server 127.0.0.1:1 --pid PID": "nothing to compare with --nodes 3",
	} {
		if err := runCompare(t, args); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", args, err, want)
		}
	}
}

// A server that rejects requests would look cheap. What was registered is deleted all the same.
func TestCompareFailsOnOneError(t *testing.T) {
	var registrations, deregistrations atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch request := r.Method + " " + r.URL.Path; {
		case request == "POST /nacos/v1/ns/instance" && registrations.Add(1) == 25:
			http.Error(w, "overloaded", http.StatusServiceUnavailable)
		case request == "DELETE /nacos/v1/ns/instance":
			deregistrations.Add(1)
		case r.Method == http.MethodGet:
			io.WriteString(w, "{}")
		default:
			io.WriteString(w, "ok")
		}
	}))
	defer server.Close()
	addr := server.Listener.Addr().String()
	err := runCompare(t, "--server a="+addr+" --server b="+addr+" --pid PID,PID --namespace test --nodes 1 --rows http-new "+
		"--requests 10 --connections 2 --settle 1ms")
	if err == nil || !strings.Contains(err.Error(), "overloaded") {
		t.Errorf("got %v, want the server's error", err)
	}
	if deregistrations.Load() < registrations.Load() {
		t.Errorf("%d registered, %d deregistered", registrations.Load(), deregistrations.Load())
	}
}
