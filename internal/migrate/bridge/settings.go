package bridge

import (
	"cmp"
	"encoding/json"
	"slices"

	"nactor/internal/configs"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// Document is the name of the document that stores the [Settings].
const Document = "bridge"

// Settings are the operator's configuration of the bridge. The zero value means no bridge.
type Settings struct {
	ID       string `json:"id,omitempty"`   // assigned by Set; stable until the bridge stops
	To       string `json:"to"`             // comma-separated remote addresses; "" for no bridge
	User     string `json:"user,omitempty"` // for logging in to the remote
	Password string `json:"password,omitempty"`
	GRPCTLS  bool   `json:"grpcTls,omitempty"` // the remote's gRPC port requires TLS

	// MergePersistent syncs persistent instances as it does configs; see instances_merged.go.
	MergePersistent bool `json:"mergePersistent,omitempty"`
	// TakeOver expects running applications to move here, and the remote to be switched off.
	TakeOver bool `json:"takeOver,omitempty"`
	// HandOver expects them to move to the remote, which gets their overrides beforehand.
	HandOver bool `json:"handOver,omitempty"`
	// Force starts the bridge although it overwrites local configs. It is not stored.
	Force bool `json:"force,omitempty"`

	// Patterns that select what to sync, with * as a wildcard. An empty list selects everything.
	Namespaces []string `json:"namespaces,omitempty"`
	Groups     []string `json:"groups,omitempty"`
	Services   []string `json:"services,omitempty"`
}

func readSettings(document []byte) (s Settings, err error) {
	if len(document) > 0 {
		err = json.Unmarshal(document, &s)
	}
	return s, err
}

func storedSettings(store Documents) (Settings, error) {
	document, _, err := store.Document(Document)
	if err != nil {
		return Settings{}, err
	}
	return readSettings(document)
}

// HandOverNodes returns the remote's nodes while a bridge is set up for a hand-over.
func HandOverNodes(store Documents) []string {
	if s, err := storedSettings(store); err == nil && s.On() && s.HandOver {
		return s.addresses()
	}
	return nil
}

// On reports whether a bridge is configured.
func (s Settings) On() bool { return s.To != "" }

// importCommand returns the command that copies some kinds of objects from the remote.
func (s Settings) importCommand(kinds string) string {
	return "nactor import --only " + kinds + " --from " + s.addresses()[0]
}

// sameRemote reports whether two settings have a remote server in common.
func (s Settings) sameRemote(o Settings) bool {
	return s.On() && slices.ContainsFunc(s.addresses(), func(a string) bool {
		return slices.ContainsFunc(o.addresses(), func(b string) bool { return nacosclient.ServerName(a) == nacosclient.ServerName(b) })
	})
}

// selects reports whether a service is synced.
func (s Settings) selects(key naming.Key) bool {
	return s.On() && matches(s.Namespaces, key.Namespace) && matches(s.Groups, key.Group) && matches(s.Services, key.Name)
}

// selectsNamespace reports whether a namespace of configs is synced. A service filter turns config
// sync off.
func (s Settings) selectsNamespace(id string) bool {
	return len(s.Services) == 0 && matches(s.Namespaces, cmp.Or(id, naming.DefaultNamespace))
}

// selectsConfig reports whether a config is synced.
func (s Settings) selectsConfig(k configs.Key) bool {
	return s.selectsNamespace(k.Namespace) && matches(s.Groups, k.Group)
}

// selectsObject reports whether a part of a subject is synced.
func (s Settings) selectsObject(o subject, part string) bool {
	switch o.Kind {
	case KindConfig:
		return s.selectsConfig(o.configKey())
	case KindInstance:
		return s.selects(o.serviceKey())
	}
	return s.selectsNamespace(part)
}

func matches(patterns []string, name string) bool {
	return len(patterns) == 0 || slices.ContainsFunc(patterns, func(p string) bool { return naming.Match(p, name) })
}
