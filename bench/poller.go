package bench

import (
	"net"
	"time"
)

// poller waits for many non-blocking sockets and a timer on one thread.
type poller interface {
	// dial connects to an IPv4 address, and polls the socket under an ID.
	dial(to *net.TCPAddr, id int) (socket, error)
	// startDial is like dial, but does not wait. Writes fail with EAGAIN until the socket is connected.
	startDial(to *net.TCPAddr, id int) (socket, error)
	// tick makes wait return at every interval; 0 stops that.
	tick(interval time.Duration) error
	// wait calls readable with the ID of each socket that has data. It returns after the first batch,
	// a tick or the timeout.
	wait(timeout time.Duration, readable func(id int) error) error
	close()
}

// socket is a non-blocking connection.
type socket interface {
	// read returns 0 and no error if there is no data yet.
	read(b []byte) (int, error)
	// enableTimestamps makes the kernel record when data arrives.
	enableTimestamps() error
	// readStamped is like read, and also returns when the last of the data arrived: the kernel's
	// timestamp or, without one, the current time.
	readStamped(b []byte) (n int, arrived time.Time, err error)
	// write fails unless all of b fits into the send buffer.
	write(b []byte) error
	close()
}

// newPoller is a variable so that tests can run the load generator in virtual time.
var newPoller = newEpoller
