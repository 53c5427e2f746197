package observer

import (
	"encoding/json"

	"nactor/internal/migrate/distro"
)

// What Java nodes send to this one. Where they do not lead, what they say changes nothing.

// TakeDatums takes lists that have changed.
func (o *Observer) TakeDatums(body []byte) error {
	if f := o.copies.Load(); f != nil {
		return f.TakeDatums(body)
	}
	return nil
}

// TakeChecksums takes the sums of the lists that a Java node is responsible for.
func (o *Observer) TakeChecksums(source string, body []byte) error {
	if f := o.copies.Load(); f != nil {
		return f.TakeChecksums(source, body)
	}
	return nil
}

// TakeStatus takes a sum of each service that a Java node is responsible for.
func (o *Observer) TakeStatus(body []byte) error {
	if f := o.copies.Load(); f != nil {
		return f.TakeStatus(body)
	}
	return nil
}

// Datum returns the lists that a Java node misses.
func (o *Observer) Datum(body []byte) ([]byte, error) {
	keys, err := distro.ParseKeys(body)
	if err != nil {
		return nil, err
	}
	d := distro.Datums{}
	for _, key := range keys {
		if v := o.Reader.View(key); v != nil {
			d[key] = distro.InstancesOf(v)
		}
	}
	return json.Marshal(d)
}

// Datums returns all lists, for a Java node that starts. Where the Java nodes lead, these are the lists that this node
// has from them. The registry may be ahead, by what another node of ours has copied: whoever wants to know what this
// node has missed would not be told.
func (o *Observer) Datums() ([]byte, error) {
	if f := o.copied(); f != nil && f.Mirror.Incomplete() == nil {
		return json.Marshal(f.Mirror.Datums())
	}
	return json.Marshal(distro.DatumsOf(o.Reader))
}

// Refusal returns the answer to the reports of Java nodes that keeps this node out of their ring.
func (o *Observer) Refusal() (status int, header, value, body string) {
	r := distro.Refusal
	return r.Status, r.Header, r.Value, r.Body
}
