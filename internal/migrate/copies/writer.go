package copies

import (
	"context"
	"fmt"
	"sync"

	"golang.org/x/sync/semaphore"

	"nactor/internal/naming"
)

// ParallelWrites limits the concurrent writes of a command that moves clients.
const ParallelWrites = 8

// Writer writes a few instances at a time.
type Writer struct {
	writes sync.WaitGroup
	slots  *semaphore.Weighted
	warn   func(error)
}

// NewWriter returns a writer that passes its failures to warn.
func NewWriter(warn func(error)) *Writer {
	return &Writer{slots: semaphore.NewWeighted(ParallelWrites), warn: warn}
}

// Start queues a write. It does not block.
func (w *Writer) Start(key naming.Key, in *naming.Instance, write func() error) {
	w.writes.Go(func() {
		_ = w.slots.Acquire(context.Background(), 1) // each write has a timeout
		defer w.slots.Release(1)
		if err := write(); err != nil {
			w.warn(fmt.Errorf("write %s: %w", AddressOf(key, in), err))
		}
	})
}

// Wait returns when all writes have ended.
func (w *Writer) Wait() { w.writes.Wait() }
