package quorum

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"nactor/persistence"
	"nactor/persistence/machine"
	"nactor/persistence/storetest"
	"nactor/test/harness/proctest"
)

// Home directories of released members can be opened. test/harness/proctest/released/README.md describes
// them.
func TestReleasedMembers(t *testing.T) {
	for fixture, want := range map[string]int{
		"old-cluster": 34, "old-cluster-1x": 34, "old-cluster-closed": 34, "new-cluster": 34,
		"04ea347-cluster": 11, "2dae55d-cluster": 11, "aeae40a-cluster": 11, "386d214-cluster": 11,
		"a713ab3-cluster": 13,
		"7681234-cluster": 13,
		"b5bace6-cluster": 13,
		"7a808ec-cluster": 13,
		"a572972-cluster": 15,
	} {
		t.Run(fixture, func(t *testing.T) {
			dirs, err := filepath.Glob(filepath.Join(proctest.Unpack(t, fixture), "*", "data"))
			if err != nil || len(dirs) != 3 {
				t.Fatal(dirs, err)
			}
			for _, dir := range dirs {
				l, err := net.Listen("tcp", "127.0.0.1:0")
				if err != nil {
					t.Fatal(err)
				}
				r, err := Open(Options{Dir: dir, Stream: listenOnly{l}})
				if err != nil {
					t.Fatal(err)
				}
				if members, services := len(r.Peers()), len(storetest.ServicesOf(t, r)); members != 3 || services != want {
					t.Errorf("it knows %d members and %d services, want 3 and %d", members, services, want)
				}
				if err := r.Close(); err != nil {
					t.Error(err)
				}
			}
		})
	}
}

// listenOnly is a stream that cannot dial.
type listenOnly struct{ net.Listener }

func (listenOnly) Dial(raft.ServerAddress, time.Duration) (net.Conn, error) {
	return nil, errors.New("dialing is disabled")
}

// A snapshot of a later release is neither moved aside nor replaced.
func TestNewerSnapshot(t *testing.T) {
	dir := filepath.Join(proctest.Unpack(t, "new-cluster"), "37848", "data")
	snapshots, err := raft.NewFileSnapshotStore(filepath.Join(dir, machine.SnapshotDir), 1, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	_, transport := raft.NewInmemTransport("")
	sink, err := snapshots.Create(1, 5, 1, raft.Configuration{}, 1, transport)
	if err != nil {
		t.Fatal(err)
	}
	header := append([]byte("nactor-snapshot\n"), 2)
	if _, err := sink.Write(append(header, "12345678 of another make"...)); err != nil {
		t.Fatal(err)
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}
	before := hashTree(t, dir)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if r, err := Open(Options{Dir: dir, Stream: listenOnly{l}}); !errors.Is(err, persistence.ErrNewer) {
		t.Error(r, err)
	}
	if after := hashTree(t, dir); after != before {
		t.Errorf("files were changed:\n%s\n%s", before, after)
	}
}

// hashTree returns the SHA-256 of each file below a directory.
func hashTree(t *testing.T, dir string) string {
	t.Helper()
	var out strings.Builder
	if err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		fmt.Fprintf(&out, "%x %s\n", sha256.Sum256(b), path)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return out.String()
}
