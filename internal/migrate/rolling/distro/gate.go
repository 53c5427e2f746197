package distro

import (
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"nactor/internal/sys/files"
)

// The gate keeps a starting Java node from listening. It is in the home, so it outlasts the command
// that has closed it, and a reboot.
const (
	gateBeanFile = "conf/nactor-gate.xml"
	gateFile     = "data/java-gate" // exists while the gate is closed
	gateSettings = beanSetting + gateBeanFile + "\n"
)

//go:embed nactor-gate.xml
var gateBean []byte

// InstallGate makes the Java node of a home honor [CloseGate]. It includes [PreloadAccounts], and lasts
// until [CancelJoin], or a [PrepareHome] while the gate is open.
func InstallGate(home string) error {
	err := errors.Join(writeBean(home, accountsBeanFile, accountsBean), writeBean(home, gateBeanFile, gateBean))
	if err == nil {
		err = setJoinSettings(home, gateSettings)
	}
	if err != nil {
		return fmt.Errorf("make Java wait until the other nodes are paused: %w", err)
	}
	return nil
}

// LoadsGate reports whether a Java node loads the gate, given the lookup of its settings. Another
// spring.config.name or spring.config.location can hide the file that names it.
func LoadsGate(setting func(key string) string) bool {
	return strings.Contains(setting("spring.main.sources"), gateBeanFile)
}

// CloseGate makes a starting Java node start its raft groups, and then wait for [OpenGate] before it listens.
func CloseGate(home string) error {
	if err := files.WriteAtomic(filepath.Join(home, gateFile), nil, 0o644); err != nil {
		return fmt.Errorf("keep Java from listening: %w", err)
	}
	return nil
}

// GateClosed reports whether [CloseGate] is in effect.
func GateClosed(home string) bool { return exists(home, gateFile) }

// OpenGate lets the Java node of a home listen. It is idempotent.
func OpenGate(home string) error {
	if err := os.Remove(filepath.Join(home, gateFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("let Java listen: %w", err)
	}
	return nil
}
