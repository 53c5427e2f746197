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

// Follower keeps a [Mirror] up to date with the Java nodes: they send what changes, and [Follower.Run]
// asks them for what was missed. Its fields must not change while it runs.
type Follower struct {
	Mirror *Mirror
	Client *Client
	// Nodes returns the Java nodes that live and serve, ip:port. Only they are asked and believed: the first one
	// tells which persistent instances a service has.
	Nodes  func() []string
	Logger *slog.Logger

	mu       sync.Mutex
	wake     wake.Signal
	lists    map[naming.Key]string // lists to ask for, and who has them
	statuses map[naming.Key]status // services to ask for the health of, and who knows it
	asked    map[naming.Key]string // the sums of the statuses that were asked for last, by whichever node
}

type status struct{ node, sum string }

// ErrStranger says that a request does not come from a Java node that is followed.
var ErrStranger = errors.New("this is not a node of the cluster")

// TakeDatums takes PUT /v1/ns/distro/datum: lists that have changed. Java's answer is "ok".
func (f *Follower) TakeDatums(body []byte) error {
	d, err := ParseDatums(body)
	if err != nil {
		return err
	}
	return f.Mirror.Put(d)
}

// TakeChecksums takes PUT /v1/ns/distro/checksum?source=node: the sums of all lists that the source
// is responsible for. Those that differ here are asked for. Java's answer is "ok".
func (f *Follower) TakeChecksums(source string, body []byte) error {
	if !f.follows(source) {
		return ErrStranger
	}
	sums, err := ParseChecksums(body)
	if err != nil {
		return err
	}
	differ := f.Mirror.differing(sums)
	f.ask(func() {
		for _, k := range differ {
			f.lists[k] = source
		}
	})
	return nil
}

// TakeStatus takes POST /v1/ns/service/status: a sum of each service that the sender is responsible
// for. When it has changed, health or persistent instances have. Java's answer is "ok".
func (f *Follower) TakeStatus(body []byte) error {
	source, sums, err := ParseStatus(body)
	if err != nil {
		return err
	}
	if !f.follows(source) {
		return ErrStranger
	}
	f.ask(func() {
		for k, sum := range sums {
			if f.asked[k] != sum {
				f.statuses[k] = status{source, sum}
			}
		}
	})
	return nil
}

func (f *Follower) follows(address string) bool { return slices.Contains(f.Nodes(), address) }

// ask notes questions for Run.
func (f *Follower) ask(note func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.init()
	note()
	if len(f.lists)+len(f.statuses) > 0 {
		f.wake.Send()
	}
}

func (f *Follower) init() {
	if f.wake == nil {
		f.wake = wake.New()
		f.lists, f.statuses, f.asked = map[naming.Key]string{}, map[naming.Key]status{}, map[naming.Key]string{}
	}
}

// refresh is how often everything is loaded anew: what no Java node has any more is not told
// otherwise. A cluster that needs long for that is asked less often.
const refresh = time.Minute

// Run loads everything, now and then again, and asks for what was missed, until ctx ends.
func (f *Follower) Run(ctx context.Context) {
	f.mu.Lock()
	f.init()
	f.mu.Unlock()
	again := time.NewTimer(0)
	defer again.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.wake:
			f.answer(ctx)
		case <-again.C:
			begun := time.Now()
			err := f.Load(ctx)
			if err != nil && ctx.Err() == nil && !errors.Is(err, errNobody) {
				f.Logger.Warn("not everything was copied from the Java nodes; it is tried again", "err", err)
			}
			next := max(refresh, 20*time.Since(begun))
			if err != nil {
				next = time.Second
			}
			again.Reset(next)
		}
	}
}

var errNobody = errors.New("there is no Java node to copy")

// Load copies everything from the Java nodes. It fails when one of them does not answer; what the
// others say is then not taken for all.
func (f *Follower) Load(ctx context.Context) error {
	nodes := f.Nodes()
	if len(nodes) == 0 {
		return errNobody
	}
	ephemeral, err := f.loadDatums(ctx, nodes)
	if err != nil {
		return err
	}
	return f.loadPersistent(ctx, nodes, ephemeral)
}

