package node

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"nactor/cmd/nactor/exit"
	"nactor/internal/settings"
	"nactor/persistence/database"
	"nactor/persistence/file"
	"nactor/persistence/records"
)

// checkDerby refuses to create an embedded store beside the data of a Nacos with Derby. The server would
// be ready without any of that Nacos's configs and users.
func checkDerby(cfg *settings.Config) error {
	derby := filepath.Join(cfg.DataDir(), "derby-data")
	_, noDerby := os.Stat(derby)
	_, noStore := os.Stat(filepath.Join(cfg.DataDir(), file.DatabaseFile))
	if cfg.Storage == settings.External || noDerby != nil || noStore == nil {
		return nil
	}
	return exit.With(exit.Data, fmt.Errorf("%s has the data of a Nacos with Derby, which Nactor cannot read, so it would serve no configs. "+
		"To keep them, see docs/migration.md#keep-the-address-without-the-database. To start empty, move that directory away", derby))
}

// KeepEmbedded implements [settings.Options.KeepEmbedded].
func KeepEmbedded(cfg *settings.Config) (reason string) {
	lacks := func(path ...string) bool {
		_, err := os.Stat(filepath.Join(cfg.DataDir(), filepath.Join(path...)))
		return os.IsNotExist(err)
	}
	if lacks(file.DatabaseFile) {
		return ""
	}
	filled, err := records.HasPlatformData(cfg.DataDir())
	switch {
	case !lacks("database", "tables.json"): // it has run on a database
		if filled {
			cfg.Warnings = append(cfg.Warnings, "this home has run on both a database and embedded storage, and now uses the database. "+
				"To read the configs, namespaces and users of the other, run nactor backup --home while it is stopped")
		}
		return ""
	case filled || err != nil: // the store reports a file that is damaged or in use
		return "this home has its configs, namespaces or users in embedded storage, and stays on it. " +
			"To move to the database, see docs/backup.md#move-to-a-database"
	case !lacks("database"): // an earlier start failed to reach it
		return ""
	case len(cfg.Database.Servers) == 0:
		return "this home has run on embedded storage, and they name no supported database"
	}
	if err := database.Check(context.Background(), databaseOptions(cfg.Database), false); err != nil {
		return fmt.Sprintf("this home has run on embedded storage, and the database cannot be used: %v", err)
	}
	return ""
}
