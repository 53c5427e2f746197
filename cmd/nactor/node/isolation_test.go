package node

import (
	"testing"
	"time"

	"nactor/cluster"
)

func TestIsolation(t *testing.T) {
	var i isolation
	now, peer := time.Now(), []*cluster.Member{{}}
	for _, step := range []struct {
		name               string
		after              time.Duration
		withLeader         []*cluster.Member
		responds, isolated bool
	}{
		{"cut off from all, before gossip knows", 0, peer, false, false},
		{"still cut off", time.Minute, peer, false, false},
		{"gossip is back before raft", time.Second, peer, true, false},
		{"raft may still follow", isolationTime - 1, peer, true, false},
		{"raft stays cut", 1, peer, true, true},
		{"one probe is lost", time.Second, peer, false, true},
		{"nobody has a leader", time.Second, nil, true, false},
	} {
		now = now.Add(step.after)
		if got := i.update(now, step.withLeader, func(*cluster.Member) bool { return step.responds }); got != step.isolated {
			t.Errorf("%s: isolated %v", step.name, got)
		}
	}
}
