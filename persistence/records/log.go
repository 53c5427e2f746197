// Package records is what the store keeps: services with their persistent instances, settings, documents,
// configurations and accounts. It reads and changes their records in a [Log], whichever store that is.
package records

import (
	"go.etcd.io/bbolt"

	"nactor/persistence/file"
)

// Log is where changes become durable, and can be read.
type Log interface {
	// Submit writes a batch as a whole or not at all, and calls done once, in bounded time.
	Submit(changes file.Batch, done func(error))
	View(func(*bbolt.Tx) error) error
}
