package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"strconv"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"golang.org/x/sys/unix"
)

// epollLoad is a load generator cheap enough not to mask the server's cost. It uses one thread for
// all connections and prebuilt requests, and parses only enough of a response to find its end and
// whether it succeeded.
type epollLoad struct {
	addr        string
	connections int
	requests    [][]byte
	once        bool // send each request at most once
	time        time.Duration
	success     []byte // substring of every successful response
}

// epollConn is a connection with one request in flight.
type epollConn struct {
	fd   int
	sent time.Time
	in   []byte
	got  int
}

func (l epollLoad) run(ctx context.Context) (out Outcome, err error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	to, err := net.ResolveTCPAddr("tcp4", l.addr)
	if err != nil {
		return out, fmt.Errorf("resolve %s: %w", l.addr, err)
	}
	poll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return out, fmt.Errorf("poll connections: %w", err)
	}
	defer unix.Close(poll)
	conns := make([]epollConn, l.connections)
	defer func() {
		for _, c := range conns {
			if c.fd > 0 {
				unix.Close(c.fd)
			}
		}
	}()
	next := 0
	// send sends the next request, reconnecting if the connection was closed.
	send := func(i int) error {
		c := &conns[i]
		if c.fd == 0 {
			if c.fd, err = connect(to); err != nil {
				return fmt.Errorf("connect to %s: %w", l.addr, err)
			}
			if err := unix.EpollCtl(poll, unix.EPOLL_CTL_ADD, c.fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(i)}); err != nil {
				return fmt.Errorf("poll a connection: %w", err)
			}
		}
		b := l.requests[next%len(l.requests)]
		next++
		c.sent, c.got = time.Now(), 0
		if n, err := unix.Write(c.fd, b); err != nil || n < len(b) {
			return fmt.Errorf("send a request to %s: %d of %d bytes, %w", l.addr, n, len(b), err)
		}
		return nil
	}
	out.Latency = hdrhistogram.New(1, 60_000_000, 3)
	begin := time.Now()
	open := 0
	for i := range conns {
		conns[i].in = make([]byte, 16<<10)
		if err := send(i); err != nil {
			return out, err
		}
		open++
	}
	events := make([]unix.EpollEvent, len(conns))
	for open > 0 {
		n, err := unix.EpollWait(poll, events, int(responseTimeout.Milliseconds()))
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case err != nil:
			return out, fmt.Errorf("poll connections: %w", err)
		case n == 0:
			return out, fmt.Errorf("%s is not responding: %d requests have waited longer than %v", l.addr, open, responseTimeout)
		}
		for _, e := range events[:n] {
			c := &conns[e.Fd]
			done, closing, err := c.read(l.success)
			if !done {
				continue
			}
			now := time.Now()
			out.Requests++
			out.Latency.RecordValue(max(1, now.Sub(c.sent).Microseconds()))
			if err != nil {
				out.Errors++
				if out.FirstError == nil {
					out.FirstError = fmt.Errorf("response from %s: %w", l.addr, err)
				}
				if out.Errors == out.Requests && out.Errors > 10 {
					return out, out.FirstError
				}
			}
			if closing {
				unix.Close(c.fd)
				c.fd = 0
			}
			if open--; now.Sub(begin) < l.time && ctx.Err() == nil && !(l.once && next >= len(l.requests)) {
				if err := send(int(e.Fd)); err != nil {
					return out, err
				}
				open++
			}
		}
	}
	out.Elapsed = time.Since(begin)
	if out.Errors == out.Requests {
		return out, out.FirstError
	}
	return out, ctx.Err()
}

// responseTimeout is how long to wait for a response.
const responseTimeout = 10 * time.Second

func connect(to *net.TCPAddr) (fd int, err error) {
	if fd, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0); err != nil {
		return 0, err
	}
	err = errors.Join(
		unix.Connect(fd, &unix.SockaddrInet4{Port: to.Port, Addr: [4]byte(to.IP.To4())}),
		unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1),
		unix.SetNonblock(fd, true))
	if err != nil {
		unix.Close(fd)
		return 0, err
	}
	return fd, nil
}

// read reads the available bytes. done is true if the response is complete or has failed, and
// closing is true if the connection cannot be reused.
func (c *epollConn) read(success []byte) (done, closing bool, err error) {
	if c.got == len(c.in) {
		c.in = append(c.in, make([]byte, len(c.in))...)
	}
	n, err := unix.Read(c.fd, c.in[c.got:])
	switch {
	case errors.Is(err, unix.EAGAIN), errors.Is(err, unix.EINTR):
		return false, false, nil
	case err != nil:
		return true, true, fmt.Errorf("read a response: %w", err)
	case n == 0:
		return true, true, errors.New("the server closed the connection without responding")
	}
	c.got += n
	head, body, whole := bytes.Cut(c.in[:c.got], []byte("\r\n\r\n"))
	if !whole {
		return false, false, nil
	}
	length := -1
	for rest := head; len(rest) > 0; {
		var line []byte
		line, rest, _ = bytes.Cut(rest, []byte("\r\n"))
		switch {
		case len(line) == 0 || line[0]|0x20 != 'c': // both relevant headers start with C
		case hasPrefixFold(line, "Content-Length:"):
			if length, err = strconv.Atoi(string(bytes.TrimSpace(line[len("Content-Length:"):]))); err != nil {
				return true, true, fmt.Errorf("read a response: %w", err)
			}
		case hasPrefixFold(line, "Connection: close"):
			closing = true
		}
	}
	if length >= 0 && len(body) < length || length < 0 && !bytes.HasSuffix(body, []byte("0\r\n\r\n")) { // no length means chunked encoding
		return false, false, nil
	}
	if !bytes.HasPrefix(head[min(len(head), len("HTTP/1.1")):], []byte(" 200")) || !bytes.Contains(body, success) {
		err = fmt.Errorf("%.300s", c.in[:c.got])
	}
	return true, closing, err
}

func hasPrefixFold(b []byte, prefix string) bool {
	return len(b) >= len(prefix) && bytes.EqualFold(b[:len(prefix)], []byte(prefix))
}
