package machine

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"
	"pgregory.net/rapid"

	"nactor/internal/naming"
	"nactor/persistence/entries"
	"nactor/persistence/file"
	"nactor/persistence/records"
	"nactor/persistence/storetest"
	"nactor/test/harness/randtest"
)

// newMachine creates a state machine without raft and without fsync.
func newMachine(t testing.TB, dir string) *Machine {
	t.Helper()
	id := file.NewIdentity()
	if err := file.CreateFile(dir, file.DatabaseFile, id, file.Buckets); err != nil {
		t.Fatal(err)
	}
	m, err := Open(Options{
		Dir: dir, ID: id, NoSync: true,
		Fatal: func(err error) { t.Errorf("fatal: %v", err) }, Changed: func(Applied) {}, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.Close() })
	return m
}

// state returns the whole content of the database.
func (m *Machine) state(t testing.TB) map[string]string {
	t.Helper()
	out := map[string]string{}
	if err := m.View(func(tx *bbolt.Tx) error {
		for _, bucket := range file.Buckets {
			if err := tx.Bucket(bucket).ForEach(func(k, v []byte) error {
				out[string(bucket)+"/"+string(k)] = string(v)
				return nil
			}); err != nil {
				return err
			}
		}
		ledger, err := file.OpenLedger(tx)
		out["books"] = fmt.Sprint(ledger.Count, ledger.Sum)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return out
}

// sink is a snapshot in memory.
type sink struct{ bytes.Buffer }

func (*sink) ID() string    { return "sink" }
func (*sink) Cancel() error { return nil }
func (*sink) Close() error  { return nil }

func (m *Machine) persist(t testing.TB) []byte {
	t.Helper()
	s, err := m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer s.Release()
	out := &sink{}
	if err := s.Persist(out); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func encodeCommand(o entries.Origin, batches ...file.Batch) []byte {
	var encoded [][]byte
	for _, b := range batches {
		encoded = append(encoded, entries.AppendBatch(nil, b))
	}
	return entries.Append(nil, o, encoded)
}

// Machines reach the same state for any sequence of commands, even if entries are duplicated,
// replayed or batched differently, or a snapshot is restored along the way.
func TestMachineIsDeterministic(t *testing.T) {
	kinds := []func(naming.Key, int) naming.Record{storetest.Service, storetest.Instance, storetest.Override}
	randtest.Check(t, func(rt *rapid.T) {
		one, two, three := newMachine(t, t.TempDir()), newMachine(t, t.TempDir()), newMachine(t, t.TempDir())
		var log []*raft.Log
		numbers := map[string]uint64{}
		resent := map[uint64]bool{} // by index
		for i := range rapid.IntRange(1, 12).Draw(rt, "entries") {
			e := &raft.Log{Index: uint64(i + 1), Term: 1}
			switch rapid.IntRange(0, 5).Draw(rt, "type") {
			case 0:
				e.Type, e.Data = raft.LogConfiguration, raft.EncodeConfiguration(raft.Configuration{})
			case 1:
				e.Data = rapid.SliceOf(rapid.Byte()).Draw(rt, "garbage")
				if len(e.Data) > 0 {
					e.Data[0] %= entries.Version + 1
				}
			case 2:
				if len(log) > 0 { // sent twice
					*e = *log[rapid.IntRange(0, len(log)-1).Draw(rt, "again")]
					e.Index = uint64(i + 1)
					resent[e.Index] = e.Type == raft.LogCommand
					break
				}
				fallthrough
			default:
				var batches []file.Batch
				for range rapid.IntRange(1, 3).Draw(rt, "batches") {
					r := rapid.SampledFrom(kinds).Draw(rt, "kind")(storetest.Key, rapid.IntRange(0, 3).Draw(rt, "i"))
					r.Delete = rapid.Bool().Draw(rt, "delete")
					changes, err := records.Plan([]naming.Record{r})
					if err != nil {
						rt.Fatal(err)
					}
					b := file.Batch{Changes: changes}
					if rapid.Bool().Draw(rt, "expects") {
						b.Expects = []file.Expect{{Bucket: changes[0].Bucket, Key: changes[0].Key, Sum: rapid.SampledFrom([]uint64{0, 1}).Draw(rt, "sum")}}
					}
					batches = append(batches, b)
				}
				node := rapid.SampledFrom([]string{"a", "b"}).Draw(rt, "node")
				numbers[node]++
				e.Data = encodeCommand(entries.Origin{Node: node, Start: 1, Number: numbers[node]}, batches...)
			}
			log = append(log, e)
		}
		for _, e := range log {
			if resent[e.Index] { // the reference gets each command once
				e = &raft.Log{Index: e.Index, Term: e.Term, Type: raft.LogNoop}
			}
			one.Apply(e)
		}
		for rest := log; len(rest) > 0; {
			n := rapid.IntRange(1, len(rest)).Draw(rt, "together")
			two.ApplyBatch(rest[:n])
			if rapid.Bool().Draw(rt, "replay") {
				two.ApplyBatch(log[:len(log)-len(rest)+n])
			}
			rest = rest[n:]
		}
		snapshotAt := rapid.IntRange(0, len(log)).Draw(rt, "half")
		other := newMachine(t, t.TempDir())
		if snapshotAt > 0 {
			other.ApplyBatch(log[:snapshotAt])
		}
		if err := three.Restore(io.NopCloser(bytes.NewReader(other.persist(t)))); err != nil {
			rt.Fatal(err)
		}
		three.ApplyBatch(log)
		want := one.state(t)
		if got := two.state(t); !reflect.DeepEqual(got, want) {
			rt.Errorf("with duplicates, and batched differently: %v, want %v", got, want)
		}
		if got := three.state(t); !reflect.DeepEqual(got, want) {
			rt.Errorf("after a snapshot: %v, want %v", got, want)
		}
		if !bytes.Equal(one.persist(t), three.persist(t)) {
			rt.Error("snapshots differ")
		}
		for _, m := range []*Machine{one, two, three, other} {
			if err := m.Close(); err != nil {
				rt.Error(err)
			}
			if _, err := file.Verify(m.path); err != nil {
				rt.Error(err)
			}
		}
	})
}

// A corrupt snapshot is rejected, and the database stays unchanged.
func TestDamagedSnapshotIsRejected(t *testing.T) {
	from, to := newMachine(t, t.TempDir()), newMachine(t, t.TempDir())
	changes, err := records.Plan(storetest.Batch(0, 20))
	if err != nil {
		t.Fatal(err)
	}
	from.Apply(&raft.Log{Index: 1, Term: 1, Data: encodeCommand(entries.Origin{Node: "a", Start: 1, Number: 1}, file.Batch{Changes: changes})})
	to.Apply(&raft.Log{Index: 1, Term: 1, Data: encodeCommand(entries.Origin{Node: "b", Start: 1, Number: 1}, file.Batch{Changes: changes[:3]})})
	intact, before := from.persist(t), to.state(t)
	wantRejected := func(what string, b []byte, want error) {
		t.Helper()
		if err := to.Restore(io.NopCloser(bytes.NewReader(b))); !errors.Is(err, want) {
			t.Errorf("%s: %v", what, err)
		}
		if !reflect.DeepEqual(to.state(t), before) {
			t.Fatalf("%s: the database was changed", what)
		}
	}
	for n := 0; n < len(intact); n += 1 + len(intact)/60 {
		wantRejected(fmt.Sprint("truncated at ", n), intact[:n], file.ErrCorrupt)
		b := bytes.Clone(intact)
		if b[n] ^= 4; n != len(snapshotMagic) {
			wantRejected(fmt.Sprint("bit flipped in byte ", n), b, file.ErrCorrupt)
		}
	}
	wantRejected("more", append(bytes.Clone(intact), 0), file.ErrCorrupt)
	newer := bytes.Clone(intact)
	newer[len(snapshotMagic)] = snapshotVersion + 1
	wantRejected("newer", newer, file.ErrNewer)
	if err := to.Restore(io.NopCloser(bytes.NewReader(intact))); err != nil || !reflect.DeepEqual(to.state(t), from.state(t)) {
		t.Errorf("intact snapshot: %v", err)
	}
}

// Reads succeed while a restore replaces the database, and a snapshot in progress does not block
// the restore.
func TestReadDuringRestore(t *testing.T) {
	t.Run("this platform", testReadDuringRestore)
	defer func(before bool) { shortReads = before }(shortReads)
	shortReads = true
	t.Run("as on Windows", testReadDuringRestore)
}

func testReadDuringRestore(t *testing.T) {
	m := newMachine(t, t.TempDir())
	changes, err := records.Plan(storetest.Batch(0, 50))
	if err != nil {
		t.Fatal(err)
	}
	m.Apply(&raft.Log{Index: 1, Term: 1, Data: encodeCommand(entries.Origin{Node: "a", Start: 1, Number: 1}, file.Batch{Changes: changes})})
	stream := m.persist(t)
	pending, err := m.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	for range 20 {
		done := make(chan error, 1)
		go func() {
			_, ok, err := records.ReadSaved(m.View, storetest.Key)
			if !ok && err == nil {
				err = errors.New("the service is missing")
			}
			done <- err
		}()
		if err := m.Restore(io.NopCloser(bytes.NewReader(stream))); err != nil {
			t.Fatal(err)
		}
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	out := &sink{}
	if err := pending.Persist(out); err != nil || !bytes.Equal(out.Bytes(), stream) {
		t.Errorf("the snapshot taken before the restores: %v", err)
	}
	pending.Release()
}

func FuzzRaftCommand(f *testing.F) {
	changes, err := records.Plan([]naming.Record{storetest.Instance(storetest.Key, 1), storetest.Service(storetest.Key, 2), storetest.Override(storetest.Key, 3)})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(encodeCommand(entries.Origin{Node: "node", Start: 1, Number: 1}, file.Batch{Changes: changes}))
	f.Add(encodeCommand(entries.Origin{Node: "node", Start: 2, Number: 7}, file.Batch{Changes: changes[:1], Expects: []file.Expect{{Bucket: file.BucketSettings, Key: file.KeySwitches, Sum: 0}}}, file.Batch{Changes: []file.Change{{Bucket: file.BucketSettings, Key: []byte("document/d"), Payload: []byte("{}")}}}))
	f.Add([]byte{entries.Version, 1, 'n', 1, 1, 0xff, 0xff, 0xff, 0xff, 0x0f})
	dir := f.TempDir()
	f.Fuzz(func(t *testing.T, data []byte) {
		c, err := entries.Decode(data)
		if err != nil || c.Validate() != nil { // the leader rejects it
			return
		}
		again, err := entries.Decode(encodeCommand(c.Origin, c.Batches...))
		if err != nil || !reflect.DeepEqual(again.Origin, c.Origin) || len(again.Batches) != len(c.Batches) {
			t.Fatalf("%+v %v, was %+v", again, err, c)
		}
		sub := filepath.Join(dir, fmt.Sprintf("%x", file.Hash(nil, nil, data)))
		if err := file.MakeDir(sub); err != nil {
			t.Fatal(err)
		}
		m := newMachine(t, sub)
		if results := m.ApplyBatch([]*raft.Log{{Index: 5, Term: 2, Data: data}}); results[0] != nil {
			t.Fatal(results[0])
		}
		want := m.state(t)
		if err := m.Restore(io.NopCloser(bytes.NewReader(m.persist(t)))); err != nil {
			t.Fatal(err)
		}
		if got := m.state(t); !reflect.DeepEqual(got, want) {
			t.Errorf("%v, want %v", got, want)
		}
	})
}
