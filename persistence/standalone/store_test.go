package standalone

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/persistence"
	"nactor/persistence/file"
	"nactor/persistence/storetest"
	"nactor/test/harness/proctest"
)

func TestRoundTrip(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a", "data")
	b := open(t, dir)
	service, in, over := storetest.Service(storetest.Key, 1), storetest.Instance(storetest.Key, 3), storetest.Override(storetest.Key, 3)
	other := naming.Key{Namespace: "dev", Group: "g", Name: "ü@x"}
	storetest.MustCommit(t, b, service, in, over, storetest.Override(other, 7))
	id := b.NodeID()
	closeStore(t, b)

	b = open(t, dir)
	if b.NodeID() != id || id == "" {
		t.Errorf("id %q, was %q", b.NodeID(), id)
	}
	want := map[naming.Key]naming.Saved{
		storetest.Key: {Key: storetest.Key, Meta: service.Service, Instances: []*naming.Instance{in.Instance}, Overrides: map[naming.Addr]*naming.Override{over.Addr: over.Override}},
		other:         {Key: other, Overrides: map[naming.Addr]*naming.Override{storetest.Override(other, 7).Addr: storetest.Override(other, 7).Override}},
	}
	if got := storetest.ServicesOf(t, b); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
	var batch []naming.Record
	for _, r := range []naming.Record{service, in, over, storetest.Override(other, 7), storetest.Instance(other, 99)} {
		batch = append(batch, naming.Record{Kind: r.Kind, Key: r.Key, Addr: r.Addr, Delete: true})
	}
	storetest.MustCommit(t, b, batch...)
	closeStore(t, b)
	if got := storetest.ServicesOf(t, open(t, dir)); len(got) != 0 {
		t.Errorf("after deleting all: %+v", got)
	}
}

func TestServicesIteratesInOrderAndStopsEarly(t *testing.T) {
	b := open(t, t.TempDir())
	for _, name := range []string{"b", "a", "c"} {
		storetest.MustCommit(t, b, storetest.Service(naming.Key{Namespace: "n", Group: "g", Name: name}, 1))
	}
	var names []string
	for s, err := range b.Services() {
		if err != nil {
			t.Fatal(err)
		}
		// The store accepts writes during the iteration.
		storetest.MustCommit(t, b, storetest.Instance(s.Key, 1))
		if names = append(names, s.Key.Name); s.Key.Name == "b" {
			break
		}
	}
	if strings.Join(names, "") != "ab" {
		t.Error(names)
	}
}

func TestFilesAreForTheirOwnerOnly(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	if err := os.Mkdir(dir, 0o755); err != nil { // as earlier versions did
		t.Fatal(err)
	}
	b := open(t, dir)
	for name, want := range map[string]os.FileMode{"": 0o700, file.DatabaseFile: 0o600, file.IdentityFile: 0o600} {
		info, err := os.Stat(filepath.Join(dir, name))
		if err != nil || !proctest.HasMode(info, want) {
			t.Errorf("%q: %v %v, want %v", name, info.Mode(), err, want)
		}
	}
	files, err := os.ReadDir(dir)
	if err != nil || len(files) != 2 {
		t.Errorf("%v %v, want two files", files, err)
	}
	text, err := os.ReadFile(filepath.Join(dir, file.IdentityFile))
	if err != nil {
		t.Fatal(err)
	}
	var id map[string]any
	if err := json.Unmarshal(text, &id); err != nil || id["storeId"] != b.NodeID() || id["schema"] != 1.0 || id["created"] == nil || len(id) != 3 {
		t.Errorf("%s: %v", text, err)
	}
}

func TestClosedStoreRejectsWrites(t *testing.T) {
	b := open(t, t.TempDir())
	closeStore(t, b)
	if err := storetest.Commit(b, storetest.Instance(storetest.Key, 1)); errdefs.KindOf(err) != errdefs.KindUnavailable {
		t.Errorf("%v", err)
	}
	if err := b.Close(); err != nil {
		t.Errorf("second close: %v", err)
	}
}

func TestLostDatabase(t *testing.T) {
	for name, damage := range map[string]func(string) error{
		"removed": os.Remove,
		"emptied": func(p string) error { return os.Truncate(p, 0) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			closeStore(t, open(t, dir))
			if err := damage(filepath.Join(dir, file.DatabaseFile)); err != nil {
				t.Fatal(err)
			}
			if text := mustFailToOpen(t, dir, persistence.ErrLost); !strings.Contains(text, "move "+dir+" away") {
				t.Error(text)
			}
		})
	}
}

func TestForeignDatabase(t *testing.T) {
	mine, other := t.TempDir(), t.TempDir()
	closeStore(t, open(t, mine))
	closeStore(t, open(t, other))
	if err := os.Rename(filepath.Join(other, file.DatabaseFile), filepath.Join(mine, file.DatabaseFile)); err != nil {
		t.Fatal(err)
	}
	mustFailToOpen(t, mine, persistence.ErrCorrupt)
}

func TestIdentity(t *testing.T) {
	t.Run("missing: written again", func(t *testing.T) {
		dir := t.TempDir()
		b := open(t, dir)
		closeStore(t, b)
		before := contents(t, dir)
		if err := os.Remove(filepath.Join(dir, file.IdentityFile)); err != nil {
			t.Fatal(err)
		}
		closeStore(t, open(t, dir))
		if after := contents(t, dir); after != before {
			t.Errorf("%s, was %s", after, before)
		}
	})
	for name, c := range map[string]struct {
		text string
		want error
	}{
		"garbage": {"{", persistence.ErrCorrupt},
		"empty":   {"", persistence.ErrCorrupt},
		"newer":   {`{"storeId":"x","schema":7}`, persistence.ErrNewer},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			closeStore(t, open(t, dir))
			if err := os.WriteFile(filepath.Join(dir, file.IdentityFile), []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
			mustFailToOpen(t, dir, c.want)
		})
	}
}

// A crash while the store is being created does not break the next start.
func TestInterruptedCreation(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, file.DatabaseFile+".new"), []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	b := open(t, dir)
	storetest.MustCommit(t, b, storetest.Instance(storetest.Key, 1))
}

func TestOpenFailsIfDirCannotBeCreated(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := Open(Options{Dir: filepath.Join(file, "data")})
	if err == nil || errors.Is(err, persistence.ErrLost) {
		t.Error(err)
	}
}

func TestSaved(t *testing.T) {
	b := open(t, t.TempDir())
	similar := storetest.Key
	similar.Name += "!"
	storetest.MustCommit(t, b, storetest.Instance(storetest.Key, 1), storetest.Instance(storetest.Key, 2), storetest.Override(storetest.Key, 3), storetest.Instance(similar, 4), storetest.Service(similar, 1))
	want := storetest.ServicesOf(t, b)
	for _, k := range []naming.Key{storetest.Key, similar} {
		if got, ok := b.Saved(k); !ok || !reflect.DeepEqual(got, want[k]) {
			t.Errorf("%+v, want %+v", got, want[k])
		}
	}
	if got, ok := b.Saved(naming.Key{Namespace: "a", Group: "b", Name: "c"}); ok {
		t.Errorf("%+v", got)
	}
	closeStore(t, b)
	if _, ok := b.Saved(storetest.Key); ok {
		t.Error("a read from a closed store succeeded")
	}
}

func TestUnknownFieldsSurvive(t *testing.T) { storetest.CheckKeepsUnknown(t, open(t, t.TempDir())) }
