package entries

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"testing"

	"nactor/internal/naming"
	"nactor/persistence/file"
	"nactor/persistence/records"
	"nactor/persistence/storetest"
)

func encode(o Origin, batches ...file.Batch) []byte {
	var encoded [][]byte
	for _, b := range batches {
		encoded = append(encoded, AppendBatch(nil, b))
	}
	return Append(nil, o, encoded)
}

func TestCommandRoundTrip(t *testing.T) {
	changes, err := records.Plan([]naming.Record{storetest.Instance(storetest.Key, 1), storetest.Service(storetest.Key, 2), {Kind: naming.RecordOverride, Key: storetest.Key, Addr: storetest.Override(storetest.Key, 3).Addr, Delete: true}})
	if err != nil {
		t.Fatal(err)
	}
	want := Command{Origin: Origin{Node: "node", Start: 3, Number: 9}, Batches: []file.Batch{
		{Changes: changes, Expects: []file.Expect{{Bucket: file.BucketSettings, Key: file.KeySwitches, Sum: 77}, {Bucket: file.BucketNamespaces, Key: []byte("n"), Sum: 0}}},
		{Changes: []file.Change{{Bucket: file.BucketSettings, Key: []byte("document/d"), Payload: []byte("x")}}, Expects: []file.Expect{}},
	}}
	b := encode(want.Origin, want.Batches...)
	got, err := Decode(b)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v %v, want %+v", got, err, want)
	}
	for i := range b {
		if _, err := Decode(b[:i]); err == nil {
			t.Errorf("a command truncated to %d of %d bytes was accepted", i, len(b))
		}
	}
	if _, err := Decode(append(b, 0)); err == nil {
		t.Error("a trailing byte was accepted")
	}
	var newer NewerError
	if _, err := Decode([]byte{Version + 1}); !errors.As(err, &newer) || !errors.Is(err, file.ErrNewer) {
		t.Error(err)
	}
	for what, c := range map[string]file.Batch{
		"reserved raft key":   {Changes: []file.Change{{Bucket: file.BucketSettings, Key: file.KeyApplied, Payload: []byte("x")}}},
		"unknown bucket":      {Changes: []file.Change{{Bucket: file.BucketMeta, Key: []byte("schema"), Payload: []byte("x")}}},
		"no key":              {Changes: []file.Change{{Bucket: file.BucketSettings, Key: nil, Payload: []byte("x")}}},
		"invalid service key": {Changes: []file.Change{{Bucket: file.BucketServices, Key: []byte("x"), Payload: []byte("x")}}},
		"no address":          {Changes: []file.Change{{Bucket: file.BucketInstances, Key: []byte("a@@b@@c"), Payload: []byte("x")}}},
		"a very long key":     {Changes: []file.Change{{Bucket: file.BucketSettings, Key: bytes.Repeat([]byte("x"), 40000), Payload: []byte("x")}}},
	} {
		if _, err := Decode(encode(Origin{Node: "n", Start: 1, Number: 1}, c)); err == nil {
			t.Errorf("%s was accepted", what)
		}
	}
}

// Format 1 is frozen: members of other releases must be able to decode it.
func TestCommandGolden(t *testing.T) {
	got := fmt.Sprintf("%x", encode(Origin{Node: "n1", Start: 2, Number: 300}, file.Batch{
		Changes: []file.Change{{Bucket: file.BucketServices, Key: []byte("a@@b@@c"), Payload: []byte("{}")}, {Bucket: file.BucketNamespaces, Key: []byte("x")}},
		Expects: []file.Expect{{Bucket: file.BucketSettings, Key: file.KeySwitches, Sum: 1}},
	}))
	const want = "01" + "026e31" + "02" + "ac02" + "01" +
		"01" + "04" + "08" + "7377697463686573" + "0000000000000001" +
		"02" + "01" + "07" + "61404062404063" + "02" + "7b7d" + "85" + "01" + "78"
	if got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
