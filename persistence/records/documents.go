package records

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"go.etcd.io/bbolt"

	"nactor/internal/errdefs"
	"nactor/persistence/file"
)

// Size limits of documents, in bytes.
const (
	maxDocumentName = 128
	maxDocument     = 1 << 20
)

// documentRecord is a document's payload. Documents are stored in the settings bucket.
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

// DocumentLog implements [document.Store] on top of a [Log], and notifies watchers of changes.
type DocumentLog struct {
	log        Log
	notifyLock chan struct{} // held while the watchers are called

	mu       sync.Mutex
	watchers []func(string, []byte, uint64)
	notified map[string]uint64 // last version sent to the watchers; guarded by notifyLock
}

func NewDocuments(log Log) *DocumentLog {
	return &DocumentLog{log: log, notifyLock: make(chan struct{}, 1), notified: map[string]uint64{}}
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

// DocumentNames returns the sorted names of the documents that start with prefix.
func (d *DocumentLog) DocumentNames(prefix string) (names []string, err error) {
	start := documentKey(prefix)
	err = d.log.View(func(tx *bbolt.Tx) error {
		c := tx.Bucket(file.BucketSettings).Cursor()
		for key, _ := c.Seek(start); bytes.HasPrefix(key, start); key, _ = c.Next() {
			names = append(names, string(key[len(DocumentPrefix):]))
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list the documents %s*: %w", prefix, err)
	}
	return names, nil
}

// OnDocument implements [document.Store].
func (d *DocumentLog) OnDocument(f func(name string, value []byte, version uint64)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.watchers = append(d.watchers, f)
}

// NotifyDocument sends a document's current version to the watchers, unless they already have it.
func (d *DocumentLog) NotifyDocument(name string) error {
	d.notifyLock <- struct{}{}
	defer func() { <-d.notifyLock }()
	if d.hasVersion(name, d.notified[name]) {
		return nil
	}
	r, err := d.read(name)
	if err != nil || r.Version <= d.notified[name] {
		return err
	}
	d.notified[name] = r.Version
	d.mu.Lock()
	watchers := slices.Clone(d.watchers)
	d.mu.Unlock()
	for _, f := range watchers {
		f(name, slices.Clone(r.Value), r.Version)
	}
	return nil
}

// hasVersion reports whether a document is known to have a version. It does not decode the document,
// because a restore asks before each object whether the accounts have changed.
func (d *DocumentLog) hasVersion(name string, version uint64) (has bool) {
	err := d.log.View(func(tx *bbolt.Tx) error {
		has = file.PayloadHasPrefix(tx.Bucket(file.BucketSettings).Get(documentKey(name)), fmt.Appendf(nil, `{"version":%d,`, version))
		return nil
	})
	return has && err == nil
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

// UpdateDocument replaces a document with the result of compute, and notifies the watchers on this
// node before it returns. compute is retried if it was given a stale version, and its error is
// returned only if the version was current. If ctx ends first, the change may still take effect.
func (d *DocumentLog) UpdateDocument(ctx context.Context, name string, compute func(value []byte, version uint64) ([]byte, error)) error {
	if name == "" || len(name) > maxDocumentName || strings.Contains(name, "\x00") {
		return errdefs.Invalid("invalid document name %.200q: it must have 1 to %d bytes", name, maxDocumentName)
	}
	key := documentKey(name)
	return runDetached(ctx, func() error {
		err := update(ctx, context.WithoutCancel(ctx), d.log, func(tx *bbolt.Tx) (b file.Batch, err error) {
			current, err := readDocument(tx, name)
			if err != nil {
				return b, err
			}
			b.Expects = []file.Expect{file.Expectation(tx, file.BucketSettings, key)}
			value, err := compute(current.Value, current.Version)
			if err != nil {
				return b, err
			}
			if len(value) > maxDocument {
				return b, errdefs.Invalid("document %s is too large: %d bytes, the limit is %d", name, len(value), maxDocument)
			}
			payload, err := marshal(documentRecord{current.Version + 1, value})
			b.Changes = []file.Change{{Bucket: file.BucketSettings, Key: key, Payload: payload}}
			return b, err
		})
		return cmp.Or(err, d.NotifyDocument(name))
	})
}
