//go:build !linux

package bench

import (
	"errors"
	"net"
	"time"
)

// The load generator needs Linux's epoll.
type (
	poller struct{}
	socket int
)

var errNoPoller = errors.New("the load generator works on Linux only: run it there, with --server for a server on this machine")

func newPoller() (*poller, error)                           { return nil, errNoPoller }
func (*poller) dial(*net.TCPAddr, int) (socket, error)      { return -1, errNoPoller }
func (*poller) startDial(*net.TCPAddr, int) (socket, error) { return -1, errNoPoller }
func (*poller) tick(time.Duration) error                    { return errNoPoller }
func (*poller) wait(time.Duration, func(int) error) error   { return errNoPoller }
func (*poller) close()                                      {}
func (socket) read([]byte) (int, error)                     { return 0, errNoPoller }
func (socket) enableTimestamps() error                      { return errNoPoller }
func (socket) readStamped([]byte) (int, time.Time, error)   { return 0, time.Time{}, errNoPoller }
func (socket) write([]byte) error                           { return errNoPoller }
func (socket) close()                                       {}
