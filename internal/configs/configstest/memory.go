package configstest

import (
	"context"
	"maps"
	"slices"
	"sync"

	"nactor/internal/configs"
)

// Memory is an in-memory [configs.Store]. The zero value is ready to use.
type Memory struct {
	mu        sync.Mutex
	id        int64
	byName    map[configs.Name]*configs.Config
	history   []*configs.HistoryEntry
	limits    map[configs.Scope]configs.Capacity
	callbacks []func([]configs.Key)
	writeErr  error
}

// FailWrites makes all writes fail with err. Pass nil to stop.
func (m *Memory) FailWrites(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.writeErr = err
}

// Load implements [configs.Store].
func (m *Memory) Load() (map[configs.Key]*configs.Entry, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := map[configs.Key]*configs.Entry{}
	for n, c := range m.byName {
		all[n.Key] = all[n.Key].Set(n.Variant, &c.Summary)
	}
	return all, nil
}

// Entry implements [configs.Store].
func (m *Memory) Entry(k configs.Key) (*configs.Entry, error) {
	all, err := m.Load()
	return all[k], err
}

// Get implements [configs.Store].
func (m *Memory) Get(n configs.Name) (*configs.Config, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.byName[n], nil
}

// Change implements [configs.Store].
func (m *Memory) Change(_ context.Context, names []configs.Name, change func([]*configs.Config) (configs.Changes, error)) error {
	keys, err := m.change(names, change)
	if err != nil || len(keys) == 0 {
		return err
	}
	m.mu.Lock()
	callbacks := slices.Clone(m.callbacks)
	m.mu.Unlock()
	for _, f := range callbacks {
		f(keys)
	}
	return nil
}

func (m *Memory) change(names []configs.Name, change func([]*configs.Config) (configs.Changes, error)) (keys []configs.Key, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.byName == nil {
		m.byName = map[configs.Name]*configs.Config{}
	}
	current := make([]*configs.Config, len(names))
	for i, n := range names {
		current[i] = m.byName[n]
	}
	changes, err := change(current)
	if err != nil {
		return nil, err
	}
	for scope, assumed := range changes.Limits {
		if m.limits[scope] != assumed {
			return nil, configs.ErrLimitsChanged
		}
	}
	if changes.Empty() {
		return nil, nil
	}
	if m.writeErr != nil {
		return nil, m.writeErr
	}
	for _, r := range changes.Remove {
		maps.DeleteFunc(m.byName, func(n configs.Name, _ *configs.Config) bool {
			return n == r || r.Variant == configs.Main && n.Key == r.Key
		})
		keys = append(keys, r.Key)
	}
	for _, w := range changes.Write {
		c := *w
		if c.ID == 0 {
			m.id++
			c.ID = m.id
		}
		m.byName[c.Name] = &c
		keys = append(keys, c.Key)
	}
	for _, p := range changes.History {
		m.id++
		entry := *p
		entry.ID = m.id
		m.history = append(m.history, &entry)
	}
	return keys, nil
}

// OnChange implements [configs.Store].
func (m *Memory) OnChange(f func([]configs.Key)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.callbacks = append(m.callbacks, f)
}

// find returns the matching history entries, newest first.
func (m *Memory) find(match func(*configs.HistoryEntry) bool) (out []*configs.HistoryEntry) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range slices.Backward(m.history) {
		if match(p) {
			out = append(out, p)
		}
	}
	return out
}

func inScope(p *configs.HistoryEntry, scope configs.HistoryScope) bool {
	return scope == configs.FullHistory || p.Variant == configs.Main
}

// History implements [configs.Store].
func (m *Memory) History(k configs.Key, scope configs.HistoryScope, skip, limit int) (list []*configs.HistoryEntry, total int, err error) {
	all := m.find(func(p *configs.HistoryEntry) bool { return p.Key == k && inScope(p, scope) })
	for _, p := range all[min(skip, len(all)):min(skip+limit, len(all))] {
		short := *p
		short.Content = ""
		list = append(list, &short)
	}
	return list, len(all), nil
}

// HistoryKeys implements [configs.Store].
func (m *Memory) HistoryKeys(scope configs.HistoryScope) (keys []configs.Key, err error) {
	for _, p := range m.find(func(p *configs.HistoryEntry) bool { return inScope(p, scope) }) {
		if !slices.Contains(keys, p.Key) {
			keys = append(keys, p.Key)
		}
	}
	return keys, nil
}

func first(list []*configs.HistoryEntry) *configs.HistoryEntry {
	if len(list) == 0 {
		return nil
	}
	return list[0]
}

// HistoryEntry implements [configs.Store].
func (m *Memory) HistoryEntry(key configs.Key, id int64) (*configs.HistoryEntry, error) {
	return first(m.find(func(p *configs.HistoryEntry) bool {
		return p.ID == id && p.Group == key.Group && p.DataID == key.DataID
	})), nil
}

// Previous implements [configs.Store].
func (m *Memory) Previous(key configs.Key, configID int64) (*configs.HistoryEntry, error) {
	return first(m.find(func(p *configs.HistoryEntry) bool {
		replaced := p.Variant == configs.Main && p.Op != configs.Inserted
		return replaced && p.ConfigID == configID && p.Group == key.Group && p.DataID == key.DataID
	})), nil
}

// PruneHistory implements [configs.Store].
func (m *Memory) PruneHistory(_ context.Context, before int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.history = slices.DeleteFunc(m.history, func(p *configs.HistoryEntry) bool { return p.Modified < before })
	return nil
}

// Capacity implements [configs.Store].
func (m *Memory) Capacity(scopes ...configs.Scope) (map[configs.Scope]configs.Capacity, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := map[configs.Scope]configs.Capacity{}
	for _, s := range scopes {
		out[s] = m.limits[s]
	}
	return out, nil
}

// Scopes implements [configs.ScopeLister].
func (m *Memory) Scopes() ([]configs.Scope, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Keys(m.limits)), nil
}

// UpdateCapacity implements [configs.Store].
func (m *Memory) UpdateCapacity(_ context.Context, s configs.Scope, edit func(*configs.Capacity)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.limits == nil {
		m.limits = map[configs.Scope]configs.Capacity{}
	}
	c := m.limits[s]
	edit(&c)
	m.limits[s] = c
	return m.writeErr
}

// Sync implements [configs.Store].
func (m *Memory) Sync(context.Context) error { return nil }
