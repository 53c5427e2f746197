package reconcile

import (
	"context"
	"fmt"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/nacosclient"
)

// How a [Merger] finds what clients have written to the Java node.

// listJava starts the merge with the configs that the node has.
func (m *Merger) listJava(ctx context.Context) error {
	m.items = map[itemID]*item{}
	m.entries = nil
	m.cursor = 0
	listed, err := list(ctx, m.Java, backup.Configs)
	for _, e := range listed {
		if id := idOf(e.name); id.kind() == configItem {
			m.item(id).java = e.sum
		}
	}
	return err
}

// byClient reports whether a write is neither a copy nor part of the node's old data.
func (m *Merger) byClient(w nacosclient.Origin) bool { return !w.Copied && !w.At.Before(m.Started) }

// discardIfUnsecured reports whether a client's write may have used the default password, and undoes it then.
func (m *Merger) discardIfUnsecured(it *item, w nacosclient.Origin) bool {
	if w.At.After(m.Secured) {
		return false
	}
	m.Discarded(fmt.Sprintf("%s was changed while the Java node had its default password: that change is discarded", it.id))
	it.dirty = true
	return true
}

// readTables finds the changes of namespaces and gray releases, by comparing them with the last reading.
func (m *Merger) readTables(ctx context.Context) (err error) {
	now := m.readAt
	if !now.After(m.Secured) {
		now, _, err = m.Java.Clock(ctx)
		if err != nil {
			return err
		}
	}
	rows, err := m.Java.WithoutHistory(ctx)
	if err != nil {
		return err
	}
	listed := map[itemID]bool{}
	for _, row := range rows {
		it := m.item(idOf(row.Object))
		listed[it.id] = true
		sum := checksum(row.Object)
		isNew := sum != it.java && (m.begun || sum != it.local)
		if isNew && m.byClient(row.Origin) && !m.discardIfUnsecured(it, row.Origin) {
			it.incoming = &javaChange{row.Object, !m.begun}
		}
		it.java = sum
	}
	for id, it := range m.items {
		if id.kind() != configItem && !listed[id] && it.java != absent {
			if !m.discardIfUnsecured(it, nacosclient.Origin{At: m.readAt}) { // a deletion leaves no date
				it.incoming = &javaChange{}
			}
			it.java = absent
		}
	}
	m.readAt = now
	return nil
}

// readHistory finds the changes of configs.
func (m *Merger) readHistory(ctx context.Context) error {
	writes, err := m.Java.ConfigWrites(ctx, m.cursor)
	if err != nil {
		return err
	}
	tails := map[*item][]nacosclient.ConfigWrite{} // from the last write of a client on
	copied := map[*item]bool{}
	for _, w := range writes {
		it := m.item(itemID{config: configs.Name{Key: w.Key}})
		copied[it] = copied[it] || w.Copied
		if m.byClient(w.Origin) {
			tails[it] = []nacosclient.ConfigWrite{w}
		} else if tails[it] != nil {
			tails[it] = append(tails[it], w)
		}
	}
	written := m.find(func(it *item) bool { return tails[it] != nil })
	read := func(ctx context.Context, it *item) error { return m.readChange(ctx, it, tails[it]) }
	if err := forEach(ctx, written, counted("reading the Java node's writes", read)); err != nil {
		return err
	}
	for _, it := range m.items {
		if it.inFlight && !copied[it] && it.local != absent { // Nacos also acknowledges a write that its database rejects
			it.dirty = true
		}
		it.inFlight = false
	}
	if len(writes) > 0 {
		m.cursor = writes[len(writes)-1].Seq
	}
	return nil
}

// readChange handles a client's write of a config, which is the first of writes. The others are copies.
func (m *Merger) readChange(ctx context.Context, it *item, writes []nacosclient.ConfigWrite) error {
	switch overwritten := len(writes) > 1; {
	case overwritten && !it.inFlight: // by another node, which has handled it
	case m.discardIfUnsecured(it, writes[0].Origin):
	case overwritten && it.changed:
		m.reportConflict(it)
	case overwritten:
		return m.recover(ctx, it, writes[0], writes[1])
	default:
		o, err := m.Java.StoredConfig(ctx, it.id.config.Key)
		if err != nil {
			return err
		}
		it.incoming = &javaChange{o, !m.begun}
	}
	return nil
}

// recover restores a client's write that the first copy of a config has overwritten: Nacos 1.4 has no
// conditional write.
func (m *Merger) recover(ctx context.Context, it *item, lost, by nacosclient.ConfigWrite) error {
	it.dirty = true
	if lost.Deleted {
		it.incoming = &javaChange{}
		return nil
	}
	o, err := m.Local.get(it.id) // the history has only the content
	if err != nil {
		return err
	}
	if o == nil {
		o = it.id.name()
	}
	o.Config.Content, err = m.Java.ContentBefore(ctx, by)
	if err != nil {
		return err
	}
	it.incoming = &javaChange{object: o}
	return nil
}
