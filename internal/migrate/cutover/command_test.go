package cutover

import (
	"context"
	"errors"
	"io"
	"os"
	"testing"

	"nactor/internal/migrate/machine"
	"nactor/internal/progress"
	"nactor/internal/settings"
)

// A rerun that fails keeps what an earlier run has staged, unless all machines have voted again.
func TestFailedVoteUndoesOnlyIfCertain(t *testing.T) {
	for _, tt := range []struct {
		do                 course
		stages, wantUndone bool
	}{
		{do: beginVote, wantUndone: true},
		{do: beginVote, stages: true, wantUndone: true},
		{do: rejoin},
		{do: rejoin, stages: true, wantUndone: true},
		{do: stepBack},
		{do: stepBack, stages: true, wantUndone: true},
	} {
		c := &command{}
		c.NewLink = func(*settings.Config) (Link, error) { return nil, nil } // one machine needs none
		c.Machine = &machine.Machine{
			Options: machine.Options{Home: t.TempDir(), Out: io.Discard},
			Config:  &settings.Config{Mode: settings.Standalone},
		}
		must(t, os.MkdirAll(path(c.Home, ""), 0o700))
		errStep := errors.New("the step has failed")
		failingStep := func(ctx context.Context) (string, error) {
			if tt.stages {
				c.peers.take(ctx, ready)
				must(t, c.peers.stageOnAll(ctx, &batch{}))
			}
			return "", errStep
		}
		undone := false
		err := c.run(t.Context(), direction{
			staged: copyStaged,
			stage:  func(*batch) error { return nil },
			undo:   func() error { undone = true; return nil },
			before: []progress.Step{{Run: failingStep}},
		}, tt.do)
		if !errors.Is(err, errStep) || undone != tt.wantUndone {
			t.Errorf("%+v: got %v, and undone is %t", tt, err, undone)
		}
	}
}
