package copies

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"nactor/internal/naming"
	"nactor/internal/sys/files"
)

// FirstStart is a file that exists from the installation of the copies until the node has served. After
// that, an instance that looks like a copy may be an application's own, or an outdated one from a snapshot.
type FirstStart struct{ DataDir string }

func (f FirstStart) path() string { return filepath.Join(f.DataDir, "cutover", "first-start") }

// Begin creates the file. registered is [Registered] as JSON, or empty.
func (f FirstStart) Begin(registered []byte) error {
	return files.WriteAtomic(f.path(), registered, 0o600)
}

// Read reports whether the file exists, and returns its content.
func (f FirstStart) Read() (registered Registered, pending bool) {
	data, err := os.ReadFile(f.path())
	_ = json.Unmarshal(data, &registered) // it may be empty
	return registered, err == nil
}

// End removes the file.
func (f FirstStart) End() error { return os.Remove(f.path()) }

// Registered has the instances as applications had registered them with Java, without overrides. It is
// empty if Java has not revealed them.
type Registered map[string][]*naming.Instance

func registeredAt(key naming.Key, ip string, port int) string {
	return fmt.Sprint(key, " ", ip, " ", port)
}

// Add adds an instance of a service, unless it is offline and sends heartbeats: its SDK will register it
// again as online, so it needs an override.
func (r Registered) Add(key naming.Key, in *naming.Instance) {
	if !in.Enabled && in.Precedence == naming.ByHeartbeat {
		return
	}
	at := registeredAt(key, in.IP, in.Port)
	r[at] = append(r[at], in)
}

func (r Registered) at(t target) []*naming.Instance { return r[registeredAt(t.Key, t.IP, t.Port)] }
