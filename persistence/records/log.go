// Package records implements the kinds of data in the store: services with their persistent
// instances, settings, documents, configs and accounts. It reads and writes them through a [Log],
// so it works with any store.
package records

import (
	"go.etcd.io/bbolt"

	"nactor/persistence/file"
)

// Log makes changes durable and gives read access to the result.
type Log interface {
	// Submit writes a batch atomically, and calls done once, in bounded time.
	Submit(changes file.Batch, done func(error))
	View(func(*bbolt.Tx) error) error
}
