package node

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"time"

	"nactor/internal/auth"
	"nactor/internal/migrate/copies"
	"nactor/internal/settings"
	"nactor/persistence/database"
)

// DatabaseCopyDir returns the directory of the local copy of the database.
func DatabaseCopyDir(cfg *settings.Config) string { return filepath.Join(cfg.DataDir(), "database") }

// CopyDatabase brings the local copy of the database up to date, so that a start reads only changes.
func CopyDatabase(ctx context.Context, cfg *settings.Config) error {
	o := databaseOptions(cfg.Database)
	o.CopyDir = DatabaseCopyDir(cfg)
	o.Logger = slog.New(slog.DiscardHandler)
	o.Fatal = func(error) {} // the write returns it too
	db, err := database.Open(ctx, o)
	if err != nil {
		return err
	}
	return db.Close()
}

// adoptCopies follows the restore of the ephemeral instances, and precedes the join, which may discard them.
func (n *Node) adoptCopies() error {
	origin, err := copies.ReadOrigin(n.store)
	if err != nil {
		return fmt.Errorf("read the record of the replacement of Nacos: %w", err)
	}
	awaitPeers := func(context.Context) {}
	if n.clustered {
		n.adoptions = n.newAdoptionBarrier()
		awaitPeers = n.adoptions.Await
	}
	n.adopter = copies.NewAdopter(n.logs.Naming, origin, n.services.Router, n.views, awaitPeers)
	n.background(n.adopter.Run)
	return nil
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
