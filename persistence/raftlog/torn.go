package raftlog

import "nactor/persistence/file"

var (
	// keyTorn is set from when a torn meta page is found until the log has been repaired.
	keyTorn = []byte("nactor-torn")

	// Keys of hashicorp/raft.
	keyTerm          = []byte("CurrentTerm")
	keyVoteTerm      = []byte("LastVoteTerm")
	keyVoteCandidate = []byte("LastVoteCand")
)

// Term returns the current raft term.
func (l *Log) Term() (uint64, error) { return l.GetUint64(keyTerm) }

// SetTerm sets the term of a log that raft is not using. Unlike SetUint64, it returns on errors.
func (l *Log) SetTerm(term uint64) error { return l.Set(keyTerm, logKey(term)) }

// markTorn records that the last transaction may be lost. It must be the first write after opening,
// because that write overwrites the torn page and with it the evidence.
//
// The lost transaction may have been a vote. Raft persists a term before it votes in it, so such a
// vote was cast in the current term. markTorn therefore records a vote for this node in that term,
// which keeps it from voting twice.
func (l *Log) markTorn(self string) error {
	term, err := l.Term()
	if err != nil {
		return err
	}
	return l.write(func(b *file.Ledger) error {
		if err := b.Put(bucketStable, keyTorn, []byte{1}); err != nil {
			return err
		}
		if err := b.Put(bucketStable, keyVoteTerm, logKey(term)); err != nil {
			return err
		}
		return b.Put(bucketStable, keyVoteCandidate, []byte(self))
	})
}

// Torn reports whether the log may lack entries that this node has acknowledged. The node must stay
// out of elections until it has caught up with a leader. This lasts across restarts, until [Log.Repaired].
func (l *Log) Torn() (bool, error) {
	v, err := l.Get(keyTorn)
	return len(v) > 0, err
}

// Repaired records that the log is complete again.
func (l *Log) Repaired() error {
	return l.write(func(b *file.Ledger) error { return b.Delete(bucketStable, keyTorn) })
}
