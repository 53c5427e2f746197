package access

import (
	"sync"
)

// defaultPasswordCheck caches the result for one hash, because anyone may ask and bcrypt is slow.
type defaultPasswordCheck struct {
	mu      sync.Mutex
	hash    string
	matches bool
}

// HasDefaultPassword reports whether the user nacos has the password nacos. It reveals no more than
// a login would, but is neither audited nor counted as a failed attempt.
func (c *Control) HasDefaultPassword() bool {
	user, found := c.Accounts().User("nacos")
	check := &c.defaultPassword
	check.mu.Lock()
	defer check.mu.Unlock()
	if found && user.Hash != check.hash {
		check.hash, check.matches = user.Hash, MatchesHash(user.Hash, "nacos")
	}
	return found && check.matches
}

// AcceptsDefaultKey reports whether tokens signed with Nacos's default key are accepted.
func (c *Control) AcceptsDefaultKey() bool {
	if c.cfg.JavaKey != nil {
		if key, _ := c.cfg.JavaKey(); key.IsNacosDefault() {
			return true
		}
	}
	key, err := c.cfg.Secret()
	return err == nil && key.IsNacosDefault()
}
