package records

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"go.etcd.io/bbolt"

	"nactor/internal/naming"
	"nactor/persistence/file"
)

// Bounds of documents, bytes.
const (
	maxDocumentName = 128
	maxDocument     = 1 << 20
)

// documentRecord is a document's payload. Documents are in the bucket of settings.
type documentRecord struct {
	Version uint64 `json:"version"`
	Value   []byte `json:"value,omitempty"`
}

const DocumentPrefix = "document/"

func documentKey(name string) []byte { return []byte(DocumentPrefix + name) }

func readDocument(tx *bbolt.Tx, name string) (r documentRecord, err error) {
	key := documentKey(name)
	if v := tx.Bucket(file.BucketSettings).Get(key); v != nil {
		err = decode(file.BucketSettings, key, v, &r)
	}
	return r, err
}

// DocumentLog implements [document.Store] over a log, and tells of changes.
type DocumentLog struct {
	log  Log
	turn chan struct{} // held by who calls the watchers

	mu       sync.Mutex
	watchers []func(string, []byte, uint64)
	told     map[string]uint64 // the versions that the watchers know; guarded by turn
}

func NewDocuments(log Log) *DocumentLog {
	return &DocumentLog{log: log, turn: make(chan struct{}, 1), told: map[string]uint64{}}
}

func (d *DocumentLog) read(name string) (r documentRecord, err error) {
	if err := d.log.View(func(tx *bbolt.Tx) (err error) { r, err = readDocument(tx, name); return err }); err != nil {
		return r, fmt.Errorf("read document %s: %w", name, err)
	}
	return r, nil
}

// Document implements [document.Store].
func (d *DocumentLog) Document(name string) (value []byte, version uint64, err error) {
	r, err := d.read(name)
	return r.Value, r.Version, err
}

// OnDocument implements [document.Store].
func (d *DocumentLog) OnDocument(f func(name string, value []byte, version uint64)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.watchers = append(d.watchers, f)
}

// TellOfDocument tells the watchers of a document's newest state, if they do not know it.
func (d *DocumentLog) TellOfDocument(name string) error {
	d.turn <- struct{}{}
	defer func() { <-d.turn }()
	r, err := d.read(name)
	if err != nil || r.Version <= d.told[name] {
		return err
	}
	d.told[name] = r.Version
	d.mu.Lock()
	watchers := slices.Clone(d.watchers)
	d.mu.Unlock()
	for _, f := range watchers {
		f(name, slices.Clone(r.Value), r.Version)
	}
	return nil
}

// PutDocument implements [document.Store].
func (d *DocumentLog) PutDocument(ctx context.Context, name string, version uint64, value []byte) (uint64, error) {
	err := d.UpdateDocument(ctx, name, func(_ []byte, stored uint64) ([]byte, error) {
		if stored != version {
			return nil, fmt.Errorf("document %s has version %d, not %d: %w", name, stored, version, file.ErrConflict)
		}
		return value, nil
	})
	if err != nil {
		return 0, err
	}
	return version + 1, nil
}

// UpdateDocument replaces a document by what compute makes of it, and notifies the watchers on this
// node before it returns. compute runs again if it was given a stale version; an error of it is
// returned only for the current one. When ctx ends first the change may still take effect.
func (d *DocumentLog) UpdateDocument(ctx context.Context, name string, compute func(value []byte, version uint64) ([]byte, error)) error {
	if name == "" || len(name) > maxDocumentName || strings.Contains(name, "\x00") {
		return naming.Invalid("%.200q cannot be the name of a document: it must have 1 to %d bytes", name, maxDocumentName)
	}
	key := documentKey(name)
	return detached(ctx, func() error {
		err := update(ctx, context.WithoutCancel(ctx), d.log, func(tx *bbolt.Tx) (b file.Batch, err error) {
			now, err := readDocument(tx, name)
			if err != nil {
				return b, err
			}
			b.Expects = []file.Expect{file.Expectation(tx, file.BucketSettings, key)}
			value, err := compute(now.Value, now.Version)
			if err != nil {
				return b, err
			}
			if len(value) > maxDocument {
				return b, naming.Invalid("document %s: %d bytes are too many, at most %d can be stored", name, len(value), maxDocument)
			}
			payload, err := marshal(documentRecord{now.Version + 1, value})
			b.Changes = []file.Change{{Bucket: file.BucketSettings, Key: key, Payload: payload}}
			return b, err
		})
		return cmp.Or(err, d.TellOfDocument(name))
	})
}
