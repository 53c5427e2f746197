package database

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/wake"
	"nactor/persistence/alone"
)

// Platform is a kind of database, as spring.datasource.platform names it.
type Platform string

// The platforms. MariaDB is [MySQL].
const (
	MySQL      Platform = "mysql"
	PostgreSQL Platform = "postgresql"
)

// Options configure a [Store].
type Options struct {
	Platform Platform
	// Servers are data source names as github.com/go-sql-driver/mysql and github.com/jackc/pgx read
	// them. The first one that can be written to is used. The times in the tables are in the zone that
	// loc (MySQL; without it UTC) or timezone (PostgreSQL; without it that of this machine) names.
	// For MySQL there are four more parameters: offset=+05:30 is a zone without a name, tls-ca the file with the
	// authority that has signed the certificate of the server, tls-name=any lets that be for another name, and
	// tls-oldest=1.0 takes versions of TLS that are not safe.
	Servers []string

	MaxOpen, MaxIdle int           // connections; 0: 20 and 2
	ConnectTimeout   time.Duration // 0: 3 s
	QueryTimeout     time.Duration // while a client waits; 0: 3 s
	// How long a connection is kept that nobody uses, and how long any; 0: for ever.
	IdleTime, LifeTime time.Duration

	CopyDir string // where this node keeps its copy; made if it is missing
	Logger  *slog.Logger
	// Fatal is called once when the disk of the copy has failed: the process must end.
	Fatal func(error)
}

func (o *Options) setDefaults() {
	if o.MaxOpen == 0 {
		o.MaxOpen = 20
	}
	if o.MaxIdle == 0 {
		o.MaxIdle = 2
	}
	if o.ConnectTimeout == 0 {
		o.ConnectTimeout = answerTime
	}
	if o.QueryTimeout == 0 {
		o.QueryTimeout = answerTime
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
}

// Store is a database, and this node's copy of it. Safe for concurrent use.
type Store struct {
	opt      Options
	servers  []*server
	master   atomic.Pointer[master]  // nil until the database was reached
	problem  atomic.Pointer[problem] // see Health
	failures atomic.Int64            // how often it could not be used
	feed     feed

	bolt *alone.Store  // the copy of the configurations
	copy configs.Store // those in bolt
	turn chan struct{} // held by the round at work

	lists atomic.Pointer[lists]
	asked wake.Signal // there is something for Run in the next round

	changed wake.Change // of the lists

	syncAsked wake.Signal // somebody waits for sync

	mu   sync.Mutex // guards next and sync
	next *round     // that nobody has begun
	sync *round     // the next full sync, not yet started
}

// Open opens the database and brings this node's copy up to date. When the database is away and there is a
// copy, that is what the store begins with. Otherwise the error says what an operator can do.
// [Store.Run] has to run for as long as the store is used.
func Open(ctx context.Context, o Options) (*Store, error) {
	o.setDefaults()
	s := &Store{opt: o, turn: make(chan struct{}, 1), next: newRound(), asked: wake.New(), sync: newRound(), syncAsked: wake.New()}
	s.lists.Store(&lists{accounts: auth.NewAccounts(auth.Tables{})})
	if err := s.openServers(); err != nil {
		return nil, err
	}
	if err := s.openCopy(ctx); err != nil {
		return nil, errors.Join(err, s.closeServers())
	}
	err := s.catchUp(ctx)
	if err != nil && (explain(err).kind != away || !s.complete()) {
		return nil, errors.Join(fmt.Errorf("open the database: %w", explain(err)), s.Close())
	}
	s.report(err)
	return s, nil
}

// Check returns why a node could not begin with a database: it does not answer, refuses the user, or cannot be written to.
func Check(ctx context.Context, o Options) error {
	o.setDefaults()
	s := &Store{opt: o}
	if err := s.openServers(); err != nil {
		return err
	}
	_, err := s.choose(ctx)
	return errors.Join(err, s.closeServers())
}

// Health returns why the database cannot be used now; nil: it answers.
func (s *Store) Health() error {
	if p := s.problem.Load(); p != nil {
		return p
	}
	return nil
}

// Failures returns how often the database could not be used.
func (s *Store) Failures() int64 { return s.failures.Load() }

// report notes whether the database can be used, and logs when that has changed.
func (s *Store) report(err error) {
	was := s.Health()
	if err == nil {
		s.problem.Store(nil)
		if was != nil {
			s.opt.Logger.Info("the database can be used again")
		}
		return
	}
	s.failures.Add(1)
	p := explain(err)
	s.problem.Store(p)
	if was == nil {
		s.opt.Logger.Error("the database cannot be used: what it has is read from this node's copy, changes are refused", "err", p)
	}
}

// Close closes the database and the copy, after [Store.Run] has ended.
func (s *Store) Close() error { return errors.Join(s.closeServers(), s.bolt.Close()) }

func (s *Store) openServers() error {
	for _, dsn := range s.opt.Servers {
		server, err := newServer(&s.opt, dsn)
		if err != nil {
			return errors.Join(fmt.Errorf("the address of the database cannot be read: %w", err), s.closeServers())
		}
		s.servers = append(s.servers, server)
	}
	return nil
}

func (s *Store) closeServers() error {
	var all []error
	for _, server := range s.servers {
		all = append(all, server.Close())
	}
	return errors.Join(all...)
}
