package records

import (
	"encoding/json"
	"testing"

	"nactor/internal/naming"
)

func TestRewriteByEarlierReleaseSetsAllFields(t *testing.T) {
	const mark = `,"inherits":{"weight":false,"enabled":true,"checksum":777349173}}`
	const written = `{"weight":3,"enabled":true`
	got, err := encode(naming.Record{Kind: naming.RecordOverride, Override: &naming.Override{Weight: 3, Enabled: true, InheritsEnabled: true}})
	if err != nil || string(got) != written+mark {
		t.Fatalf("stored %s (%v), want %s", got, err, written+mark)
	}
	for _, fields := range []string{written, `{"weight":3,"enabled":false`, `{"weight":4,"enabled":true`, written + `,"metadata":{"a":"1"}`} {
		var r overrideRecord
		if err := json.Unmarshal([]byte(fields+mark), &r); err != nil {
			t.Fatal(err)
		}
		if o := r.override(); o.InheritsWeight || o.InheritsEnabled != (fields == written) {
			t.Errorf("%s is read as %+v", fields+mark, o)
		}
	}
}
