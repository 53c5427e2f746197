package configs

import (
	"context"
	"errors"
)

// Changes is what a store has to do as a whole or not at all.
type Changes struct {
	// Write has what is published from now on, in place of what has the same name. A store gives
	// those without an id one.
	Write []*Config
	// Remove has what is not published any more. With [Main] go the other variants of the key.
	Remove []Name
	// Past is added to the history.
	Past []*Past
	// Limits are the capacities that admitted the changes. If the store has others, it changes
	// nothing and returns [ErrLimitsChanged].
	Limits map[Scope]Capacity
}

// ErrLimitsChanged rejects changes that were admitted by stale limits.
var ErrLimitsChanged = errors.New("the capacity limits have changed")

// Empty reports whether there is nothing to do.
func (c Changes) Empty() bool { return len(c.Write)+len(c.Remove)+len(c.Past) == 0 }

// Store keeps configurations durably. Safe for concurrent use. What it returns is the caller's to read,
// not to change.
//
// Reading never waits for another machine: Load, Entry and Get answer from what this node has,
// also while nothing can be written. A store may leave out the fractions of a second of times.
type Store interface {
	// Load returns all that is published.
	Load() (map[Key]*Entry, error)
	// Entry returns what is published under a key; nil: nothing.
	Entry(Key) (*Entry, error)
	// Get returns a text with all that is known of it; nil: there is none.
	Get(Name) (*Config, error)

	// Change has change compute what is to be done from the present texts of the names, each nil
	// when there is none, and does it. change is called again when somebody else was faster, and
	// must do nothing but compute. Its result counts only if it was computed from the current
	// state, also when that is an error or nothing to do. When Change returns, the others of
	// these methods show what was done. Errors: those of change; kind [naming.KindUnavailable]
	// when nothing can be written now, or ctx ends first: then the change may still take effect.
	Change(ctx context.Context, names []Name, change func(now []*Config) (Changes, error)) error

	// Sync returns when this node has every change that was acknowledged, on any node, before the
	// call, and OnChange has reported it. It errs as Change does.
	Sync(context.Context) error

	// OnChange calls f with the keys under which something changed, on whichever node, after Entry
	// shows it; with none when that may be all. f must return at once.
	OnChange(f func([]Key))

	// History returns the history of a configuration, the newest first, without its texts: limit
	// entries after the first skip, and how many there are.
	History(key Key, skip, limit int) (list []*Past, total int, err error)
	// HistoryKeys returns the configs that have a history, deleted ones too, in any order.
	HistoryKeys() ([]Key, error)
	// Past returns an entry of the history of a configuration in any namespace; nil: there is none.
	Past(group, dataID string, id int64) (*Past, error)
	// Previous returns the newest entry that an update or the removal of the configuration with
	// this id has left; nil: there is none.
	Previous(group, dataID string, configID int64) (*Past, error)
	// Capacity returns what an operator lets each of the scopes hold; zero: nobody has said anything.
	Capacity(...Scope) (map[Scope]Capacity, error)
	// UpdateCapacity edits the current limits of a scope. It retries and errs as Change does.
	UpdateCapacity(ctx context.Context, s Scope, edit func(*Capacity)) error
	Limited

	// Forget removes history that is older than a time in Unix ms.
	Forget(ctx context.Context, before int64) error
}

// Limited tells which scopes an operator has said something about, in any order.
type Limited interface{ Scopes() ([]Scope, error) }
