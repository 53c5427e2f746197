package node

import (
	"fmt"
	"os"
	"path/filepath"

	"nactor/cmd/nactor/exit"
	"nactor/internal/settings"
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

// CheckEmbeddedData returns an error if only a name of Nacos 3.3 would move a standalone server from its
// embedded data to a database. Such a home may have run with that name while it had no effect.
func CheckEmbeddedData(cfg *settings.Config) error {
	_, noStore := os.Stat(filepath.Join(cfg.DataDir(), file.DatabaseFile))
	_, noTables := os.Stat(filepath.Join(cfg.DataDir(), "database", "tables.json"))
	hasRunOnDatabase := noTables == nil
	if cfg.DatabaseByNewName == "" || cfg.Mode != settings.Standalone || noStore != nil || hasRunOnDatabase {
		return nil
	}
	if filled, _ := records.HasPlatformData(cfg.DataDir()); !filled { // the store reports a file that is damaged or in use
		return nil
	}
	return fmt.Errorf("%s selects a database, but this home has its configs, namespaces or users in embedded storage. "+
		"To keep serving them, remove that setting. To use the database, start once with -p external; see docs/backup.md#move-to-a-database", cfg.DatabaseByNewName)
}
