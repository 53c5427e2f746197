package mirror

import (
	"encoding/json"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/migrate/rolling/javanodes"
)

// Handlers for the Distro requests of Java nodes. Unless the Java nodes lead, their data does not
// reach the registry.

// ReceiveDatums handles a push of changed instance lists.
func (r *Reconciler) ReceiveDatums(body []byte) error {
	if session := r.session.Load(); session != nil {
		return session.HandleDatums(body)
	}
	return nil
}

// ReceiveChecksums handles the checksums of the lists that a Java node owns.
func (r *Reconciler) ReceiveChecksums(source string, body []byte) error {
	if session := r.session.Load(); session != nil {
		return session.HandleChecksums(source, body)
	}
	return nil
}

// ReceiveStatus handles the status checksums of the services that a Java node owns.
func (r *Reconciler) ReceiveStatus(body []byte) error {
	if session := r.session.Load(); session != nil {
		return session.HandleStatus(body)
	}
	return nil
}

// Datum returns the instance lists that a Java node requests.
func (r *Reconciler) Datum(body []byte) ([]byte, error) {
	keys, err := distro.ParseKeys(body)
	if err != nil {
		return nil, err
	}
	d := distro.Datums{}
	for _, key := range keys {
		if v := r.Reader.View(key); v != nil {
			d[key] = distro.InstancesOf(v)
		}
	}
	return json.Marshal(d)
}

// Datums returns all instance lists, for a Java node that is starting. While the Java nodes lead,
// the lists come from this node's mirror and not from the registry. The upgrade commands read them
// to find the pushes that this node has missed and resend them. The registry would mask such gaps,
// because other Nactor nodes update it too.
func (r *Reconciler) Datums() ([]byte, error) {
	if m := r.CompleteMirror(); m != nil {
		return json.Marshal(javanodes.Leased(m.Datums()))
	}
	return json.Marshal(javanodes.Leased(distro.DatumsOf(r.Reader)))
}

// ReportRejection returns the response to member reports that keeps this node out of the Java nodes' ring.
func (r *Reconciler) ReportRejection() (status int, header, value, body string) {
	resp := distro.ReportRejection
	return resp.Status, resp.Header, resp.Value, resp.Body
}
