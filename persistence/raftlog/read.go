package raftlog

import (
	"errors"
	"path/filepath"

	"go.etcd.io/bbolt"

	"nactor/persistence/file"
)

// OpenReadOnly opens the log of a stopped member without changing anything on disk. It also returns
// the identity of the node that wrote it.
func OpenReadOnly(dir string) (*Log, *file.Identity, error) {
	l := &Log{path: filepath.Join(dir, File), fatal: func(error) {}, released: make(chan struct{})}
	id, err := file.VerifyFile(l.path, raftBuckets)
	if err != nil {
		return nil, nil, err
	}
	if l.db, err = file.OpenWith(l.path, &bbolt.Options{ReadOnly: true}); err != nil {
		return nil, nil, err
	}
	if err := l.db.View(l.scan); err != nil {
		return nil, nil, errors.Join(err, l.db.Close())
	}
	return l, id, nil
}
