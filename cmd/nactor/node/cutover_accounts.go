package node

import (
	"context"

	"nactor/internal/auth"
	"nactor/internal/settings"
	"nactor/persistence/database"
)

// DatabaseAccounts reads the accounts in the database of a home, whichever server runs there.
func DatabaseAccounts(ctx context.Context, cfg *settings.Config) (auth.Tables, error) {
	return database.ReadAccounts(ctx, databaseOptions(cfg.Database))
}
