package http

import (
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/sys/stage"
)

// Each chunk extends the deadline, and a stalled connection times out.
func TestPaced(t *testing.T) { synctest.Test(t, testPaced) }

func testPaced(t *testing.T) {
	const timeout, chunks = 5 * time.Second, 6
	for _, tt := range []struct {
		write bool
		size  int // of each call
	}{{false, 2 * chunks * chunkSize}, {true, 2 * chunks * chunkSize}, {true, chunkSize / 4}} {
		local, remote := net.Pipe()
		defer local.Close()
		c := &pacedConn{Conn: local, stages: new(stage.Stages), reads: slidingDeadline{timeout: timeout}, writes: slidingDeadline{timeout: timeout}}
		transfer, setDeadline := c.Read, c.SetReadDeadline
		peerTransfer := remote.Write
		if tt.write {
			transfer, setDeadline, peerTransfer = c.Write, c.SetWriteDeadline, remote.Read
		}
		if err := setDeadline(time.Now().Add(timeout)); err != nil {
			t.Fatal(err)
		}
		go func() { // takes longer than the timeout in total, then stalls
			for range chunks {
				time.Sleep(timeout * 3 / 4)
				for left := chunkSize; left > 0; {
					n, err := peerTransfer(make([]byte, left))
					if err != nil {
						return
					}
					left -= n
				}
			}
		}()
		total, buffer := 0, make([]byte, tt.size)
		for {
			n, err := transfer(buffer)
			total += n
			if errors.Is(err, os.ErrDeadlineExceeded) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if total != chunks*chunkSize {
			t.Errorf("%+v: %d bytes transferred, want %d", tt, total, chunks*chunkSize)
		}
	}
}
