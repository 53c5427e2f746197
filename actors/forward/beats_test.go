package forward

import (
	"testing"
	"time"

	"nactor/actors/service"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

func TestExpiredHeartbeatIsNotRequeued(t *testing.T) {
	key := naming.Key{Name: "s"}
	expired := naming.Instant(1)
	fresh := expired.Add(time.Second)
	lost := beatBatch{owner: "b", sent: fresh, beats: map[naming.Key][]service.Heartbeat{key: {{At: expired}, {At: fresh}}}}
	b := beats{unacked: map[uint64]beatBatch{1: lost}, wake: wake.New()}
	b.requeue(expired.Add(naming.DefaultBeatTimeout))
	if got := b.waiting[key]; len(got) != 1 || got[0].At != fresh {
		t.Errorf("requeued %v, want only the heartbeat at %v", got, fresh)
	}
}
