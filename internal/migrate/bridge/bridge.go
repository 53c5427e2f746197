package bridge

import (
	"context"
	"log/slog"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"nactor/internal/backup/server"
	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/naming"
)

// Config holds the bridge's dependencies on its node.
type Config struct {
	Logger     *slog.Logger
	Clock      interface{ Now() naming.Instant }
	Registry   naming.Registry
	Views      naming.Reader
	Contents   *server.Server // configs, namespaces and accounts
	Decrypts   bool           // this server replaces Nacos's AES plugin
	Documents  Documents
	NewVersion func() naming.Version
	ProcessID  func() string // identifies this run of this node
	Role       func() Role   // this node's current role
	Standalone bool          // there are no other nodes

	UDPSubscribers func(context.Context) bool // reports whether any node may have one
	// Push subscribes 1.x clients to a service, and pushes it to them. It does not block.
	Push func(naming.Key, []naming.Subscriber)
}

// Bridge runs this node's part of the bridge.
type Bridge struct {
	cfg      Config
	claims   claimCache
	takeover atomic.Pointer[takeover] // nil unless one runs

	mu      sync.Mutex
	session *session
	// token is shared by the sessions with the same login, because logging in can be slow.
	token      *nacos.Token
	tokenLogin [3]string
}

// New returns a bridge. The caller must call [Bridge.Run].
func New(cfg Config) *Bridge { return &Bridge{cfg: cfg} }

// Changed notifies the bridge that a new view of a service was published. It does not block.
func (b *Bridge) Changed(key naming.Key) {
	if s := b.current(); s != nil {
		s.changed(key)
	}
}

// OwnersChanged notifies the bridge that services may have new owners. It does not block.
func (b *Bridge) OwnersChanged() {
	if s := b.current(); s != nil {
		s.ownersChanged()
	}
}

func (b *Bridge) current() *session {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.session
}

const (
	pollInterval = 250 * time.Millisecond // how often the settings and the role are read
	// roleOverlap is how long a node keeps working after it has lost its role, so that its
	// successor can take over.
	roleOverlap = 10 * time.Second
	// connectTimeout is how long a remote server that fails is retried before failing over to the
	// next. An attempt that is merely slow is not cut short.
	connectTimeout = 3 * time.Second
	// reconnectTimeout replaces connectTimeout after a server has closed the connection. It is
	// short because instances that migrate in the meantime are missing on the remote.
	reconnectTimeout = 300 * time.Millisecond
	// withdrawTimeout bounds how long a stopping bridge spends deregistering its copies on the
	// remote.
	withdrawTimeout = 5 * time.Second
)

// Run starts and stops sessions as the settings and this node's role change, until ctx is done.
func (b *Bridge) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { b.maintainClaims(ctx) })
	wg.Go(func() { b.runTakeovers(ctx) })
	t := time.NewTicker(pollInterval)
	defer t.Stop()
	stop := func(bool) {}
	defer func() {
		if b.cfg.Standalone {
			b.park()
		}
		stop(false)
	}()
	var current Settings             // of the running session
	loaded := false                  // the settings have been read at least once
	var reconfigured time.Time       // when current was set
	var lastActive time.Time         // when this node last had a role
	wasLeader, clean := false, false // clean: no stale mirrored instances remain
	mirrored := false                // this node may have registered mirrored instances
	serverIndex := 0                 // selects one of the remote servers
	for {
		role := b.cfg.Role()
		if role != RoleIdle {
			lastActive = time.Now()
		}
		active := role != RoleIdle || time.Since(lastActive) < roleOverlap
		desired, err := b.Settings()
		loaded = loaded || err == nil
		if changed := !reflect.DeepEqual(current, desired); err == nil && (changed || active != (b.current() != nil) && desired.On()) {
			sameRemote := current.sameRemote(desired)
			var parked nacos.Parked
			if changed && sameRemote {
				parked = b.park() // keeps the copies until the next session is up
			}
			stop(!sameRemote)
			current, clean, reconfigured = desired, false, time.Now()
			stop = b.startSession(ctx, desired, serverIndex, active, nil, parked)
		}
		if s := b.current(); s != nil && s.shouldFailOver() {
			stop(false)
			serverIndex++
			if time.Since(reconfigured) > nacos.ParkedHealthy { // by now, a record may be an application's
				s.parked = nil
			}
			stop = b.startSession(ctx, current, serverIndex, active, s, s.parked)
		}
		if s := b.current(); s != nil {
			s.setLeader(role == RoleLeader)
		}
		if role == RoleLeader && !wasLeader {
			clean = false
		}
		wasLeader = role == RoleLeader
		if (wasLeader || mirrored) && loaded && !clean {
			clean = b.removeStaleMirrors(ctx, current, mirrored)
		}
		if current.On() {
			mirrored = mirrored || wasLeader
		} else if clean {
			mirrored = false
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
	}
}

