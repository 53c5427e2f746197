package bridge

import (
	"context"
	"encoding/json"
	"time"
)

// Documents are kept in the store.
type Documents interface {
	Document(name string) (value []byte, version uint64, err error)
	PutDocument(ctx context.Context, name string, version uint64, value []byte) (uint64, error)
}

// putDocument writes a document, whatever it says at present.
func putDocument(ctx context.Context, documents Documents, name string, text []byte) error {
	_, version, err := documents.Document(name)
	if err != nil {
		return err
	}
	_, err = documents.PutDocument(ctx, name, version, text)
	return err
}

// note is a document that is good for a while.
type note struct {
	Says string    `json:"says,omitempty"`
	At   time.Time `json:"at"`
}

func putRecent(ctx context.Context, documents Documents, name, says string) error {
	text, err := json.Marshal(note{says, time.Now()})
	if err != nil {
		return err
	}
	return putDocument(ctx, documents, name, text)
}

// recent returns what a note says, and whether there is one that is not older than age.
func recent(documents Documents, name string, age time.Duration) (says string, is bool) {
	var n note
	document, _, err := documents.Document(name)
	if err != nil || len(document) == 0 || json.Unmarshal(document, &n) != nil || time.Since(n.At) > age {
		return "", false
	}
	return n.Says, true
}
