//go:build race

package proctest

// raceEnabled builds the server with the race detector when the tests use it.
const raceEnabled = true
