package distro

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"nactor/internal/naming"
	"nactor/internal/wake"
)

// MaxInstances is how many instances a [Mirror] holds.
const MaxInstances = 1 << 20

// Mirror is the copy of everything that the Java nodes say of services. It is safe for concurrent
// use. The zero value is empty.
type Mirror struct {
	mu        sync.Mutex
	services  map[naming.Key]*service
	instances int
	puts      uint64 // how often a list has come; orders them
	loaded    bool   // ephemeral instances
	swept     bool   // persistent instances

	changed map[naming.Key]struct{}
	wake    wake.Signal
}

// service is what is known of one. Its lists are sorted and never changed, only replaced.
type service struct {
	list
	put uint64 // when the list came

	persistent []*naming.Instance
	meta       *naming.ServiceMeta
	read       uint64 // when these two were read
}

// list is the ephemeral instances of a service.
type list struct {
	ephemeral []*naming.Instance
	sum       string // [Checksum]; "": the Java nodes have no list, and had none
}

// listsOf returns lists as the mirror has them.
func listsOf(d Datums) map[naming.Key]list {
	all := make(map[naming.Key]list, len(d))
	for k, in := range d {
		l := list{make([]*naming.Instance, len(in)), Checksum(in)}
		for i := range in {
			l.ephemeral[i] = in[i].Naming()
		}
		slices.SortFunc(l.ephemeral, (*naming.Instance).Compare)
		all[k] = l
	}
	return all
}

// Put takes lists that a Java node has sent, or that this node has changed in its place. When there are
// too many instances it fails, and takes some of them.
func (m *Mirror) Put(d Datums) error {
	all := listsOf(d)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.puts++
	return m.put(all, m.puts)
}

// mark returns the moment before a Java node is asked, for what is done with its answer.
func (m *Mirror) mark() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.puts++
	return m.puts
}

// answer takes the answer of a Java node that was asked for some lists at mark. Those that are missing
// are gone. What was pushed since is newer and stays.
func (m *Mirror) answer(mark uint64, asked []naming.Key, d Datums) error {
	all := listsOf(d)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, k := range asked {
		if _, there := all[k]; !there && m.services[k] != nil {
			all[k] = list{}
		}
	}
	return m.put(all, mark)
}

// load takes the answer of all Java nodes that were asked for everything at mark.
func (m *Mirror) load(mark uint64, d Datums) error {
	if err := m.answer(mark, m.keys(), d); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.loaded = true
	return nil
}

func (m *Mirror) keys() []naming.Key {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Keys(m.services))
}

// sweep takes all services that operators have created or that have persistent instances, read since
// mark. Others have none of either, unless they were read later.
func (m *Mirror) sweep(mark uint64, all map[naming.Key]naming.Saved) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for k, s := range m.services {
		if _, there := all[k]; there {
			continue
		}
		if err := m.putPersistent(mark, naming.Saved{Key: k}); err != nil {
			return err
		}
		if s.empty() && s.sum == "" {
			delete(m.services, k)
		}
	}
	for _, saved := range all {
		if err := m.putPersistent(mark, saved); err != nil {
			return err
		}
	}
	m.swept = true
	return nil
}

// persistent takes what operators have said of one service, and its persistent instances, read since
// mark.
func (m *Mirror) persistent(mark uint64, saved naming.Saved) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.putPersistent(mark, saved)
}

// judge takes the health of the persistent instances of a service, by ip:port, asked for at mark. That
// of ephemeral ones comes with their lists. It reports whether health names the instances that the
// mirror has, and whether it says nothing new of a service that has persistent instances or settings.
func (m *Mirror) judge(mark uint64, k naming.Key, health map[string]bool) (same, nothingNew bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.services[k]
	if s == nil {
		return len(health) == 0, false
	}
	known := map[string]struct{}{}
	for _, in := range s.ephemeral {
		known[address(in.IP, in.Port)] = struct{}{}
	}
	judged := slices.Clone(s.persistent)
	for i, in := range judged {
		at := address(in.IP, in.Port)
		known[at] = struct{}{}
		if healthy, ok := health[at]; ok && healthy != in.Healthy {
			changed := *in
			changed.Healthy = healthy
			judged[i] = &changed
		}
	}
	nothingNew = slices.Equal(judged, s.persistent) && (len(s.persistent) > 0 || s.meta != nil)
	if s.read <= mark && !slices.Equal(judged, s.persistent) {
		s.persistent = judged
		m.note(k)
	}
	for at := range health {
		if _, ok := known[at]; !ok {
			return false, nothingNew
		}
	}
	return len(known) == len(health), nothingNew
}

