package cutover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// voteTimeout ends a forgotten command, whose checks would be outdated.
const voteTimeout = 30 * time.Minute

func (c *command) next(votes []vote) (action, error) { return decide(c.task, c.staged.Load(), votes) }

// awaitVotes waits until all machines are ready, and the operator has confirmed on one of them.
func (c *command) awaitVotes(ctx context.Context) (string, error) {
	c.peers.take(ctx, ready)
	timeout := time.After(voteTimeout)
	var answer <-chan string
	for shown := ""; ; {
		changed := c.peers.changed.Next()
		do, why := c.next(c.peers.all())
		switch {
		case do == abort:
			return "", why
		case do == proceed, do == follow:
			return "confirmed", nil
		case do == ask && answer == nil:
			answer = c.Prompt()
		case do == wait && why.Error() != shown:
			shown = why.Error()
			fmt.Fprintf(c.Out, "\n      %s  ", shown)
		}
		select {
		case <-changed:
		case line := <-answer:
			confirmed := slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(line)))
			if !confirmed && line != "" {
				return "", errors.New("the operator has declined")
			}
			c.peers.announce(ctx, func(own *vote, _ []vote) {
				own.Confirmed = confirmed
				own.Mute = !confirmed
			})
		case <-timeout:
			return "", fmt.Errorf("the machines have not agreed within %v: run the command again on all", voteTimeout)
		case <-ctx.Done():
			return "", context.Cause(ctx)
		}
	}
}

// awaitOutcome returns nil once the switch is decided, or why it is off.
func (c *command) awaitOutcome(ctx context.Context) (why error) {
	err := c.peers.changed.WaitUntil(ctx, func() bool {
		var do action
		do, why = c.next(c.peers.all())
		return do == follow || do == abort
	})
	return cmp.Or(err, why)
}

// agree returns nil once the switch is decided. The coordinator first calls stageOnAll.
func (c *command) agree(ctx context.Context, stageOnAll func(context.Context) error) error {
	if do, _ := c.next(c.peers.all()); do == follow || c.peers.self != coordinator {
		return c.awaitOutcome(ctx)
	}
	work, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel(nil)
	watcher.Go(func() { cancel(c.awaitOutcome(work)) })
	if err := stageOnAll(work); err != nil || work.Err() != nil {
		return cmp.Or(context.Cause(work), err)
	}
	var refusal error
	c.peers.announce(ctx, func(own *vote, all []vote) {
		_, refusal = c.next(all)
		if refusal == nil {
			own.Stance = switched
		}
	})
	if refusal != nil || len(c.peers.members) == 1 {
		return refusal
	}
	// If the coordinator switched alone, the others would be left with a copy that grows old. So it goes last.
	echo, cancelEcho := context.WithTimeout(context.WithoutCancel(ctx), 2*exchangeTimeout)
	defer cancelEcho()
	if c.peers.changed.WaitUntil(echo, c.othersDecided) != nil {
		return errors.New("no other machine has acknowledged the switch")
	}
	return nil
}

func (c *command) othersDecided() bool {
	return slices.ContainsFunc(slices.Delete(c.peers.all(), c.peers.self, c.peers.self+1), vote.decided)
}

// withdraw tells the others that this machine gives up. It reports whether the switch is certainly off.
func (c *command) withdraw(ctx context.Context, cause error) bool {
	acknowledged := c.peers.announce(ctx, func(own *vote, _ []vote) {
		if !own.decided() {
			own.Stance = failed
			own.Reason = cause.Error()
		}
	})
	return withdrawal{
		staged:           c.staged.Load(),
		inDoubt:          c.inDoubt.Load(),
		coordinatorHeard: acknowledged[coordinator],
		votes:            c.peers.all(),
	}.certain()
}
