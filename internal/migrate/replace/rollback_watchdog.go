package replace

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/handover"
	"nactor/internal/sys/wake"
)

// When the Java node joins, services move between the other nodes, which would expire their instances. Offline
// ones have no lease against that, because sending it delays 1.4 subscribers. So the others are paused first,
// and a watchdog sends the lease if that fails, or this command is killed.

type watchdogJob struct {
	Client  distro.Client
	Others  []string
	Joining string
}

// Watchdog runs the job of [machine.StartWatchdog]. It takes the identity from the job, and only the transport from c.
func Watchdog(ctx context.Context, c *distro.Client, input []byte) error {
	var job watchdogJob
	if err := json.Unmarshal(input, &job); err != nil {
		return fmt.Errorf("read the job, which only nactor upgrade return provides: %w", err)
	}
	job.Client.HTTP = c.HTTP
	ctx, cancel := context.WithTimeout(ctx, raftTimeout)
	defer cancel()
	return (&handover.Cluster{Client: &job.Client, Nodes: job.Others}).LeaseOffline(ctx, job.Joining)
}

// startWatchdog must be called before the Java node is started. release says whether the others are paused.
func (r *rollback) startWatchdog() (release func(paused bool), err error) {
	if len(r.others) < 2 { // no service moves between them
		return func(bool) {}, nil
	}
	input, err := json.Marshal(watchdogJob{*r.Client, r.others, r.Self})
	if err != nil {
		return nil, err
	}
	end, err := r.Env.StartWatchdog(input)
	return func(paused bool) { r.warn(end(!paused)) }, err
}

// pauseBeforeJoin pauses the others as late as is safe: the Java node starts its raft groups before it listens,
// and once it listens they may see it as UP. It reports whether that has succeeded before ctx ended.
func (r *rollback) pauseBeforeJoin(ctx context.Context) bool {
	return wake.Retry(ctx, 200*time.Millisecond, func() error {
		if !r.hasRaftGroup(ctx) {
			return errors.New("the Java node has no raft group yet")
		}
		return r.allNodes().PauseOthers(ctx, r.Self)
	}) == nil
}
