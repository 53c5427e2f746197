package cutover

import (
	"context"
	"slices"
	"strings"
	"sync"

	"nactor/internal/migrate/copies"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/sys/wake"
)

// A client may deregister an instance before it has registered that in Java. Only the log of its node
// shows that, so each machine reports its log to those that hold copies.

// readDeregistrations returns those of clients since the last call. Without a log, copies end by time.
func readDeregistrations(log *javahome.LogTail) (all []copies.Deregistration) {
	for position, line := range log.Next {
		if d, found := copies.ParseDeregistration(line, position); found && !strings.Contains(line, ownSource.String()) {
			all = append(all, d)
		}
	}
	return all
}

// maxDeregistrations bounds a vote. The copies of later ones end by time.
const maxDeregistrations = 2000

// reportDeregistrations adds the local ones to this machine's vote until stop is called.
func (r *rollback) reportDeregistrations(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var reporter sync.WaitGroup
	reporter.Go(func() {
		for wake.Sleep(ctx, restoreRetry) == nil {
			if found := readDeregistrations(&r.namingLog); len(found) > 0 {
				r.peers.announce(ctx, func(own *vote, _ []vote) {
					all := slices.Concat(own.Deregistrations, found)
					own.Deregistrations = all[:min(len(all), maxDeregistrations)]
				})
			}
		}
	})
	return func() {
		cancel()
		reporter.Wait()
	}
}

// deregistrations returns those of all machines.
func (r *rollback) deregistrations() (all []copies.Deregistration) {
	for _, v := range r.peers.all() {
		all = append(all, v.Deregistrations...)
	}
	return all
}
