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
	if !n.java.Lead() { // otherwise the Java nodes have the instances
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
