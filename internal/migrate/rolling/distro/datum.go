package distro

import (
	"encoding/json"
	"fmt"
	"slices"
	"unicode/utf16"
	"unicode/utf8"

	"nactor/internal/migrate/reconcile"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// Datums maps services to their ephemeral instances, as Java nodes replicate them. A datum is
// always the complete instance list of a service, and the last one received wins. An empty list
// means that the service has no instances left.
type Datums map[naming.Key][]Instance

// Instance is an instance in the wire format of Java nodes.
type Instance = wire.Instance

// InstancesOf returns the ephemeral instances of v in Java's format. A nil view yields an empty
// list.
func InstancesOf(v *naming.View) []Instance { return instancesOf(v, true) }

func instancesOf(v *naming.View, ephemeral bool) []Instance {
	list := []Instance{}
	if v == nil {
		return list
	}
	for _, in := range v.Instances {
		if in.Ephemeral != ephemeral {
			continue
		}
		out := wire.InstanceOf(in)
		out.Service = v.Key.Grouped()
		out.ID = in.ListedID(v.Key)
		out.Marked, out.App = new(false), "DEFAULT"
		list = append(list, out)
	}
	return list
}

// DatumsOf returns all ephemeral instances that are visible in r.
func DatumsOf(r naming.Reader) Datums {
	d := Datums{}
	for k := range r.Services("") {
		d.Add(r.View(k))
	}
	return d
}

// Add adds the ephemeral instances of a service, if there are any.
func (d Datums) Add(v *naming.View) {
	if v == nil {
		return
	}
	if list := InstancesOf(v); len(list) > 0 {
		d[v.Key] = list
	}
}

// WithLastBeat returns a copy with the time of every instance's last heartbeat set to ms.
func (d Datums) WithLastBeat(ms int64) Datums {
	out := make(Datums, len(d))
	for k, list := range d {
		out[k] = slices.Clone(list)
		for i := range list {
			out[k][i].LastBeat = ms
		}
	}
	return out
}

// Counts returns the number of instances of each service.
func (d Datums) Counts() map[naming.Key]int {
	counts := make(map[naming.Key]int, len(d))
	for k, list := range d {
		counts[k] = len(list)
	}
	return counts
}

// ListOf returns instances as a listing would show them.
func ListOf(list []Instance) nacosclient.List {
	instances := make([]*naming.Instance, len(list))
	for i := range list {
		instances[i] = list[i].ToNaming()
	}
	slices.SortFunc(instances, (*naming.Instance).Compare)
	return nacosclient.List{Instances: instances, Count: len(list)}
}

// Lists applies [ListOf] to each service.
func (d Datums) Lists() nacosclient.Lists {
	lists := make(nacosclient.Lists, len(d))
	for k, list := range d {
		lists[k] = ListOf(list)
	}
	return lists
}

// Merge is a three-way merge: it applies to b the registrations, updates and deregistrations that
// turned base into a.
func Merge(base, a, b []Instance) []Instance {
	changed := slices.DeleteFunc(slices.Clone(a), func(in Instance) bool {
		return slices.ContainsFunc(base, func(old Instance) bool {
			// The node that receives the heartbeats decides the health.
			return sameAddr(&old, &in) && reconcile.DiffInstance(old.ToNaming(), in.ToNaming(), reconcile.Health|reconcile.Kind) == 0
		})
	})
	return append(without(without(b, without(base, a)), changed), changed...)
}

// sameAddr reports whether both instances have the same IP, port and cluster.
func sameAddr(in, other *Instance) bool {
	return in.IP == other.IP && in.Port == other.Port && in.Cluster == other.Cluster
}

// without returns the instances of list that are not in other.
func without(list, other []Instance) []Instance {
	return slices.DeleteFunc(slices.Clone(list), func(in Instance) bool {
		return slices.ContainsFunc(other, func(o Instance) bool { return sameAddr(&o, &in) })
	})
}

type (
	datum struct {
		Key       string    `json:"key"`
		Value     instances `json:"value"`
		Timestamp int64     `json:"timestamp"`
	}
	instances struct {
		List []Instance `json:"instanceList"`
	}
)

// MarshalJSON encodes the datums as Java does.
func (d Datums) MarshalJSON() ([]byte, error) {
	out := make(map[string]datum, len(d))
	for k, list := range d {
		if list == nil {
			list = []Instance{}
		}
		name := datumKey(k)
		out[name] = datum{name, instances{list}, 1}
	}
	b, err := json.Marshal(out)
	return escapeNonASCII(b), err
}

// ParseDatums decodes datums sent by a Java node. Like Java, it skips keys that do not name an
// ephemeral instance list.
func ParseDatums(b []byte) (Datums, error) {
	b, err := decompress(b)
	if err != nil {
		return nil, err
	}
	var in map[string]datum
	if err := json.Unmarshal(b, &in); err != nil {
		return nil, fmt.Errorf("read datums: %w", err)
	}
	d := make(Datums, len(in))
	for name, v := range in {
		if k, ok := parseDatumKey(name); ok {
			d[k] = v.Value.List
		}
	}
	return d, nil
}

// escapeNonASCII escapes the non-ASCII characters in JSON, because Java would decode them with the
// platform's default charset.
func escapeNonASCII(b []byte) []byte {
	i := 0
	for i < len(b) && b[i] < utf8.RuneSelf {
		i++
	}
	if i == len(b) {
		return b
	}
	out := append(make([]byte, 0, len(b)+len(b)/8), b[:i]...)
	for i < len(b) {
		if b[i] < utf8.RuneSelf {
			out = append(out, b[i])
			i++
			continue
		}
		r, n := utf8.DecodeRune(b[i:])
		for _, unit := range utf16.Encode([]rune{r}) {
			out = fmt.Appendf(out, `\u%04x`, unit)
		}
		i += n
	}
	return out
}
