package file

// bbolt rewrites a leaf as a whole, and never splits one of up to four keys. So a large record shares its
// leaf with at most three others, and three empty records keep it away from what follows or precedes them.
// These separate the configs and their history, which may be large, from the documents and from what every
// commit changes: raft's state and the revisions.
var spacers = []string{"d/0", "d/1", "d/2", "e/0", "e/1", "e/2", "pad/0", "pad/1", "pad/2"}

// PutSpacers adds the spacers if they are missing.
func (l *Ledger) PutSpacers() error {
	if l.Tx.Bucket(BucketSettings).Get([]byte(spacers[0])) != nil {
		return nil
	}
	for _, key := range spacers {
		if err := l.Put(BucketSettings, []byte(key), nil); err != nil {
			return err
		}
	}
	return nil
}

// putSpacersIfNeeded waits for the first record that sorts before the last spacers. A standalone server's
// database without records may become a cluster member's, so it must stay empty.
func (l *Ledger) putSpacersIfNeeded() error {
	if first, _ := l.Tx.Bucket(BucketSettings).Cursor().First(); first == nil || string(first) >= "pad/" {
		return nil
	}
	return l.PutSpacers()
}
