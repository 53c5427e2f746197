package transport

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

// A request of 60 bytes arrives at one byte per second, until the link stops. Its sender is blocked in
// Write all the time.
func TestRequestTimesOutOnlyWithoutProgress(t *testing.T) {
	const size = 60
	for _, tt := range []struct {
		arriving int // bytes
		want     error
		after    time.Duration
	}{
		{size, nil, size * time.Second},
		{20, os.ErrDeadlineExceeded, 20*time.Second + rpcTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			defer near.Close()
			go func() {
				receiver := &receiverConn{Conn: far}
				for range tt.arriving {
					time.Sleep(time.Second)
					receiver.Read(make([]byte, 1))
				}
				if tt.arriving == size {
					receiver.Write([]byte("ok"))
				}
			}()
			sender, began := &senderConn{Conn: near, onAck: func() {}}, time.Now()
			sender.SetDeadline(began.Add(rpcTimeout))
			response := make([]byte, 2)
			_, err := sender.Write(make([]byte, size))
			if err == nil {
				_, err = io.ReadFull(sender, response)
			}
			if took := time.Since(began); !errors.Is(err, tt.want) || took != tt.after || (err == nil && string(response) != "ok") {
				t.Errorf("%d bytes arrive: %q, %v after %v; want %v after %v", tt.arriving, response, err, took, tt.want, tt.after)
			}
		})
	}
}

func TestReceiverEndsOnlyARequestThatHasStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer near.Close()
		go func() {
			near.Write([]byte("a"))
			time.Sleep(time.Second)
			near.Write([]byte("b"))
			io.ReadFull(near, make([]byte, 2)) // an ack, and the response
			time.Sleep(time.Hour)
			near.Write([]byte("c"))
		}()
		receiver, request, began := &receiverConn{Conn: far}, make([]byte, 2), time.Now()
		io.ReadFull(receiver, request)
		receiver.Write([]byte{0})
		_, err := io.ReadFull(receiver, request)
		io.Copy(io.Discard, receiver) // as raft does
		want := time.Second + time.Hour + maxRequestSilence
		if took := time.Since(began); !errors.Is(err, os.ErrDeadlineExceeded) || took != want {
			t.Errorf("the second request ended with %v after %v, want a timeout after %v", err, took, want)
		}
	})
}
