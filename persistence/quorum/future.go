package quorum

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// futures tracks the calls to raft that await their result. Raft completes every future while it
// runs, but drops those that are queued when it shuts down, and their waiters would never return.
type futures struct {
	mu      sync.Mutex
	closed  bool
	pending sync.WaitGroup
}

// watch makes a call to raft, and returns a channel that gets its result.
func (f *futures) watch(call func() raft.Future) <-chan error {
	result := make(chan error, 1)
	if !f.begin() {
		result <- raft.ErrRaftShutdown
		return result
	}
	future := call()
	go func() {
		defer f.pending.Done()
		result <- future.Error()
	}()
	return result
}

func (f *futures) begin() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.closed {
		f.pending.Add(1)
	}
	return !f.closed
}

// drain rejects further calls, and waits for the pending ones. Only a raft that is stuck on a failed
// disk uses up the timeout.
func (f *futures) drain(timeout time.Duration) {
	f.mu.Lock()
	f.closed = true
	f.mu.Unlock()
	ctx, drained := context.WithTimeout(context.Background(), timeout)
	go func() {
		defer drained()
		f.pending.Wait()
	}()
	<-ctx.Done()
}

// await returns the result of a call to raft, or the store's fatal error: after a failure raft's main
// loop may have stopped, and the future would never complete.
func (r *Store) await(call func() raft.Future) error {
	select {
	case err := <-r.futures.watch(call):
		return err
	case <-r.failed:
		return *r.failure.Load()
	}
}

// asNotLeader marks those of raft's errors after which a request goes to the next leader.
func asNotLeader(err error) error {
	for _, known := range []error{raft.ErrNotLeader, raft.ErrLeadershipLost, raft.ErrLeadershipTransferInProgress, raft.ErrRaftShutdown} {
		if errors.Is(err, known) {
			return fmt.Errorf("%w: %w", errNotLeader, err)
		}
	}
	return err
}
