package backup

import "time"

// Age says how old the data of a node may be.
type Age struct {
	// Stale is why the node may lack changes; "": it is in contact with a leader, or standalone.
	Stale string `json:"stale,omitempty"`
	// LastChange is the time of the newest change that a stale node has. Zero: it has no data.
	LastChange time.Time `json:"lastChange,omitzero"`
	// Unapplied counts the writes in a stale node's raft log that it does not know to be committed.
	Unapplied int `json:"unapplied,omitempty"`
	// LastResort is set if the node has no leader and knows no node that has one. Only then does it
	// return its contents while it is unready.
	LastResort bool `json:"-"`
}
