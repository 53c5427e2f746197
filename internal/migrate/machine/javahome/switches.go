package javahome

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
	"nactor/internal/sys/files"
)

const switchesFile = distro.StoreDir + "/" + distro.SwitchesKey

// ReadSwitches returns the switches that the home's Java node has stored. It stores none until one is changed.
func ReadSwitches(home string) (*naming.Switches, error) {
	datum := struct{ Value naming.Switches }{*naming.DefaultSwitches()}
	name := filepath.Join(home, switchesFile)
	b, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return &datum.Value, nil
	} else if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(b, &datum); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return &datum.Value, nil
}

// WriteSwitches makes the home's Java node start with the given switches. Call [RemoveSwitches] as
// soon as the node listens, or it would merge the next switch update into them and replicate them
// to the whole cluster.
func WriteSwitches(home string, switches json.RawMessage) error {
	datum, err := switchesDatum(switches)
	if err != nil {
		return err
	}
	name := filepath.Join(home, switchesFile)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return files.WriteAtomic(name, datum, 0o644)
}

func switchesDatum(switches json.RawMessage) ([]byte, error) {
	return json.Marshal(map[string]any{"key": distro.SwitchesKey, "value": switches, "timestamp": 1})
}

// RemoveSwitches removes the file written by [WriteSwitches], unless Java has overwritten it with
// its cluster's switches.
func RemoveSwitches(home string, switches json.RawMessage) error {
	datum, err := switchesDatum(switches)
	if err != nil {
		return err
	}
	name := filepath.Join(home, switchesFile)
	if current, err := os.ReadFile(name); errors.Is(err, fs.ErrNotExist) || err == nil && !bytes.Equal(current, datum) {
		return nil
	}
	return os.Remove(name)
}
