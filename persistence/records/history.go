package records

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"go.etcd.io/bbolt"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/persistence/file"
)

// maxHistory is how many history entries of a config are visible, and how many of its gray releases
// together. Older ones are eventually deleted.
const maxHistory = 100

// trimEvery is the average number of changes to a config between deletions of its excess history.
const trimEvery = 16

// historyPrefixes returns the key prefixes of the entries in a scope.
func historyPrefixes(scope configs.HistoryScope) []string {
	if scope == configs.MainHistory {
		return []string{HistoryPrefix}
	}
	return []string{HistoryPrefix, GrayHistoryPrefix}
}

// IsHistory reports whether a key of the settings bucket is that of a history entry.
func IsHistory(key []byte) bool {
	return bytes.HasPrefix(key, []byte(HistoryPrefix)) || bytes.HasPrefix(key, []byte(GrayHistoryPrefix))
}

// parseHistoryKey returns the config and the id of a history entry.
func parseHistoryKey(key []byte) (k configs.Key, id int64, err error) {
	prefix := HistoryPrefix
	if !bytes.HasPrefix(key, []byte(prefix)) {
		prefix = GrayHistoryPrefix
	}
	k, digits, err := parseConfigKey(key, prefix)
	if err != nil {
		return k, 0, err
	}
	id, err = strconv.ParseInt(digits, 10, 64)
	if err != nil {
		return k, 0, file.Damaged("key %q has no id", key)
	}
	return k, id, nil
}

// splitHistory removes the history entries from changes that are too large for one batch, and
// returns them in groups that each fit into one.
func splitHistory(changes *configs.Changes) (groups [][]*configs.HistoryEntry) {
	size := 0
	for _, w := range changes.Write {
		size += len(w.Content)
	}
	for _, p := range changes.History {
		size += p.Size()
	}
	if size <= maxBatchContent {
		return nil
	}
	for _, p := range changes.History {
		if size+p.Size() > maxBatchContent {
			groups, size = append(groups, nil), 0
		}
		last := len(groups) - 1
		groups[last], size = append(groups[last], p), size+p.Size()
	}
	changes.History = nil
	return groups
}

// addHistory returns the changes that add an entry to a config's history.
func (c *ConfigStore) addHistory(settings *bbolt.Bucket, p *configs.HistoryEntry) ([]file.Change, error) {
	prefix := configKeyPrefix(HistoryPrefix, p.Key)
	if p.Variant != configs.Main {
		prefix = configKeyPrefix(GrayHistoryPrefix, p.Key)
	}
	payload, err := withContent(historyRecord{
		ConfigID: p.ConfigID, Variant: string(p.Variant), Op: string(p.Op), Modified: p.Modified, User: p.By.User, IP: p.By.IP,
		MD5: p.MD5, Type: p.Type, AppName: p.AppName, EncryptedDataKey: p.EncryptedDataKey, ExtInfo: p.ExtInfo,
	}, p.Content)
	if err != nil {
		return nil, errdefs.Invalid("the history of %s cannot be stored: %w", p.Key, err)
	}
	if p.ID != 0 {
		return []file.Change{{Bucket: file.BucketSettings, Key: historyKey(prefix, restoredID(p)), Payload: payload}}, nil
	}
	newest, err := newestHistoryID(settings, p.Key)
	if err != nil {
		return nil, err
	}
	id := c.nextID(newest)
	out := []file.Change{{Bucket: file.BucketSettings, Key: historyKey(prefix, id), Payload: payload}}
	if id%trimEvery != 0 {
		return out, nil
	}
	keys := historyEntryKeys(settings, prefix)
	for _, k := range keys[:max(len(keys)+1-maxHistory, 0)] {
		out = append(out, file.Change{Bucket: file.BucketSettings, Key: bytes.Clone(k)})
	}
	return out, nil
}

// historyEntryKeys returns the keys with a prefix, oldest entry first. They are valid only during
// the transaction.
func historyEntryKeys(settings *bbolt.Bucket, prefix []byte) (keys [][]byte) {
	cursor := settings.Cursor()
	for k, _ := cursor.Seek(prefix); bytes.HasPrefix(k, prefix); k, _ = cursor.Next() {
		keys = append(keys, k)
	}
	return keys
}

