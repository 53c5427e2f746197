package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// MaxInstances is the capacity of a [Mirror].
const MaxInstances = 1 << 20

// emptyChecksum is the checksum of an empty instance list.
var emptyChecksum = distro.Checksum(nil)

// Mirror is the local copy of the Java nodes' naming data. It is safe for concurrent use. The zero
// value is an empty mirror.
type Mirror struct {
	mu               sync.Mutex
	services         map[naming.Key]*service
	instances        int
	seq              uint64 // logical clock that orders pushes and fetches
	ephemeralLoaded  bool
	persistentLoaded bool

	changed map[naming.Key]struct{}
	wake    wake.Signal
}

// service is the mirrored state of one service. Its slices are sorted and immutable.
type service struct {
	list
	listSeq uint64 // when the list was received

	persistent    []*naming.Instance
	meta          *naming.ServiceMeta
	persistentSeq uint64 // when persistent and meta were read; 0 if never
	edits         int    // how often they have changed since they were first read
	listed        bool   // the Java nodes had the service then
	deletedSeq    uint64 // when it was seen to be deleted; 0 if it has been listed since
}

// list holds the ephemeral instances of a service.
type list struct {
	ephemeral []*naming.Instance
	checksum  string // empty if the Java nodes never had a list
}

// listsOf converts datums to the mirror's representation.
func listsOf(d distro.Datums) map[naming.Key]list {
	all := make(map[naming.Key]list, len(d))
	for k, in := range d {
		l := list{make([]*naming.Instance, len(in)), distro.Checksum(in)}
		for i := range in {
			l.ephemeral[i] = in[i].ToNaming()
		}
		slices.SortFunc(l.ephemeral, (*naming.Instance).Compare)
		all[k] = l
	}
	return all
}

// Put stores lists that a Java node has pushed, or that this node has changed on a Java node's
// behalf. If they exceed [MaxInstances], it fails after storing some of them.
func (m *Mirror) Put(d distro.Datums) error {
	all := listsOf(d)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.seq++
	return m.put(all, m.seq)
}

// keepHealthy marks the instances in d as healthy that are so in the mirror, and returns the services that it has
// changed. As among Java nodes, a push does not decide health: a node that no longer owns the service may have sent it.
func (m *Mirror) keepHealthy(d distro.Datums) (changed []naming.Key) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for k, pushed := range d {
		known := cmp.Or(m.services[k], &service{}).ephemeral
		for i := range pushed {
			if pushed[i].Healthy {
				continue
			}
			if at, found := slices.BinarySearchFunc(known, pushed[i].ToNaming(), (*naming.Instance).Compare); found && known[at].Healthy {
				pushed[i].Healthy, changed = true, append(changed, k)
			}
		}
	}
	return changed
}

// mark advances the logical clock and returns it. Call it before sending a request to a Java node
// and pass the result along with the response, so that the response cannot overwrite newer data.
func (m *Mirror) mark() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.seq++
	return m.seq
}

// applyFetched applies the response to a request for some lists that started at mark. Requested
// lists that are missing from d are removed. Lists pushed since mark are newer and are kept.
func (m *Mirror) applyFetched(mark uint64, requested []naming.Key, d distro.Datums) error {
	all := listsOf(d)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, k := range requested {
		if _, ok := all[k]; !ok && m.services[k] != nil {
			all[k] = list{}
		}
	}
	return m.put(all, mark)
}

// loadEphemeral replaces all lists with the result of a full load that started at mark.
func (m *Mirror) loadEphemeral(mark uint64, d distro.Datums) error {
	if err := m.applyFetched(mark, m.keys(), d); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ephemeralLoaded = true
	return nil
}

func (m *Mirror) keys() []naming.Key {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Keys(m.services))
}

// finishLoad records that all services have been read.
func (m *Mirror) finishLoad() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.persistentLoaded = true
}

// MarkDeleted records that a service was deleted, and not lost, if the Java nodes turn out not to
// have it.
func (m *Mirror) MarkDeleted(k naming.Key) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.seq++
	m.entry(k).deletedSeq = m.seq
}

// prune forgets the services that were already gone at mark.
func (m *Mirror) prune(mark uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.services, func(_ naming.Key, s *service) bool {
		return s.empty() && !s.listed && max(s.listSeq, s.persistentSeq, s.deletedSeq) < mark
	})
}

// Presence says whether the Java nodes have a service.
type Presence uint8

// Values of [Presence].
const (
	Unread  Presence = iota // the initial load has not reached it
	Absent                  // they never had it, or have lost it
	Deleted                 // they have deleted it
	Present
)

// Lookup is like [Mirror.View], and also says whether the Java nodes had the service when it was
// last read. They may have one that the mirror omits because all its clients have left.
func (m *Mirror) Lookup(k naming.Key) (*naming.View, Presence) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := cmp.Or(m.services[k], &service{})
	switch v := s.view(k); {
	case s.listed:
		return v, Present
	case s.persistentSeq == 0 && !m.persistentLoaded:
		return v, Unread
	case s.deletedSeq > 0:
		return v, Deleted
	default:
		return v, Absent
	}
}

// View returns the mirrored service, or nil if there is none.
func (m *Mirror) View(k naming.Key) *naming.View {
	v, _ := m.Lookup(k)
	return v
}

func (s *service) view(k naming.Key) *naming.View {
	if s.empty() {
		return nil
	}
	v := &naming.View{Key: k, DataModel: naming.V1, Meta: s.meta, Instances: slices.Concat(s.ephemeral, s.persistent)}
	slices.SortFunc(v.Instances, (*naming.Instance).Compare)
	return v
}

