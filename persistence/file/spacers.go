package file

import "bytes"

// Every commit changes records at the end of the settings bucket: raft's state and the revisions.
// Before them come the configs and their history, which may be large. bbolt rewrites a leaf as a
// whole, and never splits one of up to four keys. So a large record shares its leaf with at most the
// next three, and three empty records keep it out of every commit. Earlier releases ignore them.
var spacers = [][]byte{[]byte("pad/0"), []byte("pad/1"), []byte("pad/2")}

// PutSpacers adds the spacers if they are missing.
func (l *Ledger) PutSpacers() error {
	if l.Tx.Bucket(BucketSettings).Get(spacers[0]) != nil {
		return nil
	}
	for _, key := range spacers {
		if err := l.Put(BucketSettings, key, nil); err != nil {
			return err
		}
	}
	return nil
}

// putSpacersIfNeeded waits for the first record that sorts before the spacers. A standalone server's
// database without records may become a cluster member's, so it must stay empty.
func (l *Ledger) putSpacersIfNeeded() error {
	if first, _ := l.Tx.Bucket(BucketSettings).Cursor().First(); first == nil || bytes.Compare(first, spacers[0]) >= 0 {
		return nil
	}
	return l.PutSpacers()
}