// newestHistoryID returns the id of a config's newest history entry, or 0 if there is none.
func newestHistoryID(settings *bbolt.Bucket, key configs.Key) (newest int64, err error) {
	cursor := settings.Cursor()
	for _, kind := range historyPrefixes(configs.FullHistory) {
		prefix := configKeyPrefix(kind, key)
		k, _ := cursor.Seek(append(prefix, 0xff)) // the first key after all entries
		if k == nil {
			k, _ = cursor.Last()
		} else {
			k, _ = cursor.Prev()
		}
		if !bytes.HasPrefix(k, prefix) {
			continue
		}
		_, id, err := parseHistoryKey(k)
		if err != nil {
			return 0, err
		}
		newest = max(newest, id)
	}
	return newest, nil
}

func decodeHistory(key, value []byte, loadContent bool) (*configs.HistoryEntry, error) {
	k, id, err := parseHistoryKey(key)
	if err != nil {
		return nil, err
	}
	var r historyRecord
	content, err := splitContent(key, value, &r)
	if err != nil {
		return nil, err
	}
	p := &configs.HistoryEntry{
		ID: id, ConfigID: r.ConfigID, Key: k, Variant: configs.Variant(r.Variant),
		Op: configs.Op(r.Op), Modified: r.Modified, By: configs.Author{User: r.User, IP: r.IP},
		MD5: r.MD5, Type: r.Type, AppName: r.AppName, EncryptedDataKey: r.EncryptedDataKey, ExtInfo: r.ExtInfo,
	}
	if loadContent {
		p.Content = string(content)
	}
	return p, nil
}

// visibleHistory returns the keys of a config's visible entries, newest first.
func visibleHistory(settings *bbolt.Bucket, key configs.Key, scope configs.HistoryScope) (keys [][]byte) {
	for _, prefix := range historyPrefixes(scope) {
		all := historyEntryKeys(settings, configKeyPrefix(prefix, key))
		keys = append(keys, all[max(len(all)-maxHistory, 0):]...)
	}
	paddedID := func(key []byte) []byte { return key[bytes.LastIndexByte(key, 0):] }
	slices.SortFunc(keys, func(a, b []byte) int { return bytes.Compare(paddedID(b), paddedID(a)) })
	return keys
}

// History implements [configs.Store].
func (c *ConfigStore) History(key configs.Key, scope configs.HistoryScope, skip, limit int) ([]*configs.HistoryEntry, int, error) {
	var list []*configs.HistoryEntry
	total := 0
	err := c.log.View(func(tx *bbolt.Tx) error {
		settings := tx.Bucket(file.BucketSettings)
		keys := visibleHistory(settings, key, scope)
		total = len(keys)
		keys = keys[min(skip, total):]
		for _, k := range keys[:min(limit, len(keys))] {
			p, err := decodeHistory(k, settings.Get(k), false)
			if err != nil {
				return err
			}
			list = append(list, p)
		}
		return nil
	})
	if err != nil {
		return nil, 0, fmt.Errorf("read the history of %s: %w", key, err)
	}
	return list, total, nil
}

