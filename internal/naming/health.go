package naming

import (
	"cmp"
	"strconv"
	"sync/atomic"
	"time"

	"nactor/internal/errdefs"
)

// Instant is a reading of a node's monotonic clock in nanoseconds. Only differences are meaningful.
// A jump of the wall clock therefore never expires an instance.
type Instant int64

// Add returns the instant d later.
func (i Instant) Add(d time.Duration) Instant { return i + Instant(d) }

// Since returns the time from earlier to i.
func (i Instant) Since(earlier Instant) time.Duration { return time.Duration(i - earlier) }

// BeatClock tracks the start of an instance's heartbeat timeout. All copies of an instance on the
// owner share one clock, which the owner reads when it checks health.
type BeatClock struct {
	lastBeat  atomic.Int64 // last heartbeat that this owner received, or 0
	reset     atomic.Int64 // when this owner took the instance over; no timeout starts earlier
	credit    atomic.Int32 // timely heartbeats less overdue ones, from -1 to maxCredit
	recurring atomic.Bool  // a timely heartbeat has followed the first
}

// For how many overdue heartbeats in a row a client is believed.
const (
	maxCredit      = 40 // a punctual one
	failoverCredit = 10 // one whose earlier heartbeats went to another owner, or came before a restart
)

// regularCredit is the credit from which heartbeats count as regular.
const regularCredit = 2

// Receive records a heartbeat, and reports whether it seems to have been queued: it is overdue, and
// its client is not known to be slow. A client that is always late says nothing about a backlog.
func (c *BeatClock) Receive(at Instant, timeout time.Duration) (queued bool) {
	silence := at.Since(c.TimeoutStart())
	overdue := silence >= max(timeout, DefaultBeatTimeout)
	repeated := silence < minBeatInterval/2
	first := c.LastBeat() == 0
	if first {
		c.credit.Store(failoverCredit)
	}
	c.RecordBeat(at)
	switch credit := c.credit.Load(); {
	case overdue && credit >= 0:
		c.credit.Store(credit - 1)
		return true
	case !overdue && !repeated && credit < maxCredit:
		c.credit.Store(credit + 1)
		c.recurring.Store(!first)
	}
	return false
}

// RecordBeat records a heartbeat or a registration. One that arrives out of order is ignored.
func (c *BeatClock) RecordBeat(at Instant) {
	for {
		last := c.lastBeat.Load()
		if last >= int64(at) || c.lastBeat.CompareAndSwap(last, int64(at)) {
			return
		}
	}
}

// ResetTimeout gives the instance a full timeout from now.
func (c *BeatClock) ResetTimeout(now Instant) { c.reset.Store(int64(now)) }

// LastBeat returns the time of the last heartbeat that this owner received, or 0 if there was none.
func (c *BeatClock) LastBeat() Instant { return Instant(c.lastBeat.Load()) }

// Regular reports whether the client is known to send heartbeats. A script may only register,
// and the previous owner hands the time of that over like a heartbeat.
func (c *BeatClock) Regular() bool { return c.recurring.Load() && c.credit.Load() >= regularCredit }

// TimeoutStart returns the later of the last heartbeat and the last reset.
func (c *BeatClock) TimeoutStart() Instant { return Instant(max(c.lastBeat.Load(), c.reset.Load())) }

// Merge advances c with the times of another clock of the same instance.
func (c *BeatClock) Merge(o *BeatClock) {
	c.RecordBeat(o.LastBeat())
	c.reset.Store(max(c.reset.Load(), o.reset.Load()))
}

// Heartbeat defaults and metadata keys, from Nacos's Constants and PreservedMetadataKeys.
const (
	DefaultBeatInterval  = 5 * time.Second
	DefaultBeatTimeout   = 15 * time.Second
	DefaultDeleteTimeout = 30 * time.Second

	// BacklogGrace is how much longer a heartbeat may take while heartbeats are queued.
	BacklogGrace = 30 * time.Second

	MetaBeatInterval  = "preserved.heart.beat.interval"
	MetaBeatTimeout   = "preserved.heart.beat.timeout"
	MetaDeleteTimeout = "preserved.ip.delete.timeout"
	MetaIDGenerator   = "preserved.instance.id.generator"
	MetaClientBeat    = "enableClientBeat"
)

// MetaBridge is the metadata key that marks a persistent instance registered by a bridge on another
// server. Its value identifies the bridge.
const MetaBridge = "nactor.bridge"

// BridgeHeader has the ID of the bridge that sends an HTTP request.
const BridgeHeader = "Nactor-Bridge"

// Bounds for heartbeat settings in metadata. Nacos accepts any value, but checks heartbeats only
// every 5 s, so even a few milliseconds work there. Nactor's timeouts are exact, so they must leave
// room for three heartbeats at the shortest interval.
const (
	minBeatInterval = time.Second
	minBeatTimeout  = 3 * minBeatInterval
	maxBeatSetting  = 24 * time.Hour
)

