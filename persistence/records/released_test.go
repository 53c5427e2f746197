package records

import (
	"bytes"
	"encoding/json"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"go.etcd.io/bbolt"

	"nactor/persistence/file"
	"nactor/test/harness/proctest"
)

// Every record that a released version has stored survives decoding and encoding by this release.
// test/harness/proctest/released/README.md describes the fixtures.
func TestReleasedRecords(t *testing.T) {
	// The settings bucket also holds configs, documents, accounts and revisions.
	counts := func(services, instances, overrides, settings int) map[string]int {
		return map[string]int{"services": services, "instances": instances, "overlays": overrides, "namespaces": 3, "settings": settings}
	}
	for fixture, want := range map[string]map[string]int{
		"old-standalone":        counts(28, 99, 36, 1),
		"old-standalone-killed": counts(28, 99, 36, 1),
		"old-cluster":           counts(28, 99, 36, 7),
		"old-cluster-1x":        counts(28, 99, 36, 7),
		"old-cluster-closed":    counts(28, 99, 36, 7),
		"new-standalone":        counts(28, 99, 36, 103),
		"new-cluster":           counts(28, 99, 36, 109),
		"04ea347-standalone":    counts(9, 33, 18, 43),
		"04ea347-cluster":       counts(9, 33, 18, 47),
		"2dae55d-standalone":    counts(9, 33, 18, 53),
		"2dae55d-cluster":       counts(9, 33, 18, 65),
		"aeae40a-standalone":    counts(9, 33, 18, 63),
		"aeae40a-cluster":       counts(9, 33, 18, 75),
		"386d214-standalone":    counts(9, 33, 18, 72),
		"386d214-cluster":       counts(9, 33, 18, 87),
		"a713ab3-standalone":    counts(11, 35, 18, 83),
		"a713ab3-cluster":       counts(11, 35, 18, 100),
		"7681234-standalone":    counts(11, 35, 18, 84),
		"b5bace6-standalone":    counts(11, 35, 18, 84),
		"7681234-cluster":       counts(11, 35, 18, 101),
		"b5bace6-cluster":       counts(11, 35, 18, 101),
		"7a808ec-standalone":    counts(11, 35, 18, 84),
		"7a808ec-cluster":       counts(11, 35, 18, 101),
		"a572972-standalone":    counts(11, 36, 20, 84),
		"a572972-cluster":       counts(11, 36, 20, 103),
	} {
		t.Run(fixture, func(t *testing.T) {
			dirs, err := filepath.Glob(filepath.Join(proctest.Unpack(t, fixture), "*", "data"))
			if err != nil || len(dirs) == 0 {
				t.Fatal(dirs, err)
			}
			for _, dir := range dirs {
				checkRoundTrip(t, open(t, dir), want)
			}
		})
	}
}

// checkRoundTrip checks every record of a store, and the number of records in each bucket.
func checkRoundTrip(t *testing.T, log Log, want map[string]int) {
	t.Helper()
	counts := map[string]int{}
	if err := log.View(func(tx *bbolt.Tx) error {
		for _, bucket := range file.Buckets {
			if err := tx.Bucket(bucket).ForEach(func(k, v []byte) error {
				counts[string(bucket)]++
				payload, err := file.Unseal(bucket, k, v)
				if err != nil {
					return err
				}
				again, err := reencode(bucket, k, payload)
				if err != nil {
					return err
				}
				want, content, _ := bytes.Cut(payload, []byte("\n"))
				got, gotContent, _ := bytes.Cut(again, []byte("\n"))
				if !bytes.Equal(payload, again) && !(proctest.Covers(got, want) && bytes.Equal(content, gotContent)) {
					t.Errorf("%s/%q changed in a round trip:\n%s\n%s", bucket, k, payload, again)
				}
				return nil
			}); err != nil {
				return err
			}
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if !maps.Equal(counts, want) {
		t.Errorf("it has %v, want %v", counts, want)
	}
}

// reencode decodes a record as the server does, and encodes it again.
func reencode(bucket, key, payload []byte) ([]byte, error) {
	r, ok, err := RecordOf(file.Change{Bucket: bucket, Key: key, Payload: payload})
	if err != nil {
		return nil, err
	}
	if r.Revision != nil {
		return revisionChange(r.Revision).Payload, nil
	}
	if ok {
		return encode(r)
	}
	head, content, hasContent := bytes.Cut(payload, []byte("\n"))
	shape := shapeOf(bucket, key)
	if shape == nil { // one of raft's records
		return payload, nil
	}
	if err := json.Unmarshal(head, shape); err != nil {
		return nil, err
	}
	again, err := marshal(reflect.ValueOf(shape).Elem().Interface())
	if hasContent {
		again = slices.Concat(again, []byte("\n"), content)
	}
	return again, err
}
