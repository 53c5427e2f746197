package bench

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// epoller is a [poller] that uses epoll.
type epoller struct {
	epoll  int
	timer  descriptor
	events []unix.EpollEvent
}

// timerID is the timer's ID among the sockets'.
const timerID = -1

func newEpoller() (poller, error) {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create an epoll instance: %w", err)
	}
	// The timeout of epoll_wait is in milliseconds, which is too coarse to pace requests.
	timer, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	p := &epoller{epoll: epoll, timer: descriptor(timer), events: make([]unix.EpollEvent, 256)}
	if err == nil {
		err = p.add(p.timer, timerID)
	}
	if err != nil {
		p.close()
		return nil, fmt.Errorf("create a timer: %w", err)
	}
	return p, nil
}

func (p *epoller) close() {
	p.timer.close()
	unix.Close(p.epoll)
}

func (p *epoller) add(s descriptor, id int) error {
	return unix.EpollCtl(p.epoll, unix.EPOLL_CTL_ADD, int(s), &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(id)})
}

func (p *epoller) tick(interval time.Duration) error {
	every := unix.NsecToTimespec(int64(interval))
	return unix.TimerfdSettime(int(p.timer), 0, &unix.ItimerSpec{Value: every, Interval: every}, nil)
}

func (p *epoller) wait(timeout time.Duration, readable func(id int) error) error {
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

// descriptor is a non-blocking file descriptor, and a [socket].
type descriptor int

func (p *epoller) dial(to *net.TCPAddr, id int) (socket, error) { return p.open(to, id, 0) }

func (p *epoller) startDial(to *net.TCPAddr, id int) (socket, error) {
	return p.open(to, id, unix.SOCK_NONBLOCK)
}

func (p *epoller) open(to *net.TCPAddr, id, flags int) (socket, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC|flags, 0)
	if err != nil {
		return nil, err
	}
	for err = unix.EINTR; errors.Is(err, unix.EINTR); {
		err = unix.Connect(fd, &unix.SockaddrInet4{Port: to.Port, Addr: [4]byte(to.IP.To4())})
	}
	if err == nil || errors.Is(err, unix.EINPROGRESS) {
		err = errors.Join(unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1), unix.SetNonblock(fd, true), p.add(descriptor(fd), id))
	}
	if err != nil {
		unix.Close(fd)
		return nil, err
	}
	return descriptor(fd), nil
}

func (s descriptor) read(b []byte) (int, error) { return readResult(unix.Read(int(s), b)) }

func (s descriptor) enableTimestamps() error {
	return unix.SetsockoptInt(int(s), unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1)
}

func (s descriptor) readStamped(b []byte) (n int, arrived time.Time, err error) {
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

func (s descriptor) write(b []byte) error {
	n, err := unix.Write(int(s), b)
	if err == nil && n < len(b) {
		return fmt.Errorf("wrote %d of %d bytes", n, len(b))
	}
	return err
}

func (s descriptor) close() { unix.Close(int(s)) }
