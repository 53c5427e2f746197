package javanodes

import (
	"context"
	"slices"
	"time"

	"nactor/internal/sys/wake"
)

// A Java node reports to one member every two seconds, in turn. It forwards writes to a stopped member
// until its next report to that member fails, and nothing makes it notice sooner.
const reportInterval = 2 * time.Second

// AwaitReports waits for the best moment to stop the node at address, which takes the given time: the
// one after which all other nodes report to it soonest. In a cluster of three, they then notice within
// two seconds instead of four.
func (c *Cluster) AwaitReports(ctx context.Context, address string, stopTime time.Duration) error {
	members, err := c.Client.Node(address).Nodes(ctx)
	if err != nil {
		return err
	}
	var reports []time.Time
	for _, m := range members {
		if m.Address != address && slices.Contains(c.Nodes, m.Address) && m.ExtendInfo.LastReport != 0 {
			reports = append(reports, time.UnixMilli(m.ExtendInfo.LastReport))
		}
	}
	return wake.Sleep(ctx, untilBestStop(time.Now().Add(stopTime), reports, time.Duration(len(members)-1)*reportInterval))
}

// untilBestStop returns how long after earliest the reports, which repeat with a period, come closest
// together.
func untilBestStop(earliest time.Time, reports []time.Time, period time.Duration) (wait time.Duration) {
	until := func(report, from time.Time) time.Duration { return (report.Sub(from)%period + period) % period }
	shortest := period
	for _, first := range reports {
		var span time.Duration
		for _, other := range reports {
			span = max(span, until(other, first))
		}
		if span < shortest {
			shortest, wait = span, until(first, earliest)
		}
	}
	return wait
}
