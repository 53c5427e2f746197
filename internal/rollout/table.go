package rollout

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"nactor/internal/document"
)

// Documents can be neither listed nor deleted, so the records are in a fixed number of them, and a
// new record replaces one that has ended. Slots beyond baseSlots are used only while many records
// are open. Nodes of two releases must choose the same slot; see [Service.create].
const (
	slots          = 1024
	baseSlots      = 128
	maxOpenInBase  = maxActive + maxProposals
	documentPrefix = "rollout/"
)

// table is this node's copy of all records.
type table struct {
	store document.Store

	mu      sync.Mutex
	records [slots]Record // an unused slot has no ID
}

func slotName(slot int) string { return documentPrefix + strconv.Itoa(slot) }

// slotOf is the inverse of slotName.
func slotOf(name string) (slot int, ok bool) {
	number, ours := strings.CutPrefix(name, documentPrefix)
	slot, err := strconv.Atoi(number)
	return slot, ours && err == nil && slot >= 0 && slot < slots
}

// load reads a slot from the store. One that cannot be decoded counts as unused.
func (t *table) load(slot int) error {
	value, version, err := t.store.Document(slotName(slot))
	if err != nil || version <= t.versionOf(slot) {
		return err
	}
	var r Record
	if err = json.Unmarshal(value, &r); err != nil {
		r, err = Record{}, fmt.Errorf("decode document %s: %w", slotName(slot), err)
	}
	r.slot, r.version = slot, version
	t.mu.Lock()
	defer t.mu.Unlock()
	if version > t.records[slot].version {
		t.records[slot] = r
	}
	return err
}

func (t *table) versionOf(slot int) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.records[slot].version
}

func (t *table) loadAll() error {
	var errs []error
	for slot := range slots {
		errs = append(errs, t.load(slot))
	}
	return errors.Join(errs...)
}

// list returns the records that match, newest first.
func (t *table) list(match func(*Record) bool) (list []Record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range t.records {
		if r := &t.records[i]; r.ID != "" && match(r) {
			list = append(list, *r)
		}
	}
	slices.SortFunc(list, func(a, b Record) int { return cmp.Or(cmp.Compare(b.Created, a.Created), cmp.Compare(b.slot, a.slot)) })
	return list
}

func (t *table) get(id string) (r Record, found bool) {
	list := t.list(func(r *Record) bool { return r.ID == id })
	if len(list) == 0 {
		return r, false
	}
	return list[0], true
}

// place gives a new record a slot: an unused one, or else that of the oldest ended record of the
// namespace with the most records. It returns false if all hold open records. The choice does not
// depend on the new record; see [Service.create].
func (t *table) place(r *Record) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	open, counts := 0, map[string]int{}
	for i := range t.records {
		if old := &t.records[i]; old.ID != "" {
			counts[old.Namespace]++
			if i < baseSlots && !old.State.Ended() {
				open++
			}
		}
	}
	from, to := 0, baseSlots
	if open >= maxOpenInBase {
		from, to = baseSlots, slots
	}
	var best *Record
	for i := from; i < to; i++ {
		old := &t.records[i]
		if old.ID != "" && !old.State.Ended() {
			continue
		}
		if best == nil || cmp.Or(prefer(old.ID == "", best.ID == ""),
			cmp.Compare(counts[best.Namespace], counts[old.Namespace]), cmp.Compare(old.Updated, best.Updated)) < 0 {
			best, r.slot, r.version = old, i, old.version
		}
	}
	return best != nil
}

// put stores a record. It fails with [document.ErrConflict] if its slot has changed since it was read.
func (t *table) put(ctx context.Context, r Record) error {
	value, err := json.Marshal(r)
	if err != nil {
		return err
	}
	_, err = t.store.PutDocument(ctx, slotName(r.slot), r.version, value)
	return err
}
