package distro

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"nactor/internal/naming"
)

// Datums are the ephemeral instances of services, as Java nodes send them to each other: always
// the whole list of a service, and the last one counts. An empty list says that the service has
// none any more.
type Datums map[naming.Key][]Instance

// Instance is an ephemeral instance in the form of Java's nodes.
type Instance struct {
	ID        string            `json:"instanceId,omitempty"`
	IP        string            `json:"ip"`
	Port      int               `json:"port"`
	Weight    float64           `json:"weight"`
	Healthy   bool              `json:"healthy"`
	Enabled   bool              `json:"enabled"`
	Ephemeral bool              `json:"ephemeral"`
	Cluster   string            `json:"clusterName"`
	Service   string            `json:"serviceName"` // group@@name
	Metadata  map[string]string `json:"metadata"`
	// LastBeat is when the last heartbeat came, in milliseconds of the wall clock, as far as the
	// sender knows. Only the responsible node does; others have the time of the last change. Left out, it is
	// the moment at which a Java node reads it: clocks may differ by more than an instance may be silent.
	LastBeat int64  `json:"lastBeat,omitempty"`
	Marked   bool   `json:"marked"` // never expires
	App      string `json:"app,omitempty"`
}

// Naming returns the instance in the registry's form. It has no version.
func (in *Instance) Naming() *naming.Instance {
	return &naming.Instance{
		IP: in.IP, Port: in.Port, Cluster: in.Cluster, Weight: in.Weight, Enabled: in.Enabled,
		Healthy: in.Healthy, Ephemeral: in.Ephemeral, Metadata: naming.MetadataOf(in.Metadata),
	}
}

// InstancesOf returns the ephemeral instances of a service in Java's form; nil, no service, has none.
func InstancesOf(v *naming.View) []Instance {
	list := []Instance{}
	if v == nil {
		return list
	}
	for _, in := range v.Instances {
		if !in.Ephemeral {
			continue
		}
		grouped := v.Key.Grouped()
		list = append(list, Instance{
			ID: in.IP + "#" + strconv.Itoa(in.Port) + "#" + in.Cluster + "#" + grouped,
			IP: in.IP, Port: in.Port, Weight: in.Weight, Healthy: in.Healthy, Enabled: in.Enabled, Ephemeral: true,
			Cluster: in.Cluster, Service: grouped, Metadata: in.Metadata.Map(), App: "DEFAULT",
		})
	}
	return list
}

// DatumsOf returns all ephemeral instances that this node shows.
func DatumsOf(r naming.Reader) Datums {
	d := Datums{}
	for k := range r.Services("") {
		d.add(r.View(k))
	}
	return d
}

// add adds the ephemeral instances of a service, if there are any.
func (d Datums) add(v *naming.View) {
	if v == nil {
		return
	}
	if list := InstancesOf(v); len(list) > 0 {
		d[v.Key] = list
	}
}

// Counts returns how many instances each service has.
func (d Datums) Counts() map[naming.Key]int {
	counts := make(map[naming.Key]int, len(d))
	for k, list := range d {
		counts[k] = len(list)
	}
	return counts
}

// Merge returns b with what was registered, changed and deregistered on the copy a since both were as before.
func Merge(before, a, b []Instance) []Instance {
	came := slices.DeleteFunc(slices.Clone(a), func(in Instance) bool {
		return slices.ContainsFunc(before, func(old Instance) bool {
			old.Healthy = in.Healthy // whoever hears the heartbeats decides about that
			return old.at(&in) && Checksum([]Instance{old}) == Checksum([]Instance{in})
		})
	})
	return append(without(without(b, without(before, a)), came), came...)
}

// at reports whether two are the same instance, whatever else is said of it.
func (in *Instance) at(other *Instance) bool {
	return in.IP == other.IP && in.Port == other.Port && in.Cluster == other.Cluster
}

// without returns the instances of a list that are not on another one.
func without(list, other []Instance) []Instance {
	return slices.DeleteFunc(slices.Clone(list), func(in Instance) bool {
		return slices.ContainsFunc(other, func(o Instance) bool { return o.at(&in) })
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

// MarshalJSON writes the datums as Java does.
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
	return ascii(b), err
}

// ParseDatums reads datums as Java's nodes send them. What is no ephemeral list is passed over, as Java
// does.
func ParseDatums(b []byte) (Datums, error) {
	b, err := unpack(b)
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

// ascii escapes all other characters in a JSON text: Java reads them in the character set of its
// platform.
func ascii(b []byte) []byte {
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
