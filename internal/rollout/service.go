package rollout

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/document"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
	"nactor/internal/timeouts"
)

// Config holds the dependencies of a [Service].
type Config struct {
	Logger    *slog.Logger
	Events    *events.Recorder // may be nil
	Documents document.Store
	Configs   *center.Service
	Registry  naming.Reader
	Cluster   Cluster
	// Accounts returns the current accounts. It is nil if rollouts need no login.
	Accounts func() *auth.Accounts
	// OpenServices says that services can be read without an account all the same.
	OpenServices bool
	// CheckHealth requests a path from an instance. failure is "" if it passes, and err is set if the
	// check could not be made.
	CheckHealth func(ip string, port int, path string) (failure string, err error)
	Prometheus  Prometheus
}

// Cluster is what a rollout needs to know of the nodes.
type Cluster interface {
	// Listeners returns the listeners of a config on all nodes.
	Listeners(context.Context, configs.Key) Listeners
	// Processes returns a value that changes when a node comes, goes or restarts.
	Processes() string
	// JavaNodes returns the version of each Java node, by address.
	JavaNodes() map[string]string
	// SyncDocuments waits until this node has every document that was written before the call.
	SyncDocuments(context.Context) error
}

// Listeners is what the nodes know of the listeners of a config.
type Listeners struct {
	Processes []center.Process
	Exits     []center.Exit
	Silent    []string // the nodes whose listeners are missing
}

// Service manages the rollouts. Every node has one, and takes requests; one node at a time calls
// [Service.Drive]. It is safe for concurrent use.
type Service struct {
	cfg     Config
	table   table
	changed wake.Signal
	surveys chan struct{} // a semaphore: nodes limit the queries that are pending

	mu    sync.Mutex
	ended map[State]int // by this process
}

// New loads the records.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, table: table{store: cfg.Documents}, changed: wake.New(), ended: map[State]int{}}
	s.surveys = make(chan struct{}, maxSurveys)
	loaded := func(err error) {
		if err != nil {
			cfg.Logger.Error("cannot read a rollout; its beta release stays until somebody stops it", "err", err)
		}
		s.changed.Send()
	}
	cfg.Documents.OnDocument(func(name string, _ []byte, _ uint64) {
		if slot, ours := slotOf(name); ours {
			loaded(s.table.load(slot))
		}
	})
	loaded(s.table.loadAll())
	return s
}

// Changed signals to one receiver that a record has changed.
func (s *Service) Changed() wake.Signal { return s.changed }

// Active returns the IDs of the rollouts that need a driver.
func (s *Service) Active() (ids []string) {
	for _, r := range s.table.list(func(r *Record) bool { return r.State.Active() }) {
		ids = append(ids, r.ID)
	}
	return ids
}

// Count returns the number of stored rollouts in a state.
func (s *Service) Count(state State) int {
	return len(s.table.list(func(r *Record) bool { return r.State == state }))
}

// Ended returns how many rollouts this process has ended in a state.
func (s *Service) Ended(state State) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.ended[state]
}

// List returns the rollouts and proposals, newest first.
func (s *Service) List() (list []Status) {
	for _, r := range s.table.list(func(*Record) bool { return true }) {
		list = append(list, s.status(r))
	}
	return list
}

func (s *Service) status(r Record) Status {
	main, _ := s.summaries(r.Key())
	r.Outdated = r.State == Proposed && (main == nil || main.MD5 != r.BaseMD5)
	return r.Status
}

func (s *Service) summaries(k configs.Key) (main, beta *configs.Summary) {
	if e := s.cfg.Configs.Entry(k); e != nil {
		return e.Main, e.Beta
	}
	return nil, nil
}

// Get returns a rollout, even one that another node has only just stored.
func (s *Service) Get(ctx context.Context, id string) (Status, error) {
	r, found := s.table.get(id)
	if found {
		return s.status(r), nil
	}
	r, err := s.current(ctx, id)
	return s.status(r), err
}

// current returns the latest version of a record.
func (s *Service) current(ctx context.Context, id string) (Record, error) {
	if err := s.sync(ctx); err != nil {
		return Record{}, err
	}
	r, found := s.table.get(id)
	if !found {
		return r, errdefs.NotFound("there is no rollout or proposal %.40q; old ones make room for new ones", id)
	}
	return r, nil
}

func (s *Service) sync(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	err := s.cfg.Cluster.SyncDocuments(ctx)
	if err == nil {
		_ = s.table.loadAll() // watchers are called a little later; they log the errors
	}
	return err
}

// Content returns the new content of a rollout. Once that has ended, see [Service.Change].
func (s *Service) Content(id string) (string, error) {
	r, _ := s.table.get(id)
	if !r.State.Active() || r.Content != nil {
		return r.plaintext(string(r.Content)), nil
	}
	beta, err := s.cfg.Configs.Read(configs.Name{Key: r.Key(), Variant: configs.Beta})
	if beta == nil || beta.MD5 != r.MD5 {
		return "", err
	}
	return r.plaintext(beta.Content), nil
}

// OwnerOf returns the ID of the rollout whose beta release a config has, or "".
func (s *Service) OwnerOf(k configs.Key) string {
	_, beta := s.summaries(k)
	for _, r := range s.table.list(func(r *Record) bool { return r.State.Active() && r.Key() == k && r.owns(beta) }) {
		return r.ID
	}
	return ""
}

// OwnsBeta reports whether the beta release of a config belongs to a rollout.
func (s *Service) OwnsBeta(k configs.Key) bool { return s.OwnerOf(k) != "" }

// save replaces a record with its successor, and announces the change.
func (s *Service) save(ctx context.Context, old, next Record) error {
	if next.State == Withdrawing && old.State != Withdrawing {
		s.keepContent(&next)
	}
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	next.Updated = time.Now().UnixMilli()
	if err := s.table.put(ctx, next); err != nil {
		return err
	}
	if next.State.Ended() {
		s.mu.Lock()
		s.ended[next.State]++
		s.mu.Unlock()
	}
	s.announce(old, next)
	return nil
}

// update applies edit to the latest version of a record. edit may run more than once.
func (s *Service) update(ctx context.Context, id string, edit func(*Record) error) (Status, error) {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
	defer cancel()
	for {
		old, err := s.current(ctx, id)
		if err != nil {
			return Status{}, err
		}
		next := old
		if err := edit(&next); err != nil {
			return Status{}, err
		}
		if !equal(old, next) {
			err = s.save(ctx, old, next)
		}
		if !errors.Is(err, document.ErrConflict) {
			return s.status(next), err
		}
	}
}
