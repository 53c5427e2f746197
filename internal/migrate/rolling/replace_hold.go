package rolling

import (
	"context"
	"fmt"
	"time"

	"nactor/internal/migrate/machine/javahome"
)

// The last Java node stops only at a moment at which Nactor has all configs of its embedded storage. If
// clients leave no such moment, it is made to reject them.

const (
	// quietWait is how long a quiet moment is awaited, because clients may not repeat a rejected config.
	quietWait = 20 * time.Second
	// busyChanges is how many changes make clients busy. A few far apart do not.
	busyChanges = 4
	// configHoldLimit is how long configs are compared again after the rejection began.
	configHoldLimit = configsStallTimeout
	// The rejection ends when both this time and this many comparisons have passed without progress. The
	// latter allows for large installations, whose copy takes about as long as a comparison.
	holdStallTimeout     = 15 * time.Second
	holdStallComparisons = 3
)

// holdBusyConfigs is called whenever configs have changed during their copy.
func (r *replacement) holdBusyConfigs(ctx context.Context) error {
	if r.configsBusyAt.IsZero() {
		r.configsBusyAt = time.Now()
	}
	r.configChanges++
	busy := r.configChanges >= busyChanges && time.Since(r.configsBusyAt) >= quietWait
	if !busy || !r.configsHeldAt.IsZero() {
		return nil
	}
	if err := javahome.BeginHold(r.Home); err != nil {
		return err
	}
	r.configsHeldAt = time.Now()
	fmt.Fprint(r.Out, "(clients keep publishing configs, so Java rejects that until it stops) ")
	// Not canceled: the node could apply an abandoned request after the release.
	if err := r.java().API().RejectConfigs(context.WithoutCancel(ctx)); err != nil {
		return fmt.Errorf("make the Java node reject configs: %w", err)
	}
	return nil
}

// holdProgress is the furthest that a comparison has got while configs are rejected.
type holdProgress struct {
	matched  int
	at       time.Time
	failures int // comparisons since then
}

// releaseIfStalled is called with the number of equal configs before a difference. It ends a rejection
// that does not help, for the rest of this run.
func (r *replacement) releaseIfStalled(ctx context.Context, matched int) {
	if !javahome.InHold(r.Home) {
		return
	}
	p := &r.holdProgress
	if p.at.IsZero() || matched > p.matched {
		*p = holdProgress{matched: matched, at: time.Now()}
		return
	}
	p.failures++
	if p.failures >= holdStallComparisons && time.Since(p.at) >= holdStallTimeout {
		fmt.Fprint(r.Out, "(the copy makes no progress, so Java accepts configs again) ")
		r.releaseConfigs(ctx)
	}
}

func (r *replacement) configHoldExpired() bool {
	return !r.configsHeldAt.IsZero() && time.Since(r.configsHeldAt) > configHoldLimit
}

// releaseConfigs undoes [replacement.holdBusyConfigs], also for a command that was killed.
func (n *localNode) releaseConfigs(ctx context.Context) {
	if !javahome.InHold(n.Home) {
		return
	}
	java, err := n.Env.FindJava(n.Home)
	if java != nil {
		err = n.java().API().AcceptConfigs(context.WithoutCancel(ctx))
	}
	if err != nil {
		n.warn(fmt.Errorf("the Java node may reject configs until you continue or roll back: %w", err))
		return
	}
	n.warn(javahome.EndHold(n.Home))
}
