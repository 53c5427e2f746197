package backend

import (
	"testing"

	"nactor/cluster"
)

func TestDeadMemberIsNotReadyToUpgrade(t *testing.T) {
	for status, want := range map[cluster.Status]bool{cluster.Alive: true, cluster.Failed: false, cluster.Left: false} {
		if got := *nactorMember(&cluster.Member{Status: status, State: cluster.Ready, ReadyToUpgrade: new(true)}).ReadyToUpgrade; got != want {
			t.Errorf("status %v: got %t, want %t", status, got, want)
		}
	}
}
