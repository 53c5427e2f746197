package distro

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/wake"
)

// Syncer keeps a [Mirror] up to date. The Java nodes push their changes to it, and [Syncer.Run]
// fetches whatever was missed. Its fields must not change while it runs.
type Syncer struct {
	Mirror *Mirror
	Client *Client
	// Nodes returns the addresses (ip:port) of the Java nodes that are serving. Only these are
	// queried and trusted. Persistent instances are read from the first one.
	Nodes    func() []string
	Listings *Listings // optional; records the persistent services that are read
	Logger   *slog.Logger

	mu            sync.Mutex
	wake          wake.Signal
	staleLists    map[naming.Key]string       // lists to fetch, and from which node
	staleStatuses map[naming.Key]statusSource // services whose health to fetch, and from which node
	fetchedSums   map[naming.Key]string       // status checksums last fetched, from any node
}

type statusSource struct{ node, sum string }

// ErrUnknownNode means that a request did not come from one of the mirrored Java nodes.
var ErrUnknownNode = errors.New("the sender is not a node of this cluster")

// HandleDatums handles PUT /v1/ns/distro/datum, which carries changed instance lists. Java responds
// with "ok".
func (f *Syncer) HandleDatums(body []byte) error {
	d, err := ParseDatums(body)
	if err != nil {
		return err
	}
	return f.Mirror.Put(d)
}

// HandleChecksums handles PUT /v1/ns/distro/checksum?source=node, Distro's anti-entropy: the
// checksums of all lists that source owns. Lists that differ locally are queued for fetching. Java
// responds with "ok".
func (f *Syncer) HandleChecksums(source string, body []byte) error {
	if !f.isSource(source) {
		return ErrUnknownNode
	}
	sums, err := ParseChecksums(body)
	if err != nil {
		return err
	}
	stale := f.Mirror.differing(sums)
	f.enqueue(func() {
		for _, k := range stale {
			f.staleLists[k] = source
		}
	})
	return nil
}

// HandleStatus handles POST /v1/ns/service/status, which carries a checksum for each service that
// the sender owns. A new checksum means that health or persistent instances have changed. Java
// responds with "ok".
func (f *Syncer) HandleStatus(body []byte) error {
	source, sums, err := ParseStatus(body)
	if err != nil {
		return err
	}
	if !f.isSource(source) {
		return ErrUnknownNode
	}
	f.enqueue(func() {
		for k, sum := range sums {
			if f.fetchedSums[k] != sum {
				f.staleStatuses[k] = statusSource{source, sum}
			}
		}
	})
	return nil
}

func (f *Syncer) isSource(address string) bool { return slices.Contains(f.Nodes(), address) }

// enqueue calls add under the lock to queue fetches, and wakes Run if there are any.
func (f *Syncer) enqueue(add func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.init()
	add()
	if len(f.staleLists)+len(f.staleStatuses) > 0 {
		f.wake.Send()
	}
}

func (f *Syncer) init() {
	if f.wake == nil {
		f.wake = wake.New()
		f.staleLists, f.staleStatuses, f.fetchedSums = map[naming.Key]string{}, map[naming.Key]statusSource{}, map[naming.Key]string{}
	}
}

// reloadInterval is the time between full reloads, which are the only way to notice data that no
// Java node has any more. The interval grows if reloads are slow.
const reloadInterval = time.Minute

// Run reloads the mirror periodically and fetches missed changes until ctx is done.
func (f *Syncer) Run(ctx context.Context) {
	f.mu.Lock()
	f.init()
	f.mu.Unlock()
	reload := time.NewTimer(0)
	defer reload.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.wake:
			f.fetchStale(ctx)
		case <-reload.C:
			start := time.Now()
			err := f.Load(ctx)
			if err != nil && ctx.Err() == nil && !errors.Is(err, errNoJavaNodes) {
				f.Logger.Warn("failed to load all data from the Java nodes; retrying", "err", err)
			}
			next := max(reloadInterval, 20*time.Since(start))
			if err != nil {
				next = time.Second
			}
			reload.Reset(next)
		}
	}
}

var errNoJavaNodes = errors.New("no Java node to sync from")

// Load copies all data from the Java nodes. It fails if any of them does not respond, because the
// data of the others may be incomplete.
func (f *Syncer) Load(ctx context.Context) error {
	nodes := f.Nodes()
	if len(nodes) == 0 {
		return errNoJavaNodes
	}
	ephemeral, err := f.loadDatums(ctx, nodes)
	if err != nil {
		return err
	}
	return f.loadPersistent(ctx, nodes, ephemeral)
}

// loadDatums copies the ephemeral instances. Every Java node has a possibly stale replica of all
// services, so the owner's replica wins. It returns the datums of the first node.
func (f *Syncer) loadDatums(ctx context.Context, nodes []string) (Datums, error) {
	mark := f.Mirror.mark()
	members, err := f.Client.Node(nodes[0]).Nodes(ctx)
	if err != nil {
		return nil, err
	}
	byNode := make(map[string]Datums, len(nodes))
	all := Datums{}
	for _, address := range nodes {
		d, err := f.Client.Node(address).Datums(ctx)
		if err != nil {
			return nil, err
		}
		byNode[address] = d
		for k, list := range d {
			if len(all[k]) == 0 {
				all[k] = list
			}
		}
	}
	ring := RingOf(members)
	for k := range all {
		if list, ok := byNode[ring.Owner(k)][k]; ok {
			all[k] = list
		}
	}
	return byNode[nodes[0]], f.Mirror.loadEphemeral(mark, all)
}

