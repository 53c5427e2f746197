// Package tier selects how much of the tests run, by a build tag:
//
//	go test ./...             the quick suite, which needs only Go
//	go test -tags ci ./...    adds slow tests, and those that need other programs or real time
//	go test -tags full ./...  adds the longest tests, those that need root, and new random seeds
//
// A single test opts out of the quick suite with [CI] or [Full]. A whole file does so with
// "//go:build ci || full", which also saves compiling it.
package tier

import "testing"

const (
	quick = iota
	ci
	full
)

// The tier of this run.
const (
	IsQuick = current == quick
	IsFull  = current == full
)

// CI skips a test in the quick suite.
func CI(t testing.TB) {
	t.Helper()
	if IsQuick {
		t.Skip("runs with -tags ci")
	}
}

// Full skips a test except in the full suite.
func Full(t testing.TB) {
	t.Helper()
	if !IsFull {
		t.Skip("runs with -tags full")
	}
}

// Pick returns the value for the tier of this run, such as a number of random cases.
func Pick[T any](forQuick, forCI, forFull T) T {
	return [...]T{quick: forQuick, ci: forCI, full: forFull}[current]
}
