package javahome

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"nactor/internal/backup"
	"nactor/internal/configs"
)

// KeepConfig writes the text of a configuration where a Java node reads it, unless there is one.
//
// A node with embedded storage that starts among others gets their configurations and writes the files. Then
// it removes all files, and before 1.4.8 it does not write any again whose text it knows already: clients are
// told that these configurations do not exist.
func KeepConfig(home string, c *backup.Config) error {
	root, err := os.OpenRoot(filepath.Join(home, "data"))
	if err != nil {
		return err
	}
	defer root.Close()
	name := configFile(c)
	if _, err := root.Stat(name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	err = root.MkdirAll(filepath.Dir(name), 0o755)
	if err == nil {
		err = root.WriteFile(name, []byte(c.Content), 0o644)
	}
	if err != nil {
		return fmt.Errorf("write the file of configuration %s: %w", name, err)
	}
	return nil
}

// configFile returns the name of the file below data.
func configFile(c *backup.Config) string {
	public, others := "config-data", "tenant-config-data"
	tag, tagged := strings.CutPrefix(c.Release, "tag/")
	switch {
	case tagged:
		public, others = "tag-data", "tag-beta-data" // as Nacos calls it
	case c.Release == string(configs.Beta):
		public, others = "beta-data", "tenant-beta-data"
	}
	name := filepath.Join(others, c.Namespace, c.Group, c.DataID)
	if c.Namespace == "" {
		name = filepath.Join(public, c.Group, c.DataID)
	}
	if tagged {
		name = filepath.Join(name, tag)
	}
	return name
}
