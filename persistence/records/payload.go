package records

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"unicode/utf8"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/persistence/file"
)

// The record payloads. JSON names are part of the storage format and must never change. A field may
// be added if its zero value keeps the old meaning. Switches are stored as [naming.Switches], with
// the field names of Nacos's API.
type (
	serviceRecord struct {
		Threshold float64           `json:"threshold,omitempty"`
		Metadata  map[string]string `json:"metadata,omitempty"`
		Selector  *selectorRecord   `json:"selector,omitempty"`
		Clusters  []clusterRecord   `json:"clusters,omitempty"`
	}
	selectorRecord struct {
		Type       string `json:"type"`
		Expression string `json:"expression,omitempty"`
	}
	clusterRecord struct {
		Name            string            `json:"name"`
		CheckPort       int               `json:"checkPort,omitempty"`
		UseInstancePort bool              `json:"useInstancePort,omitempty"`
		Checker         checkerRecord     `json:"checker"`
		Metadata        map[string]string `json:"metadata,omitempty"`
	}
	checkerRecord struct {
		Type     string `json:"type"`
		Path     string `json:"path,omitempty"`
		Headers  string `json:"headers,omitempty"`
		Code     int    `json:"code,omitempty"`
		User     string `json:"user,omitempty"`
		Password string `json:"password,omitempty"`
		Command  string `json:"command,omitempty"`
	}
	instanceRecord struct {
		Weight   float64           `json:"weight"`
		Enabled  bool              `json:"enabled"`
		Healthy  bool              `json:"healthy"`
		Metadata map[string]string `json:"metadata,omitempty"`
		ID       string            `json:"instanceId,omitempty"`

		Precedence    naming.Precedence `json:"precedence,omitempty"`
		EditedOffline bool              `json:"editedOffline,omitempty"`
	}
	overrideRecord struct {
		Weight   float64           `json:"weight"`
		Enabled  bool              `json:"enabled"`
		Metadata map[string]string `json:"metadata,omitempty"`
		Inherits inheritsRecord    `json:"inherits,omitzero"`
		Inferred inferredRecord    `json:"inferred,omitzero"`
		Kept     keptRecord        `json:"kept,omitzero"`
	}
	// Like an inferredRecord, a keptRecord is void once 0.7.0 has changed the override.
	keptRecord struct {
		Until     int64          `json:"until"`
		WholeHost bool           `json:"wholeHost,omitempty"`
		For       inheritsRecord `json:"for"`
	}
	// 0.7.0 preserves an inferredRecord when an operator edits the override. So it counts only while
	// For equals the override's inheritsRecord, which covers all that 0.7.0 writes.
	inferredRecord struct {
		Guesses []string       `json:"guesses"` // see [naming.Guesses.Flat]
		For     inheritsRecord `json:"for"`
	}
	// 0.6.0 preserves an inheritsRecord when it rewrites the override, although it then sets all
	// fields. So the record counts only while Checksum matches them.
	inheritsRecord struct {
		Weight   bool   `json:"weight"`
		Enabled  bool   `json:"enabled"`
		Checksum uint32 `json:"checksum"`
	}
	namespaceRecord struct {
		Name        string `json:"name"`
		Description string `json:"description,omitempty"`
	}
)

// encode returns the payload of a record. The error has kind [errdefs.KindInvalid] if JSON cannot
// represent it.
func encode(r naming.Record) ([]byte, error) {
	var v any
	switch {
	case r.Kind == naming.RecordService && r.Service != nil:
		v = fromMeta(r.Service)
	case r.Kind == naming.RecordInstance && r.Instance != nil:
		in := r.Instance
		v = instanceRecord{in.Weight, in.Enabled, in.Healthy, fromMetadata(in.Metadata), in.ID, in.Precedence, in.EditedOffline}
	case r.Kind == naming.RecordOverride && r.Override != nil:
		v = fromOverride(r.Override)
	default:
		return nil, errdefs.Invalid("service %s: a record of kind %d without a value cannot be stored", r.Key, r.Kind)
	}
	b, err := marshal(v)
	if err != nil {
		return nil, errdefs.Invalid("service %s cannot be stored: %w", r.Key, err)
	}
	return b, nil
}

// marshal returns v as JSON. It rejects strings that are not valid UTF-8, which would not survive a
// round trip.
func marshal(v any) ([]byte, error) {
	if s, ok := v.(interface{ visitStrings(func(...string)) }); ok {
		bad, found := "", false
		s.visitStrings(func(values ...string) {
			for _, t := range values {
				if !utf8.ValidString(t) {
					bad, found = t, true
				}
			}
		})
		if found {
			return nil, errdefs.Invalid("%q is not valid UTF-8", bad)
		}
	}
	return json.Marshal(v)
}

func (r serviceRecord) visitStrings(f func(...string)) {
	metadataStrings(r.Metadata, f)
	if r.Selector != nil {
		f(r.Selector.Type, r.Selector.Expression)
	}
	for _, c := range r.Clusters {
		metadataStrings(c.Metadata, f)
		h := c.Checker
		f(c.Name, h.Type, h.Path, h.Headers, h.User, h.Password, h.Command)
	}
}

