package healthcheck

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"nactor/internal/events"
	"nactor/internal/logging"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

const (
	// firstCheckDelay is the minimum delay before the first check (Nacos: HealthCheckTaskV2).
	firstCheckDelay = 2 * time.Second

	// timerResolution lets checks that are due close together share one wakeup.
	timerResolution = 10 * time.Millisecond

	// minInterval is the shortest check interval, regardless of the switches.
	minInterval = 100 * time.Millisecond

	idleWait = time.Hour // when the queue is empty; wake cuts it short
)

// schedule starts checks as they become due, limited by the slots, until Stop.
func (p *Prober) schedule() {
	timer := time.NewTimer(idleWait)
	defer timer.Stop()
	for {
		t, isMySQL, wait := p.next()
		if t == nil {
			timer.Reset(wait)
			select {
			case <-timer.C:
			case <-p.wake:
			case <-p.ctx.Done():
				return
			}
			continue
		}
		select {
		case p.slots <- struct{}{}:
		case <-p.ctx.Done():
			return
		}
		p.checks.Go(func() {
			defer func() { <-p.slots }()
			p.check(t)
			if isMySQL {
				p.mysqlDone()
			}
		})
	}
}

// next dequeues the next target that is due, or returns nil and how long to wait. If isMySQL is
// true, the caller must call mysqlDone after the check.
func (p *Prober) next() (_ *target, isMySQL bool, wait time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switches := p.cfg.Switches() // under the lock, or Retune could miss a target that is being suspended
	now := time.Since(p.started)
	for {
		t := p.due.first()
		if t == nil {
			return nil, false, idleWait
		}
		if t.due > now {
			return nil, false, max(t.due-now, timerResolution)
		}
		p.due.remove(t)
		isMySQL := t.plan.kind == kindMySQL
		switch {
		case !enabled(switches, t.key):
			t.suspended = true
		case isMySQL && p.mysqlRunning >= p.cfg.MySQLConcurrency:
			p.mysqlWaiting = append(p.mysqlWaiting, t)
		case isMySQL:
			p.mysqlRunning++
			return t, true, 0
		default:
			return t, false, 0
		}
	}
}

// mysqlDone releases a MYSQL slot and requeues the next waiting target. If no MYSQL check is left
// running it requeues all of them, because the next target may have changed to another kind of
// check and would then never call mysqlDone.
func (p *Prober) mysqlDone() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mysqlRunning--
	for len(p.mysqlWaiting) > 0 {
		t := p.mysqlWaiting[0]
		p.mysqlWaiting[0] = nil
		p.mysqlWaiting = p.mysqlWaiting[1:]
		if t.removed {
			continue
		}
		p.enqueue(t, time.Since(p.started))
		if p.mysqlRunning > 0 {
			return
		}
	}
}

// intervalParams holds the switches that Retune reacts to.
type intervalParams [3]naming.HealthParams

func intervalParamsOf(s *naming.Switches) intervalParams {
	return intervalParams{s.TCPHealthParams, s.HTTPHealthParams, s.MySQLHealthParams}
}

// Retune must be called when the switches change. It resumes the checks that they allow again, and
// moves up those that are scheduled later than the new maximum interval allows.
func (p *Prober) Retune() {
	switches := p.cfg.Switches()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.resume(switches)
	params := intervalParamsOf(switches)
	if params == p.params {
		return
	}
	p.params = params
	now := time.Since(p.started)
	for _, t := range p.due.Items() {
		limit := max(millis(t.plan.params(switches).Max), minInterval)
		t.interval = min(t.interval, limit)
		if t.due-now > limit {
			p.due.push(t, now+rand.N(limit)) // jitter
		}
	}
	p.wake.Send()
}

// resume spreads the suspended checks that the switches allow over their interval. p.mu must be held.
func (p *Prober) resume(switches *naming.Switches) {
	now := time.Since(p.started)
	for key, s := range p.services {
		for _, t := range s.targets {
			if t.suspended && enabled(switches, key) {
				t.suspended = false
				p.enqueue(t, now+rand.N(p.nextDelay(t, t.plan.params(switches))))
			}
		}
	}
}

// enabled reports whether the switches allow health checks for a service (Nacos: SwitchDomain).
func enabled(s *naming.Switches, key naming.Key) bool {
	return s.HealthCheckEnabled || slices.Contains(s.HealthCheckWhiteList, key.Grouped())
}

// enqueue schedules a check. p.mu must be held.
func (p *Prober) enqueue(t *target, due time.Duration) {
	p.due.push(t, due)
	if p.due.first() == t {
		p.wake.Send()
	}
}

