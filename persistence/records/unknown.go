package records

import (
	"bytes"
	"slices"

	"go.etcd.io/bbolt"

	"nactor/internal/configs"
	"nactor/internal/naming"
	"nactor/persistence/file"
)

// A later release may have given a record fields that this one does not know. They stay when this
// one writes the record again: nodes of both may serve a cluster while it is updated.

// shapeOf returns a value that the JSON of a record can be read into, nil for records of raft.
func shapeOf(bucket, key []byte) any {
	switch string(bucket) {
	case string(file.BucketServices):
		return &serviceRecord{}
	case string(file.BucketInstances):
		return &instanceRecord{}
	case string(file.BucketOverlays):
		return &overlayRecord{}
	case string(file.BucketNamespaces):
		return &namespaceRecord{}
	}
	begins := func(prefix string) bool { return bytes.HasPrefix(key, []byte(prefix)) }
	switch {
	case begins(configPrefix):
		return &configRecord{}
	case begins(HistoryPrefix):
		return &pastRecord{}
	case begins(string(file.KeySwitches)):
		return &naming.Switches{}
	case begins(DocumentPrefix):
		return &documentRecord{}
	case begins(capacityPrefix):
		return &configs.Capacity{}
	}
	return nil
}

// KeepUnknown gives changes the fields that the stored records have and this release does not know.
func KeepUnknown(tx *bbolt.Tx, changes []file.Change) error {
	for i, c := range changes {
		if c.Payload == nil {
			continue
		}
		stored := tx.Bucket(c.Bucket).Get(c.Key)
		if stored == nil {
			continue
		}
		shape := shapeOf(c.Bucket, c.Key)
		if shape == nil {
			continue
		}
		old, err := file.Unseal(c.Bucket, c.Key, stored)
		if err != nil {
			return err
		}
		old, _, _ = bytes.Cut(old, []byte("\n")) // a text of clients may follow
		if h, ok := shape.(head); ok {
			if all, err := readHead(old, h); all && err == nil {
				continue
			}
		}
		next, text, hasText := bytes.Cut(c.Payload, []byte("\n"))
		if kept := file.WithUnknown(old, next, shape); len(kept) == len(next) {
			continue // there is nothing unknown
		} else if hasText {
			changes[i].Payload = slices.Concat(kept, []byte("\n"), text)
		} else {
			changes[i].Payload = kept
		}
	}
	return nil
}
