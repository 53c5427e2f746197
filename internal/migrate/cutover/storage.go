package cutover

import (
	"context"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"nactor/internal/backup"
	"nactor/internal/naming"
	"nactor/internal/settings"
)

// A cutover writes and reads the files of a server that does not run, and its commands meet at the
// server's gossip port. This package must not import the server, so the caller provides both.

// Storage knows the formats of Nactor's data.
type Storage interface {
	// NewCluster draws the ID of a cluster, and those of its voters.
	NewCluster(members []settings.Peer) (storeID string, voters []raft.Server)
	// Create makes a store in a new directory.
	Create(ctx context.Context, dir string, seed Seed) (Store, error)
	// Install gives a home the store in dir and a snapshot of ephemeral instances.
	Install(cfg *settings.Config, dir string, voters []raft.Server, snapshot []byte) error

	// Export copies the store of a home into an empty directory.
	Export(cfg *settings.Config, dir string) error
	// Read returns the naming data of the store in dir.
	Read(dir string) (map[naming.Key]naming.Saved, *naming.Switches, error)

	// Snapshot returns the ephemeral instances that the server of a home has last saved.
	Snapshot(cfg *settings.Config) ([]byte, error)
	// SnapshotEntry encodes one service. A snapshot is a concatenation of such entries.
	SnapshotEntry(naming.Key, []naming.Registration) []byte
	// SnapshotInstances decodes a snapshot.
	SnapshotInstances(snapshot []byte) (map[naming.Key][]*naming.Instance, error)

	// CopyDatabase brings the local copy of the database up to date, so that a start reads only changes.
	CopyDatabase(context.Context, *settings.Config) error
	RemoveDatabaseCopy(*settings.Config) error
}

// Seed is what a new store begins with.
type Seed struct {
	Self     raft.ServerID
	Switches []*backup.Switch

	// A member of a cluster also gets the cluster's ID, and the decision for 2.0 mode with the time Began.
	Clustered bool
	StoreID   string
	Began     time.Time
}

// Store is a store that [Storage.Create] has opened.
type Store interface {
	Commit(records []naming.Record, done func(error))
	PutDocument(ctx context.Context, name string, version uint64, value []byte) (uint64, error)
	Close() error
}

// Link connects the commands on the members' machines, and authenticates them with the cluster key.
type Link interface {
	Dial(ctx context.Context, address string) (net.Conn, error)
	// Guard returns a listener that accepts only the connections of Dial.
	Guard(net.Listener) net.Listener
	// Release asks the Nactor node at an address to free its gossip port.
	Release(ctx context.Context, address string) error
}
