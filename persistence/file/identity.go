package file

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"nactor/internal/files"
)

const (
	DatabaseFile = "nactor.db"
	IdentityFile = "identity.json"
)

// Identity is who a store is. It stands in a file of its own and in the database.
type Identity struct {
	Store   string    `json:"storeId"`
	Created time.Time `json:"created"`
	Schema  uint64    `json:"schema"`
	Member  bool      `json:"member,omitempty"` // of a cluster: there has to be a raft.db

	Torn bool `json:"-"` // a meta page of the file is damaged: it may lack its last transaction
}

// readIdentity returns nil when there is none.
func readIdentity(dir string) (*Identity, error) {
	path := filepath.Join(dir, IdentityFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the store's identity: %w", err)
	}
	id := &Identity{}
	if err := json.Unmarshal(b, id); err != nil || id.Store == "" {
		return nil, Damaged("%s beside it cannot be read: remove that file to have it made again from the database", IdentityFile)
	}
	if id.Schema > schema {
		return nil, newer(id.Schema)
	}
	return id, nil
}

func (id *Identity) Write(dir string) error {
	b, err := json.MarshalIndent(id, "", "  ")
	if err != nil {
		return fmt.Errorf("encode the store's identity: %w", err)
	}
	path := filepath.Join(dir, IdentityFile)
	if old, err := os.ReadFile(path); err == nil {
		b = WithUnknown(old, b, &Identity{})
	}
	err = files.Write(path, append(b, '\n'), 0o600)
	if err != nil {
		return fmt.Errorf("write the store's identity: %w", err)
	}
	return nil
}

// OpenIdentity makes sure that the database of a locked directory is there, made if there
// never was one, that it is whole, and whose it is.
func OpenIdentity(dir string, logger *slog.Logger) (*Identity, error) {
	stored, err := readIdentity(dir)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(dir, DatabaseFile)
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist) && stored == nil:
		if err := create(dir); err != nil {
			return nil, fmt.Errorf("make a new database: %w", err)
		}
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("%w: %s tells of one made on %s", ErrLost, IdentityFile, stored.Created.Format(time.DateOnly))
	case err != nil:
		return nil, fmt.Errorf("open the database: %w", err)
	case info.Size() == 0:
		return nil, fmt.Errorf("%w: the file is empty", ErrLost)
	}
	id, err := Verify(path)
	if err != nil {
		return nil, err
	}
	if id.Torn {
		logger.Warn("the last write to the database was torn, probably by a power cut: it continues with the one before", "file", path)
	}
	if stored == nil {
		return id, id.Write(dir)
	}
	if stored.Store != id.Store {
		return nil, Damaged("it belongs to store %s, and %s beside it to %s", id.Store, IdentityFile, stored.Store)
	}
	id.Member = stored.Member
	return id, nil
}
