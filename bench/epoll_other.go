//go:build !linux

package bench

import (
	"context"
	"errors"
	"time"
)

// epollLoad is a stub: the load generator needs Linux's epoll.
type epollLoad struct {
	addr        string
	connections int
	requests    [][]byte
	once        bool
	time        time.Duration
	success     []byte
}

func (epollLoad) run(context.Context) (Outcome, error) {
	return Outcome{}, errors.New("the load generator works on Linux only: run it there, with --server for a server on this machine")
}
