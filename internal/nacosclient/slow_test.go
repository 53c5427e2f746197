package nacosclient

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// slowTransport delivers a response byte by byte. If stalls is set, it then blocks until the
// request is canceled.
type slowTransport struct{ stalls bool }

func (l slowTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	left := 7
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(readerFunc(func(b []byte) (int, error) {
		if left--; left < 0 && l.stalls {
			<-r.Context().Done()
			return 0, r.Context().Err()
		} else if left < 0 {
			return 0, io.EOF
		}
		time.Sleep(20 * time.Second)
		b[0] = 'x'
		return 1, nil
	}))}, nil
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(b []byte) (int, error) { return f(b) }

// A response may take longer than the timeout as long as it makes progress. A stalled one times
// out.
func TestSlowResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New("slow:8848", Options{})
		c.options.HTTP.Transport = slowTransport{}
		if body, err := c.Get(t.Context(), "/", nil); err != nil || string(body) != "xxxxxxx" {
			t.Errorf("a slow response: %q, %v", body, err)
		}
		c.options.HTTP.Transport = slowTransport{stalls: true}
		if _, err := c.Get(t.Context(), "/", nil); err == nil || !strings.Contains(err.Error(), "timed out waiting for data") {
			t.Errorf("a stalled response: %v", err)
		}
	})
}