func (r instanceRecord) visitStrings(f func(...string))  { metadataStrings(r.Metadata, f) }
func (r overrideRecord) visitStrings(f func(...string))  { metadataStrings(r.Metadata, f) }
func (r namespaceRecord) visitStrings(f func(...string)) { f(r.Name, r.Description) }

func metadataStrings(m map[string]string, f func(...string)) {
	for k, v := range m {
		f(k, v)
	}
}

func fromMetadata(m naming.Metadata) map[string]string {
	if m.Empty() {
		return nil
	}
	return m.Map()
}

func fromMeta(m *naming.ServiceMeta) serviceRecord {
	r := serviceRecord{Threshold: m.ProtectThreshold, Metadata: fromMetadata(m.Metadata)}
	if m.Selector != (naming.Selector{}) {
		r.Selector = &selectorRecord{m.Selector.Type, m.Selector.Expression}
	}
	for _, c := range m.Clusters {
		h := c.Checker
		r.Clusters = append(r.Clusters, clusterRecord{
			Name: c.Name, CheckPort: c.CheckPort, UseInstancePort: c.UseInstancePort, Metadata: fromMetadata(c.Metadata),
			Checker: checkerRecord{h.Type, h.Path, h.Headers, h.ExpectedResponseCode, h.User, h.Password, h.Command},
		})
	}
	return r
}

func (r serviceRecord) meta() *naming.ServiceMeta {
	m := &naming.ServiceMeta{ProtectThreshold: r.Threshold, Metadata: naming.MetadataOf(r.Metadata)}
	if r.Selector != nil {
		m.Selector = naming.Selector{Type: r.Selector.Type, Expression: r.Selector.Expression}
	}
	for _, c := range r.Clusters {
		h := c.Checker
		m.Clusters = append(m.Clusters, naming.ClusterMeta{
			Name: c.Name, CheckPort: c.CheckPort, UseInstancePort: c.UseInstancePort, Metadata: naming.MetadataOf(c.Metadata),
			Checker: naming.HealthChecker{
				Type:                 h.Type,
				Path:                 h.Path,
				Headers:              h.Headers,
				ExpectedResponseCode: h.Code,
				User:                 h.User,
				Password:             h.Password,
				Command:              h.Command,
			},
		})
	}
	return m
}

func (r instanceRecord) instance(a naming.Addr) *naming.Instance {
	return &naming.Instance{
		ID: r.ID, IP: a.IP, Port: a.Port, Cluster: a.Cluster,
		Weight: r.Weight, Enabled: r.Enabled, Healthy: r.Healthy, Metadata: naming.MetadataOf(r.Metadata), Precedence: r.Precedence,
		EditedOffline: r.EditedOffline && !r.Enabled, // 0.6.0 preserves the mark when it enables the instance
	}
}

func fromOverride(o *naming.Override) overrideRecord {
	r := overrideRecord{Weight: o.Weight, Enabled: o.Enabled, Metadata: fromMetadata(o.Metadata)}
	if o.InheritsWeight || o.InheritsEnabled {
		r.Inherits = inheritsOf(o)
	}
	if len(o.Guesses) > 0 {
		r.Inferred = inferredRecord{Guesses: o.Guesses.Flat(), For: inheritsOf(o)}
	}
	if o.KeptUntil != 0 {
		r.Kept = keptRecord{Until: o.KeptUntil, WholeHost: o.WholeHost, For: inheritsOf(o)}
	}
	return r
}

func inheritsOf(o *naming.Override) inheritsRecord {
	return inheritsRecord{Weight: o.InheritsWeight, Enabled: o.InheritsEnabled, Checksum: overrideChecksum(o)}
}

func (r overrideRecord) override() *naming.Override {
	o := &naming.Override{Weight: r.Weight, Enabled: r.Enabled, Metadata: naming.MetadataOf(r.Metadata)}
	if r.Inherits.Checksum == overrideChecksum(o) {
		o.InheritsWeight = r.Inherits.Weight
		o.InheritsEnabled = r.Inherits.Enabled
	}
	if r.Inferred.For == inheritsOf(o) {
		o.Guesses = naming.GuessesOf(r.Inferred.Guesses)
	}
	if r.Kept.For == inheritsOf(o) {
		o.KeptUntil, o.WholeHost = r.Kept.Until, r.Kept.WholeHost
	}
	return o
}

// overrideChecksum covers the fields that 0.6.0 writes. It is part of the storage format.
func overrideChecksum(o *naming.Override) uint32 {
	text := fmt.Appendf(nil, "%g %t", o.Weight, o.Enabled)
	for key, value := range o.Metadata.All() {
		text = fmt.Appendf(text, " %x=%x", key, value)
	}
	return crc32.ChecksumIEEE(text)
}

// decode unseals a value and decodes its JSON payload into v. Errors: [persistence.ErrCorrupt].
func decode(bucket, key, value []byte, v any) error {
	payload, err := file.Unseal(bucket, key, value)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(payload, v); err != nil {
		return file.Damaged("record %s/%q: %w", bucket, key, err)
	}
	return nil
}
