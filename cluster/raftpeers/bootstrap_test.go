package raftpeers

import (
	"os"
	"reflect"
	"strings"
	"testing"

	"nactor/cluster/members"
	"nactor/persistence/voters"
)

// A promise binds the node after a crash, but not a new node in the same home.
func TestPromisesSurviveRestart(t *testing.T) {
	dir := t.TempDir()
	start := func(id string) (*Manager, error) {
		rp := &Manager{cfg: Config{DataDir: dir}, dir: &members.Directory{ID: id}}
		return rp, rp.loadPromises()
	}
	a, b := voters.Voter{ID: "a", Addr: "a:1"}, voters.Voter{ID: "b", Addr: "b:1"}
	want := [][]voters.Voter{{a}, {a, b}}
	for _, set := range want {
		rp, err := start("a")
		if err == nil {
			err = rp.promise(set)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if rp, err := start("a"); err != nil || !reflect.DeepEqual(rp.promised, want) {
		t.Errorf("after a restart: %v, %v", rp.promised, err)
	}
	rp, err := start("c")
	if err != nil || len(rp.promised) > 0 {
		t.Errorf("with a new id: %v, %v", rp.promised, err)
	}
	if err := os.WriteFile(rp.promisesPath(), []byte("[["), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := start("a"); err == nil || !strings.Contains(err.Error(), promisesFile) {
		t.Errorf("with a damaged file: %v", err)
	}
}
