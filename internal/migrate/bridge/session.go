package bridge

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/migrate/bridge/services"
	"nactor/internal/naming"
	"nactor/internal/wake"
)

const (
	findEvery  = time.Second // how often services are looked for there
	againAfter = time.Second // when what has failed is tried again
	changing   = 64          // commands on their way here
	// signInPause is between two times that the bridge signs in.
	signInPause = 5 * time.Second
)

// session keeps services the same on this side and one server of the other.
type session struct {
	cfg       Config
	settings  Settings
	server    *nacos.Server
	by        *naming.Client
	tokens    chan struct{}
	writes    chan struct{} // of records there
	relieving chan struct{}
	wg        sync.WaitGroup

	mu      sync.Mutex
	leads   bool
	news    map[naming.Key]*news
	spaces  map[string]space
	found   map[naming.Key]bool  // services that exist there
	finding error                // why they are not known now
	refused map[naming.Key]error // why records there are not as they should be
	moved   int                  // how often services may have got other owners
	wake    wake.Signal
	state   error     // why there is no connection to register over; nil: there is one
	giveUp  time.Time // when another server is tried, if there is none until then

	there   nacos.Publisher
	configs *configurations // nil: another node compares them

	// What follows is run's.
	published map[naming.Key][]*naming.Instance
	mark      string        // of this cluster, in what it registers there for good
	lists     nacos.Watcher // nil: this node only registers there
	services  map[naming.Key]*service
}

// news is what has been heard of a service since it was last looked at.
type news struct {
	listed bool
	list   []*naming.Instance
	done   bool // the commands of the last look have been carried out,
	failed bool // or not

	recorded bool  // the same of records there
	refused  error // why not
}

// space is a namespace of the other side. Its lists come over a connection of its own.
type space struct {
	changes int // of what follows
	up      bool
	since   naming.Instant
}

// service is one on both sides.
type service struct {
	rules   services.Service
	changes int // of the space that the rules know
	moved   int
	busy    bool // commands are being carried out here
	again   naming.Instant

	records recording
}

var errConnecting = errors.New("the connection is being made")

// newSession returns a session with the which-th server of the other side.
func newSession(cfg Config, settings Settings, which int) (*session, error) {
	server, err := nacos.New(settings.server(which))
	return &session{cfg: cfg, settings: settings, server: server, by: naming.StandIn(cfg.Process()), tokens: make(chan struct{}, changing), writes: make(chan struct{}, changing), relieving: make(chan struct{}, relieving), refused: map[naming.Key]error{}, state: errConnecting, finding: errConnecting, giveUp: time.Now().Add(connectTime),
		news: map[naming.Key]*news{}, spaces: map[string]space{}, wake: wake.New()}, err
}

// lead has this node follow what is listed there, or leave that to another one.
func (s *session) lead(leads bool) {
	s.mu.Lock()
	same := s.leads == leads
	s.leads = leads
	s.mu.Unlock()
	if !same {
		s.all()
	}
}

// note returns the news of a service, and has it looked at. mu is held.
func (s *session) note(key naming.Key) *news {
	n := s.news[key]
	if n == nil {
		n = &news{}
		s.news[key] = n
	}
	s.wake.Send()
	return n
}

// changed notes that a service has changed here.
func (s *session) changed(key naming.Key) {
	if !s.settings.selects(key) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.note(key)
}

// Connected implements [nacos.Told].
func (s *session) Connected(namespace string) { s.turn(namespace, true) }

// Disconnected implements [nacos.Told].
func (s *session) Disconnected(namespace string, _ error) { s.turn(namespace, false) }

func (s *session) turn(namespace string, up bool) {
	s.mu.Lock()
	old := s.spaces[namespace]
	if old.up == up && old.changes > 0 {
		s.mu.Unlock()
		return
	}
	s.spaces[namespace] = space{old.changes + 1, up, s.cfg.Clock.Now()}
	for key, n := range s.news {
		if key.Namespace == namespace {
			n.listed, n.list = false, nil // it was heard over another connection
		}
	}
	s.mu.Unlock()
	s.cfg.Logger.Info("the connection to the other side has changed", "namespace", namespace, "connected", up)
	s.all()
}

// all has all services looked at.
func (s *session) all() {
	for key := range s.cfg.Views.Services("") {
		s.changed(key)
	}
}

// Listed implements [nacos.Told].
func (s *session) Listed(key naming.Key, list []*naming.Instance) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.note(key)
	n.listed, n.list = true, list
}

// ownersChanged notes that services may have got other owners.
func (s *session) ownersChanged() {
	s.mu.Lock()
	s.moved++
	s.mu.Unlock()
	s.all()
}

