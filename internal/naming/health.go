package naming

import (
	"strconv"
	"sync/atomic"
	"time"
)

// Instant is a reading of a node's monotonic clock in nanoseconds. Only differences mean
// anything; a wall clock that jumps never expires an instance.
type Instant int64

// Add returns the instant d later.
func (i Instant) Add(d time.Duration) Instant { return i + Instant(d) }

// Since returns the time from earlier to i.
func (i Instant) Since(earlier Instant) time.Duration { return time.Duration(i - earlier) }

// BeatClock tells from when on the silence of an instance counts. The copies of an instance
// that an owner makes share it; the owner reads it when it judges.
type BeatClock struct {
	heard   atomic.Int64 // last heartbeat that this owner received; 0: none
	granted atomic.Int64 // silence before does not count: this owner took the instance over then
}

// Hear notes a heartbeat, or a registration. It may have been on its way for a while.
func (c *BeatClock) Hear(at Instant) {
	for {
		heard := c.heard.Load()
		if heard >= int64(at) || c.heard.CompareAndSwap(heard, int64(at)) {
			return
		}
	}
}

// Grant gives the instance a full time-out from now on.
func (c *BeatClock) Grant(now Instant) { c.granted.Store(int64(now)) }

// Heard returns when the last heartbeat came that this owner received; 0: none did.
func (c *BeatClock) Heard() Instant { return Instant(c.heard.Load()) }

// Last returns from when on silence counts.
func (c *BeatClock) Last() Instant { return Instant(max(c.heard.Load(), c.granted.Load())) }

// Join takes over what another clock of the same instance knows.
func (c *BeatClock) Join(o *BeatClock) {
	c.Hear(o.Heard())
	c.granted.Store(max(c.granted.Load(), o.granted.Load()))
}

// Heartbeat rules of Nacos (PreservedMetadataKeys and Constants there).
const (
	DefaultBeatInterval  = 5 * time.Second
	DefaultBeatTimeout   = 15 * time.Second
	DefaultDeleteTimeout = 30 * time.Second

	MetaBeatInterval  = "preserved.heart.beat.interval"
	MetaBeatTimeout   = "preserved.heart.beat.timeout"
	MetaDeleteTimeout = "preserved.ip.delete.timeout"
	MetaIDGenerator   = "preserved.instance.id.generator"
	MetaClientBeat    = "enableClientBeat"
)

// MetaBridge is in the metadata of a persistent instance that a bridge has registered at another server. Its value tells bridges apart.
const MetaBridge = "nactor.bridge"

// Bounds of what metadata may override. Nacos takes any number, but looks at heartbeats only every
// 5 s, so that even settings of some milliseconds work there. Here a time-out is kept to the
// moment: it must leave room for three heartbeats at the shortest interval.
const (
	minBeatInterval = time.Second
	minBeatTimeout  = 3 * minBeatInterval
	maxBeatSetting  = 24 * time.Hour
)

// BeatTimeout returns how long after its last beat the instance turns unhealthy.
func BeatTimeout(md Metadata) time.Duration {
	return beatSetting(md, MetaBeatTimeout, DefaultBeatTimeout, minBeatTimeout)
}

// DeleteTimeout returns how long after its last beat the instance is removed.
func DeleteTimeout(md Metadata) time.Duration {
	return beatSetting(md, MetaDeleteTimeout, DefaultDeleteTimeout, minBeatTimeout)
}

// BeatInterval returns the interval that the instance asks for itself; 0: its client is told
// the switch clientBeatInterval of the node that answers it.
func BeatInterval(md Metadata) time.Duration {
	return beatSetting(md, MetaBeatInterval, 0, minBeatInterval)
}

// beatSetting reads a preserved.* entry in milliseconds. An unreadable value counts as
// absent; a readable one is clamped to least … 24 h.
func beatSetting(md Metadata, key string, def, least time.Duration) time.Duration {
	if len(md) == 0 {
		return def
	}
	s, ok := md.Get(key)
	if !ok {
		return def
	}
	ms, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		return def
	}
	if ms > int64(maxBeatSetting/time.Millisecond) {
		return maxBeatSetting
	}
	return max(time.Duration(ms)*time.Millisecond, least)
}

// Rules are the settings that the structures obey; they come from switches and
// properties. Immutable.
type Rules struct {
	HealthCheck  bool          // false: nothing turns unhealthy or is removed for missing beats
	Since        Instant       // silence before does not count: somebody else received the heartbeats
	Expire       bool          // false: unhealthy instances are kept (nacos.naming.expireInstance)
	EmptyService time.Duration // age at which an empty service without metadata is dropped
	Remember     time.Duration // how long the overlay of a removed instance is kept
	MaxInstances int           // of a service; more are not registered, those that are there stay; 0: no limit
}

// Admit refuses one more instance (kind [KindRejected]) to a service that has n.
func (r *Rules) Admit(key Key, n int) error {
	if r.MaxInstances > 0 && n >= r.MaxInstances {
		return Rejected("service %s has %d instances, the most that nactor.limit.instances-per-service allows", key.Grouped(), n)
	}
	return nil
}

// DefaultRules returns Nacos's defaults.
func DefaultRules() Rules {
	return Rules{
		HealthCheck:  true,
		Expire:       true,
		EmptyService: 60 * time.Second,
		Remember:     60 * time.Second,
	}
}
