package bridge

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/migrate/bridge/services"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// registrations holds what applications have recently registered on the remote, without overrides. That
// tells an operator's edit from a change that an application makes while it moves here.
type registrations struct {
	mu     sync.Mutex
	known  map[registeredAt][]registration
	readAt time.Time
	err    error // why the last reading has failed
}

type registeredAt struct {
	key  naming.Key
	part string // see [instancePart]
}

type registration struct {
	*naming.Instance
	seen time.Time
}

// registrationLag is how long the remote's lists may still show a registration that was replaced.
const registrationLag = 5 * time.Second

// update applies a reading of the remote. It keeps what a mirrored instance may still stem from.
func (r *registrations) update(now time.Time, read nacosclient.Registrations) {
	known := map[registeredAt][]registration{}
	for key, instances := range read {
		for _, in := range instances {
			at := registeredAt{key, instancePart(in)}
			known[at] = append(known[at], registration{in, now})
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for at, earlier := range r.known {
		retention := registrationLag
		if known[at] == nil {
			retention = services.DrainGrace
		}
		for _, old := range earlier {
			same := func(other registration) bool { return old.SameAttributes(other.Instance) }
			if r.readAt.Sub(old.seen) < retention && !slices.ContainsFunc(known[at], same) {
				known[at] = append(known[at], old)
			}
		}
	}
	r.known, r.readAt, r.err = known, now, nil
}

// fail records a failed reading, and reports whether the previous one has not failed.
func (r *registrations) fail(err error) (first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first = r.err == nil
	r.err = err
	return first
}

// problem returns why the registrations are not current, or nil.
func (r *registrations) problem() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.err == nil && r.readAt.IsZero() {
		return errConnecting
	}
	return r.err
}

// of returns the registrations at the address of an instance.
func (r *registrations) of(key naming.Key, in *naming.Instance) (found []*naming.Instance) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, known := range r.known[registeredAt{key, instancePart(in)}] {
		found = append(found, known.Instance)
	}
	return found
}

// readBackoffFactor is lower than [listBackoffFactor], because a change that is read late counts as an edit.
const readBackoffFactor = 4

// readEphemeral keeps the ephemeral registrations of a takeover current, until that fails.
func (b *Bridge) readEphemeral(ctx context.Context, t *takeover, server *nacos.Server) {
	err := t.ephemeral.follow(ctx, &t.frozen, server, (*nacosclient.Conn).EphemeralRegistrations)
	b.reportUnread(ctx, t, &t.ephemeral, err)
}

// readPersistent does the same for the persistent ones, which takes longer.
func (b *Bridge) readPersistent(ctx context.Context, t *takeover, server *nacos.Server) {
	err := t.persistent.follow(ctx, &t.frozen, server, func(conn *nacosclient.Conn) (nacosclient.Registrations, error) {
		var at []*naming.Instance
		for key, in := range b.takenOver() {
			if !in.Ephemeral && !b.Claimed(key, in) {
				at = append(at, in)
			}
		}
		return conn.PersistentRegistrations(ctx, at)
	})
	b.reportUnread(ctx, t, &t.persistent, err)
}

// reportUnread reports a failed reading, unless the remote is frozen and so needs none.
func (b *Bridge) reportUnread(ctx context.Context, t *takeover, r *registrations, err error) {
	if ctx.Err() == nil && !t.frozen.Load() && r.fail(err) {
		b.cfg.Logger.Warn("cannot read the registrations of the remote server, so a change that an application makes while it moves "+
			"here will be undone; allow connections to Nacos's port 9849", "err", err)
	}
}

// registrationsProblem returns why a takeover does not know the remote's current registrations, or "".
func (b *Bridge) registrationsProblem() string {
	err := errConnecting
	if t := b.takeover.Load(); t != nil {
		err = cmp.Or(t.ephemeral.problem(), t.persistent.problem())
	}
	if err == nil {
		return ""
	}
	return err.Error()
}

// follow updates the registrations until that fails. It pauses while the lists are frozen, which they must match.
func (r *registrations) follow(
	ctx context.Context, frozen *atomic.Bool, server *nacos.Server, read func(*nacosclient.Conn) (nacosclient.Registrations, error),
) error {
	conn, err := server.DialMember(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	for err == nil {
		start := time.Now()
		if !frozen.Load() {
			current, err := read(conn)
			if err != nil {
				return err
			}
			r.update(start, current)
		}
		err = wake.Sleep(ctx, max(roundInterval, readBackoffFactor*time.Since(start)))
	}
	return err
}
