package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/nacosclient"
	"nactor/internal/progress"
)

// Merger copies the namespaces and configs of this cluster to the embedded storage of a returning
// Java node. Such a node cannot be made to reject them from clients, so the merger also adopts what
// those write there. It is not safe for concurrent use. After an error, call it again.
type Merger struct {
	Local Local
	Java  *nacosclient.Client

	// By the node's clock: writes before Started are its old data, and those before Secured may have used
	// its default password. Neither are adopted.
	Started, Secured time.Time
	// Discarded receives a sentence for each acknowledged write that does not survive, maybe concurrently.
	Discarded func(string)

	items   map[itemID]*item
	entries map[configs.Key]*configs.Entry // the local configs as last read
	cursor  int64                          // the last entry that was read from the node's history
	readAt  time.Time                      // precedes the last reading of the tables; advances only until it is past Secured
	begun   bool                           // both sides have been read once
}

// itemID names either a namespace, or a config or gray release.
type itemID struct {
	namespace string
	config    configs.Name
}

// The kinds of items, in the order in which they are written: a gray release that is older than its
// config counts as outdated.
const (
	namespaceItem = iota
	configItem
	grayItem
	itemKinds
)

func idOf(o *backup.Object) itemID {
	if o.Config == nil {
		return itemID{namespace: o.Namespace.ID}
	}
	return itemID{config: o.Config.Name()}
}

func (id itemID) kind() int {
	switch {
	case id.namespace != "":
		return namespaceItem
	case id.config.Variant == configs.Main:
		return configItem
	}
	return grayItem
}

// name returns the argument for [Target.Remove].
func (id itemID) name() *backup.Object {
	if id.kind() == namespaceItem {
		return &backup.Object{Namespace: &backup.Namespace{ID: id.namespace}}
	}
	n := id.config
	return &backup.Object{Config: &backup.Config{Namespace: n.Namespace, Group: n.Group, DataID: n.DataID, GrayRelease: string(n.Variant)}}
}

func (id itemID) String() string {
	switch id.kind() {
	case namespaceItem:
		return "namespace " + id.namespace
	case configItem:
		return "config " + id.config.Key.String()
	}
	return fmt.Sprintf("gray release %s of config %s", id.config.Variant, id.config.Key)
}

// item is what the merger knows of one object.
type item struct {
	id    itemID
	local digest // as last read or adopted
	java  digest // as last read or copied; kept current only for objects without a history

	changed  bool        // a client has changed it in this cluster since the merge began
	dirty    bool        // it must be copied to the node
	inFlight bool        // a copy has been sent, and is not in the node's history yet
	incoming *javaChange // it must be adopted
}

// javaChange is a client's write to the Java node.
type javaChange struct {
	object *backup.Object // nil for a deletion
	early  bool           // it precedes the merge, so the local object may be newer
}

func (m *Merger) item(id itemID) *item {
	if m.items[id] == nil {
		m.items[id] = &item{id: id}
	}
	return m.items[id]
}

// find returns the matching items, ordered by kind.
func (m *Merger) find(match func(*item) bool) []*item {
	found := slices.DeleteFunc(slices.Collect(maps.Values(m.items)), func(it *item) bool { return !match(it) })
	slices.SortFunc(found, func(a, b *item) int { return cmp.Compare(a.id.kind(), b.id.kind()) })
	return found
}

func isDirty(it *item) bool { return it.dirty }

// copyBatch is the number of objects that are copied before the node's changes are read again.
const copyBatch = 128

// Merge exchanges what has changed on either side since the last call.
func (m *Merger) Merge(ctx context.Context) error {
	if err := m.pull(ctx); err != nil {
		return err
	}
	var copyErr error // an object that the node rejects does not hold up the others
	dirty := m.find(isDirty)
	done := 0
	for batch := range slices.Chunk(dirty, copyBatch) {
		copyErr = cmp.Or(copyErr, forEach(ctx, batch, m.copy))
		done += len(batch)
		if len(dirty) <= copyBatch {
			break
		}
		progress.Report(ctx, "copying configs", done, len(dirty))
		if err := m.pull(ctx); err != nil {
			return err
		}
	}
	return copyErr
}

// Finish follows [Merger.Merge] while this cluster accepts no writes. It only copies: the node keeps its
// own changes, because it is about to lead.
func (m *Merger) Finish(ctx context.Context) error {
	if err := m.readLocal(ctx); err != nil {
		return err
	}
	dirty := m.find(isDirty)
	if slices.ContainsFunc(dirty, func(it *item) bool { return it.id.kind() != configItem }) { // overwriting these leaves no trace
		if err := m.readTables(ctx); err != nil {
			return err
		}
	}
	m.resolveConflicts()
	return forEach(ctx, dirty, m.copy)
}

// ReportOverwritten names the writes that [Merger.Finish] has overwritten. It changes neither side.
func (m *Merger) ReportOverwritten(ctx context.Context) error { return m.readHistory(ctx) }

