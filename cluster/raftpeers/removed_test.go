package raftpeers

import (
	"errors"
	"testing"

	"nactor/cluster"
	"nactor/cluster/members"
	"nactor/persistence"
)

// A node that has learned of its removal never starts again, but a new node in its home does.
func TestRemovalSurvivesRestart(t *testing.T) {
	rp := &Manager{cfg: Config{DataDir: t.TempDir()}, dir: &members.Directory{ID: "removed"}}
	if err := rp.persistRemoved(); err != nil {
		t.Fatal(err)
	}
	for id, want := range map[string]error{"removed": persistence.ErrRemoved, "new": nil} {
		if err := CheckNotRemoved(rp.cfg.DataDir, id); !errors.Is(err, want) {
			t.Errorf("the %s node starts with error %v, want %v", id, err, want)
		}
	}
}

// The store opens before gossip does. The old leader must not refill a replaced node meanwhile, and
// a copy of a node must not be elected.
func TestGateBeforeGossip(t *testing.T) {
	g := Gate{Cluster: &cluster.Cluster{}, Replace: &Replacement{}}
	g.Replace.abandoned.Store(&[]string{"old"})
	for id, want := range map[string]bool{"old": false, "new": true} {
		if err := g.CheckPeer(id); (err == nil) != want {
			t.Errorf("a member of the %s cluster gets error %v; want it accepted: %t", id, err, want)
		}
	}
	if g.MayCampaign() {
		t.Error("the node may ask for votes before it knows whether it is a copy")
	}
}
