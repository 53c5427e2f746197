package configs

import (
	"context"
	"errors"
)

// Changes is a set of writes that a store applies atomically.
type Changes struct {
	// Write creates or replaces configs by name. The store assigns an ID to those that have none.
	Write []*Config
	// Remove deletes variants. Removing [Main] removes all variants of the key.
	Remove []Name
	// History is appended to the history. The tables of a Nacos before 2.5 drop the entries of gray
	// releases, and [HistoryEntry].ExtInfo.
	History []*HistoryEntry
	// Repeated has an entry for each write that equals the stored config. It is no change, but a
	// store that others can edit may add it to the history, so that all nodes read the config again.
	Repeated []*HistoryEntry
	// Limits are the capacities that the changes were checked against. If the stored ones differ,
	// the store changes nothing and returns [ErrLimitsChanged].
	Limits map[Scope]Capacity
}

// ErrLimitsChanged rejects changes that were checked against stale limits.
var ErrLimitsChanged = errors.New("the capacity limits have changed")

// Empty reports whether there is nothing to do.
func (c Changes) Empty() bool { return len(c.Write)+len(c.Remove)+len(c.History) == 0 }

// Store persists configs. It is safe for concurrent use. Callers must not modify what it returns.
//
// Reads never wait for another machine: Load, Entry and Get use this node's copy, and work even
// while writes are unavailable. A store may truncate times to seconds.
type Store interface {
	// Load returns the entries of all configs.
	Load() (map[Key]*Entry, error)
	// Entry returns the entry for a key, or nil if there is none.
	Entry(Key) (*Entry, error)
	// Get returns a variant with its content, or nil if it does not exist.
	Get(Name) (*Config, error)

	// Change is a read-modify-write transaction. It calls change with the current configs for names
	// (nil for missing ones) and applies the result. On a conflict it calls change again, so change
	// must have no side effects. That also applies to an error or an empty result: it is returned
	// only if it was computed from the current state. Once Change returns, the other methods see
	// the changes.
	//
	// It returns the error of change, or one of kind [errdefs.KindUnavailable] if writes are
	// unavailable or ctx ends first; the change may then still take effect.
	Change(ctx context.Context, names []Name, change func(now []*Config) (Changes, error)) error

	// Sync waits until this node has every change that any node acknowledged before the call, and
	// OnChange has reported it. Errors are as for Change.
	Sync(context.Context) error

	// OnChange registers a callback for keys changed on any node, called once Entry reflects the
	// change. No keys means that anything may have changed. f must not block.
	OnChange(f func([]Key))

	// History returns a page of a config's history, newest first and without content, and the total
	// number of entries.
	History(key Key, scope HistoryScope, skip, limit int) (list []*HistoryEntry, total int, err error)
	// HistoryKeys returns the configs that have a history, deleted ones too, in any order.
	HistoryKeys(HistoryScope) ([]Key, error)
	// HistoryEntry returns a history entry of a config, or else of its namesake in another namespace. It
	// returns nil if there is none.
	HistoryEntry(key Key, id int64) (*HistoryEntry, error)
	// Previous returns the latest update or delete entry of the config with this ID, or nil if
	// there is none. Gray releases do not count. The namespace is as in HistoryEntry.
	Previous(key Key, configID int64) (*HistoryEntry, error)
	// Capacity returns the limits of each scope, which are zero if none were set.
	Capacity(...Scope) (map[Scope]Capacity, error)
	// UpdateCapacity edits the current limits of a scope. Retries and errors are as for Change.
	UpdateCapacity(ctx context.Context, s Scope, edit func(*Capacity)) error
	ScopeLister

	// PruneHistory removes history entries older than before (Unix ms).
	PruneHistory(ctx context.Context, before int64) error
}

// ScopeLister lists the scopes that have limits set, in any order.
type ScopeLister interface{ Scopes() ([]Scope, error) }