// run keeps both sides the same until ctx ends.
func (s *session) run(ctx context.Context) {
	defer s.server.Close()
	if !s.begin(ctx) {
		return
	}
	defer s.wg.Wait()
	if s.server.OverHTTP {
		s.turned(nil)
	} else {
		s.publish(ctx)
	}
	defer func() {
		if s.there != nil {
			s.there.Wait()
		}
	}()
	s.wg.Go(func() { s.staySignedIn(ctx) })
	ends := func() {}
	defer func() { ends() }()
	t := time.NewTicker(againAfter)
	defer t.Stop()
	s.all()
	for {
		select {
		case <-s.wake:
		case <-t.C:
			s.remind()
		case <-ctx.Done():
			return
		}
		s.mu.Lock()
		heard, moved, leads := s.news, s.moved, s.leads
		s.news = map[naming.Key]*news{}
		s.mu.Unlock()
		if leads != (s.lists != nil) {
			ends()
			ends = s.follow(ctx, leads)
		}
		for key, n := range heard {
			s.look(ctx, key, n, moved)
		}
	}
}

// turned notes whether there is a connection to register over.
func (s *session) turned(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.state == nil {
		patience := returnTime
		if s.server.OverHTTP { // no connection was lost, a request has failed
			patience = connectTime
		}
		s.giveUp = time.Now().Add(patience)
	}
	s.state = err
}

// hopeless reports whether there has been no connection for so long that another server of the other side should be tried.
func (s *session) hopeless() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state != nil && time.Now().After(s.giveUp) && len(s.settings.addresses()) > 1
}

// withdraw takes back what is registered there.
func (s *session) withdraw(ctx context.Context) {
	s.mu.Lock()
	there := s.there
	s.mu.Unlock()
	if there != nil {
		there.Withdraw(ctx)
	}
}

// What is registered there is parked while the only node starts again, and while other settings take effect.
const (
	parkedDocument = Document + "/parked"
	parkTime       = 5 * time.Second
)

// park has what is registered there outlive this session for a moment.
func (s *session) park() {
	s.mu.Lock()
	there := s.there
	s.mu.Unlock()
	if there == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), parkTime)
	defer cancel()
	if err := putRecent(ctx, s.cfg.Documents, parkedDocument, ""); err != nil {
		if _, is := recent(s.cfg.Documents, parkedDocument, parkTime); !is { // else another node was faster
			s.cfg.Logger.Warn("what has moved here is missing on the other side for a moment", "err", err)
			return
		}
	}
	there.Park(ctx)
}

// begin waits until the server has told what it is. It reports whether it has, before ctx ended.
func (s *session) begin(ctx context.Context) bool {
	for {
		err := s.server.Begin(ctx)
		if err == nil {
			err = s.alone(ctx)
		}
		if err == nil {
			s.mark, err = ownMark(ctx, s.cfg.Documents)
		}
		if err == nil {
			return true
		}
		s.turned(err)
		select {
		case <-time.After(againAfter):
		case <-ctx.Done():
			return false
		}
	}
}

// alone is an error when the other side has a bridge, too: each would take what the other has brought for an application's, and nothing
// would ever leave.
func (s *session) alone(ctx context.Context) error {
	state, err := s.server.State(ctx)
	switch {
	case err != nil || state.Bridge == "":
		return err
	case state.Bridge == s.settings.ID:
		return errors.New("this bridge leads to itself: end it, and name the other server")
	}
	return errors.New("the other side has a bridge itself: one of the two is enough, end one with nactor bridge stop")
}

// publish begins to register there what is registered here.
func (s *session) publish(ctx context.Context) {
	_, parked := recent(s.cfg.Documents, parkedDocument, nacos.Forgotten)
	there := s.server.NewPublisher(ctx, parked, s.turned)
	s.mu.Lock()
	s.there = there
	s.mu.Unlock()
	s.published = map[naming.Key][]*naming.Instance{}
}

