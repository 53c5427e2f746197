//go:build linux

package socket

import (
	"io"
	"log/slog"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
)

// It lowers the limit of the process, so it must not run in parallel.
func TestClientsLeaveAReserve(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	const limit = 128
	var before syscall.Rlimit
	check(syscall.Getrlimit(syscall.RLIMIT_NOFILE, &before))
	check(syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: limit, Max: before.Max}))
	defer syscall.Setrlimit(syscall.RLIMIT_NOFILE, &before)

	inner, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	var exempt atomic.Bool
	l := &ClientListener{Listener: inner, Logger: slog.New(slog.DiscardHandler), Exempt: exempt.Load, Rejection: "full"}
	done := make(chan struct{})
	defer func() { l.Close(); <-done }()
	go func() {
		defer close(done)
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			io.WriteString(c, "served")
			c.Close()
		}
	}()
	expect := func(when, want string) {
		t.Helper()
		c, err := net.Dial("tcp", inner.Addr().String())
		check(err)
		defer c.Close()
		if got, err := io.ReadAll(c); string(got) != want {
			t.Errorf("%s: got %q, %v; want %q", when, got, err, want)
		}
	}

	var held []*os.File
	for len(held) == 0 || uint64(held[len(held)-1].Fd()) < limit-reserve(limit) {
		f, err := os.Open(os.DevNull)
		check(err)
		defer f.Close()
		held = append(held, f)
	}
	expect("only the reserve is left", "full")
	exempt.Store(true)
	expect("with an explicit limit", "served")
	exempt.Store(false)
	for _, f := range held[:8] {
		f.Close()
	}
	expect("descriptors are free again", "served")
}
