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
	"nactor/internal/sys/wake"
	"nactor/persistence/standalone"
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
	// Servers are data source names for github.com/go-sql-driver/mysql or github.com/jackc/pgx. The
	// first writable server is used. Timestamps in the tables are in the zone given by loc (MySQL;
	// default UTC) or timezone (PostgreSQL; default local). MySQL has extra parameters: user sets
	// a user name that contains a colon, offset=+05:30 sets a zone without a name, tls-ca names the
	// CA certificate file, tls-name=any skips host name verification, and tls-oldest=1.0 allows
	// insecure TLS versions.
	Servers []string
	// InitSQL is a statement to run on each new connection.
	InitSQL string
	// Repair allows the changes to Nacos's tables that are listed in repair.go.
	Repair bool
	// PublicOnly says that Nacos 3 used the database without keeping the public namespace's rows under ""
	// up to date.
	PublicOnly bool
	// NeedsAccounts says that authentication is on; see [Store.AccountsProblem].
	NeedsAccounts bool

	MaxOpen, MaxIdle int           // connections; default 20 and 2
	ConnectTimeout   time.Duration // default 3 s
	QueryTimeout     time.Duration // for operations that a client waits for; default 3 s
	// The maximum idle time and lifetime of a connection; 0 for no limit.
	IdleTime, LifeTime time.Duration

	// SettleTime is how long a restore must have made no progress before the local copy follows it; default 10 s.
	SettleTime time.Duration
	// KeepVanished is how long many configs that have vanished are still served; default 10 minutes.
	KeepVanished time.Duration
	// OnStatus, if not nil, is called when a restore or a loss of configs begins or ends. It must not block.
	OnStatus func(Status)

	CopyDir string // directory of the local copy; created if necessary
	Logger  *slog.Logger
	// Fatal is called once if the local copy's disk fails. The process must then exit.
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
		o.ConnectTimeout = defaultTimeout
	}
	if o.QueryTimeout == 0 {
		o.QueryTimeout = defaultTimeout
	}
	if o.SettleTime == 0 {
		o.SettleTime = 10 * time.Second
	}
	if o.KeepVanished == 0 {
		o.KeepVanished = 10 * time.Minute
	}
	if o.OnStatus == nil {
		o.OnStatus = func(Status) {}
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
}

// Store is a database together with this node's local copy of it. It is safe for concurrent use.
type Store struct {
	opt      Options
	servers  []*server
	primary  atomic.Pointer[primary] // nil while not connected
	lastErr  atomic.Pointer[dbError] // see Health
	failures atomic.Int64            // see Failures
	status   atomic.Pointer[Status]
	notes    atomic.Pointer[[]Note]
	identity identity
	watch    watch

	bolt       *standalone.Store // holds the local copy of the configs
	copy       configs.Store     // the config store in bolt
	refreshing chan struct{}     // semaphore held by the running refresh
	index      *copyIndex

	lists            atomic.Pointer[lists]
	keepUsers        atomic.Bool // an empty table of users does not replace the accounts
	refreshRequested wake.Signal // the next round has work for Run

	changed        wake.Broadcast // fires when the lists change
	accountChanges auth.Queue

	syncRequested wake.Signal // a caller is waiting for sync

	rereadMu   sync.Mutex
	lastReread *refreshRound // of the latest call of Reread; nil once it has been awaited

	mu   sync.Mutex    // guards next and sync
	next *refreshRound // the next refresh, not yet started
	sync *refreshRound // the next full sync, not yet started
}

// Open opens the database and brings the local copy up to date. If the database is unavailable or
// being restored, the store starts from the local copy; without one, the error says what to do.
// [Store.Run] must run for as long as the store is used.
func Open(ctx context.Context, o Options) (*Store, error) {
	o.setDefaults()
	s := &Store{
		opt: o, refreshing: make(chan struct{}, 1), index: newCopyIndex(),
		next: newRefreshRound(), refreshRequested: wake.New(),
		sync: newRefreshRound(), syncRequested: wake.New(),
	}
	s.notes.Store(new([]Note))
	s.lists.Store(&lists{accounts: auth.NewAccounts(auth.Tables{})})
	if err := s.openServers(); err != nil {
		return nil, err
	}
	if err := s.openCopy(ctx); err != nil {
		return nil, errors.Join(err, s.closeServers())
	}
	s.watch.feed.created = map[configs.Key]int64{}
	s.readSchema()
	err := s.catchUp(ctx, startup)
	if err != nil && (classify(err).kind == permanent || !s.copyComplete()) {
		return nil, errors.Join(fmt.Errorf("open the database: %w", classify(err)), s.Close())
	}
	s.recordHealth(err)
	_ = s.query(ctx, o.QueryTimeout, s.watch.advanceLastRows) // polls repeat it
	return s, nil
}

// Check returns an error if a node could not start with a database, because it is unreachable,
// rejects the user, or is read-only. If needsAccounts is set, the node must be able to read them.
func Check(ctx context.Context, o Options, needsAccounts bool) error {
	o.setDefaults()
	s := &Store{opt: o}
	if err := s.openServers(); err != nil {
		return err
	}
	server, err := s.chooseServer(ctx)
	if err == nil && needsAccounts {
		err = (&primary{server: server}).run(ctx, longTimeout, session.checkAccountsReadable)
	}
	return errors.Join(err, s.closeServers())
}

// Close closes the database and the local copy. Call it after [Store.Run] has returned.
func (s *Store) Close() error { return errors.Join(s.closeServers(), s.bolt.Close()) }

func (s *Store) openServers() error {
	for _, dsn := range s.opt.Servers {
		server, err := newServer(&s.opt, dsn)
		if err != nil {
			return errors.Join(fmt.Errorf("invalid database address: %w", err), s.closeServers())
		}
		s.servers = append(s.servers, server)
	}
	return nil
}

func (s *Store) closeServers() error {
	var all []error
	for _, server := range s.servers {
		all = append(all, server.close())
	}
	return errors.Join(all...)
}
