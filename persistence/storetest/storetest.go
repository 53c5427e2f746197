// Package storetest has records that tests write to stores, and what all stores have to do with them.
package storetest

import (
	"bytes"
	"fmt"
	"iter"
	"testing"

	"go.etcd.io/bbolt"

	"nactor/internal/naming"
	"nactor/persistence/file"
)

// Key is a service whose records the tests write.
var Key = naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "s"}

// Instance returns a record of the instance with a number.
func Instance(key naming.Key, i int) naming.Record {
	in := &naming.Instance{IP: fmt.Sprintf("10.0.%d.%d", i/250, i%250), Port: 80 + i, Cluster: "c", Weight: 1.5, Enabled: true, Healthy: i%2 == 0,
		Metadata: naming.MetadataOf(map[string]string{"k": "ü", "n": fmt.Sprint(i)})}
	return naming.Record{Kind: naming.RecordInstance, Key: key, Addr: in.Addr(), Instance: in}
}

// Overlay returns a record of what an operator has set of an instance.
func Overlay(key naming.Key, i int) naming.Record {
	r := Instance(key, i)
	return naming.Record{Kind: naming.RecordOverlay, Key: key, Addr: r.Addr, Overlay: &naming.Overlay{Weight: float64(i), Metadata: r.Instance.Metadata}}
}

// Service returns a record that has a value in each field.
func Service(key naming.Key, i int) naming.Record {
	return naming.Record{Kind: naming.RecordService, Key: key, Service: &naming.ServiceMeta{
		ProtectThreshold: 0.8, Metadata: naming.MetadataOf(map[string]string{"a": fmt.Sprint(i)}),
		Selector: naming.Selector{Type: "label", Expression: "CONSUMER.label.A = PROVIDER.label.A"},
		Clusters: []naming.ClusterMeta{
			{Name: "c", CheckPort: 81, UseInstancePort: true, Metadata: naming.MetadataOf(map[string]string{"x": "y"}),
				Checker: naming.HealthChecker{Type: "HTTP", Path: "/p", Headers: "a:b|c:d", ExpectedResponseCode: 200}},
			{Name: "d", Checker: naming.HealthChecker{Type: "MYSQL", User: "u", Password: "p", Command: "select 1"}},
		},
	}}
}

// Batch returns records of n instances, from a number on.
func Batch(first, n int) []naming.Record {
	batch := make([]naming.Record, n)
	for i := range batch {
		batch[i] = Instance(Key, first+i)
	}
	return batch
}

// serviceStore is what stores of all kinds have in common.
type serviceStore interface {
	Commit(batch []naming.Record, done func(error))
	Services() iter.Seq2[naming.Saved, error]
}

// Commit writes a batch and waits.
func Commit(s serviceStore, batch ...naming.Record) error {
	done := make(chan error, 1)
	s.Commit(batch, func(err error) { done <- err })
	return <-done
}

// MustCommit writes a batch, which has to work.
func MustCommit(t testing.TB, s serviceStore, batch ...naming.Record) {
	t.Helper()
	if err := Commit(s, batch...); err != nil {
		t.Fatal(err)
	}
}

// ServicesOf returns what is held of each service.
func ServicesOf(t testing.TB, s serviceStore) map[naming.Key]naming.Saved {
	t.Helper()
	out := map[naming.Key]naming.Saved{}
	for s, err := range s.Services() {
		if err != nil {
			t.Fatal(err)
		}
		out[s.Key] = s
	}
	return out
}

// rawStore is a store whose records can be written as another release does.
type rawStore interface {
	serviceStore
	Submit(changes file.Batch, done func(error))
	View(func(*bbolt.Tx) error) error
}

// KeepsUnknown checks that a field which a later release has added to a record is there after this one has
// written it again.
func KeepsUnknown(t *testing.T, s rawStore) {
	t.Helper()
	key, added := []byte(Key.String()), []byte(`{"later":1}`)
	written := make(chan error, 1)
	s.Submit(file.Batch{Changes: []file.Change{{Bucket: file.BucketServices, Key: key, Payload: added}}}, func(err error) { written <- err })
	if err := <-written; err != nil {
		t.Fatal(err)
	}
	MustCommit(t, s, Service(Key, 1))
	if err := s.View(func(tx *bbolt.Tx) error {
		payload, err := file.Unseal(file.BucketServices, key, tx.Bucket(file.BucketServices).Get(key))
		if !bytes.Contains(payload, []byte(`"later":1`)) || !bytes.Contains(payload, []byte(`"threshold"`)) {
			t.Errorf("%s is stored", payload)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
}
