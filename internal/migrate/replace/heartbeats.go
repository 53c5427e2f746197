package replace

import (
	"context"
	"fmt"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/handover"
	"nactor/internal/naming"
)

// A Java node that cannot keep up hears of some instances late. Those that stay silent are dead.
const (
	beatsTime = time.Minute
	twoBeats  = 2 * naming.DefaultBeatInterval
)

// resumeTime is how long it may take to resume all nodes.
const resumeTime = 30 * time.Second

// resume has paused Java nodes judge instances and answer clients as before.
func resume(ctx context.Context, java *handover.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, resumeTime)
	defer cancel()
	err := poll(ctx, time.Second, func() error { return java.Resume(ctx) })
	if err != nil {
		err = fmt.Errorf("some Java nodes are still paused: they keep instances that have stopped sending heartbeats, or refuse clients; run this command again: %w", err)
	}
	return err
}

// awaitBeats waits until a heartbeat of each living instance has come at the Java node that is responsible for it.
func awaitBeats(ctx context.Context, java *handover.Cluster) (text string, err error) {
	wait, cancel := context.WithTimeout(ctx, beatsTime)
	defer cancel()
	var first distro.Datums
	silent, since := 0, time.Time{}
	err = poll(wait, time.Second, func() error {
		now, err := java.Lists(wait)
		if err != nil {
			return err
		}
		if first == nil {
			first = now
		}
		if n := handover.Silent(first, now); since.IsZero() || n < silent {
			silent, since = n, time.Now()
		}
		if silent > 0 && time.Since(since) < twoBeats {
			return fmt.Errorf("no heartbeat has come of %d instances", silent)
		}
		return nil
	})
	if silent > 0 {
		text = fmt.Sprintf("none has come of %d instances", silent)
	}
	if wait.Err() != nil && ctx.Err() == nil { // the Java nodes are too slow to tell
		err = nil
	}
	return text, err
}
