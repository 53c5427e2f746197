//go:build linux && (amd64 || arm64) && !race

package socket

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"
)

// Direct returns a connection that calls the system without telling the runtime. Waiting, deadlines and closing are
// still those of c. What is no TCP connection is returned as it is.
func Direct(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c // it is not open, and says so when it is used
	}
	d := &direct{
		Conn: c,
		in:   way{name: "read", call: syscall.SYS_RECVFROM, await: raw.Read},
		out:  way{name: "write", call: syscall.SYS_SENDTO, flags: syscall.MSG_NOSIGNAL, await: raw.Write},
	}
	d.in.try, d.out.try = d.in.once, d.out.once
	return d
}

type direct struct {
	net.Conn
	in, out way
}

// way is one direction of a connection.
type way struct {
	name        string
	call, flags uintptr
	await       func(try func(fd uintptr) bool) error // tries whenever the socket is ready, until that returns true
	try         func(fd uintptr) bool                 // once; a closure for each call would be garbage

	sync.Mutex // for what follows, of the call under way
	bytes      []byte
	moved      uintptr
	errno      syscall.Errno
}

// once reports whether the call is over; else it has to wait.
func (w *way) once(fd uintptr) bool {
	for w.errno = syscall.EINTR; w.errno == syscall.EINTR; {
		w.moved, _, w.errno = syscall.RawSyscall6(w.call, fd, uintptr(unsafe.Pointer(&w.bytes[0])), uintptr(len(w.bytes)), w.flags, 0, 0)
	}
	return w.errno != syscall.EAGAIN
}

// most is how many bytes one call moves. The collector has to wait for its end.
const most = 256 << 10

// move reads or writes some of b, which is not empty. The way is locked.
func (d *direct) move(w *way, b []byte) (int, error) {
	w.bytes = b[:min(most, len(b))]
	err := w.await(w.try)
	w.bytes = nil
	if op, ok := err.(*net.OpError); ok {
		op.Op = w.name
	} else if err == nil && w.errno != 0 {
		err = &net.OpError{Op: w.name, Net: "tcp", Source: d.LocalAddr(), Addr: d.RemoteAddr(), Err: os.NewSyscallError(w.name, w.errno)}
	}
	if err != nil {
		return 0, err
	}
	return int(w.moved), nil
}

// Read implements [net.Conn].
func (d *direct) Read(b []byte) (int, error) {
	if len(b) == 0 {
		return d.Conn.Read(b)
	}
	d.in.Lock()
	defer d.in.Unlock()
	n, err := d.move(&d.in, b)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

// Write implements [net.Conn].
func (d *direct) Write(b []byte) (written int, err error) {
	d.out.Lock()
	defer d.out.Unlock()
	for n := 0; written < len(b) && err == nil; written += n {
		n, err = d.move(&d.out, b[written:])
	}
	return written, err
}

// NetConn returns the connection below, as that of [crypto/tls.Conn] does.
func (d *direct) NetConn() net.Conn { return d.Conn }
