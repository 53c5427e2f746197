//go:build !windows

package server

import (
	"os"
	"os/signal"

	"golang.org/x/sys/unix"
)

// notifyProbes subscribes to the signal that nactor upgrade return sends once it has closed the ports.
func notifyProbes(c chan<- os.Signal) { signal.Notify(c, unix.SIGUSR1) }

// signalName returns a name such as "SIGTERM", for which String returns "terminated".
func signalName(s os.Signal) string {
	if n, ok := s.(unix.Signal); ok && unix.SignalName(n) != "" {
		return unix.SignalName(n)
	}
	return s.String()
}