// pull reads the changes of both sides, and adopts those of the node.
func (m *Merger) pull(ctx context.Context) error {
	steps := []func(context.Context) error{m.readTables, m.readHistory, m.readLocal}
	if !m.begun {
		steps = []func(context.Context) error{m.listJava, m.readLocal, m.readTables, m.readHistory}
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	if !m.begun {
		for _, it := range m.items {
			it.dirty = it.dirty || (it.local != it.java && it.incoming == nil)
		}
		m.begun = true
	}
	m.resolveConflicts()
	return forEach(ctx, m.find(func(it *item) bool { return it.incoming != nil }), counted("adopting the Java node's writes", m.adopt))
}

// resolveConflicts keeps this cluster's version of the objects that both sides have changed.
func (m *Merger) resolveConflicts() {
	for _, it := range m.items {
		if it.incoming == nil || !it.changed || !it.dirty {
			continue
		}
		if checksum(it.incoming.object) != it.local {
			m.reportConflict(it)
		}
		it.incoming = nil
	}
}

func (m *Merger) reportConflict(it *item) {
	m.Discarded(fmt.Sprintf("%s was changed on both sides: the change at the Java node is discarded", it.id))
}

// readLocal marks what has changed in this cluster.
func (m *Merger) readLocal(ctx context.Context) error {
	entries, changed, err := m.Local.changedConfigs(ctx, m.entries)
	if err != nil {
		return err
	}
	sums := map[itemID]digest{}
	for id := range m.items {
		if key := id.config.Key; id.kind() == namespaceItem || entries[key] != m.entries[key] {
			sums[id] = absent
		}
	}
	for _, objects := range []listing{m.Local.Server.Contents(backup.Namespaces), changed} {
		for o, err := range objects {
			if err != nil {
				return err
			}
			sums[idOf(o)] = checksum(o)
		}
	}
	for id, sum := range sums {
		it := m.item(id)
		if m.begun && sum != it.local {
			it.changed = true
			it.dirty = true
		}
		it.local = sum
	}
	m.entries = entries
	return nil
}

// adopt applies a change of the node to this cluster.
func (m *Merger) adopt(ctx context.Context, it *item) error {
	current, err := m.Local.get(it.id)
	if err != nil {
		return err
	}
	o := it.incoming.object
	switch have := checksum(current); {
	case have == checksum(o):
	case have != it.local: // the next pass finds the conflict
		return nil
	default:
		err = write(ctx, m.Local, it.id, o, current != nil)
		if err == nil && it.incoming.early && current != nil {
			m.Discarded(fmt.Sprintf("%s was changed at the Java node before it had a copy: Nactor's version is discarded", it.id))
		}
	}
	switch {
	case err == nil:
		it.local = checksum(o)
	case errdefs.IsRejection(err): // it survives on the node
		it.dirty = false
	default:
		return fmt.Errorf("adopt %s from the Java node: %w", it.id, err)
	}
	it.incoming = nil
	return nil
}

// copy makes an object of the node equal to that of this cluster.
func (m *Merger) copy(ctx context.Context, it *item) error {
	if !it.dirty || it.incoming != nil {
		return nil
	}
	o, err := m.Local.get(it.id)
	if err != nil {
		return err
	}
	it.inFlight = it.id.kind() == configItem
	// A write that is abandoned could overtake the next one.
	if err := write(context.WithoutCancel(ctx), Java{m.Java.ForCopies()}, it.id, o, it.java != absent); err != nil {
		return fmt.Errorf("copy %s to the Java node: %w", it.id, err)
	}
	it.java = checksum(o)
	it.changed = it.changed || it.java != it.local
	it.local = it.java
	it.dirty = false
	return nil
}

// write stores an object, or removes it if it is nil.
func write(ctx context.Context, to Target, id itemID, o *backup.Object, exists bool) error {
	if o == nil {
		return to.Remove(ctx, id.name())
	}
	return to.Put(ctx, o, exists)
}

// forEach calls do for all items, concurrently for those of one kind.
func forEach(ctx context.Context, items []*item, do func(context.Context, *item) error) (err error) {
	for kind := range itemKinds {
		var group errgroup.Group
		group.SetLimit(writeConcurrency)
		for _, it := range items {
			if it.id.kind() == kind && ctx.Err() == nil {
				group.Go(func() error { return do(ctx, it) })
			}
		}
		err = errors.Join(err, group.Wait())
	}
	return cmp.Or(err, context.Cause(ctx))
}

// counted reports the calls of do that succeed as the progress of a task.
func counted(task string, do func(context.Context, *item) error) func(context.Context, *item) error {
	var done atomic.Int64
	return func(ctx context.Context, it *item) error {
		err := do(ctx, it)
		if err == nil {
			progress.Report(ctx, task, int(done.Add(1)), 0)
		}
		return err
	}
}