// View returns a service as the Java nodes have it, or nil.
func (m *Mirror) View(k naming.Key) *naming.View {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.services[k]
	if s == nil || s.empty() {
		return nil
	}
	v := &naming.View{Key: k, Structure: naming.V1, Meta: s.meta, Instances: slices.Concat(s.ephemeral, s.persistent)}
	slices.SortFunc(v.Instances, (*naming.Instance).Compare)
	return v
}

// Services returns the services that the Java nodes have, in any order.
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

// Datums returns all ephemeral instances that the Java nodes have.
func (m *Mirror) Datums() Datums {
	d := Datums{}
	for _, k := range m.Services() {
		d.add(m.View(k))
	}
	return d
}

// Changed returns a channel that is sent to when there are services for [Mirror.TakeChanges].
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

// Incomplete returns what the mirror still lacks, or nil. A node without a complete mirror must
// never take over: it would serve empty lists.
func (m *Mirror) Incomplete() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case !m.loaded:
		return errors.New("the ephemeral instances of the Java nodes have not been loaded yet")
	case !m.swept:
		return errors.New("the persistent instances of the Java nodes have not been loaded yet")
	}
	return nil
}

// differing returns the services whose lists have other checksums than a Java node says.
func (m *Mirror) differing(sums map[naming.Key]string) []naming.Key {
	m.mu.Lock()
	defer m.mu.Unlock()
	var keys []naming.Key
	for k, sum := range sums {
		if s := m.services[k]; sum != emptySum && s == nil || s != nil && s.sum != sum {
			keys = append(keys, k)
		}
	}
	return keys
}

// put takes lists that were up to date at the moment at.
func (m *Mirror) put(all map[naming.Key]list, at uint64) error {
	for k, l := range all {
		s := m.services[k]
		if s == nil {
			s = m.add(k)
		}
		if s.put > at {
			continue
		}
		if err := m.grow(k, len(l.ephemeral)-len(s.ephemeral)); err != nil {
			return err
		}
		s.put = at
		m.replace(k, s, l)
	}
	return nil
}

func (m *Mirror) replace(k naming.Key, s *service, l list) {
	same := slices.EqualFunc(s.ephemeral, l.ephemeral, (*naming.Instance).Same)
	s.list = l
	if !same {
		m.note(k)
	}
}

func (m *Mirror) putPersistent(at uint64, saved naming.Saved) error {
	s := m.services[saved.Key]
	if s == nil {
		s = m.add(saved.Key)
	}
	if s.read > at {
		return nil
	}
	if len(saved.Instances) == 0 && len(s.persistent) == 0 && s.sum != "" && saved.Meta != nil && plain(saved.Meta) {
		saved.Meta = nil // no operator has created it: its clients have gone
	}
	if err := m.grow(saved.Key, len(saved.Instances)-len(s.persistent)); err != nil {
		return err
	}
	sorted := slices.SortedFunc(slices.Values(saved.Instances), (*naming.Instance).Compare)
	same := slices.EqualFunc(s.persistent, sorted, (*naming.Instance).Same) && s.meta.Same(saved.Meta)
	s.persistent, s.meta, s.read = sorted, saved.Meta, at
	if !same {
		m.note(saved.Key)
	}
	return nil
}

// grow counts n more instances of a service.
func (m *Mirror) grow(k naming.Key, n int) error {
	if n > 0 && m.instances+n > MaxInstances {
		return fmt.Errorf("copy service %s: there are more than %d instances", serviceID(k), MaxInstances)
	}
	m.instances += n
	return nil
}

func (m *Mirror) add(k naming.Key) *service {
	s := &service{}
	if m.services == nil {
		m.services = map[naming.Key]*service{}
	}
	m.services[k] = s
	return s
}

func (s *service) empty() bool {
	return len(s.ephemeral) == 0 && len(s.persistent) == 0 && s.meta == nil
}

func (m *Mirror) note(k naming.Key) {
	if m.changed == nil {
		m.changed = map[naming.Key]struct{}{}
	}
	m.changed[k] = struct{}{}
	m.wakeLocked().Send()
}
