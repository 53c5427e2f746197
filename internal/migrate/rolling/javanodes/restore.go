package javanodes

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/semaphore"

	"nactor/internal/migrate/reconcile"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/naming/fsm"
	"nactor/internal/progress"
	"nactor/internal/sys/errno"
	"nactor/internal/sys/wake"
)

// Services is the persistent part of a server's services. A service that has only ephemeral
// instances has an empty view.
type Services map[naming.Key]*naming.View

// ServicesOf returns the services of a registry.
func ServicesOf(r naming.Reader) Services {
	all := Services{}
	for k := range r.Services("") {
		if v := r.View(k); v != nil {
			all[k] = PersistentPart(v)
		}
	}
	return all
}

// PersistentPart returns a service without its ephemeral instances.
func PersistentPart(v *naming.View) *naming.View {
	persistent := slices.DeleteFunc(slices.Clone(v.Instances), func(in *naming.Instance) bool { return in.Ephemeral })
	return &naming.View{Key: v.Key, Meta: v.Meta, Instances: persistent}
}

// Rejected returns the persistent services whose names a Java node would reject.
func (s Services) Rejected() (keys []naming.Key) {
	for k, v := range s {
		if isRejected(k, v) {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, naming.Key.Compare)
	return keys
}

func isRejected(k naming.Key, v *naming.View) bool {
	return v != nil && (v.Meta != nil || len(v.Instances) > 0) && !fsm.ValidInV1(k, v.Instances)
}

// Changed reports whether a service differs from that in an earlier state, apart from health.
func (s Services) Changed(k naming.Key, earlier Services) bool {
	return slices.ContainsFunc(reconcile.Plan(s[k], earlier[k]), func(cmd naming.Command) bool {
		_, health := cmd.(naming.SetHealth)
		return !health
	})
}

// readServices reads all services of a node. See [nacosclient.Client.Services] for ephemeral.
func readServices(
	ctx context.Context, c *distro.Client, address string, ephemeral map[naming.Key]int,
) (map[naming.Key]*nacosclient.Service, error) {
	catalog := c.Catalog(address)
	defer catalog.Close()
	all := map[naming.Key]*nacosclient.Service{}
	for s, err := range catalog.Services(ctx, ephemeral) {
		if err != nil {
			return nil, err
		}
		all[s.Key] = s
	}
	return all, nil
}

// Restorer makes the persistent services of Java nodes equal to those of Nactor. It remembers what
// the nodes have, so no client may write to them while it is in use. After an error it is unusable.
type Restorer struct {
	java    *Cluster
	written map[naming.Key]bool

	mu   sync.Mutex // for have, while services are restored
	have map[naming.Key]*nacosclient.Service

	// Base is the state that both sides started from, if they have one. A service that Nactor has not
	// changed since is left as the nodes have it, with the writes that Nactor missed.
	Base Services
	// ResendAfter is how long the nodes may list no further write before the missing ones count as lost.
	ResendAfter time.Duration
}

// NewRestorer reads the services of the first node.
func (c *Cluster) NewRestorer(ctx context.Context) (*Restorer, error) {
	have, err := readServices(ctx, c.Client, c.Nodes[0], nil)
	return &Restorer{java: c, have: have, written: map[naming.Key]bool{}, ResendAfter: 10 * time.Second}, err
}

const (
	// restoreRounds limits the writes of one service.
	restoreRounds = 10
	// restoreWindow is the number of services that may be written but not listed yet. A node lists
	// writes from a queue, so this keeps the queue short.
	restoreWindow = 128
	// writeConcurrency is the number of requests that a node gets at a time while it is written to.
	writeConcurrency = 8
)

// Restore returns when the nodes list exactly the wanted services, except for those that they reject.
// Limit the wait with [progress.WithTimeout].
func (r *Restorer) Restore(ctx context.Context, want Services) error {
	all := Services{}
	for k := range r.have {
		all[k] = nil
	}
	maps.Copy(all, want)
	return r.restore(ctx, "copying services to "+r.java.Nodes[0], all)
}

// Update is like [Restorer.Restore], for the given services only. A nil view deletes a service.
func (r *Restorer) Update(ctx context.Context, changed Services) error {
	return r.restore(ctx, "copying changed services to "+r.java.Nodes[0], changed)
}

func (r *Restorer) restore(ctx context.Context, task string, want Services) error {
	var keys []naming.Key
	for k, v := range want {
		unchanged := r.Base != nil && r.have[k] != nil && !r.written[k] && !want.Changed(k, r.Base)
		if unchanged || isRejected(k, v) {
			continue
		}
		r.written[k] = true
		if r.differs(k, v) {
			keys = append(keys, k)
		}
	}
	p := &restorePass{Restorer: r, catalog: r.java.Client.Catalog(r.java.Nodes[0]), requests: semaphore.NewWeighted(writeConcurrency)}
	defer p.catalog.Close()
	return progress.ForEach(ctx, task, keys, restoreWindow, func(ctx context.Context, k naming.Key) error { return p.service(ctx, k, want[k]) })
}

// restorePass writes a set of services.
type restorePass struct {
	*Restorer
	catalog  *nacosclient.Client
	requests *semaphore.Weighted
	listedAt atomic.Pointer[time.Time] // when a write was last found listed
}

// service writes a service, and waits until it is listed. An acknowledged write is repeated only as a
// last resort, because every node turns each deletion of a service into a deletion of its instances.
func (p *restorePass) service(ctx context.Context, k naming.Key, want *naming.View) error {
	var writeErr error
	delay := applyDelay
	for range restoreRounds {
		writeErr = p.paced(ctx, func() error {
			_, err := reconcile.Services(ctx, p.java, []naming.Key{k}, func(k naming.Key) (_, _ *naming.View) { return p.views(k, want) })
			return err
		})
		for written, resend := time.Now(), false; !resend; delay = min(2*delay, time.Second) {
			if wake.Sleep(ctx, delay) != nil {
				return fmt.Errorf("the Java node does not list service %s as written: %w", k, cmp.Or(writeErr, context.Cause(ctx)))
			}
			switch err := p.paced(ctx, func() error { return p.reread(ctx, p.catalog, k) }); {
			case errno.Is(err, syscall.ECONNREFUSED):
				return err
			case err != nil: // it is busy
			case !p.differs(k, want):
				p.listedAt.Store(new(time.Now()))
				return nil
			default:
				resend = writeErr != nil || time.Since(written) > p.ResendAfter && p.stalled()
			}
		}
	}
	if writeErr != nil {
		return fmt.Errorf("write persistent services to the Java node: %w", writeErr)
	}
	return fmt.Errorf("the Java node acknowledges writes to service %s, but does not list them", k)
}

func (p *restorePass) stalled() bool {
	last := p.listedAt.Load()
	return last == nil || time.Since(*last) > p.ResendAfter
}

func (p *restorePass) paced(ctx context.Context, request func() error) error {
	if err := p.requests.Acquire(ctx, 1); err != nil {
		return err
	}
	defer p.requests.Release(1)
	return request()
}

func (r *Restorer) differs(k naming.Key, want *naming.View) bool {
	return len(reconcile.Plan(r.views(k, want))) > 0
}

// views returns the two states of a service for [reconcile.Plan].
func (r *Restorer) views(k naming.Key, wanted *naming.View) (want, have *naming.View) {
	r.mu.Lock()
	s := r.have[k]
	r.mu.Unlock()
	if s == nil {
		return wanted, nil
	}
	have = s.View()
	if wanted == nil && s.Ephemeral > 0 { // keep the service for them
		wanted = &naming.View{}
	}
	for i, in := range have.Instances {
		if wanted == nil {
			break
		}
		if at, found := slices.BinarySearchFunc(wanted.Instances, in, (*naming.Instance).Compare); found {
			have.Instances[i] = new(*in)
			have.Instances[i].Healthy = wanted.Instances[at].Healthy // Java checks it by itself
			if weight := wanted.Instances[at].Weight; in.Weight == fsm.Weight1X(weight) {
				have.Instances[i].Weight = weight
			}
		}
	}
	return wanted, have
}

func (r *Restorer) reread(ctx context.Context, catalog *nacosclient.Client, k naming.Key) error {
	s, err := catalog.Service(ctx, k)
	r.mu.Lock()
	defer r.mu.Unlock()
	if s != nil {
		r.have[k] = s
	} else if err == nil {
		delete(r.have, k)
	}
	return err
}

// Has reports whether the first node had a service when it was last read.
func (r *Restorer) Has(k naming.Key) bool { return r.have[k] != nil }

// Verify returns the services in which the first node does not list exactly the addresses of the
// restored instances and of the given ephemeral ones. It takes one request per namespace, and reads
// the returned services again, so that [Restorer.Update] can repair them.
func (r *Restorer) Verify(ctx context.Context, ephemeral distro.Datums) ([]naming.Key, error) {
	catalog := r.java.Client.Catalog(r.java.Nodes[0])
	defer catalog.Close()
	listed, err := r.java.Client.Node(r.java.Nodes[0]).Lists(ctx)
	if err != nil {
		return nil, err
	}
	want := ephemeral.Lists()
	for k, s := range r.have {
		all := slices.SortedFunc(slices.Values(slices.Concat(want[k].Instances, s.Instances)), (*naming.Instance).Compare)
		want[k] = nacosclient.List{Instances: all, Count: len(all)}
	}
	keys := slices.DeleteFunc(reconcile.Differing(want, listed, ^reconcile.Addresses), func(k naming.Key) bool {
		return len(listed[k].Instances) == 0 && listed[k].Count > want[k].Count // the node lists only counts, and misses none
	})
	slices.SortFunc(keys, naming.Key.Compare)
	return keys, progress.ForEach(ctx, "reading the services that differ", keys, writeConcurrency, func(ctx context.Context, k naming.Key) error {
		return r.reread(ctx, catalog, k)
	})
}

// Replicate writes every persistent service to the raft log. Nodes that have loaded a service from
// their files have it in no log, so a node that joins them would never get it.
func (r *Restorer) Replicate(ctx context.Context) error {
	keys := slices.DeleteFunc(slices.Collect(maps.Keys(r.have)), func(k naming.Key) bool {
		return !isStored(r.have[k]) || !fsm.ValidInV1(k, r.have[k].Instances)
	})
	return progress.ForEach(ctx, "writing services to the raft log", keys, writeConcurrency, func(ctx context.Context, k naming.Key) error {
		s := r.have[k]
		if err := r.java.replicateSettings(ctx, replica{r.java.Nodes[0], s}); err != nil || len(s.Instances) == 0 {
			return err
		}
		return r.java.rewriteInstances(ctx, k, s.Instances)
	})
}

// Do implements [naming.Registry]: the owner of the service executes the command.
func (c *Cluster) Do(ctx context.Context, k naming.Key, cmd naming.Command) (naming.Result, error) {
	node := c.Nodes[0] // only it would show the metadata of a cluster
	switch cmd.(type) {
	case naming.Register, naming.Deregister:
		node = distro.NewRing(c.Nodes...).Owner(k)
	}
	return c.Client.Node(node).Do(ctx, k, cmd)
}
