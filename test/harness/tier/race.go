//go:build race

package tier

// Race reports whether this run uses the race detector.
const Race = true
