package bridge

import (
	"cmp"
	"encoding/json"
	"slices"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// Document is where the store keeps the [Settings].
const Document = "bridge"

// Settings say what an operator wants. The zero value is no bridge.
type Settings struct {
	ID       string `json:"id,omitempty"`       // of this bridge, until it ends; whoever begins it leaves it out
	To       string `json:"to"`                 // address of the other side, or several with commas between; "": there is no bridge
	User     string `json:"user,omitempty"`     // who signs in there
	Password string `json:"password,omitempty"` // of that user
	GRPCTLS  bool   `json:"grpcTls,omitempty"`  // the gRPC port of the other side wants TLS

	// What is to be the same; a * stands for any characters. None: everything.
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

// On reports whether there is to be a bridge.
func (s Settings) On() bool { return s.To != "" }

// leadsWhere reports whether two bridges lead to the same server.
func (s Settings) leadsWhere(o Settings) bool {
	return s.On() && slices.ContainsFunc(s.addresses(), func(a string) bool { return slices.Contains(o.addresses(), a) })
}

// selects reports whether a service is to be the same on both sides.
func (s Settings) selects(key naming.Key) bool {
	return s.On() && matches(s.Namespaces, key.Namespace) && matches(s.Groups, key.Group) && matches(s.Services, key.Name)
}

// selectsConfig reports the same of a configuration. Who has chosen services has chosen no configurations.
func (s Settings) selectsConfig(k configs.Key) bool {
	return len(s.Services) == 0 && matches(s.Namespaces, cmp.Or(k.Namespace, naming.DefaultNamespace)) && matches(s.Groups, k.Group)
}

func matches(patterns []string, name string) bool {
	return len(patterns) == 0 || slices.ContainsFunc(patterns, func(p string) bool { return naming.Match(p, name) })
}