// Services returns the keys of all mirrored services, in no particular order.
func (m *Mirror) Services() []naming.Key {
	m.mu.Lock()
	defer m.mu.Unlock()
	keys := make([]naming.Key, 0, len(m.services))
	for k, s := range m.services {
		if !s.empty() {
			keys = append(keys, k)
		}
	}
	return keys
}

// Datums returns all mirrored ephemeral instances.
func (m *Mirror) Datums() distro.Datums {
	d := distro.Datums{}
	for _, k := range m.Services() {
		d.Add(m.View(k))
	}
	return d
}

// Changed returns a channel that is signaled when [Mirror.TakeChanges] has something to return.
func (m *Mirror) Changed() <-chan struct{} {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.wakeLocked()
}

func (m *Mirror) wakeLocked() wake.Signal {
	if m.wake == nil {
		m.wake = wake.New()
	}
	return m.wake
}

// TakeChanges returns the services that have changed since the last call, each once.
func (m *Mirror) TakeChanges() []naming.Key {
	m.mu.Lock()
	defer m.mu.Unlock()
	keys := make([]naming.Key, 0, len(m.changed))
	for k := range m.changed {
		keys = append(keys, k)
	}
	m.changed = nil
	return keys
}

// CheckComplete returns an error that says what has not been loaded yet, or nil. A node must never
// take the lead with an incomplete mirror, because it would serve empty lists.
func (m *Mirror) CheckComplete() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case !m.ephemeralLoaded:
		return errors.New("the ephemeral instances of the Java nodes have not been loaded yet")
	case !m.persistentLoaded:
		return errors.New("the persistent instances of the Java nodes have not been loaded yet")
	}
	return nil
}

// differing returns the services whose local checksums differ from sums.
func (m *Mirror) differing(sums map[naming.Key]string) []naming.Key {
	m.mu.Lock()
	defer m.mu.Unlock()
	var keys []naming.Key
	for k, sum := range sums {
		if s := m.services[k]; sum != emptyChecksum && s == nil || s != nil && s.checksum != sum {
			keys = append(keys, k)
		}
	}
	return keys
}

// put stores lists that were read at the given logical time. It keeps lists that are newer.
func (m *Mirror) put(all map[naming.Key]list, at uint64) error {
	for k, l := range all {
		s := m.entry(k)
		if s.listSeq > at {
			continue
		}
		if err := m.reserve(k, len(l.ephemeral)-len(s.ephemeral)); err != nil {
			return err
		}
		s.listSeq = at
		m.replace(k, s, l)
	}
	return nil
}

func (m *Mirror) replace(k naming.Key, s *service, l list) {
	same := slices.EqualFunc(s.ephemeral, l.ephemeral, (*naming.Instance).Same)
	s.list = l
	if !same {
		m.markChanged(k)
	}
}

// adoptedSeq is the logical time of data that was not read from the Java nodes. No response is older.
const adoptedSeq = 1

// applyPersistent stores the settings and persistent instances of one service, from a request that
// started at a mark. listed is false if the Java nodes do not have it.
func (m *Mirror) applyPersistent(at uint64, saved naming.Saved, listed bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.entry(saved.Key)
	if s.persistentSeq > at {
		return nil
	}
	noPersistent := len(saved.Instances) == 0 && len(s.persistent) == 0
	defaultMeta := saved.Meta != nil && isDefaultMeta(saved.Meta)
	if noPersistent && s.checksum != "" && defaultMeta {
		saved.Meta = nil // an implicit service whose clients have left
	}
	if err := m.reserve(saved.Key, len(saved.Instances)-len(s.persistent)); err != nil {
		return err
	}
	sorted := slices.SortedFunc(slices.Values(saved.Instances), (*naming.Instance).Compare)
	same := slices.EqualFunc(s.persistent, sorted, (*naming.Instance).Same) && s.meta.Same(saved.Meta)
	if !same && s.persistentSeq > 0 {
		s.edits++
	}
	s.persistent, s.meta, s.persistentSeq, s.listed = sorted, saved.Meta, at, listed
	if listed && s.deletedSeq < at {
		s.deletedSeq = 0
	}
	if !same {
		m.markChanged(saved.Key)
	}
	return nil
}

// edits returns the number of changes to the settings and persistent instances of a service.
func (m *Mirror) edits(k naming.Key) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s := m.services[k]; s != nil {
		return s.edits
	}
	return 0
}

// reserve accounts for n more instances, or fails if they would exceed [MaxInstances].
func (m *Mirror) reserve(k naming.Key, n int) error {
	if n > 0 && m.instances+n > MaxInstances {
		return fmt.Errorf("copy service %s: there are more than %d instances", distro.ServiceID(k), MaxInstances)
	}
	m.instances += n
	return nil
}

// entry returns the state of a service, and creates it if necessary.
func (m *Mirror) entry(k naming.Key) *service {
	if m.services == nil {
		m.services = map[naming.Key]*service{}
	}
	if m.services[k] == nil {
		m.services[k] = &service{}
	}
	return m.services[k]
}

func (s *service) empty() bool {
	return len(s.ephemeral) == 0 && len(s.persistent) == 0 && s.meta == nil
}

func (m *Mirror) markChanged(k naming.Key) {
	if m.changed == nil {
		m.changed = map[naming.Key]struct{}{}
	}
	m.changed[k] = struct{}{}
	m.wakeLocked().Send()
}
