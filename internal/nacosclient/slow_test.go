package nacosclient

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// slowLine is a server whose answer comes byte by byte, and then no more until the request is given up if it stalls.
type slowLine struct{ stalls bool }

func (l slowLine) RoundTrip(r *http.Request) (*http.Response, error) {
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

// An answer may take longer than the time-out as long as it goes on. One that stands still is given up.
func TestSlowAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New("slow:8848", Options{})
		c.options.HTTP.Transport = slowLine{}
		if answer, err := c.Get(t.Context(), "/", nil); err != nil || string(answer) != "xxxxxxx" {
			t.Errorf("a slow answer: %q, %v", answer, err)
		}
		c.options.HTTP.Transport = slowLine{stalls: true}
		if _, err := c.Get(t.Context(), "/", nil); err == nil || !strings.Contains(err.Error(), "it said nothing for too long") {
			t.Errorf("one that stands still: %v", err)
		}
	})
}
