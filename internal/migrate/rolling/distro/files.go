package distro

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// A Java node writes a persistent change to its files before it acknowledges it, but lists it later.
// So only the files show all acknowledged writes, and they show which services have changed without a
// request for each.

// Files has the modification times and sizes of each service's two files: settings and instances.
type Files map[naming.Key][2]fileStamp

type fileStamp struct{ modified, size int64 }

var filePrefixes = [2]string{metaPrefix, persistentPrefix}

// ScanFiles lists the files of the Java node in a home.
func ScanFiles(home string) (Files, error) {
	all := Files{}
	root := filepath.Join(home, StoreDir) + string(filepath.Separator) // follow it if it is a symlink
	err := filepath.WalkDir(root, func(_ string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = entry.Info()
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil // removed meanwhile, or there is no data
		}
		if err != nil {
			return fmt.Errorf("list the files of the Java node: %w", err)
		}
		for i, prefix := range filePrefixes {
			id, hasPrefix := strings.CutPrefix(entry.Name(), prefix)
			if k, ok := parseServiceID(id); hasPrefix && ok {
				stamps := all[k]
				stamps[i] = fileStamp{info.ModTime().UnixNano(), info.Size()}
				all[k] = stamps
			}
		}
		return nil
	})
	return all, err
}

// Changed returns the services whose files were written or removed since an earlier scan.
func (f Files) Changed(earlier Files) (keys []naming.Key) {
	for k, stamps := range f {
		if stamps != earlier[k] {
			keys = append(keys, k)
		}
	}
	for k := range earlier {
		if _, exists := f[k]; !exists {
			keys = append(keys, k)
		}
	}
	return keys
}

// Has reports whether a service has a file.
func (f Files) Has(k naming.Key) bool { return f[k] != [2]fileStamp{} }

// Deleted reports whether the deletion of a service is its last change since an earlier scan.
func (f Files) Deleted(k naming.Key, earlier Files) bool {
	const settings, instances = 0, 1
	return f[k][settings] == fileStamp{} && earlier[k][settings] != fileStamp{} && f[k][instances] == earlier[k][instances]
}

// Before returns the services whose files were last written before a time, or by Nactor.
func (f Files) Before(t time.Time, home string) Files {
	if marker, err := os.Stat(filepath.Join(home, writtenMarker)); err == nil && marker.ModTime().After(t) {
		t = marker.ModTime()
	}
	old := maps.Clone(f)
	maps.DeleteFunc(old, func(_ naming.Key, stamps [2]fileStamp) bool {
		return max(stamps[0].modified, stamps[1].modified) > t.UnixNano()
	})
	return old
}

// ReadFiles returns a service as the Java node in a home has stored it. hasSettings is false if the
// service was deleted, or never stored.
func ReadFiles(home string, k naming.Key) (s *nacosclient.Service, hasSettings bool, err error) {
	var content [2][]byte
	for i, prefix := range filePrefixes {
		content[i], err = os.ReadFile(filepath.Join(home, StoreDir, k.Namespace, prefix+ServiceID(k)))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, false, err
		}
	}
	s, err = nacosclient.ParseStored(k, content[0], content[1])
	return s, content[0] != nil, err
}
