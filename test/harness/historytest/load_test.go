package historytest

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// fake is a linearizable cluster, unless it has a defect.
type fake struct {
	defect string

	mu   sync.Mutex
	keys map[Key]state
}

func (f *fake) Write(_ int, key Key, r Request) Outcome {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.defect == "unavailable" && key.ID >= Services:
		return Unknown
	case f.defect == "ignores deletes" && r.Verb == Delete:
	case !f.keys[key].allows(r):
		return Rejected
	default:
		f.keys[key] = f.keys[key].apply(r)
	}
	return Acknowledged
}

func (f *fake) Read(node int, key Key) (Value, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.defect == "diverges" && node == 2 {
		return Value{}, true
	}
	return f.keys[key].current(), true
}

func TestLoadFindsDefects(t *testing.T) {
	for defect, want := range map[string]string{
		"none": "", "ignores deletes": string(LostWrite), "diverges": "node 2 returns none", "unavailable": "too few writes",
	} {
		synctest.Test(t, func(t *testing.T) {
			l := NewLoad(&fake{defect: defect, keys: map[Key]state{}}, 1, time.Now())
			l.Start(100 * time.Millisecond)
			time.Sleep(10 * time.Second)
			l.Stop()
			err := l.Settle()
			if err == nil {
				err = l.Check().Err()
			}
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("defect %s: got %v, want %q", defect, err, want)
			}
		})
	}
}
