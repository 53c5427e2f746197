package logging

import "sync"

// maxOnce bounds the memory of a [Once], and the lines that it allows.
const maxOnce = 1000

// Once allows one line for each key. The zero value is ready, and safe for concurrent use.
type Once struct {
	mu   sync.Mutex
	seen map[string]bool
}

// First reports whether key is new. After a thousand keys, none is.
func (o *Once) First(key string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.seen[key] || len(o.seen) >= maxOnce {
		return false
	}
	if o.seen == nil {
		o.seen = map[string]bool{}
	}
	o.seen[key] = true
	return true
}
