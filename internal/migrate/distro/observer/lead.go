package observer

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"time"
)

// leadDocument is the name of the decision in the store.
const leadDocument = "lead"

// freezeDocument is there, and not empty, while the Java nodes are about to lead: it has the version of the decision
// that still counts.
const freezeDocument = "freeze"

// frozen says that no configuration changes until there is another decision.
type frozen struct {
	lead  uint64 // version of the one that counts now
	since time.Time
}

// freezeTime is for how long it counts: the node that wrote it may have died.
const freezeTime = 30 * time.Second

// Lead tells who decides about naming data. Immutable.
type Lead struct {
	Java      bool      `json:"java"` // the Java nodes; false: this cluster
	DecidedAt time.Time `json:"decidedAt"`
	Cause     string    `json:"cause"`

	// Awaited are Java nodes that have gone while they led. One that comes back leads again, with what it had.
	Awaited []string `json:"awaited,omitempty"`

	version uint64 // of the document; 0: nothing was decided yet
}

// Decided reports whether it was ever decided: not in a cluster that has never had a Java node.
func (l Lead) Decided() bool { return l.version > 0 }

func decode(value []byte, version uint64) (Lead, error) {
	l := Lead{version: version}
	if len(value) == 0 {
		return l, nil
	}
	if err := json.Unmarshal(value, &l); err != nil {
		return Lead{}, fmt.Errorf("read who leads, the Java nodes or this cluster: %w", err)
	}
	return l, nil
}

// Frozen reports whether the Java nodes are about to lead. They would not know a configuration that changes here now.
func (o *Observer) Frozen() bool {
	f := o.frozen.Load()
	return f != nil && f.lead == o.Lead().version && time.Since(f.since) < freezeTime
}

// freeze has no node change configurations, or all again.
func (o *Observer) freeze(ctx context.Context, on bool) error {
	ctx, cancel := context.WithTimeout(ctx, decideTime)
	defer cancel()
	_, version, err := o.Store.Document(freezeDocument)
	if err != nil {
		return err
	}
	var value []byte
	if on {
		value = strconv.AppendUint(nil, o.Lead().version, 10)
	}
	if _, err := o.Store.PutDocument(ctx, freezeDocument, version, value); err != nil {
		return fmt.Errorf("have no configuration change while the Java nodes take over: %w", err)
	}
	return nil
}

// noteFreeze takes up whether configurations may change.
func (o *Observer) noteFreeze(value []byte) {
	lead, err := strconv.ParseUint(string(value), 10, 64)
	if err != nil {
		o.frozen.Store(nil)
		return
	}
	o.frozen.Store(&frozen{lead, time.Now()})
}
