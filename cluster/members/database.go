package members

import (
	"context"
	"slices"
	"time"

	"nactor/cluster"
	"nactor/internal/sys/wake"
	"nactor/internal/timeouts"
)

// databaseDocument has the ID of the database that the cluster last used. Without it, a node that waits
// on a wrong database could outvote the others when they restart.
const databaseDocument = "database-id"

// OtherStorage is [cluster.Members.OtherStorage] for this cluster.
func (d *Directory) OtherStorage(ms *cluster.Members, m *cluster.Member) string {
	if m.DatabaseID == "" { // the document would not matter
		return ms.OtherStorage(m, "")
	}
	lastUsed, _, _ := d.Raft.Document(databaseDocument) // if it is unreadable, the majority decides
	return ms.OtherStorage(m, string(lastUsed))
}

// RememberDatabase records the ID of this node's database whenever the node serves, and no serving node
// has the recorded ID. It runs until ctx is done.
func (d *Directory) RememberDatabase(ctx context.Context) {
	wake.Every(ctx, time.Second, func() {
		self := d.Gossip().Self()
		if self.State != cluster.Ready || self.DatabaseID == "" {
			return
		}
		lastUsed, version, err := d.Raft.Document(databaseDocument)
		inUse := func(m *cluster.Member) bool { return m.Serving() && m.DatabaseID == string(lastUsed) }
		if err != nil || (len(lastUsed) > 0 && slices.ContainsFunc(d.Members().All(), inUse)) {
			return
		}
		ctx, cancel := context.WithTimeout(ctx, timeouts.Request)
		defer cancel()
		_, _ = d.Raft.PutDocument(ctx, databaseDocument, version, []byte(self.DatabaseID)) // the next round tries again
	})
}
