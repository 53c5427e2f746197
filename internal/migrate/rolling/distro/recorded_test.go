package distro

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"nactor/internal/naming"
	"nactor/internal/nodestate"
)

// recorded is a request between Nacos 1.4.2 nodes and its response.
type recorded struct{ Name, Body, Answer, RequestHex, AnswerHex string }

func recording(t testing.TB) map[string]recorded {
	b, err := os.ReadFile("testdata/nacos-1.4.2.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]recorded{}
	for line := range bytes.Lines(b) {
		var r recorded
		if err := json.Unmarshal(line, &r); err != nil {
			t.Fatal(err)
		}
		all[r.Name] = r
	}
	return all
}

func keyOf(name string) naming.Key {
	return naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: name}
}

func TestRecordedLists(t *testing.T) {
	r := recording(t)
	d, err := ParseDatums([]byte(r["lists"].Body))
	if err != nil {
		t.Fatal(err)
	}
	in := d[keyOf("svc-05")][0].ToNaming()
	zone, _ := in.Metadata.Get("zone")
	if len(d[keyOf("svc-05")]) != 3 || in.IP != "10.1.5.0" || in.Port != 8080 || !in.Healthy || !in.Enabled || !in.Ephemeral || in.Weight != 1 || zone != "a" {
		t.Errorf("read %+v", d)
	}
	d, err = ParseDatums([]byte(r["lists that became empty"].Body))
	if err != nil || len(d) != 3 || len(d[keyOf("svc-00")]) != 0 {
		t.Errorf("read %v, %v", d, err)
	}
	keys, err := ParseKeys([]byte(r["one list"].Body))
	if err != nil || !slices.Equal(keys, []naming.Key{keyOf("svc-29")}) {
		t.Errorf("read %v, %v", keys, err)
	}
}

// Datums are encoded exactly as Java encodes them.
func TestWriteLists(t *testing.T) {
	resp := recording(t)["one list"].Answer
	d, err := ParseDatums([]byte(resp))
	if err != nil {
		t.Fatal(err)
	}
	got, err := json.Marshal(d)
	if err != nil {
		t.Fatal(err)
	}
	// Java derives these fields and ignores them on input.
	for _, derived := range []string{`,"instanceHeartBeatInterval":5000`, `,"instanceHeartBeatTimeOut":15000`, `,"ipDeleteTimeout":30000`} {
		resp = strings.ReplaceAll(resp, derived, "")
	}
	resp = strings.ReplaceAll(resp, `"weight":1.0`, `"weight":1`)
	if string(got) != resp {
		t.Errorf("got\n%s\nwant\n%s", got, resp)
	}
}

func TestRecordedChecksums(t *testing.T) {
	r := recording(t)
	sums, err := ParseChecksums([]byte(r["checksums"].Body))
	if err != nil || len(sums) != 9 {
		t.Fatalf("read %v, %v", sums, err)
	}
	// The instances that were registered at the time of the recording.
	for n, hosts := range map[int][]int{1: {2}, 16: {0, 1}, 22: {0}, 25: {1, 0}, 28: {0, 1}, 31: {0}, 34: {0}, 43: {1}, 46: {1}} {
		var list []Instance
		for _, host := range hosts {
			list = append(list, Instance{IP: fmt.Sprintf("10.1.%d.%d", n, host), Port: 8080, Weight: 1, Healthy: true, Enabled: true,
				Cluster: "DEFAULT", Metadata: map[string]string{"zone": "a"}})
		}
		k := keyOf(fmt.Sprintf("svc-%02d", n))
		if got := Checksum(list); got != sums[k] {
			t.Errorf("%s: the checksum is %s, Java's is %s", k, got, sums[k])
		}
	}
}

func TestRecordedStatus(t *testing.T) {
	from, sums, err := ParseStatus([]byte(recording(t)["status"].Body))
	if err != nil || from != "127.0.0.1:28858" || sums[keyOf("svc-28")] != "46c94b17e3d4cc150f08ba42323037cd" {
		t.Errorf("read %v from %q, %v", sums, from, err)
	}
}

func TestRecordedReport(t *testing.T) {
	var m Member
	err := json.Unmarshal([]byte(recording(t)["report"].Body), &m)
	if err != nil || m.Address != "127.0.0.1:28858" || m.State != nodestate.Up || m.ExtendInfo.Version != "1.4.2" || m.RaftAddress() != "127.0.0.1:27858" ||
		m.ExtendInfo.Raft.Groups[PersistentGroup].Leader != "127.0.0.1:27848" {
		t.Errorf("read %+v, %v", m, err)
	}
}

func TestRecordedRaft(t *testing.T) {
	r := recording(t)
	frame := func(s string) []byte {
		b, err := hex.DecodeString(s)
		if err != nil {
			t.Fatal(err)
		}
		return b[5:] // skip the gRPC frame header
	}
	peers := r["raft: peers"]
	if got := encodeStrings([]string{PersistentGroup, "127.0.0.1:27848"}); !bytes.Equal(got, frame(peers.RequestHex)) {
		t.Errorf("request is %x, Java's is %x", got, frame(peers.RequestHex))
	}
	resp, err := parseResponse(frame(peers.AnswerHex))
	if err != nil || len(resp) != 1 || string(resp[0].bytes) != "127.0.0.1:27848" {
		t.Errorf("read %v, %v", resp, err)
	}
	if _, err := parseResponse(frame(r["raft: busy"].AnswerHex)); err == nil || !strings.Contains(err.Error(), "Doing another configuration change.") {
		t.Errorf("an error response parsed as %v", err)
	}
}
