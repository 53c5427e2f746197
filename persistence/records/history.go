package records

import (
	"bytes"
	"fmt"
	"time"

	"go.etcd.io/bbolt"

	"nactor/internal/configs"
	"nactor/persistence/file"
)

// HistoryKeys implements [configs.Store].
func (c *ConfigStore) HistoryKeys() (keys []configs.Key, err error) {
	err = c.log.View(func(tx *bbolt.Tx) error {
		cursor := tx.Bucket(file.BucketSettings).Cursor()
		for k, _ := cursor.Seek([]byte(HistoryPrefix)); bytes.HasPrefix(k, []byte(HistoryPrefix)); {
			key, _, err := parseConfigKey(k, HistoryPrefix)
			if err != nil {
				return err
			}
			keys = append(keys, key)
			k, _ = cursor.Seek(append(configKeyPrefix(HistoryPrefix, key), 0xff)) // past its entries
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list the configs that have a history: %w", err)
	}
	return keys, nil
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
