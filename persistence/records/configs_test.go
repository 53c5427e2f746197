package records

import (
	"fmt"
	"testing"

	"go.etcd.io/bbolt"

	"nactor/internal/configs"
	"nactor/internal/configs/configstest"
	"nactor/persistence/file"
)

func TestConfigStore(t *testing.T) {
	dir := t.TempDir()
	configstest.TestStore(t, func() (configs.Store, func()) {
		b := open(t, dir)
		return NewConfigStore(b), func() { closeLog(t, b) }
	})
}

// The history of a config that changes constantly does not fill the disk, and keeps the newest
// entries.
func TestHistoryIsBounded(t *testing.T) {
	log := open(t, t.TempDir())
	s := NewConfigStore(log)
	n := configs.Name{Key: configs.Key{Group: "G", DataID: "busy"}}
	stored := func() (count int) {
		if err := log.View(func(tx *bbolt.Tx) error {
			count = len(historyEntryKeys(tx.Bucket(file.BucketSettings), configKeyPrefix(HistoryPrefix, n.Key)))
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		return count
	}
	changes := 0
	for ; changes <= maxHistory || stored() > maxHistory; changes++ {
		if changes > maxHistory+100*trimEvery {
			t.Fatalf("after %d changes there are %d entries", changes, stored())
		}
		p := configs.Publish{Name: n, Content: fmt.Sprint(changes)}
		if err := s.Change(t.Context(), []configs.Name{n}, func(current []*configs.Config) (configs.Changes, error) { return p.Apply(current[0], 1) }); err != nil {
			t.Fatal(err)
		}
	}
	list, total, err := s.History(n.Key, configs.MainHistory, 0, 1)
	if err != nil || total != maxHistory {
		t.Fatalf("%d entries, %v", total, err)
	}
	if p, err := s.HistoryEntry(configs.NewKey("", "G", "busy"), list[0].ID); err != nil || p.Content != fmt.Sprint(changes-2) {
		t.Errorf("the newest is %+v, %v", p, err)
	}
}

// 0.8.0 keeps the field directAt when it writes a later version, and has written none of its own.
func TestVersionOfOlderReleaseIsNotDirect(t *testing.T) {
	name := configs.Name{Key: configs.Key{Group: "G", DataID: "a"}}
	key := configKey(name)
	for _, header := range []string{`{"modified":2}`, `{"modified":2,"directAt":1}`} {
		c, err := decodeConfig(name, key, file.Seal(file.BucketSettings, key, []byte(header+"\nx")))
		if err != nil || c.Direct {
			t.Errorf("%s: %+v, %v", header, c, err)
		}
	}
}
