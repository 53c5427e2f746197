package nacosclient

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// The Date header has a resolution of one second, but repeated samples refine the offset.
func TestClockOffset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const behind, step = time.Minute, 70 * time.Millisecond
		c := New("late:8848", Options{})
		c.options.HTTP.Transport = skewedServer(behind)
		time.Sleep(time.Second / 2)
		for begin := time.Now(); time.Since(begin) < 5*time.Second; time.Sleep(step) {
			if _, err := c.Get(t.Context(), "/", nil); err != nil {
				t.Fatal(err)
			}
			if off := (c.ClockOffset() + behind).Abs(); off > step && time.Since(begin) > time.Second {
				t.Fatalf("after %v the estimate is off by %v", time.Since(begin), off)
			}
		}
	})
}

// skewedServer is a fake server whose clock is behind by the given duration.
type skewedServer time.Duration

func (l skewedServer) RoundTrip(*http.Request) (*http.Response, error) {
	date := time.Now().Add(-time.Duration(l)).UTC().Format(http.TimeFormat)
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{"Date": {date}}, Body: http.NoBody}, nil
}

func TestReason(t *testing.T) {
	for in, want := range map[string]string{
		"caused: service not found;\n": "service not found",
		`{"timestamp":"x","status":501,"error":"Not Implemented","message":"no such api:GET:/x","path":"/x"}`: "no such api:GET:/x",
		`{"code":30000,"message":"server error","data":"service g@@s is not found!"}`:                         "server error: service g@@s is not found!",
		`{"code":10000,"message":"parameter missing","data":null}`:                                            "parameter missing",
		"plain": "plain", "": "",
	} {
		if got := reason([]byte(in)); got != want {
			t.Errorf("%q: %q, want %q", in, got, want)
		}
	}
}
