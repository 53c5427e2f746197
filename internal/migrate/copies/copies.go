package copies

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"nactor/internal/auth"
	"nactor/internal/document"
	"nactor/internal/naming"
)

// Document is the name of the [Origin] in the store.
const Document = "cutover"

// Origin describes the cutover that has created a store.
type Origin struct {
	At time.Time `json:"at"`
	JavaTokens
}

// JavaTokens says how Java has signed its tokens.
type JavaTokens struct {
	OldTokenKey bool         `json:"oldTokenKey"` // with another key than Nactor does
	KeyReading  auth.Reading `json:"keyReading,omitempty"`
}

// ReadOrigin returns the zero value if no cutover has created the store.
func ReadOrigin(store document.Store) (o Origin, err error) {
	value, version, err := store.Document(Document)
	if err == nil && version > 0 {
		err = json.Unmarshal(value, &o)
	}
	return o, err
}

// Of returns the durable records and the ephemeral registrations that reproduce the instances which
// Java lists for a service. An offline state is taken for an override, so that no registration ends it,
// unless it is known to be the application's own.
func Of(key naming.Key, listed []*naming.Instance, own Registered, at time.Time) (records []naming.Record, registrations []naming.Registration) {
	version := naming.Version{Time: uint64(at.UnixNano())}
	for addr, twins := range byAddr(listed) {
		if offline(twins) && !offlineByItself(twins[0], own.at(target{key, addr})) {
			override := &naming.Override{Weight: twins[0].Weight, InheritsWeight: true}
			records = append(records, naming.Record{Kind: naming.RecordOverride, Key: key, Addr: addr, Override: override})
			for i := range twins {
				twins[i] = new(*twins[i])
				twins[i].Enabled = true
			}
		}
		switch first := *twins[0]; {
		case !first.Ephemeral:
			records = append(records, first.Record(key))
		case naming.BeatInterval(first.Metadata) > naming.ConnectionGrace/2: // it needs its own timeouts
			first.Precedence = naming.ByHeartbeat
			first.Version = version
			first.HealthTime = version.Time
			first.Clock = &naming.BeatClock{}
			registrations = append(registrations, first.Registration())
		default:
			id := fmt.Sprintf("%s_%s_%d_%s", naming.CopyProcess, addr.IP, addr.Port, addr.Cluster)
			publication := naming.NewPublication(&naming.Client{ID: id, Node: naming.CopyProcess}, version, twins)
			registrations = append(registrations, publication.Registration())
		}
	}
	return records, registrations
}

func byAddr(instances []*naming.Instance) map[naming.Addr][]*naming.Instance {
	groups := map[naming.Addr][]*naming.Instance{}
	for _, in := range instances {
		groups[in.Addr()] = append(groups[in.Addr()], in)
	}
	return groups
}

func offline(twins []*naming.Instance) bool {
	return !slices.ContainsFunc(twins, func(in *naming.Instance) bool { return in.Enabled })
}
