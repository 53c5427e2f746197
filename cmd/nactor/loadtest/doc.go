// Package loadtest supports the tests that run real clusters under load.
package loadtest
