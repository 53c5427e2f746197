package bridge

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"nactor/internal/logging"
	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/migrate/bridge/services"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

const (
	discoverInterval   = time.Second // between listings of the remote's services
	retryInterval      = time.Second // after a failure
	maxInFlight        = 64          // concurrent local commands, and remote writes
	connErrLogInterval = time.Minute
	// minLoginInterval limits how often a denied request causes a new login.
	minLoginInterval = 5 * time.Second
)

// session syncs this cluster with one remote server.
type session struct {
	cfg           Config
	settings      Settings
	server        *nacos.Server
	takeover      *atomic.Pointer[takeover] // the bridge's
	mirrorClient  *naming.Client
	parked        nacos.Parked // by the previous session; see [session.unparkEnded]
	sem           *semaphore.Weighted
	recordSem     *semaphore.Weighted // limits concurrent requests for remote instances
	reregisterSem *semaphore.Weighted
	wg            sync.WaitGroup

	mu          sync.Mutex
	leader      bool
	pending     map[naming.Key]*serviceUpdate
	namespaces  map[string]namespaceState
	found       map[naming.Key]bool  // services that exist on the remote
	discoverErr error                // why the last listing failed
	rejected    map[naming.Key]error // why a service's records are out of sync
	ownerEpoch  int                  // incremented when services may have new owners
	wake        wake.Signal
	connErr     error            // nil while the publisher is connected
	failed      bool             // connErr is from this session's server
	failoverAt  time.Time        // when to try the next server if still disconnected
	logLimit    *logging.Limiter // of connErr; the next session takes it over

	publisher nacos.Publisher
	syncer    *syncer // nil unless this node is the leader

	// The remaining fields are owned by run.
	published map[naming.Key][]*naming.Instance
	mark      string        // identifies this cluster's persistent records
	watcher   nacos.Watcher // nil unless this node is the leader
	services  map[naming.Key]*service
}

// serviceUpdate accumulates what has happened to a service since it was last synced.
type serviceUpdate struct {
	listed bool
	list   []*naming.Instance
	done   bool // the last sync's commands have finished
	failed bool // at least one of them failed

	offline []*naming.Instance // found by [session.lookUp]

	recordsDone bool  // the changes to remote records have finished
	recordErr   error // their error
}

// namespaceState is the state of the watch connection for one remote namespace.
type namespaceState struct {
	epoch int // incremented on each connect and disconnect
	up    bool
	since naming.Instant
}

// service is the sync state of one service.
type service struct {
	rules      services.Service
	epoch      int // the namespace epoch that rules has seen
	ownerEpoch int
	busy       bool // local commands are in flight
	nextSync   naming.Instant

	records recordSync
	// The states of both sides that the syncer has been notified of.
	view *naming.View
	list []*naming.Instance
}

var errConnecting = errors.New("connecting to the remote server")

// newSession returns a session with the remote server at serverIndex.
func (b *Bridge) newSession(settings Settings, serverIndex int) (*session, error) {
	options := settings.serverOptions(serverIndex)
	options.Token = b.tokenFor(settings)
	server, err := nacos.New(options)
	return &session{
		cfg:           b.cfg,
		settings:      settings,
		server:        server,
		takeover:      &b.takeover,
		logLimit:      new(logging.Limiter),
		mirrorClient:  naming.MirrorClient(b.cfg.ProcessID()),
		sem:           semaphore.NewWeighted(maxInFlight),
		recordSem:     semaphore.NewWeighted(maxInFlight),
		reregisterSem: semaphore.NewWeighted(maxReregistrations),
		pending:       map[naming.Key]*serviceUpdate{},
		namespaces:    map[string]namespaceState{},
		discoverErr:   errConnecting,
		rejected:      map[naming.Key]error{},
		wake:          wake.New(),
		connErr:       errConnecting,
		failoverAt:    time.Now().Add(connectTimeout),
	}, err
}

// tokenFor returns the access token that sessions share while the remote and the login stay the same.
func (b *Bridge) tokenFor(settings Settings) *nacos.Token {
	b.mu.Lock()
	defer b.mu.Unlock()
	login := [3]string{settings.To, settings.User, settings.Password}
	if login != b.tokenLogin {
		b.token, b.tokenLogin = &nacos.Token{}, login
	}
	return b.token
}

// setLeader sets whether this node is the bridge's leader.
func (s *session) setLeader(leader bool) {
	s.mu.Lock()
	same := s.leader == leader
	s.leader = leader
	s.mu.Unlock()
	if !same {
		s.enqueueAll()
	}
}

// enqueue schedules a service for syncing and returns its pending update. mu must be held.
func (s *session) enqueue(key naming.Key) *serviceUpdate {
	update := s.pending[key]
	if update == nil {
		update = &serviceUpdate{}
		s.pending[key] = update
	}
	s.wake.Send()
	return update
}

