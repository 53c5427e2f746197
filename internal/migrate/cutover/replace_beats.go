package cutover

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// The fence drops heartbeats too. Java would time out the instances whose timeouts are shorter than the
// fence, and push lists without them. So each command sends those heartbeats to its own Java node.

// beatInterval leaves room within the shortest timeout that applications use, which is about 2 s.
const beatInterval = time.Second

// shortLived has the healthy instances of each service that could time out behind the fence, and get
// no heartbeats from the command yet.
type shortLived map[naming.Key][]*naming.Instance

// update applies a batch.
func (s shortLived) update(b *batch) {
	for _, service := range b.Services {
		s[service.Key] = slices.DeleteFunc(slices.Clone(service.Instances), func(in *naming.Instance) bool {
			silence := fenceLimit + cmp.Or(naming.BeatInterval(in.Metadata), naming.DefaultBeatInterval)
			return !in.Ephemeral || !in.Healthy || min(naming.BeatTimeout(in.Metadata), naming.DeleteTimeout(in.Metadata)) > silence
		})
	}
}

// keepAlive takes all instances, and sends their heartbeats until stop is called, or the fence must have ended.
func (s shortLived) keepAlive(ctx context.Context, java *nacosclient.SyncAPI) (stop func()) {
	type instanceOf struct {
		key      naming.Key
		in       *naming.Instance
		rejected bool // another node gets its heartbeats, or it has a connection instead
	}
	var instances []*instanceOf
	for key, list := range s {
		for _, in := range list {
			instances = append(instances, &instanceOf{key: key, in: in})
		}
	}
	clear(s)
	ctx, cancel := context.WithTimeout(ctx, 2*fenceLimit) // the decision extends the fence once
	var sender sync.WaitGroup
	sender.Go(func() {
		for next := time.Now(); len(instances) > 0 && wake.Sleep(ctx, time.Until(next)) == nil; {
			next = time.Now().Add(beatInterval)
			var round errgroup.Group
			round.SetLimit(connectionsBehindFence)
			for _, i := range instances {
				round.Go(func() error {
					known, err := java.Beat(ctx, i.key, i.in)
					status, _ := errors.AsType[*nacosclient.StatusError](err)
					i.rejected = (err == nil && !known) || (status != nil && status.Status == http.StatusBadRequest)
					return nil
				})
			}
			_ = round.Wait()
			instances = slices.DeleteFunc(instances, func(i *instanceOf) bool { return i.rejected })
		}
	})
	return func() {
		cancel()
		sender.Wait()
	}
}
