package mixed

import (
	"encoding/json"
	"fmt"
	"time"
)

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

	Version uint64 `json:"-"` // of the store document; 0 if never decided
}

// Decided reports whether a leading side was ever recorded. It is false in a cluster that has never
// had a Java node.
func (l Lead) Decided() bool { return l.Version > 0 }

// Nactor reports whether Nactor has taken the lead from Java nodes.
func (l Lead) Nactor() bool { return l.Decided() && !l.Java }

// causeOperator is part of the stored format, and must not change: no other field marks an operator's
// decision, and nodes of other releases read and write it.
const causeOperator = "an operator has decided"

const causeUncopied = "all Java nodes were replaced while no Nactor node was ready: check the data, and restore what is missing"

func (l Lead) byOperator() bool { return l.Cause == causeOperator }

// DecodeLead decodes a version of the store document.
func DecodeLead(value []byte, version uint64) (Lead, error) {
	l := Lead{Version: version}
	if len(value) == 0 {
		return l, nil
	}
	if err := json.Unmarshal(value, &l); err != nil {
		return Lead{}, fmt.Errorf("decode the lead (Java or Nactor): %w", err)
	}
	return l, nil
}
