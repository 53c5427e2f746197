package upgrade

import (
	"context"
	"slices"
	"testing"
	"time"

	"nactor/internal/naming/switchover"
)

// outrun has another node write a document just before the next write of it reaches the store.
func (r *rig) outrun(name string, value []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rivals[name] = value
}

// Two coordinators decide from the same state, as during a failover. The one that commits second must
// not overwrite the other's decision, which nodes may have applied.
func TestCompetingCoordinators(t *testing.T) {
	expectKept := func(r *rig, rival switchover.State) {
		r.t.Helper()
		time.Sleep(switchTime)
		decisions := r.decided()
		if len(decisions) < 2 || !decisions[1].Same(rival) {
			r.t.Fatalf("the decisions are %+v, want %+v second", decisions, rival)
		}
		for i, d := range decisions {
			if d.Epoch != uint64(i+1) {
				r.t.Errorf("decision %d is %+v, want one decision for each epoch", i+1, d)
			}
		}
	}
	t.Run("a downgrade loses to the closing of double write", func(t *testing.T) {
		inRig(t, func(t *testing.T, r *rig) {
			r.startAll()
			closed := switchover.State{Epoch: 2, Mode: switchover.V2}
			r.outrun(Document, closed.Encode())
			r.replace("c", v1x)
			expectKept(r, closed)
			r.awaitDecision(0, 2, switchover.V2)
		})
	})
	t.Run("the closing of double write loses to a downgrade", func(t *testing.T) {
		inRig(t, func(t *testing.T, r *rig) {
			r.startAll()
			time.Sleep(switchTime)
			downgraded := switchover.State{Epoch: 2, Mode: switchover.V1, DoubleWrite: true}
			r.outrun(Document, downgraded.Encode())
			ctx, cancel := context.WithTimeout(t.Context(), commitTimeout)
			defer cancel()
			if err := r.node("b").CloseDoubleWrite(ctx); err == nil {
				t.Error("closing double write has succeeded, want an error")
			}
			expectKept(r, downgraded)
			if slices.ContainsFunc(r.decided(), switchover.State.Closed) {
				t.Errorf("the decisions are %+v, want double write open", r.decided())
			}
		})
	})
}

// An acceptance that loses the compare-and-set is written again, and not just reported as stored.
func TestCompetingConsents(t *testing.T) {
	inRig(t, func(t *testing.T, r *rig) {
		r.upgradeLastNode("127.0.0.1")
		r.outrun(ConsentDocument, switchover.Consent{}.Encode())
		r.acceptLoss(1)
		if blocking := r.node("a").Loss().Blocking; blocking != 0 {
			t.Errorf("%d instances block the switch, want none", blocking)
		}
	})
}
