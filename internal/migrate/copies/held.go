package copies

import (
	"fmt"
	"slices"

	"nactor/internal/naming"
)

// Held are the copies that a command keeps registered until their clients arrive.
type Held struct {
	Instances map[naming.Key][]*naming.Instance

	// Keep makes the server list only some of a service's copies. During the call, Instances has the former copies.
	Keep func(naming.Key, []*naming.Instance)
}

// End withdraws some copies.
func (h *Held) End(ends func(naming.Key, *naming.Instance) bool) {
	for key, before := range h.Instances {
		after := slices.DeleteFunc(slices.Clone(before), func(in *naming.Instance) bool { return ends(key, in) })
		if len(after) == len(before) {
			continue
		}
		h.Keep(key, after)
		h.Instances[key] = after
		if len(after) == 0 {
			delete(h.Instances, key)
		}
	}
}

// AddressOf names an instance in a message.
func AddressOf(key naming.Key, in *naming.Instance) string {
	return fmt.Sprintf("%s:%d of %s", in.IP, in.Port, key)
}
