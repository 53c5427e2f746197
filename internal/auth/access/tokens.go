package access

import (
	"sync"
	"time"

	"nactor/internal/auth"
)

// tokenCache caches the claims of valid tokens, because every heartbeat carries one.
type tokenCache struct {
	mu    sync.RWMutex
	known map[string]auth.Claims
}

const maxCachedTokens = 50_000

func (t *tokenCache) verify(token []byte, now time.Time, secret func() (auth.Secret, error), others auth.Readings) (auth.Claims, error) {
	t.mu.RLock()
	claims, ok := t.known[string(token)]
	t.mu.RUnlock()
	if ok {
		if !now.Before(claims.Expires) {
			return auth.Claims{}, auth.ErrTokenExpired
		}
		return claims, nil
	}
	key, err := secret()
	if err != nil {
		return auth.Claims{}, err
	}
	claims, err = others.Verify(key, string(token), now)
	if err != nil {
		return auth.Claims{}, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.known == nil || len(t.known) >= maxCachedTokens {
		t.known = map[string]auth.Claims{}
	}
	t.known[string(token)] = claims
	return claims, nil
}
