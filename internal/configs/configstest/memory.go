package configstest

import (
	"context"
	"maps"
	"slices"
	"sync"

	"nactor/internal/configs"
)

// Memory is a [configs.Store] that forgets. Its zero value is ready for use.
type Memory struct {
	mu      sync.Mutex
	id      int64
	texts   map[configs.Name]*configs.Config
	past    []*configs.Past
	limits  map[configs.Scope]configs.Capacity
	follow  []func([]configs.Key)
	refusal error
}

// Refuse has all changes fail with an error, until it is nil.
func (m *Memory) Refuse(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refusal = err
}

// Load implements [configs.Store].
func (m *Memory) Load() (map[configs.Key]*configs.Entry, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := map[configs.Key]*configs.Entry{}
	for n, c := range m.texts {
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
	return m.texts[n], nil
}

// Change implements [configs.Store].
func (m *Memory) Change(_ context.Context, names []configs.Name, change func([]*configs.Config) (configs.Changes, error)) error {
	keys, err := m.change(names, change)
	if err != nil || len(keys) == 0 {
		return err
	}
	m.mu.Lock()
	follow := slices.Clone(m.follow)
	m.mu.Unlock()
	for _, f := range follow {
		f(keys)
	}
	return nil
}

func (m *Memory) change(names []configs.Name, change func([]*configs.Config) (configs.Changes, error)) (keys []configs.Key, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.texts == nil {
		m.texts = map[configs.Name]*configs.Config{}
	}
	now := make([]*configs.Config, len(names))
	for i, n := range names {
		now[i] = m.texts[n]
	}
	todo, err := change(now)
	if err != nil {
		return nil, err
	}
	for scope, assumed := range todo.Limits {
		if m.limits[scope] != assumed {
			return nil, configs.ErrLimitsChanged
		}
	}
	if todo.Empty() {
		return nil, nil
	}
	if m.refusal != nil {
		return nil, m.refusal
	}
	for _, r := range todo.Remove {
		maps.DeleteFunc(m.texts, func(n configs.Name, _ *configs.Config) bool {
			return n == r || r.Variant == configs.Main && n.Key == r.Key
		})
		keys = append(keys, r.Key)
	}
	for _, w := range todo.Write {
		c := *w
		if c.ID == 0 {
			m.id++
			c.ID = m.id
		}
		m.texts[c.Name] = &c
		keys = append(keys, c.Key)
	}
	for _, p := range todo.Past {
		m.id++
		entry := *p
		entry.ID = m.id
		m.past = append(m.past, &entry)
	}
	return keys, nil
}

// OnChange implements [configs.Store].
func (m *Memory) OnChange(f func([]configs.Key)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.follow = append(m.follow, f)
}

// find returns the entries of the history that are wanted, the newest first.
func (m *Memory) find(wanted func(*configs.Past) bool) (out []*configs.Past) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range slices.Backward(m.past) {
		if wanted(p) {
			out = append(out, p)
		}
	}
	return out
}

// History implements [configs.Store].
func (m *Memory) History(k configs.Key, skip, limit int) (list []*configs.Past, total int, err error) {
	all := m.find(func(p *configs.Past) bool { return p.Key == k })
	for _, p := range all[min(skip, len(all)):min(skip+limit, len(all))] {
		short := *p
		short.Content = ""
		list = append(list, &short)
	}
	return list, len(all), nil
}

// HistoryKeys implements [configs.Store].
func (m *Memory) HistoryKeys() (keys []configs.Key, err error) {
	for _, p := range m.find(func(*configs.Past) bool { return true }) {
		if !slices.Contains(keys, p.Key) {
			keys = append(keys, p.Key)
		}
	}
	return keys, nil
}

func first(list []*configs.Past) *configs.Past {
	if len(list) == 0 {
		return nil
	}
	return list[0]
}

// Past implements [configs.Store].
func (m *Memory) Past(group, dataID string, id int64) (*configs.Past, error) {
	return first(m.find(func(p *configs.Past) bool { return p.ID == id && p.Group == group && p.DataID == dataID })), nil
}

// Previous implements [configs.Store].
func (m *Memory) Previous(group, dataID string, configID int64) (*configs.Past, error) {
	return first(m.find(func(p *configs.Past) bool {
		return p.ConfigID == configID && p.Op != configs.Inserted && p.Group == group && p.DataID == dataID
	})), nil
}

// Forget implements [configs.Store].
func (m *Memory) Forget(_ context.Context, before int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.past = slices.DeleteFunc(m.past, func(p *configs.Past) bool { return p.Modified < before })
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

// Scopes implements [configs.Limited].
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
	return m.refusal
}

// Sync implements [configs.Store].
func (m *Memory) Sync(context.Context) error { return nil }
