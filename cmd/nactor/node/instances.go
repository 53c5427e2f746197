package node

import (
	"context"

	"nactor/persistence/ephemeral"
)

// keepInstances restores the ephemeral instances of the previous run, and logs those of this one.
func (n *Node) keepInstances() {
	files := &ephemeral.Files{
		Logger:    n.logs.Naming,
		Dir:       n.cfg.DataDir(),
		Clustered: n.clustered,
		Registry:  n.services,
		Replica:   n.views,
		Writable:  n.store.Writable,
	}
	// Java nodes that lead have the instances. A log beside an empty store belongs to an archived one.
	if !n.clustered || n.raft.HasState() && !n.java.Lead() {
		files.Restore()
	}
	if !n.clustered {
		n.onStop(func(context.Context) error {
			if n.Err() != nil {
				return nil
			}
			return files.Save()
		})
	}
	n.run(files.LogChanges)
}
