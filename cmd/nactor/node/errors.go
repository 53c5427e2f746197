package node

import "errors"

// ErrCopied means that two nodes have the same ID, because one runs on a copy of the other's data
// directory.
var ErrCopied = errors.New("its home was copied")

// ErrForeign means that a node with [Options.Replace] holds data that the serving cluster does not
// share.
var ErrForeign = errors.New("this node holds the data of another cluster")

// SettingsError reports an invalid setting and how to fix it.
type SettingsError struct{ err error }

func (e *SettingsError) Error() string { return e.err.Error() }
func (e *SettingsError) Unwrap() error { return e.err }

// DiskError reports a failed disk write. The process must exit immediately.
type DiskError struct{ err error }

func (e *DiskError) Error() string { return e.err.Error() }
func (e *DiskError) Unwrap() error { return e.err }
