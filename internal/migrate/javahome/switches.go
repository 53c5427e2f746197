package javahome

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

const (
	switchesKey  = "com.alibaba.nacos.naming.domains.meta.00-00---000-NACOS_SWITCH_DOMAIN-000---00-00"
	switchesFile = "data/naming/data/" + switchesKey
)

// KeepSwitches has the Java node of a home start with these switches. As soon as it listens, [ForgetSwitches] must
// follow: it would add the next change of a switch to them, and tell the whole cluster.
func KeepSwitches(home string, switches json.RawMessage) error {
	text, err := switchesText(switches)
	if err != nil {
		return err
	}
	name := filepath.Join(home, switchesFile)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, text, 0o644)
}

func switchesText(switches json.RawMessage) ([]byte, error) {
	return json.Marshal(map[string]any{"key": switchesKey, "value": switches, "timestamp": 1})
}

// ForgetSwitches removes what [KeepSwitches] has written, unless Java has replaced it by those of its cluster.
func ForgetSwitches(home string, switches json.RawMessage) error {
	text, err := switchesText(switches)
	if err != nil {
		return err
	}
	name := filepath.Join(home, switchesFile)
	if now, err := os.ReadFile(name); errors.Is(err, fs.ErrNotExist) || err == nil && !bytes.Equal(now, text) {
		return nil
	}
	return os.Remove(name)
}