// loadPersistent copies service settings and persistent instances. It queries every node, because a
// Java node can lose services that others still have.
//
// It may miss a persistent instance that is registered while an ephemeral one is deregistered. The
// next status checksum of the service reveals that.
func (f *Syncer) loadPersistent(ctx context.Context, nodes []string, ephemeral Datums) error {
	mark := f.Mirror.mark()
	all := map[naming.Key]naming.Saved{}
	seen := map[naming.Key]struct{}{}
	for i, address := range nodes {
		c := f.Client.Catalog(address)
		defer c.Close()
		if i == 0 {
			for s, err := range c.Services(ctx, ephemeral.Counts()) {
				if err != nil {
					return err
				}
				seen[s.Key] = struct{}{}
				if s.Persistent() {
					all[s.Key] = f.record(address, s)
				}
			}
			continue
		}
		known, err := c.Counts(ctx)
		if err != nil {
			return err
		}
		for k := range known {
			if _, ok := seen[k]; ok {
				continue
			}
			s, err := c.Service(ctx, k)
			if err != nil {
				return err
			}
			if s != nil && s.Persistent() {
				seen[k], all[k] = struct{}{}, f.record(address, s)
			}
		}
	}
	return f.Mirror.loadPersistent(mark, all)
}

// record notes that a node has a service, and returns its persistent part.
func (f *Syncer) record(node string, s *nacosclient.Service) naming.Saved {
	f.Listings.add(node, s.Key, len(s.Instances)+s.Ephemeral)
	out := naming.Saved{Key: s.Key, Instances: s.Instances}
	if len(s.Instances) == 0 || !isDefaultMeta(&s.Meta) {
		out.Meta = &s.Meta
	}
	return out
}

// isDefaultMeta reports whether m has only the default settings of a service.
func isDefaultMeta(m *naming.ServiceMeta) bool {
	return m.Same(&naming.ServiceMeta{Selector: naming.Selector{Type: "none"}}) || m.Same(&naming.ServiceMeta{})
}

// fetchStale fetches what [Syncer.HandleChecksums] and [Syncer.HandleStatus] have queued. Failed
// fetches are queued again by the next round of checksums.
func (f *Syncer) fetchStale(ctx context.Context) {
	f.mu.Lock()
	lists, statuses := f.staleLists, f.staleStatuses
	f.staleLists, f.staleStatuses = map[naming.Key]string{}, map[naming.Key]statusSource{}
	f.mu.Unlock()

	byNode := map[string][]naming.Key{}
	for k, node := range lists {
		byNode[node] = append(byNode[node], k)
	}
	for node, keys := range byNode {
		for batch := range slices.Chunk(keys, maxBatch) {
			if err := f.fetch(ctx, node, batch); err != nil {
				f.Logger.Warn("failed to fetch changed services from a Java node", "err", err)
				break
			}
		}
	}
	for k, s := range statuses {
		f.mu.Lock()
		known := f.fetchedSums[k] != ""
		f.mu.Unlock()
		if err := f.fetchStatus(ctx, s.node, k, known); err != nil {
			f.Logger.Warn("failed to fetch instance health from a Java node", "err", err)
			return
		}
		f.mu.Lock()
		f.fetchedSums[k] = s.sum
		f.mu.Unlock()
	}
}

func (f *Syncer) fetch(ctx context.Context, node string, keys []naming.Key) error {
	mark := f.Mirror.mark()
	d, err := f.Client.Node(node).Datum(ctx, keys...)
	if err != nil {
		return err
	}
	return f.Mirror.applyFetched(mark, keys, d)
}

// fetchStatus copies the health of a service's persistent instances. If the node's set of instances
// differs from the mirror's, it copies the whole service, because a Java node may push a changed
// list late. If the checksum changed but health did not, it copies the persistent instances and
// settings, because something else, such as a weight, may have changed.
func (f *Syncer) fetchStatus(ctx context.Context, node string, k naming.Key, sumChanged bool) error {
	mark := f.Mirror.mark()
	health, err := f.Client.Node(node).Statuses(ctx, k)
	if err != nil {
		return err
	}
	switch same, unchanged := f.Mirror.applyHealth(mark, k, health); {
	case !same:
		return f.SyncService(ctx, node, node, k)
	case unchanged && sumChanged:
		return f.fetchPersistent(ctx, node, k)
	}
	return nil
}

func (f *Syncer) fetchPersistent(ctx context.Context, node string, k naming.Key) error {
	mark := f.Mirror.mark()
	c := f.Client.Catalog(node)
	defer c.Close()
	s, err := c.Service(ctx, k)
	if err != nil {
		return err
	}
	out := naming.Saved{Key: k}
	if s != nil && s.Persistent() {
		out = f.record(node, s)
	}
	return f.Mirror.applyPersistent(mark, out)
}

// SyncService copies one service immediately, so that a client that wrote to a Java node can read its
// write locally. It reads the ephemeral instances from node, and the rest from persistentNode.
func (f *Syncer) SyncService(ctx context.Context, node, persistentNode string, k naming.Key) error {
	if err := f.fetch(ctx, node, []naming.Key{k}); err != nil {
		return err
	}
	return f.fetchPersistent(ctx, persistentNode, k)
}