// Settings reads the settings from the store.
func (b *Bridge) Settings() (Settings, error) { return storedSettings(b.cfg.Documents) }

// park keeps the session's copies registered on the remote for a short time after the session
// stops, so that they survive a restart.
func (b *Bridge) park() nacos.Parked {
	if s := b.current(); s != nil {
		return s.park()
	}
	return nil
}

// startSession starts a session if one is needed and returns the function that stops it. final
// means that no session to the same remote will follow, so the copies are withdrawn. failed is the
// session that this one takes over from, or nil.
func (b *Bridge) startSession(
	ctx context.Context, settings Settings, serverIndex int, active bool, failed *session, parked nacos.Parked,
) (stop func(final bool)) {
	if !active || !settings.On() {
		return func(bool) {}
	}
	s, err := b.newSession(settings, serverIndex)
	if err != nil {
		b.cfg.Logger.Error("cannot start the bridge", "err", err)
		return func(bool) {}
	}
	s.parked = parked
	if failed != nil { // the status keeps saying why
		s.connErr, s.logLimit = failed.connErr, failed.logLimit
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // parking may happen after ctx is done
	stopped := make(chan struct{})
	b.mu.Lock()
	b.session = s
	b.mu.Unlock()
	go func() { defer close(stopped); s.run(ctx) }()
	return func(final bool) {
		b.mu.Lock()
		b.session = nil
		b.mu.Unlock()
		if final {
			wait, done := context.WithTimeout(ctx, withdrawTimeout)
			s.withdraw(wait)
			done()
		}
		cancel()
		<-stopped
		if final {
			s.withdrawAllRecords()
		}
	}
}

// removeStaleMirrors deregisters the mirrored instances of services that the bridge no longer
// selects, because it was stopped or reconfigured. It reports whether all were removed.
//
// If mirrored is set, it also deregisters any standby mirrored instances of this node. A standby
// instance is hidden by an application's own registration, so it appears in no view, and it would
// be listed forever once the application deregisters.
func (b *Bridge) removeStaleMirrors(ctx context.Context, current Settings, mirrored bool) bool {
	clean := true
	self := naming.MirrorClient(b.cfg.ProcessID())
	sem := semaphore.NewWeighted(maxInFlight)
	for key := range b.cfg.Views.Services("") {
		view := b.cfg.Views.View(key)
		if view == nil || current.selects(key) {
			continue
		}
		var commands []naming.Command
		for _, in := range view.All() {
			if in.Client.IsMirror() {
				commands = append(commands, naming.Unmirror(in))
			} else if mirrored && in.Ephemeral {
				commands = append(commands, naming.Deregister{Addr: in.Addr(), Ephemeral: true, Client: self.ID})
			}
		}
		if len(commands) > 0 {
			clean = executeAll(ctx, b.cfg.Registry, sem, key, commands) == nil && clean
		}
	}
	return clean
}