// nextDelay returns the delay until a target's next check. That is its adaptive interval, stretched
// if necessary to stay within Config.Rate, but not stretched beyond the maximum in the switches.
// p.mu must be held.
func (p *Prober) nextDelay(t *target, params naming.HealthParams) time.Duration {
	pace := time.Duration(p.targets) * time.Second / time.Duration(p.cfg.Rate)
	d := max(t.interval, pace)
	if limit := millis(params.Max); d > limit {
		d = limit
	}
	return max(d, t.interval, minInterval)
}

// adapt moves the interval toward took, which is the response time or the penalty for a failure
// (Nacos: reEvaluateCheckRt).
func (t *target) adapt(took time.Duration, params naming.HealthParams) {
	d := time.Duration(params.Factor*float64(t.interval) + (1-params.Factor)*float64(took))
	t.interval = max(min(d, millis(params.Max)), millis(params.Min), minInterval)
}

// millis converts n milliseconds to a duration. n comes from operators, so it is clamped to between
// zero and a day.
func millis(n int) time.Duration {
	return time.Duration(min(max(n, 0), 24*60*60*1000)) * time.Millisecond
}

// check runs one check, reports any health change, and schedules the next check.
func (p *Prober) check(t *target) {
	p.mu.Lock()
	plan, gone := t.plan, t.removed
	p.mu.Unlock()
	if gone {
		return
	}
	begin := time.Now()
	out := p.probe(plan, t.addr)
	took := time.Since(begin)
	if p.ctx.Err() != nil {
		return
	}
	if out.result == inconclusive {
		p.warn(&p.inconclusiveLog, "could not run a health check; the instance's health is unchanged",
			"service", t.key.String(), "instance", formatAddr(t.addr), "check", out.String())
	}
	switches := p.cfg.Switches()
	if healthy, changed := p.record(t, plan, out, switches); changed {
		p.report(t, healthy, out)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if t.removed {
		return
	}
	t.last = nil
	if out.result != passed {
		t.last = &naming.CheckResult{Addr: t.addr, Time: begin, Output: fmt.Sprintf("%.300s", strings.ToValidUTF8(out.String(), ""))}
	}
	params := plan.params(switches)
	switch {
	case out.result == passed:
	case out.busy:
		took = 2 * t.interval
	default:
		took = millis(params.Max)
	}
	t.adapt(took, params)
	p.enqueue(t, time.Since(p.started)+p.nextDelay(t, params))
}

// record counts the result of a check and reports whether the health must change, and to what
// (Nacos: HealthCheckCommonV2).
func (p *Prober) record(t *target, plan *plan, out outcome, switches *naming.Switches) (healthy, changed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if t.removed || t.plan != plan || !enabled(switches, t.key) {
		return false, false // the result is stale, or checks were disabled meanwhile
	}
	switch out.result {
	case passed:
		t.failures = 0
		if t.healthy {
			return false, false
		}
		t.successes++
		return true, t.successes >= switches.CheckTimes
	case failed:
		t.successes = 0
		if !t.healthy {
			return false, false
		}
		t.failures++
		return false, t.failures >= switches.CheckTimes
	case failedImmediately:
		t.successes = 0
		return false, t.healthy
	}
	return false, false
}

// report applies a health change. The streak is kept until a view reflects the change, so if this
// fails the next check reports it again.
func (p *Prober) report(t *target, healthy bool, out outcome) {
	ctx, cancel := context.WithTimeout(p.ctx, reportTimeout)
	defer cancel()
	origin := events.Origin{Cause: events.HealthCheck}
	if !healthy {
		origin.Failure = out.String()
	}
	ctx = events.WithOrigin(ctx, origin)
	if err := p.cfg.Report(ctx, t.key, naming.SetHealth{Addr: t.addr, Healthy: healthy, Probe: true}); err != nil {
		if p.ctx.Err() == nil {
			p.warn(&p.reportFailedLog, "failed to apply a health change; will retry",
				"service", t.key.String(), "instance", formatAddr(t.addr), "err", err)
		}
		return
	}
	p.cfg.Logger.Info("health check changed an instance's health",
		"service", t.key.String(), "instance", formatAddr(t.addr), "healthy", healthy, "check", out.String())
}

// formatAddr formats an address as Nacos logs it.
func formatAddr(a naming.Addr) string { return ipaddr.JoinHostPort(a.IP, a.Port) + "@" + a.Cluster }

// warn logs at most once a minute. It is for events that may hit thousands of instances per second.
func (p *Prober) warn(limit *logging.Limiter, msg string, args ...any) {
	if skipped, ok := limit.AllowWithCount(time.Now(), time.Minute); ok {
		p.cfg.Logger.Warn(msg, append(args, "unlogged", skipped)...)
	}
}
