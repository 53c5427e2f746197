package observer

import (
	"encoding/json"

	"nactor/internal/migrate/distro"
)

// Handlers for the Distro requests of Java nodes. Unless the Java nodes lead, their data does not
// reach the registry.

// TakeDatums handles a push of changed instance lists.
func (o *Observer) TakeDatums(body []byte) error {
	if f := o.session.Load(); f != nil {
		return f.TakeDatums(body)
	}
	return nil
}

// TakeChecksums handles the checksums of the lists that a Java node owns.
func (o *Observer) TakeChecksums(source string, body []byte) error {
	if f := o.session.Load(); f != nil {
		return f.TakeChecksums(source, body)
	}
	return nil
}

// TakeStatus handles the status checksums of the services that a Java node owns.
func (o *Observer) TakeStatus(body []byte) error {
	if f := o.session.Load(); f != nil {
		return f.TakeStatus(body)
	}
	return nil
}

// Datum returns the instance lists that a Java node requests.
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

// Datums returns all instance lists, for a Java node that is starting. While the Java nodes lead,
// they come from this node's mirror. The registry may be ahead of it, through another Nactor node's
// sync, and would hide what this node has missed from a caller that wants to find out.
func (o *Observer) Datums() ([]byte, error) {
	if f := o.activeSyncer(); f != nil && f.Mirror.Incomplete() == nil {
		return json.Marshal(f.Mirror.Datums())
	}
	return json.Marshal(distro.DatumsOf(o.Reader))
}

// Refusal returns the response to member reports that keeps this node out of the Java nodes' ring.
func (o *Observer) Refusal() (status int, header, value, body string) {
	r := distro.Refusal
	return r.Status, r.Header, r.Value, r.Body
}
