package quorum

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/hashicorp/raft"
)

// watch returns a channel that gets the result of a future. The caller must call stop.
//
// A future may never complete if raft shuts down while it is pending. Its field ShutdownCh ends the
// wait, but raft sets that for few futures, and does not export their types.
func watch(f raft.Future) (result <-chan error, stop func()) {
	done, stopped := make(chan error, 1), make(chan struct{})
	if v := reflect.ValueOf(f); v.Kind() == reflect.Pointer { // otherwise it has failed already
		if field := v.Elem().FieldByName("ShutdownCh"); field.CanSet() && field.IsNil() {
			field.Set(reflect.ValueOf(stopped))
		}
	}
	go func() { done <- f.Error() }()
	return done, func() { close(stopped) }
}

// await returns a future's error, or the store's fatal error: after a failure raft's main loop may
// have stopped, and the future would never complete.
func (r *Store) await(f raft.Future) error {
	result, stop := watch(f)
	defer stop()
	select {
	case err := <-result:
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