// follow begins to follow what is listed there, or ends that. It returns what ends it. Where only one node can register there, it is the
// same one.
func (s *session) follow(ctx context.Context, leads bool) (end func()) {
	s.lists, s.services = nil, nil
	s.mu.Lock()
	s.configs, s.spaces = nil, map[string]space{}
	s.mu.Unlock()
	if !leads {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	if s.server.OverHTTP {
		s.publish(ctx)
	}
	lists := s.server.NewWatcher(ctx, s)
	s.lists, s.services = lists, map[naming.Key]*service{}
	texts := &configurations{session: s}
	s.mu.Lock()
	s.configs = texts
	s.mu.Unlock()
	var wg sync.WaitGroup
	wg.Go(func() { s.find(ctx, lists) })
	wg.Go(func() { texts.run(ctx) })
	wg.Go(func() { s.withdrawOthers(ctx) })
	return func() {
		cancel()
		lists.Wait()
		wg.Wait()
	}
}

// remind has those services looked at again whose time has come.
func (s *session) remind() {
	now := s.cfg.Clock.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for key, one := range s.services {
		for _, due := range []*naming.Instant{&one.again, &one.records.again} {
			if *due != 0 && *due <= now {
				*due = 0
				s.note(key)
			}
		}
	}
}

// look compares a service on both sides, and does what is to be done.
func (s *session) look(ctx context.Context, key naming.Key, n *news, moved int) {
	view := s.cfg.Views.View(key)
	if s.lists == nil && s.server.OverHTTP {
		return
	}
	if copies := services.Copies(view); !slices.EqualFunc(copies, s.published[key], sameThere) {
		s.there.Publish(key, copies)
		if s.published[key] = copies; len(copies) == 0 {
			delete(s.published, key)
		}
	}
	if s.lists == nil {
		return
	}
	one := s.services[key]
	if one == nil {
		one = &service{moved: moved}
		one.rules.Mark = s.mark
		one.rules.Disconnected()
		s.services[key] = one
	}
	s.lists.Watch(key)
	s.mu.Lock()
	state := s.spaces[key.Namespace]
	s.mu.Unlock()
	if state.changes != one.changes {
		if one.changes = state.changes; state.up {
			one.rules.Connected(state.since)
		} else {
			one.rules.Disconnected()
		}
	}
	if n.listed && state.up {
		one.rules.Listed(s.cfg.Clock.Now(), n.list)
	}
	if n.failed || moved != one.moved {
		one.moved = moved
		one.rules.Moved()
	}
	if n.done {
		one.busy = false
	}
	s.record(ctx, key, one, n, view)
	if n.failed {
		one.again = s.cfg.Clock.Now().Add(againAfter)
		return
	}
	if one.busy {
		return // it is looked at when that is done
	}
	plan := one.rules.Step(s.cfg.Clock.Now(), view, s.by)
	one.again = plan.Again
	if len(plan.Here) > 0 {
		one.busy = true
		s.wg.Go(func() { s.carryOut(ctx, key, plan.Here) })
		return
	}
	s.mu.Lock()
	found := s.found[key]
	s.mu.Unlock()
	if !found && one.rules.Idle() && one.records.idle() {
		delete(s.services, key)
		s.lists.Unwatch(key)
	}
}

// sameThere reports whether the other side cannot tell two copies apart.
func sameThere(a, b *naming.Instance) bool {
	return a == b || a.IP == b.IP && a.Port == b.Port && a.Cluster == b.Cluster && a.Weight == b.Weight && a.Enabled == b.Enabled &&
		a.Healthy == b.Healthy && a.Metadata.Equal(b.Metadata) && (a.Client == nil) == (b.Client == nil)
}

// carryOut changes a service here.
func (s *session) carryOut(ctx context.Context, key naming.Key, commands []naming.Command) {
	failed := do(ctx, s.cfg.Registry, s.tokens, key, commands) != nil
	s.mu.Lock()
	defer s.mu.Unlock()
	n := s.note(key)
	n.done, n.failed = true, failed
}

// do carries out commands on a service, a few at a time, and returns the first error.
func do(ctx context.Context, registry naming.Registry, tokens chan struct{}, key naming.Key, commands []naming.Command) error {
	errs := make(chan error, len(commands))
	for _, cmd := range commands {
		select {
		case tokens <- struct{}{}:
		case <-ctx.Done():
			errs <- ctx.Err()
			continue
		}
		go func() { // ends with the time-out at the latest, and is waited for below
			defer func() { <-tokens }()
			wait, cancel := context.WithTimeout(ctx, naming.MaxRequestTime)
			defer cancel()
			_, err := registry.Do(wait, key, cmd)
			errs <- err
		}()
	}
	var first error
	for range commands {
		if err := <-errs; err != nil && first == nil {
			first = err
		}
	}
	return first
}

// find has all services followed that the other side lists.
func (s *session) find(ctx context.Context, lists nacos.Watcher) {
	t := time.NewTicker(findEvery)
	defer t.Stop()
	for {
		keys, err := s.server.Live.Keys(ctx)
		s.mu.Lock()
		s.finding = err
		s.mu.Unlock()
		if s.server.OverHTTP {
			s.turned(err)
		}
		if err == nil {
			found := make(map[naming.Key]bool, len(keys))
			for _, key := range keys {
				if s.settings.selects(key) {
					found[key] = true
					lists.Watch(key)
				}
			}
			s.mu.Lock()
			for key := range s.found {
				if !found[key] {
					s.note(key) // maybe nobody has to follow it any more
				}
			}
			s.found = found
			s.mu.Unlock()
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
	}
}

// staySignedIn signs in again before a token ends, or when the other side does not take it any more.
func (s *session) staySignedIn(ctx context.Context) {
	for {
		pause, err := s.server.SignIn(ctx)
		if err != nil {
			pause = 10 * time.Second
			if ctx.Err() == nil {
				s.cfg.Logger.Warn("the bridge cannot sign in at the other side", "err", err)
			}
		}
		signed := time.Now()
		select {
		case <-time.After(pause):
		case <-s.server.Denied:
			select {
			case <-time.After(time.Until(signed.Add(signInPause))): // it may be something that this user may not do
			case <-ctx.Done():
				return
			}
		case <-ctx.Done():
			return
		}
	}
}
