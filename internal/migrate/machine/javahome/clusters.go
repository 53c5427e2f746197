package javahome

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
)

const importedMarker = "data/naming/taken-by-nactor" // archived together with the data

// ClusterMetadata reads the metadata of each service's clusters from a Java node's data files,
// keyed by service and cluster name. Every Java node has it on disk, but only the node on which it
// was set returns it through the API.
func ClusterMetadata(home string) (map[naming.Key]map[string]naming.Metadata, error) {
	all := map[naming.Key]map[string]naming.Metadata{}
	err := filepath.WalkDir(filepath.Join(home, distro.StoreDir), func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			if errors.Is(err, fs.ErrNotExist) {
				err = nil // removed meanwhile, or there is no data
			}
			return err
		}
		if !distro.IsServiceFile(entry.Name()) {
			return nil
		}
		data, err := os.ReadFile(name)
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
		if err := json.Unmarshal(data, &datum); err != nil {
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
		return nil, fmt.Errorf("read cluster metadata: %w", err)
	}
	return all, nil
}

// MetadataImported reports whether [MarkMetadataImported] was called since the Java node last ran, or
// the files are Nactor's own.
func MetadataImported(home string) bool {
	return exists(filepath.Join(home, importedMarker)) || distro.WrittenByNactor(home)
}

// MarkMetadataImported records that the cluster metadata was imported, so that a second import does
// not overwrite later changes by operators.
func MarkMetadataImported(home string) error {
	err := os.WriteFile(filepath.Join(home, importedMarker), nil, 0o644)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // Java left no data
	}
	return err
}

// ResetMetadataImported undoes [MarkMetadataImported], so that metadata that the Java node writes
// from now on is imported.
func ResetMetadataImported(home string) error { return remove(home, importedMarker) }