// changed schedules a service that has changed locally.
func (s *session) changed(key naming.Key) {
	if !s.settings.selects(key) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.enqueue(key)
}

// Connected implements [nacos.Listener].
func (s *session) Connected(namespace string) { s.setConnected(namespace, true) }

// Disconnected implements [nacos.Listener].
func (s *session) Disconnected(namespace string, _ error) { s.setConnected(namespace, false) }

func (s *session) setConnected(namespace string, up bool) {
	s.mu.Lock()
	old := s.namespaces[namespace]
	if old.up == up && old.epoch > 0 {
		s.mu.Unlock()
		return
	}
	s.namespaces[namespace] = namespaceState{epoch: old.epoch + 1, up: up, since: s.cfg.Clock.Now()}
	for key, update := range s.pending {
		if key.Namespace == namespace {
			update.listed, update.list = false, nil // it came over the previous connection
		}
	}
	s.mu.Unlock()
	s.cfg.Logger.Info("connection to the remote server changed", "namespace", namespace, "connected", up)
	s.enqueueAll()
}

// connectionEpoch returns a number that grows whenever a watch connection is lost.
func (s *session) connectionEpoch() (epoch int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, ns := range s.namespaces {
		epoch += ns.epoch - 1
	}
	return epoch
}

// remoteNamespaces returns the namespaces of the remote's services.
func (s *session) remoteNamespaces() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.namespaces))
}

// remoteServices returns the selected services that the remote has.
func (s *session) remoteServices() []naming.Key {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Keys(s.found))
}

// enqueueAll schedules all local services for syncing.
func (s *session) enqueueAll() {
	for key := range s.cfg.Views.Services("") {
		s.changed(key)
	}
}

// Listed implements [nacos.Listener].
func (s *session) Listed(key naming.Key, list []*naming.Instance) {
	s.mu.Lock()
	defer s.mu.Unlock()
	update := s.enqueue(key)
	update.listed, update.list = true, list
}

// ownersChanged resyncs all services, because they may have new owners.
func (s *session) ownersChanged() {
	s.mu.Lock()
	s.ownerEpoch++
	s.mu.Unlock()
	s.enqueueAll()
}

// run syncs both sides until ctx is done.
func (s *session) run(ctx context.Context) {
	defer s.server.Close()
	if !s.connect(ctx) {
		return
	}
	defer s.wg.Wait()
	if s.server.OverHTTP {
		s.setConnErr(nil)
	} else {
		s.startPublisher(ctx)
	}
	defer func() {
		if s.publisher != nil {
			s.publisher.Wait()
		}
	}()
	s.wg.Go(func() { s.refreshToken(ctx) })
	s.wg.Go(func() { s.unparkEnded(ctx) })
	stopLeading := func() {}
	defer func() { stopLeading() }()
	t := time.NewTicker(retryInterval)
	defer t.Stop()
	s.enqueueAll()
	for {
		select {
		case <-s.wake:
		case <-t.C:
			s.enqueueDue()
		case <-ctx.Done():
			return
		}
		s.mu.Lock()
		updates, ownerEpoch, leader := s.pending, s.ownerEpoch, s.leader
		s.pending = map[naming.Key]*serviceUpdate{}
		s.mu.Unlock()
		if leader != s.leading() {
			stopLeading()
			stopLeading = s.startLeading(ctx, leader)
		}
		for key, update := range updates {
			s.syncService(ctx, key, update, ownerEpoch)
		}
	}
}

// leading reports whether the leader's tasks are running. Only run may call it.
func (s *session) leading() bool { return s.watcher != nil }

// setConnErr records the state of the publisher's connection; nil means connected.
func (s *session) setConnErr(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.connErr == nil {
		timeout := reconnectTimeout
		if s.server.OverHTTP { // only a request failed; no connection was lost
			timeout = connectTimeout
		}
		s.failoverAt = time.Now().Add(timeout)
	}
	s.connErr, s.failed = err, err != nil
	if err == nil {
		s.logLimit.Reset()
		return
	}
	if !errors.Is(err, context.Canceled) && s.logLimit.Allow(time.Now(), connErrLogInterval) {
		s.cfg.Logger.Warn("the bridge is not connected to the remote server; retrying", "err", err)
	}
}

// connected reports whether the publisher is connected.
func (s *session) connected() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.connErr == nil
}

// shouldFailOver reports whether the session has been disconnected for so long that the next remote
// server should be tried.
func (s *session) shouldFailOver() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failed && time.Now().After(s.failoverAt) && len(s.settings.addresses()) > 1
}

// withdraw deregisters the copies on the remote.
func (s *session) withdraw(ctx context.Context) {
	s.mu.Lock()
	publisher := s.publisher
	s.mu.Unlock()
	if publisher != nil {
		publisher.Withdraw(ctx)
	}
}

