package http

import (
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// Each chunk extends the deadline, and a stalled connection times out.
func TestPaced(t *testing.T) { synctest.Test(t, testPaced) }

func testPaced(t *testing.T) {
	const timeout, pieces = 5 * time.Second, 6
	for _, write := range []bool{false, true} {
		here, there := net.Pipe()
		defer here.Close()
		c := &pacedConn{Conn: here, reads: slidingDeadline{timeout: timeout}, writes: slidingDeadline{timeout: timeout}}
		move, set := c.Read, c.SetReadDeadline
		other := there.Write
		if write {
			move, set, other = c.Write, c.SetWriteDeadline, there.Read
		}
		if err := set(time.Now().Add(timeout)); err != nil {
			t.Fatal(err)
		}
		go func() { // longer than the time-out in all, and then never again
			for range pieces {
				time.Sleep(timeout * 3 / 4)
				for left := chunkSize; left > 0; {
					n, err := other(make([]byte, left))
					if err != nil {
						return
					}
					left -= n
				}
			}
		}()
		total, buffer := 0, make([]byte, 2*pieces*chunkSize)
		for {
			n, err := move(buffer)
			total += n
			if errors.Is(err, os.ErrDeadlineExceeded) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if total != pieces*chunkSize {
			t.Errorf("write %t: %d bytes passed, want %d", write, total, pieces*chunkSize)
		}
	}
}
