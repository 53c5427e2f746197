package backup

import "time"

// Age describes how stale a node's data may be.
type Age struct {
	// Stale is the reason why the node may be missing changes. It is empty if the node is in
	// contact with a leader or is standalone.
	Stale string `json:"stale,omitempty"`
	// LastChange is the time of a stale node's latest change. It is zero if the node has no data.
	LastChange time.Time `json:"lastChange,omitzero"`
	// Unapplied counts the writes in a stale node's raft log that it does not know to be committed.
	Unapplied int `json:"unapplied,omitempty"`
	// LastResort is set if the node has no leader and knows no node that has one. Only then does it
	// serve its contents while it is unready.
	LastResort bool `json:"-"`
}
