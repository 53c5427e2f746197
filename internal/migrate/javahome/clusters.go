package javahome

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"nactor/internal/migrate/distro"
	"nactor/internal/naming"
)

const (
	namingData = "data/naming/data"
	takenFile  = "data/naming/taken-by-nactor" // goes aside with the data
)

// ClusterMetadata returns the metadata that operators have given to the clusters of services, by the names of these. Each
// Java node has it on its disk, but tells it only if it was given to that very node.
func ClusterMetadata(home string) (map[naming.Key]map[string]naming.Metadata, error) {
	all := map[naming.Key]map[string]naming.Metadata{}
	err := filepath.WalkDir(filepath.Join(home, namingData), func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			if errors.Is(err, fs.ErrNotExist) {
				err = nil // it was removed meanwhile, or there is nothing at all
			}
			return err
		}
		if !distro.IsServiceFile(entry.Name()) {
			return nil
		}
		text, err := os.ReadFile(name)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		var datum struct {
			Key   string
			Value struct {
				ClusterMap map[string]struct{ Metadata map[string]string }
			}
		}
		if err := json.Unmarshal(text, &datum); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		key, ok := distro.ServiceOf(datum.Key)
		if !ok {
			return nil
		}
		for cluster, c := range datum.Value.ClusterMap {
			if len(c.Metadata) == 0 {
				continue
			}
			if all[key] == nil {
				all[key] = map[string]naming.Metadata{}
			}
			all[key][cluster] = naming.MetadataOf(c.Metadata)
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the metadata of clusters: %w", err)
	}
	return all, nil
}

// MetadataTaken reports whether [TakeMetadata] was called since the Java node of a home ran last.
func MetadataTaken(home string) bool { return exists(filepath.Join(home, takenFile)) }

// TakeMetadata notes that the metadata of clusters was taken over: what operators change from now on counts.
func TakeMetadata(home string) error {
	err := os.WriteFile(filepath.Join(home, takenFile), nil, 0o644)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // Java has left nothing here
	}
	return err
}

// KeepMetadata has the metadata count that the Java node writes from now on.
func KeepMetadata(home string) error { return remove(home, takenFile) }
