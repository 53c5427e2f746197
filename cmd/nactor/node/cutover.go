package node

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"nactor/internal/auth"
	"nactor/internal/migrate/copies"
	"nactor/internal/nodestate"
	"nactor/internal/settings"
	"nactor/internal/sys/wake"
)

// DatabaseCopyDir returns the directory of the local copy of the database.
func DatabaseCopyDir(cfg *settings.Config) string { return filepath.Join(cfg.DataDir(), "database") }

// adoptCopies follows the restore of the ephemeral instances, and precedes the join, which may discard them.
func (n *Node) adoptCopies() error {
	origin, err := copies.ReadOrigin(n.store)
	if err != nil {
		return fmt.Errorf("read the record of the replacement of Nacos: %w", err)
	}
	if n.clustered && !origin.At.IsZero() {
		n.switches.AlignAtNextChange() // they are not aligned in a store that a cutover by 0.7.0 has made
	}
	if n.clustered {
		n.adoptions = n.newAdoptionBarrier()
	}
	first := copies.FirstStart{DataDir: n.cfg.DataDir()}
	cfg := n.copiesConfig()
	cfg.Origin = origin
	cfg.Registered, cfg.FirstStart = first.Read()
	n.adopter = copies.NewCutoverAdopter(cfg)
	n.background(n.adopter.Run)
	if cfg.FirstStart {
		n.background(func(ctx context.Context) { n.endFirstStart(ctx, first) })
	}
	return nil
}

func (n *Node) copiesConfig() copies.Config {
	awaitPeers := func(context.Context) {}
	if n.clustered {
		awaitPeers = func(ctx context.Context) { n.adoptions.Await(ctx) } // the takeover is wired before the barrier
	}
	return copies.Config{Logger: n.logs.Naming, Record: n.events.Record, Registry: n.services.Router, Reader: n.views, AwaitPeers: awaitPeers}
}

// endFirstStart waits until the node serves, because a start that fails earlier has met no client.
func (n *Node) endFirstStart(ctx context.Context, first copies.FirstStart) {
	for !n.state.Up() {
		if wake.Sleep(ctx, nodestate.PollInterval) != nil {
			return
		}
	}
	if err := first.End(); err != nil {
		n.logs.Naming.Warn("cannot record the first start, so a restart within ten minutes may infer overrides again", "err", err)
	}
}

// javaTokenKey implements [access.Config.JavaKey]. After a cutover, Java's tokens last one more lifetime.
func (n *Node) javaTokenKey() (key auth.Secret, sign bool) {
	origin, _ := copies.ReadOrigin(n.store) // without it, they are rejected
	if origin.OldTokenKey && time.Since(origin.At) < n.cfg.Access.TokenTTL {
		return n.cfg.Access.JavaSecret, false
	}
	return n.java.TokenKey()
}

// javaKeyReading implements [access.Config.SigningReading], so that tokens outlast a return to Java.
func (n *Node) javaKeyReading() auth.Reading {
	origin, _ := copies.ReadOrigin(n.store) // without it, the usual reading signs
	return origin.KeyReading
}
