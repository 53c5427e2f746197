package service

import (
	"fmt"
	"time"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/exit"
)

// checkHeartbeats returns an error while an instance that used to send heartbeats has sent none since
// the wait began. A killed one stays healthy for a while, and would get calls. Once the time is up, only
// an overdue heartbeat counts.
func (w *undrainWait) checkHeartbeats(asked, deadline time.Time) error {
	waited := asked.Sub(w.began)
	for _, in := range w.host.Instances {
		silent := time.Duration(in.SilentMillis)*time.Millisecond > waited
		if silent && (in.HeartbeatOverdue || time.Now().Before(deadline)) {
			return exit.With(exit.Partial, fmt.Errorf("%s: %s has sent no new heartbeat", cli.Cell(in.Grouped()), cli.Cell(in.Address())))
		}
	}
	return nil
}
