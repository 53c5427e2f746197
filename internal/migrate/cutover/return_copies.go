package cutover

import (
	"context"
	"errors"
	"maps"
	"slices"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/migrate/copies"
	"nactor/internal/naming"
)

// ephemeralCopies keeps Nactor's ephemeral instances registered in Java until their clients are back.
// Java lists a copy and its original once, because they are equal. An offline instance has an offline
// copy, which shows if an operator brings it online.
//
// Java drops the override of an address a minute after any single registration of it has ended. The end
// of a batch registration has no such effect, and neither has being overwritten.
type ephemeralCopies struct {
	copies.Held
	problem func() error // why Java rejects some
	close   func()
}

// copiesPerConnection keeps the message small in which Java replicates all instances of a connection.
const copiesPerConnection = 1000

// publishCopies begins to register instances. They end with close, or with this process.
func publishCopies(ctx context.Context, java *nacos.Server, all map[naming.Key][]*naming.Instance) *ephemeralCopies {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	if !java.SupportsBatch() { // the death of this process would bring them online
		all = withoutOffline(all)
	}
	var publishers []nacos.Publisher
	publisherOf := map[naming.Key]nacos.Publisher{}
	room := 0
	for key, instances := range all {
		if room <= 0 {
			publishers = append(publishers, java.NewPublisher(ctx, false, func(error) {}))
			room = copiesPerConnection
		}
		publisherOf[key] = publishers[len(publishers)-1]
		room -= len(instances)
	}
	c := &ephemeralCopies{Instances: maps.Clone(all)}
	c.Keep = func(key naming.Key, instances []*naming.Instance) {
		var next []*naming.Instance
		hasOverrides := slices.ContainsFunc(all[key], func(in *naming.Instance) bool { return in.Registered != nil })
		for i, in := range all[key] {
			if slices.Contains(instances, in) {
				next = append(next, new(*in)) // the publisher would not send the same one again
			} else if hasOverrides && !java.SupportsBatch() {
				next = append(next, placeholderAt(probePort+1+i))
			}
		}
		publisherOf[key].Publish(key, next)
	}
	c.problem = func() (err error) {
		for _, p := range publishers {
			err = errors.Join(err, p.Problem())
		}
		return err
	}
	c.close = func() {
		c.End(func(naming.Key, *naming.Instance) bool { return true })
		sent, stop := context.WithTimeout(ctx, copies.QuietTime)
		defer stop()
		for _, p := range publishers {
			nacos.Flush(sent, p)
		}
		cancel()
		for _, p := range publishers {
			p.Wait()
		}
	}
	for key, instances := range all {
		c.Keep(key, instances)
	}
	return c
}

func withoutOffline(all map[naming.Key][]*naming.Instance) map[naming.Key][]*naming.Instance {
	online := map[naming.Key][]*naming.Instance{}
	for key, instances := range all {
		for _, in := range instances {
			if in.Enabled || isPlaceholder(in) {
				online[key] = append(online[key], in)
			}
		}
	}
	return online
}
