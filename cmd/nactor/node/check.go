package node

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"nactor/cluster/guard"
	"nactor/cluster/members"
	"nactor/cmd/nactor/exit"
	"nactor/internal/settings"
	"nactor/internal/sys/files"
	"nactor/persistence/database"
	"nactor/persistence/file"
	"nactor/persistence/quorum"
)

// CheckKey returns an error if the cluster key is invalid, or is required and missing. A server
// that has to wait for its ports calls it first, to fail early.
func CheckKey(cfg *settings.Config) error {
	_, err := clusterKey(cfg)
	return err
}

func clusterKey(cfg *settings.Config) (guard.Key, error) {
	key, err := members.Key(cfg)
	if err != nil {
		return key, exit.With(exit.Usage, err)
	}
	return key, nil
}

// Check verifies that a node with these settings could use its database and connect to the other
// nodes, given by their HTTP addresses. It lets a replacement fail before the running node is
// stopped.
func Check(ctx context.Context, cfg *settings.Config, others []string) error {
	key, err := clusterKey(cfg)
	if err != nil {
		return err
	}
	if cfg.Storage == settings.External {
		if err := database.Check(ctx, databaseOptions(cfg.Database), cfg.Access.NeedsAccounts()); err != nil {
			return fmt.Errorf("the database cannot be used with the settings of this home: %w", err)
		}
	}
	for _, address := range others {
		if err := members.CheckPorts(ctx, cfg, key, address); err != nil {
			return err
		}
	}
	return nil
}

// CheckDataDir verifies that a new cluster member could create its store.
func CheckDataDir(cfg *settings.Config) error {
	dir := cfg.DataDir()
	if _, err := os.Stat(filepath.Join(dir, file.DatabaseFile)); err == nil && !quorum.IsMember(dir) {
		return fmt.Errorf("%s has the data of a standalone Nactor server: move %s and %s out of it",
			dir, file.DatabaseFile, file.IdentityFile)
	}
	if free, err := files.Free(cfg.Home); err == nil && free < cfg.StoreMinFree {
		return fmt.Errorf("the disk of %s has %d bytes free, and the store needs %d: free some space",
			cfg.Home, free, cfg.StoreMinFree)
	}
	return nil
}