// BeatTimeout is [Rules.BeatTimeout] with the default of the switch clientBeatInterval.
func BeatTimeout(md Metadata) time.Duration { return new(Rules).BeatTimeout(md) }

// DeleteTimeout is [Rules.DeleteTimeout] with the default of the switch clientBeatInterval.
func DeleteTimeout(md Metadata) time.Duration { return new(Rules).DeleteTimeout(md) }

// A timeout that is not above the heartbeat interval would end between two timely heartbeats. Nacos
// 2.2 rejects such an instance, but older servers accept it, so its timeouts are raised instead.
// They then span as many heartbeats as the defaults do.
const (
	beatsUntilUnhealthy = DefaultBeatTimeout / DefaultBeatInterval
	beatsUntilDeleted   = DefaultDeleteTimeout / DefaultBeatInterval
)

// Timeouts say how long after its last beat an instance turns unhealthy, and is removed.
type Timeouts struct{ Unhealthy, Deleted time.Duration }

// Timeouts reads both timeouts from an instance's metadata.
func (r *Rules) Timeouts(md Metadata) Timeouts {
	t, interval := Timeouts{DefaultBeatTimeout, DefaultDeleteTimeout}, cmp.Or(r.BeatInterval, DefaultBeatInterval)
	for key, value := range md.All() {
		switch key {
		case MetaBeatTimeout:
			t.Unhealthy = beatSetting(value, t.Unhealthy, minBeatTimeout)
		case MetaDeleteTimeout:
			t.Deleted = beatSetting(value, t.Deleted, minBeatTimeout)
		case MetaBeatInterval:
			interval = beatSetting(value, interval, minBeatInterval)
		}
	}
	unhealthy := t.Unhealthy
	if min(unhealthy, t.Deleted) <= interval {
		t.Deleted = max(t.Deleted, unhealthy, beatsUntilDeleted*interval)
	}
	if unhealthy <= interval {
		t.Unhealthy = beatsUntilUnhealthy * interval
	}
	return t
}

// BeatTimeout returns how long after its last beat the instance turns unhealthy.
func (r *Rules) BeatTimeout(md Metadata) time.Duration { return r.Timeouts(md).Unhealthy }

// DeleteTimeout returns how long after its last beat the instance is removed.
func (r *Rules) DeleteTimeout(md Metadata) time.Duration { return r.Timeouts(md).Deleted }

// BeatInterval returns the heartbeat interval set in the instance's metadata. If it returns 0, the
// client gets the clientBeatInterval switch of the responding node.
func BeatInterval(md Metadata) time.Duration {
	if value, ok := md.Get(MetaBeatInterval); ok {
		return beatSetting(value, 0, minBeatInterval)
	}
	return 0
}

// beatSetting reads the value of a preserved.* entry in milliseconds and clamps it between minimum and
// 24 h. It returns def if the value is malformed.
func beatSetting(value string, def, minimum time.Duration) time.Duration {
	ms, err := strconv.ParseInt(value, 10, 64)
	if err != nil {
		return def
	}
	if ms > int64(maxBeatSetting/time.Millisecond) {
		return maxBeatSetting
	}
	return max(time.Duration(ms)*time.Millisecond, minimum)
}

// Rules are the settings that govern a service, derived from switches and properties. Immutable.
type Rules struct {
	HealthCheck     bool          // if false, missed heartbeats have no effect
	CheckSince      Instant       // no timeout starts earlier, because the heartbeats went to another node or were not due until then
	BeatInterval    time.Duration // the switch clientBeatInterval; 0 means its default
	Expire          bool          // if false, unhealthy instances are kept (nacos.naming.expireInstance)
	EmptyServiceTTL time.Duration // how long an empty service without metadata is kept
	OverrideTTL     time.Duration // how long the override of a removed instance is kept
	MaxInstances    int           // per service, or 0 for no limit; existing instances are never evicted

	// If these are not 0, what has outlived its TTL is removed only at their multiples, as by Nacos's
	// periodic cleaners.
	EmptyServiceSweep, OverrideSweep time.Duration
}

// Admit returns a [errdefs.KindRejected] error if a service with n instances has no room for another.
func (r *Rules) Admit(key Key, n int) error {
	if r.MaxInstances > 0 && n >= r.MaxInstances {
		return errdefs.Rejected("service %s has %d instances, the most that nactor.limit.instances-per-service allows", key.Grouped(), n)
	}
	return nil
}

// DefaultRules returns Nacos's defaults.
func DefaultRules() Rules {
	return Rules{
		HealthCheck:     true,
		Expire:          true,
		EmptyServiceTTL: 60 * time.Second,
		OverrideTTL:     60 * time.Second,
	}
}
