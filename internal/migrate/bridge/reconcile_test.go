package bridge

import (
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/migrate/bridge/merge"
	"nactor/internal/naming"
)

// slowRemote notes the last action, and lets each write to the remote time out.
type slowRemote struct{ last merge.Action }

func (w *slowRemote) writeLocal(_ context.Context, p merge.Plan) error {
	w.last = p.Action
	return nil
}

func (w *slowRemote) writeRemote(_ context.Context, p merge.Plan) error {
	w.last = p.Action
	return os.ErrDeadlineExceeded
}

func TestLateCopyDoesNotUndoADeletion(t *testing.T) {
	for late, want := range map[time.Duration]merge.Action{20 * time.Second: merge.DeleteRemote, 2 * maxWriteDelay: merge.CreateLocal} {
		synctest.Test(t, func(t *testing.T) {
			b, err := loadBaseline(memoryDocuments{}, Settings{ID: "id"})
			if err != nil {
				t.Fatal(err)
			}
			y, w := &syncer{comparer: &comparer{baseline: b}}, &slowRemote{}
			y.loaded = y.comparer
			key, in := naming.Key{Namespace: "public", Group: "G", Name: "db"}, &naming.Instance{IP: "127.0.0.1", Port: 80}
			step := func(local, remote merge.Fields) {
				o := &object{subject: serviceSubject(key), part: instancePart(in), State: merge.State{Local: local, Remote: remote, Absence: merge.Deleted}, writer: w}
				_, _ = y.apply(t.Context(), o, map[string]sentWrite{})
			}
			step(instanceFields(in), nil)
			if !y.merged(key, nil)(in) {
				t.Error("the copy would be mirrored")
			}
			time.Sleep(late)
			step(nil, nil)
			if step(nil, instanceFields(in)); w.last != want {
				t.Errorf("after %v: got action %d, want %d", late, w.last, want)
			}
		})
	}
}
