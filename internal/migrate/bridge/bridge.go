package bridge

import (
	"context"
	"log/slog"
	"reflect"
	"sync"
	"time"

	"nactor/internal/backup/server"
	"nactor/internal/naming"
)

// Config is what a bridge needs of its node.
type Config struct {
	Logger    *slog.Logger
	Clock     interface{ Now() naming.Instant }
	Registry  naming.Registry
	Views     naming.Reader
	Contents  *server.Server // configurations and namespaces
	Documents Documents
	Process   func() string // names this start of this node
	Turn      func() Turn   // what is this node's to do
	Alone     bool          // there are no other nodes
}

// Turn is a node's part in the bridge.
type Turn int

// The turns.
const (
	Rests Turn = iota // others do it
	Helps             // it registers there what is registered here
	Leads             // it does that, and the rest
)

// Bridge is the part of a node.
type Bridge struct {
	cfg Config

	mu      sync.Mutex
	session *session
}

// New returns a bridge. [Bridge.Run] has to run.
func New(cfg Config) *Bridge { return &Bridge{cfg: cfg} }

// Changed notes that readers see another view of a service. It returns at once.
func (b *Bridge) Changed(key naming.Key) {
	if s := b.current(); s != nil {
		s.changed(key)
	}
}

// OwnersChanged notes that services may have got other owners. It returns at once.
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
	lookEvery = 250 * time.Millisecond // at the settings, and at whose turn it is
	// linger is for how long a node goes on whose turn has ended, until the next one has taken over.
	linger = 10 * time.Second
	// connectTime is for how long one of several servers of the other side is tried.
	connectTime = 3 * time.Second
	// returnTime is for how long one is that has ended a connection. What moves here meanwhile is missing there.
	returnTime = 300 * time.Millisecond
	// withdrawTime bounds how long a bridge that ends takes back what it has registered there.
	withdrawTime = 5 * time.Second
)

// Run does what is this node's to do until ctx ends.
func (b *Bridge) Run(ctx context.Context) {
	t := time.NewTicker(lookEvery)
	defer t.Stop()
	end := func(bool) {}
	defer func() {
		if b.cfg.Alone {
			b.park()
		}
		end(false)
	}()
	var is Settings            // of the session
	known := false             // they have been read
	var turns time.Time        // when it was last this node's turn
	led, clean := false, false // clean: no other bridge has left anything here
	stoodIn := false           // this node may have registered stand-ins
	which := 0                 // of the servers of the other side
	for {
		turn := b.cfg.Turn()
		if turn != Rests {
			turns = time.Now()
		}
		works := turn != Rests || time.Since(turns) < linger
		wanted, err := b.Settings()
		known = known || err == nil
		if changed := !reflect.DeepEqual(is, wanted); err == nil && (changed || works != (b.current() != nil) && wanted.On()) {
			goesOn := is.leadsWhere(wanted)
			if changed && goesOn {
				b.park() // until the next session has registered it
			}
			end(!goesOn)
			is, clean = wanted, false
			end = b.begin(ctx, wanted, which, works)
		}
		if s := b.current(); s != nil && s.hopeless() {
			end(false)
			which++
			end = b.begin(ctx, is, which, works)
		}
		if s := b.current(); s != nil {
			s.lead(turn == Leads)
		}
		if turn == Leads && !led {
			clean = false
		}
		if led = turn == Leads; (led || stoodIn) && known && !clean {
			clean = b.clean(ctx, is, stoodIn)
		}
		if is.On() {
			stoodIn = stoodIn || led
		} else if clean {
			stoodIn = false
		}
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
	}
}

// Settings returns what the store says.
func (b *Bridge) Settings() (Settings, error) {
	document, _, err := b.cfg.Documents.Document(Document)
	if err != nil {
		return Settings{}, err
	}
	return readSettings(document)
}

// park has what is registered there stay for a moment after the session.
func (b *Bridge) park() {
	if s := b.current(); s != nil {
		s.park()
	}
}

// begin begins a session, if there is to be one, and returns what ends it; for good if there is no other one to that server.
func (b *Bridge) begin(ctx context.Context, settings Settings, which int, works bool) (end func(forGood bool)) {
	if !works || !settings.On() {
		return func(bool) {}
	}
	s, err := newSession(b.cfg, settings, which)
	if err != nil {
		b.cfg.Logger.Error("the bridge cannot begin", "err", err)
		return func(bool) {}
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // it may have to be parked when ctx has ended
	ended := make(chan struct{})
	b.mu.Lock()
	b.session = s
	b.mu.Unlock()
	go func() { defer close(ended); s.run(ctx) }()
	return func(forGood bool) {
		b.mu.Lock()
		b.session = nil
		b.mu.Unlock()
		if forGood {
			wait, done := context.WithTimeout(ctx, withdrawTime)
			s.withdraw(wait)
			done()
		}
		cancel()
		<-ended
		if forGood {
			s.withdrawAll()
		}
	}
}

// clean withdraws here what a bridge has left that is not there any more, or has another task now. It reports whether nothing
// is left. stoodIn: stand-ins of this node may wait behind applications. No view shows them, and each would be listed for ever once its
// application has left.
func (b *Bridge) clean(ctx context.Context, is Settings, stoodIn bool) bool {
	clean := true
	own := naming.StandIn(b.cfg.Process())
	tokens := make(chan struct{}, changing)
	for key := range b.cfg.Views.Services("") {
		view := b.cfg.Views.View(key)
		if view == nil || is.selects(key) {
			continue
		}
		var commands []naming.Command
		for _, in := range view.Instances {
			if in.Client.StandsIn() {
				commands = append(commands, naming.Deregister{Addr: in.Addr(), Ephemeral: true, Client: in.Client.ID})
			} else if stoodIn && in.Ephemeral {
				commands = append(commands, naming.Deregister{Addr: in.Addr(), Ephemeral: true, Client: own.ID})
			}
		}
		if len(commands) > 0 {
			clean = do(ctx, b.cfg.Registry, tokens, key, commands) == nil && clean
		}
	}
	return clean
}
