package records

import (
	"bytes"

	"go.etcd.io/bbolt"

	"nactor/internal/naming"
	"nactor/persistence/file"
)

// ReadSaved reads the records of one service.
func ReadSaved(view viewer, key naming.Key) (naming.Saved, bool, error) {
	by := savedByKey{}
	err := view(func(tx *bbolt.Tx) error {
		identity := []byte(key.String())
		if v := tx.Bucket(file.BucketServices).Get(identity); v != nil {
			if err := by.service(identity, v); err != nil {
				return err
			}
		}
		prefix := append(identity, 0)
		if err := ForEachWithPrefix(tx.Bucket(file.BucketInstances), prefix, by.instance); err != nil {
			return err
		}
		return ForEachWithPrefix(tx.Bucket(file.BucketOverrides), prefix, by.override)
	})
	if s := by[key]; s != nil && err == nil {
		return *s, true, nil
	}
	return naming.Saved{}, false, err
}

// ForEachWithPrefix visits the records whose keys begin with prefix.
func ForEachWithPrefix(b *bbolt.Bucket, prefix []byte, visit func(k, v []byte) error) error {
	c := b.Cursor()
	for k, v := c.Seek(prefix); bytes.HasPrefix(k, prefix); k, v = c.Next() {
		if err := visit(k, v); err != nil {
			return err
		}
	}
	return nil
}
