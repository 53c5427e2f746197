// Package errdefs defines the kinds of error that all layers share.
package errdefs

import (
	"errors"
	"fmt"
)

// Kind classifies an [Error]. Each API maps it to its own status codes in one place.
type Kind uint8

const (
	// KindInternal is a failure that is not the caller's fault.
	KindInternal Kind = iota
	// KindInvalid is a malformed argument (Java's IllegalArgumentException in Nacos).
	KindInvalid
	// KindRejected is a well-formed request that breaks a rule (NacosException in Nacos).
	KindRejected
	// KindNotFound is a request for something that does not exist (NacosException 404).
	KindNotFound
	// KindUnavailable is a request that may succeed on retry: overload, a timeout, a full disk.
	KindUnavailable
)

// Error is a failure with a human-readable message and a machine-readable kind. The message is
// Nacos's own where Nacos has one.
type Error struct {
	Kind    Kind
	Message string
	Err     error // cause, may be nil
}

func (e *Error) Error() string { return e.Message }
func (e *Error) Unwrap() error { return e.Err }

// Invalid returns an error of kind [KindInvalid].
func Invalid(format string, args ...any) error { return newError(KindInvalid, format, args) }

// Rejected returns an error of kind [KindRejected].
func Rejected(format string, args ...any) error { return newError(KindRejected, format, args) }

// NotFound returns an error of kind [KindNotFound].
func NotFound(format string, args ...any) error { return newError(KindNotFound, format, args) }

// Unavailable returns an error of kind [KindUnavailable].
func Unavailable(format string, args ...any) error { return newError(KindUnavailable, format, args) }

func newError(kind Kind, format string, args []any) error {
	err := fmt.Errorf(format, args...)
	return &Error{Kind: kind, Message: err.Error(), Err: errors.Unwrap(err)}
}

// KindOf returns the kind of the first [Error] in err's chain, or [KindInternal].
func KindOf(err error) Kind {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Kind
	}
	return KindInternal
}

// IsRejection reports whether an operation has certainly not taken effect, and a retry would not help.
func IsRejection(err error) bool {
	kind := KindOf(err)
	return kind == KindInvalid || kind == KindRejected
}
