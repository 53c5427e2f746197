package server

import (
	"math"
	"slices"
	"time"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
)

// Limits on one History object, which must fit in a request.
const (
	maxHistoryBytes   = 512 << 10 // unless one entry alone is larger
	maxHistoryEntries = 100
)

// objectID returns the ID of a History object that ends with the entry.
func objectID(p *configs.HistoryEntry) string {
	if p.Variant != configs.Main {
		return backup.GrayHistoryID(p.Key, p.ID)
	}
	return backup.HistoryID(p.Key, p.ID)
}

func (s *Server) listHistory(after string) (out []*backup.Object, err error) {
	keys, save, err := resume(s.Cursors, position{s.Listing, backup.Histories, after}, func() ([]configs.Key, error) {
		all, err := s.Configs.HistoryKeys(configs.FullHistory)
		lastID := func(k configs.Key) string { return backup.HistoryID(k, math.MaxInt64) }
		return sortedAfter(slices.Values(all), lastID, after), err
	})
	if err != nil {
		return nil, err
	}
	entries, bytes := 0, 0
	for i, key := range keys {
		list, _, err := s.Configs.FullHistory(key, 0, math.MaxInt32)
		if err != nil {
			return nil, err
		}
		var h *backup.History
		size, count := 0, 0 // of h
		for _, p := range sortedAfter(slices.Values(list), objectID, after) {
			p, err = s.Configs.HistoryEntry(key, p.ID)
			if err != nil {
				return nil, err
			}
			if p == nil { // expired meanwhile
				continue
			}
			gray := p.Variant != configs.Main
			sameKind := h != nil && gray == (len(h.GrayEntries) > 0)
			if !sameKind || size+p.Size() > maxHistoryBytes || count == maxHistoryEntries {
				if entries >= maxObjects || bytes > maxBytes {
					save(out, i)
					return out, nil
				}
				h = &backup.History{Namespace: key.Namespace, Group: key.Group, DataID: key.DataID}
				out, size, count = append(out, &backup.Object{History: h}), 0, 0
			}
			if gray {
				h.GrayEntries = append(h.GrayEntries, s.fromEntry(p))
			} else {
				h.Entries = append(h.Entries, s.fromEntry(p))
			}
			size, count = size+p.Size(), count+1
			entries, bytes = entries+1, bytes+p.Size()
		}
	}
	return out, nil
}

func (s *Server) fromEntry(p *configs.HistoryEntry) *backup.HistoryEntry {
	e := s.Configs.Entry(p.Key)
	current := p.Variant == configs.Main && e != nil && e.Main != nil && e.Main.ID == p.ConfigID
	return &backup.HistoryEntry{
		ID: p.ID, Op: string(p.Op), Modified: p.Modified, User: p.By.User, IP: p.By.IP, Current: current,
		GrayRelease: string(p.Variant), Type: p.Type, AppName: p.AppName, ExtInfo: p.ExtInfo,
		Content: p.Content, EncryptedDataKey: p.EncryptedDataKey,
	}
}

// history adds the entries that the server does not have.
func (p *restorer) history(h *backup.History) error {
	key := h.Key()
	if err := key.Check(); err != nil {
		return err
	}
	entries := slices.Concat(h.GrayEntries, h.Entries)
	if len(entries) > maxHistoryEntries {
		return errdefs.Invalid("%d history entries exceed the limit of %d per request", len(entries), maxHistoryEntries)
	}
	have, _, err := p.Configs.FullHistory(key, 0, math.MaxInt32)
	if err != nil {
		return err
	}
	have = slices.Clone(have)
	var missing []*configs.HistoryEntry
	for _, e := range entries {
		want, err := p.toEntry(key, e)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(have, func(h *configs.HistoryEntry) bool { return sameEntry(h, want) }); i >= 0 {
			have = slices.Delete(have, i, i+1)
		} else {
			missing = append(missing, want)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return p.write(backup.Created, func() error { return p.Configs.AddHistory(p.ctx, key, missing) })
}

func (p *restorer) toEntry(key configs.Key, e *backup.HistoryEntry) (*configs.HistoryEntry, error) {
	if e == nil || !slices.Contains([]configs.Op{configs.Inserted, configs.Updated, configs.Deleted}, configs.Op(e.Op)) {
		return nil, errdefs.Invalid("an entry's op is not I, U or D")
	}
	if e.ID <= 0 || e.Modified <= 0 || e.Modified > time.Now().Add(24*time.Hour).UnixMilli() {
		return nil, errdefs.Invalid("entry %d has no id or time, or its time is in the future", e.ID)
	}
	variant := configs.Variant(e.GrayRelease)
	parsed, known := configs.ParseGrayName(variant.GrayName())
	if variant != configs.Main && (!known || parsed != variant) {
		return nil, errdefs.Invalid("the release of entry %d must be beta or tag/TAG", e.ID)
	}
	entry := &configs.HistoryEntry{
		Variant: variant, ExtInfo: e.ExtInfo,
		ID: e.ID, Key: key, Op: configs.Op(e.Op), AppName: e.AppName, MD5: configs.MD5(e.Content), Type: e.Type, Content: e.Content,
		EncryptedDataKey: e.EncryptedDataKey, Modified: e.Modified, By: configs.Author{User: e.User, IP: e.IP},
	}
	if current := p.Configs.Entry(key); e.Current && current != nil && current.Main != nil {
		entry.ConfigID = current.Main.ID
	}
	return entry, nil
}

// sameEntry compares entries without their IDs, because a database assigns its own. It also allows
// for a database rounding times to seconds.
func sameEntry(have, want *configs.HistoryEntry) bool {
	diff := max(have.Modified-want.Modified, want.Modified-have.Modified)
	rounded := have.Modified%1000 == 0 || want.Modified%1000 == 0
	sameTime := diff == 0 || rounded && diff < 1000
	return sameTime && have.Variant == want.Variant && have.Op == want.Op && have.MD5 == want.MD5
}
