package bridge

import (
	"cmp"
	"context"
	"testing"
	"testing/synctest"
	"time"

	"nactor/internal/migrate/bridge/merge"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// slowRemote notes the last action, and lets each write to the remote time out.
type slowRemote struct {
	last   merge.Action
	pulled bool  // it has written locally
	err    error // instead of the timeout
}

func (w *slowRemote) writeLocal(_ context.Context, p merge.Plan) error {
	w.last, w.pulled = p.Action, true
	return nil
}

func (w *slowRemote) writeRemote(_ context.Context, p merge.Plan) error {
	w.last = p.Action
	return cmp.Or[error](w.err, &nacosclient.TransportError{})
}

// The copy of a change times out, and then the object is deleted.
func TestLateChangeOfADeletedObject(t *testing.T) {
	v1, v2 := merge.Fields{"content": "1"}, merge.Fields{"content": "2"}
	for name, tt := range map[string]struct {
		confirmed     bool // the bridge has deleted it on the remote
		local, remote merge.Fields
		want          merge.Action
	}{
		"the copy arrives":                {true, nil, v2, merge.DeleteRemote},
		"it is created again there":       {false, nil, v1, merge.CreateLocal},
		"it is created again here":        {false, v1, nil, merge.CreateRemote},
		"the copy arrives after timeouts": {false, nil, v2, merge.DeleteRemote},
	} {
		b, err := loadBaseline(memoryDocuments{}, Settings{ID: "id"})
		if err != nil {
			t.Fatal(err)
		}
		y, w := &syncer{comparer: &comparer{baseline: b}}, &slowRemote{}
		step := func(local, remote merge.Fields) *object {
			o := &object{subject: subject{Kind: KindConfig}, State: merge.State{Local: local, Remote: remote, Absence: merge.Deleted}, writer: w}
			_, _ = y.apply(t.Context(), o, map[string]sentWrite{})
			return o
		}
		step(v1, v1)
		step(v2, v1)
		if tt.confirmed {
			y.confirm(step(nil, v1), sentWrite{before: v1})
		}
		step(nil, nil)
		if step(tt.local, tt.remote); w.last != tt.want {
			t.Errorf("%s: got action %d, want %d", name, w.last, tt.want)
		}
	}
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

func TestGetsCalls(t *testing.T) {
	online := instanceFields(&naming.Instance{Enabled: true, Weight: 1})
	offline := instanceFields(&naming.Instance{Weight: 1})
	weightless := instanceFields(&naming.Instance{Enabled: true})
	for name, tt := range map[string]struct {
		base, local, remote merge.Fields
		want                bool
	}{
		"registered here":     {nil, online, nil, true},
		"registered there":    {nil, nil, online, true},
		"undrained there":     {offline, offline, online, true},
		"deregistered here":   {online, nil, online, false},
		"deregistered there":  {online, online, nil, false},
		"drained there":       {online, online, offline, false},
		"without weight here": {online, weightless, online, false},
	} {
		s := merge.State{Local: tt.local, Remote: tt.remote, Absence: merge.Deleted}
		if got := getsCalls(merge.Base{Fields: tt.base}, s); got != tt.want {
			t.Errorf("%s: got %t, want %t", name, got, tt.want)
		}
	}
}
