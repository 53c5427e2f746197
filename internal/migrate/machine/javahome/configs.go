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

// EnsureConfigFile writes a config's content to the file that a Java node serves it from, unless
// that file exists.
//
// A node with embedded storage that joins a cluster receives the configs and writes these files. It
// then deletes all of them and, before Nacos 1.4.4, does not rewrite those whose content it already
// knows. Clients would get "not found" for these configs.
func EnsureConfigFile(home string, c *backup.Config) error {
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
		return fmt.Errorf("write config file %s: %w", name, err)
	}
	return nil
}

// configFile returns the path of a config's file, relative to the data directory.
func configFile(c *backup.Config) string {
	publicDir, tenantDir := "config-data", "tenant-config-data"
	tag, tagged := strings.CutPrefix(c.GrayRelease, "tag/")
	switch {
	case tagged:
		publicDir, tenantDir = "tag-data", "tag-beta-data" // sic: Nacos's name
	case c.GrayRelease == string(configs.Beta):
		publicDir, tenantDir = "beta-data", "tenant-beta-data"
	}
	name := filepath.Join(tenantDir, c.Namespace, c.Group, c.DataID)
	if c.Namespace == "" {
		name = filepath.Join(publicDir, c.Group, c.DataID)
	}
	if tagged {
		name = filepath.Join(name, tag)
	}
	return name
}
