package records

import (
	"bytes"
	"errors"
	"path/filepath"

	"go.etcd.io/bbolt"

	"nactor/persistence/file"
)

// HasPlatformData reports whether the store of a stopped server has anything that an external
// database would replace: configs, their history, namespaces or accounts.
func HasPlatformData(dir string) (found bool, err error) {
	path := filepath.Join(dir, file.DatabaseFile)
	if _, err := file.Verify(path); err != nil {
		return false, err
	}
	db, err := file.OpenWith(path, &bbolt.Options{ReadOnly: true})
	if err != nil {
		return false, err
	}
	err = db.View(func(tx *bbolt.Tx) error {
		namespace, _ := tx.Bucket(file.BucketNamespaces).Cursor().First()
		found = namespace != nil
		for _, prefix := range []string{configPrefix, HistoryPrefix, DocumentPrefix + accountsDocument} {
			key, _ := tx.Bucket(file.BucketSettings).Cursor().Seek([]byte(prefix))
			found = found || bytes.HasPrefix(key, []byte(prefix))
		}
		return nil
	})
	return found, errors.Join(err, db.Close())
}
