package observer

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"time"
)

// leadDocument is the store document that holds the [Lead].
const leadDocument = "lead"

// freezeDocument is non-empty while the lead is being handed to the Java nodes. It holds the
// version of the [Lead] that is still in effect.
const freezeDocument = "freeze"

// freezeState blocks writes until the [Lead] changes.
type freezeState struct {
	lead  uint64 // version of the current Lead
	since time.Time
}

// freezeTimeout limits a freeze, in case the node that set it has crashed.
const freezeTimeout = 30 * time.Second

// Lead records which side is the source of truth for naming data. It is immutable.
type Lead struct {
	Java      bool      `json:"java"` // true for the Java nodes, false for Nactor
	DecidedAt time.Time `json:"decidedAt"`
	Cause     string    `json:"cause"`

	// Awaited lists the Java nodes that stopped while the Java side was leading. If one of them
	// restarts, the Java side leads again.
	Awaited []string `json:"awaited,omitempty"`
	// Last lists those of them that ran until the end, and so have the latest data.
	Last []string `json:"last,omitempty"`

	version uint64 // of the store document; 0 if never decided
}

// Decided reports whether a leading side was ever recorded. It is false in a cluster that has never
// had a Java node.
func (l Lead) Decided() bool { return l.version > 0 }

func decodeLead(value []byte, version uint64) (Lead, error) {
	l := Lead{version: version}
	if len(value) == 0 {
		return l, nil
	}
	if err := json.Unmarshal(value, &l); err != nil {
		return Lead{}, fmt.Errorf("decode the lead (Java or Nactor): %w", err)
	}
	return l, nil
}

// setFrozen blocks or unblocks writes on all nodes.
func (o *Observer) setFrozen(ctx context.Context, on bool) error {
	ctx, cancel := context.WithTimeout(ctx, decideTimeout)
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
		return fmt.Errorf("freeze writes while the Java nodes take over: %w", err)
	}
	return nil
}

// applyFreeze applies a new value of the freeze document.
func (o *Observer) applyFreeze(value []byte) {
	lead, err := strconv.ParseUint(string(value), 10, 64)
	if err != nil {
		o.frozen.Store(nil)
		return
	}
	o.frozen.Store(&freezeState{lead, time.Now()})
}
