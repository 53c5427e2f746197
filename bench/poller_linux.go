package bench

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// poller waits for many non-blocking sockets and a timer on one thread, with epoll.
type poller struct {
	epoll  int
	timer  socket
	events []unix.EpollEvent
}

// timerID is the timer's ID among the sockets'.
const timerID = -1

func newPoller() (*poller, error) {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create an epoll instance: %w", err)
	}
	// The timeout of epoll_wait is in milliseconds, which is too coarse to pace requests.
	timer, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	p := &poller{epoll: epoll, timer: socket(timer), events: make([]unix.EpollEvent, 256)}
	if err == nil {
		err = p.add(p.timer, timerID)
	}
	if err != nil {
		p.close()
		return nil, fmt.Errorf("create a timer: %w", err)
	}
	return p, nil
}

func (p *poller) close() {
	p.timer.close()
	unix.Close(p.epoll)
}

func (p *poller) add(s socket, id int) error {
	return unix.EpollCtl(p.epoll, unix.EPOLL_CTL_ADD, int(s), &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(id)})
}

// tick makes wait return at every interval; 0 stops that.
func (p *poller) tick(interval time.Duration) error {
	every := unix.NsecToTimespec(int64(interval))
	return unix.TimerfdSettime(int(p.timer), 0, &unix.ItimerSpec{Value: every, Interval: every}, nil)
}

// wait calls readable with the ID of each socket that has data. It returns after the first batch,
// a tick or the timeout.
func (p *poller) wait(timeout time.Duration, readable func(id int) error) error {
	n, err := unix.EpollWait(p.epoll, p.events, int(timeout.Milliseconds()))
	if err != nil && !errors.Is(err, unix.EINTR) {
		return fmt.Errorf("poll connections: %w", err)
	}
	for _, e := range p.events[:max(n, 0)] {
		if e.Fd == timerID {
			var ticks [8]byte
			_, _ = p.timer.read(ticks[:])
		} else if err := readable(int(e.Fd)); err != nil {
			return err
		}
	}
	return nil
}

// socket is a non-blocking file descriptor.
type socket int

// dial connects to an IPv4 address, and polls the socket under an ID.
func (p *poller) dial(to *net.TCPAddr, id int) (socket, error) { return p.open(to, id, 0) }

// startDial is like dial, but does not wait. Writes fail with EAGAIN until the socket is connected.
func (p *poller) startDial(to *net.TCPAddr, id int) (socket, error) {
	return p.open(to, id, unix.SOCK_NONBLOCK)
}

func (p *poller) open(to *net.TCPAddr, id, flags int) (socket, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|flags, 0)
	if err != nil {
		return -1, err
	}
	for err = unix.EINTR; errors.Is(err, unix.EINTR); {
		err = unix.Connect(fd, &unix.SockaddrInet4{Port: to.Port, Addr: [4]byte(to.IP.To4())})
	}
	if err == nil || errors.Is(err, unix.EINPROGRESS) {
		err = errors.Join(unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1), unix.SetNonblock(fd, true), p.add(socket(fd), id))
	}
	if err != nil {
		unix.Close(fd)
		return -1, err
	}
	return socket(fd), nil
}

// read returns 0 and no error if there is no data yet.
func (s socket) read(b []byte) (int, error) { return readResult(unix.Read(int(s), b)) }

// enableTimestamps makes the kernel record when data arrives.
func (s socket) enableTimestamps() error {
	return unix.SetsockoptInt(int(s), unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1)
}

// readStamped is like read, and also returns when the last of the data arrived: the kernel's
// timestamp or, without one, the current time.
func (s socket) readStamped(b []byte) (n int, arrived time.Time, err error) {
	var oob [64]byte
	n, oobn, _, _, err := unix.Recvmsg(int(s), b, oob[:], 0)
	arrived = time.Now()
	if control, _ := unix.ParseSocketControlMessage(oob[:oobn]); len(control) > 0 {
		var t unix.Timespec
		if _, err := binary.Decode(control[0].Data, binary.NativeEndian, &t); err == nil {
			arrived = time.Unix(t.Unix())
		}
	}
	n, err = readResult(n, err)
	return n, arrived, err
}

func readResult(n int, err error) (int, error) {
	switch {
	case errors.Is(err, unix.EAGAIN), errors.Is(err, unix.EINTR):
		return 0, nil
	case err != nil:
		return 0, err
	case n == 0:
		return 0, errors.New("the server closed the connection")
	}
	return n, nil
}

// write fails unless all of b fits into the send buffer.
func (s socket) write(b []byte) error {
	n, err := unix.Write(int(s), b)
	if err == nil && n < len(b) {
		return fmt.Errorf("wrote %d of %d bytes", n, len(b))
	}
	return err
}

func (s socket) close() { unix.Close(int(s)) }
