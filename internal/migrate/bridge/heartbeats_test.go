package bridge

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestInstanceLeavesARemoteThatKeepsRejectingHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f beatForwarder
		rejected := errors.New("503")
		for i, step := range []struct {
			after time.Duration
			known bool
			err   error
			stays bool
		}{
			{0, false, rejected, true},
			{maxRejection, true, nil, true},
			{0, false, nil, false},
			{0, false, rejected, true},
			{maxRejection, false, rejected, false},
		} {
			time.Sleep(step.after)
			if got := f.stays(step.known, step.err); got != step.stays {
				t.Errorf("step %d: stays = %t", i, got)
			}
		}
	})
}