// loadDatums copies the ephemeral instances. Each Java node has those of all, as far as it knows: of
// a service the copy of the responsible node counts. It returns what the first node has.
func (f *Follower) loadDatums(ctx context.Context, nodes []string) (Datums, error) {
	mark := f.Mirror.mark()
	members, err := f.Client.Node(nodes[0]).Nodes(ctx)
	if err != nil {
		return nil, err
	}
	answers := make(map[string]Datums, len(nodes))
	all := Datums{}
	for _, address := range nodes {
		d, err := f.Client.Node(address).Datums(ctx)
		if err != nil {
			return nil, err
		}
		answers[address] = d
		for k, list := range d {
			if len(all[k]) == 0 {
				all[k] = list
			}
		}
	}
	ring := RingOf(members)
	for k := range all {
		if list, ok := answers[ring.Owner(k)][k]; ok {
			all[k] = list
		}
	}
	return answers[nodes[0]], f.Mirror.load(mark, all)
}

// loadPersistent copies what operators have set, and the persistent instances. Java nodes lose
// services that others still have, so all are asked which they know.
//
// A persistent instance that comes while an ephemeral one goes may be passed over here. The next sum of the service
// tells of it.
func (f *Follower) loadPersistent(ctx context.Context, nodes []string, ephemeral Datums) error {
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
					all[s.Key] = saved(s)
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
				seen[k], all[k] = struct{}{}, saved(s)
			}
		}
	}
	return f.Mirror.sweep(mark, all)
}

// saved returns what outlives the clients of a service.
func saved(s *nacosclient.Service) naming.Saved {
	out := naming.Saved{Key: s.Key, Instances: s.Instances}
	if len(s.Instances) == 0 || !plain(&s.Meta) {
		out.Meta = &s.Meta
	}
	return out
}

// plain reports whether a service is as it is without an operator.
func plain(m *naming.ServiceMeta) bool {
	return m.Same(&naming.ServiceMeta{Selector: naming.Selector{Type: "none"}}) || m.Same(&naming.ServiceMeta{})
}

// answer asks the Java nodes what [Follower.TakeChecksums] and [Follower.TakeStatus] have noted. What
// fails is noted again with the next sums.
func (f *Follower) answer(ctx context.Context) {
	f.mu.Lock()
	lists, statuses := f.lists, f.statuses
	f.lists, f.statuses = map[naming.Key]string{}, map[naming.Key]status{}
	f.mu.Unlock()

	byNode := map[string][]naming.Key{}
	for k, node := range lists {
		byNode[node] = append(byNode[node], k)
	}
	for node, keys := range byNode {
		for part := range slices.Chunk(keys, maxSent) {
			if err := f.fetch(ctx, node, part); err != nil {
				f.Logger.Warn("services that have changed were not copied", "err", err)
				break
			}
		}
	}
	for k, s := range statuses {
		f.mu.Lock()
		known := f.asked[k] != ""
		f.mu.Unlock()
		if err := f.fetchStatus(ctx, s.node, k, known); err != nil {
			f.Logger.Warn("the health of services was not copied", "err", err)
			return
		}
		f.mu.Lock()
		f.asked[k] = s.sum
		f.mu.Unlock()
	}
}

func (f *Follower) fetch(ctx context.Context, node string, keys []naming.Key) error {
	mark := f.Mirror.mark()
	d, err := f.Client.Node(node).Datum(ctx, keys...)
	if err != nil {
		return err
	}
	return f.Mirror.answer(mark, keys, d)
}

// fetchStatus copies the health of the persistent instances of a service. Where there are other
// instances than the mirror has, it copies all: a Java node may be late to send a list that has changed. If the health is
// the same and the sum was another one, something else of the persistent part may have changed, such as a weight.
func (f *Follower) fetchStatus(ctx context.Context, node string, k naming.Key, changed bool) error {
	mark := f.Mirror.mark()
	health, err := f.Client.Node(node).Statuses(ctx, k)
	if err != nil {
		return err
	}
	switch same, nothingNew := f.Mirror.judge(mark, k, health); {
	case !same:
		return f.Copy(ctx, node, k)
	case nothingNew && changed:
		return f.fetchPersistent(ctx, node, k)
	}
	return nil
}

func (f *Follower) fetchPersistent(ctx context.Context, node string, k naming.Key) error {
	mark := f.Mirror.mark()
	c := f.Client.Catalog(node)
	defer c.Close()
	s, err := c.Service(ctx, k)
	if err != nil {
		return err
	}
	out := naming.Saved{Key: k}
	if s != nil && s.Persistent() {
		out = saved(s)
	}
	return f.Mirror.persistent(mark, out)
}

// Copy copies a service from a Java node at once: who has written to it there finds it here then.
func (f *Follower) Copy(ctx context.Context, node string, k naming.Key) error {
	if err := f.fetch(ctx, node, []naming.Key{k}); err != nil {
		return err
	}
	return f.fetchPersistent(ctx, node, k)
}