// HistoryKeys implements [configs.Store].
func (c *ConfigStore) HistoryKeys(scope configs.HistoryScope) ([]configs.Key, error) {
	keys := map[configs.Key]bool{}
	err := c.log.View(func(tx *bbolt.Tx) error {
		cursor := tx.Bucket(file.BucketSettings).Cursor()
		for _, prefix := range historyPrefixes(scope) {
			for k, _ := cursor.Seek([]byte(prefix)); bytes.HasPrefix(k, []byte(prefix)); {
				key, _, err := parseConfigKey(k, prefix)
				if err != nil {
					return err
				}
				keys[key] = true
				k, _ = cursor.Seek(append(configKeyPrefix(prefix, key), 0xff)) // past its entries
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list the configs that have a history: %w", err)
	}
	return slices.Collect(maps.Keys(keys)), nil
}

// historyQuery selects entries of a config, or of its namesakes in other namespaces.
type historyQuery struct {
	scope     configs.HistoryScope
	key       configs.Key
	keySuffix []byte // other entries are not decoded
	match     func(*configs.HistoryEntry) bool
}

// findHistory returns the newest entry that matches, or nil.
func (c *ConfigStore) findHistory(q historyQuery) (found *configs.HistoryEntry, err error) {
	visit := func(k, v []byte) error {
		if !bytes.HasSuffix(k, q.keySuffix) {
			return nil
		}
		p, err := decodeHistory(k, v, false)
		if err != nil {
			return err
		}
		newest := found == nil || p.ID > found.ID
		if newest && q.match(p) {
			found, err = decodeHistory(k, v, true)
		}
		return err
	}
	err = c.log.View(func(tx *bbolt.Tx) error {
		// Hundreds of namespaces may have an application.yaml, so the config's own entries come first.
		for _, namespace := range []string{q.key.Namespace + "\x00", ""} {
			for _, kind := range historyPrefixes(q.scope) {
				prefix := []byte(kind + q.key.DataID + "\x00" + q.key.Group + "\x00" + namespace)
				if err := ForEachWithPrefix(tx.Bucket(file.BucketSettings), prefix, visit); err != nil || found != nil {
					return err
				}
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("read the history of %s/%s: %w", q.key.Group, q.key.DataID, err)
	}
	return found, nil
}

// HistoryEntry implements [configs.Store].
func (c *ConfigStore) HistoryEntry(key configs.Key, id int64) (*configs.HistoryEntry, error) {
	return c.findHistory(historyQuery{
		scope: configs.FullHistory, key: key, keySuffix: historyKey(nil, id),
		match: func(p *configs.HistoryEntry) bool { return p.ID == id },
	})
}

// Previous implements [configs.Store].
func (c *ConfigStore) Previous(key configs.Key, configID int64) (*configs.HistoryEntry, error) {
	return c.findHistory(historyQuery{
		scope: configs.MainHistory, key: key,
		match: func(p *configs.HistoryEntry) bool { return p.ConfigID == configID && p.Op != configs.Inserted },
	})
}

// maxDeleteBatch is how many history entries are deleted in one batch.
const maxDeleteBatch = 1000

// PruneHistory implements [configs.Store].
func (c *ConfigStore) PruneHistory(ctx context.Context, before int64) error {
	for ctx.Err() == nil {
		var b file.Batch
		err := c.log.View(func(tx *bbolt.Tx) (err error) {
			b.Changes, err = expiredHistory(tx.Bucket(file.BucketSettings), before)
			return err
		})
		if err == nil && len(b.Changes) > 0 {
			err = submit(ctx, c.log, b)
		}
		if err != nil {
			return fmt.Errorf("remove old config history: %w", err)
		}
		if len(b.Changes) < maxDeleteBatch {
			return nil
		}
	}
	return ctx.Err()
}

// expiredHistory returns one batch of deletions. It reads an entry's creation time from its id.
func expiredHistory(settings *bbolt.Bucket, before int64) (deletions []file.Change, err error) {
	cursor := settings.Cursor()
	for _, kind := range historyPrefixes(configs.FullHistory) {
		prefix := []byte(kind)
		for k, _ := cursor.Seek(prefix); bytes.HasPrefix(k, prefix) && len(deletions) < maxDeleteBatch; k, _ = cursor.Next() {
			_, id, err := parseHistoryKey(k)
			if err != nil {
				return nil, err
			}
			if id>>idBits < before {
				deletions = append(deletions, file.Change{Bucket: file.BucketSettings, Key: bytes.Clone(k)})
			}
		}
	}
	return deletions, nil
}

// restoredID returns the id for a history entry from a backup. Ordering and expiry use the
// timestamp in an id, so a row number from an external database gets the entry's time as its high
// bits.
func restoredID(p *configs.HistoryEntry) int64 {
	if (time.Duration(p.ID>>idBits-p.Modified) * time.Millisecond).Abs() < time.Hour {
		return p.ID
	}
	return p.Modified<<idBits | p.ID&(1<<idBits-1)
}
