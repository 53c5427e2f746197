package service

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
	"nactor/internal/events"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/sys/wake"
)

const (
	waitInterval = 500 * time.Millisecond
	// waitOvertime is how long the last attempt may take after the time is up.
	waitOvertime = 5 * time.Second
)

// undrainWait repeats the undrain until the host is available.
type undrainWait struct {
	*undrain
	began    time.Time
	started  bool       // the plan was shown and applied
	host     admin.Host // as last listed
	steps    []hostStep // the latest of each instance that was ever listed
	expected expectation
}

func newUndrainWait(u *undrain) *undrainWait {
	return &undrainWait{undrain: u, began: time.Now(), steps: []hostStep{}, expected: expectation{}}
}

// repeat makes attempts until one succeeds or the time is up, and at least one.
func (w *undrainWait) repeat(cmd *cobra.Command, timeout time.Duration) error {
	ctx, stop := cli.Interruptible(cmd.Context()) // or an interrupt would end only one attempt's changes
	defer stop()
	cmd.SetContext(ctx)
	deadline := time.Now().Add(timeout)
	attempt := func() error {
		err := w.attempt(cmd, deadline)
		deadline, w.prompted = deadline.Add(w.prompted), 0
		return err
	}
	err := attempt()
	if mayPass(err) && time.Now().Before(deadline) {
		fmt.Fprintf(w.textOutput(cmd), "Waiting up to %s: %s\n", timeout, cli.Sanitize(err.Error()))
	}
	for mayPass(err) && time.Now().Before(deadline) {
		if isTransient(err) {
			w.Reconnect() // try the other servers
		}
		if err = wake.Sleep(cmd.Context(), min(waitInterval, time.Until(deadline))); err == nil {
			err = attempt()
		}
	}
	if mayPass(err) {
		code := exit.Partial
		if exit.Code(err) == exit.NotFound {
			code = exit.NotFound
		}
		if !w.started {
			err = fmt.Errorf("%w; nothing was changed: to end the drain anyway, pass --wait 0", err)
		}
		err = exit.With(code, fmt.Errorf("waited %s for %s to become available: %w", timeout, w.address, err))
	}
	return errors.Join(err, w.printJSON(cmd, w.host, w.steps))
}

// mayPass reports whether an attempt has failed for a reason that waiting can end.
func mayPass(err error) bool {
	code := exit.Code(err)
	return code == exit.Partial || code == exit.NotFound || isTransient(err)
}

// isTransient reports whether a server was unreachable, not ready or overloaded.
func isTransient(err error) bool {
	if status, ok := errors.AsType[*api.StatusError](err); ok {
		failing := status.Status >= http.StatusInternalServerError && !api.NoSuchAPI(err)
		return failing || status.Status == http.StatusTooManyRequests
	}
	_, unreachable := errors.AsType[*api.TransportError](err)
	return unreachable
}

// attempt undrains what still needs it, and returns an error unless the host is available.
func (w *undrainWait) attempt(cmd *cobra.Command, deadline time.Time) error {
	inTime := func() (context.Context, context.CancelFunc) {
		return context.WithTimeout(cmd.Context(), max(time.Until(deadline), 0)+waitOvertime)
	}
	ctx, cancel := inTime()
	defer cancel()
	asked := time.Now()
	host, err := w.Client().Host(ctx, w.address, w.Namespace)
	if err != nil {
		return err
	}
	anyRuns := len(host.Instances) > 0
	host.Instances = allInstances(host)
	w.host = host
	if err := w.checkHeartbeats(asked, deadline); err != nil {
		return err
	}
	steps := w.planAll(host)
	w.expected.addListed(host.Instances, false)
	if w.started {
		w.applyPending(ctx, steps)
	} else {
		timeline := w.latestEvents(ctx, stopEvents, events.MaxLimit)
		w.expected.addListed(drainedLast(host.Instances, timeline), true)
		w.expected.addStopped(timeline)
		err = w.run(cmd, host, steps)
		w.started = err == nil || exit.Code(err) == exit.Partial
	}
	w.remember(steps)
	if !w.started {
		return err
	}
	if !anyRuns {
		return exit.NotFoundf("no instance runs there, in the services that you may read: check the application, the address and --namespace")
	}
	ctx, cancel = inTime() // the prompt may have been long
	defer cancel()
	return w.checkAvailable(ctx, cmd)
}

// applyPending undrains the instances that are new, or whose change has failed. It leaves a later drain alone.
func (w *undrainWait) applyPending(ctx context.Context, steps []hostStep) {
	for i, s := range steps {
		last := slices.IndexFunc(w.steps, s.sameInstance)
		done := last >= 0 && w.steps[last].Error == ""
		forced := w.force && !s.Drained // it may have registered as offline since
		if done && !forced {
			steps[i].needed = false
		}
	}
	if slices.ContainsFunc(steps, hostStep.changes) {
		w.applyAll(ctx, steps)
	}
}

func (s hostStep) sameInstance(other hostStep) bool {
	return slotOf(s.HostInstance) == slotOf(other.HostInstance)
}

// remember merges the steps of an attempt with the earlier ones.
func (w *undrainWait) remember(steps []hostStep) {
	for _, old := range w.steps {
		if i := slices.IndexFunc(steps, old.sameInstance); i >= 0 {
			steps[i].Changed = steps[i].Changed || old.Changed
			continue
		}
		old.Absent = true
		old.Enabled = false
		steps = append(steps, old)
	}
	w.steps = steps
}

// checkAvailable returns an error unless the server, and each node that responds, lists the host as available.
func (w *undrainWait) checkAvailable(ctx context.Context, cmd *cobra.Command) error {
	if err := w.expected.check(ctx, w.Client(), w.address); err != nil {
		return fmt.Errorf("%w%s", err, w.advice())
	}
	if err := errStaleNodes(w.host); err != nil {
		return err
	}
	unchecked, err := w.expected.checkNodes(ctx, w.Client(), w.address)
	if err != nil {
		return err
	}
	out := w.textOutput(cmd)
	fmt.Fprintf(out, "%s is available in all its services.\n", w.address)
	if len(unchecked) > 0 {
		fmt.Fprintf(out, "These nodes could not be queried from here: %s.\n", cli.Sanitize(strings.Join(unchecked, ", ")))
	}
	return nil
}

// advice explains an instance that is still offline, or returns "".
func (w *undrainWait) advice() string {
	for _, s := range w.steps {
		switch {
		case s.Absent || s.Enabled:
		case s.Error != "":
			return " (its undrain has failed: " + s.Error + ")"
		case !s.Writable:
			return " (you may not write it: see nactor login)"
		case s.RegisteredOffline && !w.force:
			return " (it is registered as offline: enable it in its application, or add --force)"
		}
	}
	return ""
}
