package replace

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/handover"
	"nactor/internal/sys/wake"
)

// When the Java node joins, services move between the other nodes, which would expire their instances. Offline
// ones have no lease against that, because sending it delays 1.4 subscribers. So the others are paused first,
// and a watchdog sends the lease if that does not happen in time.

type watchdogJob struct {
	Client  distro.Client
	Others  []string
	Joining string
}

// pauseDeadline is how long after the start of Java's raft groups the others must be paused.
const pauseDeadline = time.Second

// Watchdog runs the job of [machine.StartWatchdog] once the pause is overdue or the input ends.
// It takes only the transport from c.
func Watchdog(ctx context.Context, c *distro.Client, input io.Reader) error {
	var job watchdogJob
	if err := json.NewDecoder(input).Decode(&job); err != nil {
		return fmt.Errorf("read the job, which only nactor upgrade return provides: %w", err)
	}
	job.Client.HTTP = c.HTTP
	parent, orphaned := context.WithCancel(ctx)
	go func() { // until the input ends
		defer orphaned()
		_, _ = io.Copy(io.Discard, input)
	}()
	if awaitRaftGroup(parent, job.Joining) == nil {
		_ = wake.Sleep(parent, pauseDeadline)
	}
	ctx, cancel := context.WithTimeout(ctx, raftTimeout)
	defer cancel()
	return (&handover.Cluster{Client: &job.Client, Nodes: job.Others}).LeaseOffline(ctx, job.Joining)
}

func awaitRaftGroup(ctx context.Context, address string) error {
	return wake.Retry(ctx, 200*time.Millisecond, func() error {
		if !hasRaftGroup(ctx, address) {
			return errors.New("the Java node has no raft group yet")
		}
		return nil
	})
}

// startWatchdog must be called before the Java node is started. The first call of release says whether the others are paused.
func (r *rollback) startWatchdog() (release func(paused bool), err error) {
	if len(r.others) < 2 { // no service moves between them
		return func(bool) {}, nil
	}
	input, err := json.Marshal(watchdogJob{*r.Client, r.others, r.Self})
	if err != nil {
		return nil, err
	}
	end, err := r.Env.StartWatchdog(input)
	var once sync.Once
	return func(paused bool) { once.Do(func() { r.warn(end(!paused)) }) }, err
}

// pauseBeforeJoin pauses the others as late as is safe: the Java node starts its raft groups before it listens,
// and once it listens they may see it as UP.
func (r *rollback) pauseBeforeJoin(ctx context.Context) error {
	if err := awaitRaftGroup(ctx, r.Self); err != nil {
		return err
	}
	return wake.Retry(ctx, 200*time.Millisecond, func() error { return r.allNodes().PauseOthers(ctx, r.Self) })
}