// connect retries until the remote server is ready and its version is known. It returns false if
// ctx is done first.
func (s *session) connect(ctx context.Context) bool {
	for {
		s.mu.Lock()
		s.failed = false
		s.mu.Unlock()
		err := s.server.Handshake(ctx)
		if err == nil {
			err = s.checkNoRemoteBridge(ctx)
		}
		if err == nil {
			s.mark, err = clusterMark(ctx, s.cfg.Documents)
		}
		if err == nil {
			return true
		}
		s.setConnErr(err)
		if wake.Sleep(ctx, retryInterval) != nil {
			return false
		}
	}
}

// checkNoRemoteBridge returns an error if the remote runs a bridge too. Each bridge would mistake
// the other's copies for applications' instances, so no instance would ever be removed.
func (s *session) checkNoRemoteBridge(ctx context.Context) error {
	state, err := s.server.State(ctx)
	switch {
	case err != nil || state.Bridge == "":
		return err
	case state.Bridge == s.settings.ID:
		return errors.New("this bridge points to itself: stop it and specify the remote server")
	}
	return errors.New("the remote server also runs a bridge: stop one of them with nactor bridge stop")
}

// startPublisher starts registering local instances on the remote.
func (s *session) startPublisher(ctx context.Context) {
	_, parked := readTimed(s.cfg.Documents, parkedDocument, nacos.ParkedExpiry)
	publisher := s.server.NewPublisher(ctx, parked, s.setConnErr)
	s.mu.Lock()
	s.publisher = publisher
	s.mu.Unlock()
	s.published = map[naming.Key][]*naming.Instance{}
}

// startLeading resets the leader's state and, if leader is set, starts its tasks: watching the
// remote and syncing configs. It returns the function that stops them. Only one node can publish to
// Nacos 1.x, so the leader does that too.
func (s *session) startLeading(ctx context.Context, leader bool) (stop func()) {
	s.watcher, s.services = nil, nil
	s.mu.Lock()
	s.syncer, s.namespaces = nil, map[string]namespaceState{}
	s.mu.Unlock()
	if !leader {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	if s.server.OverHTTP {
		s.startPublisher(ctx)
	}
	watcher := s.server.NewWatcher(ctx, s)
	s.watcher, s.services = watcher, map[naming.Key]*service{}
	syncer := newSyncer(s)
	s.mu.Lock()
	s.syncer = syncer
	s.mu.Unlock()
	var wg sync.WaitGroup
	wg.Go(func() { s.discoverServices(ctx, watcher) })
	wg.Go(func() { syncer.run(ctx) })
	wg.Go(func() { syncer.offline.run(ctx) })
	wg.Go(func() { s.withdrawUnselected(ctx) })
	return func() {
		cancel()
		watcher.Wait()
		wg.Wait()
	}
}

// enqueueDue schedules the services whose timers have expired.
func (s *session) enqueueDue() {
	now := s.cfg.Clock.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, svc := range s.services {
		for _, due := range []*naming.Instant{&svc.nextSync, &svc.records.retryAt} {
			if *due != 0 && *due <= now {
				*due = 0
				s.enqueue(key)
			}
		}
	}
}

// discoverServices periodically lists the remote's services and watches the selected ones.
func (s *session) discoverServices(ctx context.Context, watcher nacos.Watcher) {
	t := time.NewTicker(discoverInterval)
	defer t.Stop()
	for {
		keys, err := s.server.API.Keys(ctx)
		s.mu.Lock()
		s.discoverErr = err
		s.mu.Unlock()
		if s.server.OverHTTP {
			s.setConnErr(err)
		}
		if err == nil {
			s.watchSelected(watcher, keys)
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
	}
}

// watchSelected watches the selected services of a listing, and schedules those that have left it.
func (s *session) watchSelected(watcher nacos.Watcher, keys []naming.Key) {
	found := make(map[naming.Key]bool, len(keys))
	for _, key := range keys {
		if s.settings.selects(key) {
			found[key] = true
			watcher.Watch(key)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for key := range s.found {
		if !found[key] {
			s.enqueue(key) // it may no longer need watching
		}
	}
	s.found = found
}

// refreshToken logs in again before the token expires, or when the remote rejects it.
func (s *session) refreshToken(ctx context.Context) {
	for {
		pause, err := s.server.Authenticate(ctx)
		if err != nil {
			pause = 10 * time.Second
			if ctx.Err() == nil {
				s.cfg.Logger.Warn("the bridge cannot log in to the remote server", "err", err)
			}
		}
		loggedIn := time.Now()
		select {
		case <-time.After(pause):
		case <-s.server.Denied:
			// The user may simply lack a permission.
			if wake.Sleep(ctx, time.Until(loggedIn.Add(minLoginInterval))) != nil {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}
