package access

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
	"weak"

	"nactor/internal/auth"
	"nactor/internal/naming"
)

// Provider verifies the access tokens of an OpenID Connect provider.
type Provider interface {
	// Verify returns whom a token describes and when it expires. It fails with the token errors of
	// package auth, or if the token could not be checked.
	Verify(ctx context.Context, token string) (auth.Identity, time.Time, error)
}

// bearer is an application that presents the provider's token. It has the roles in that token, and
// no account: if tokens updated one, an old token could restore a role that has been revoked.
type bearer struct {
	identity auth.Identity
	name     string
	recheck  time.Time // when the token must be verified again
	view     atomic.Pointer[bearerView]
}

// bearerView caches [auth.Accounts.ForBearer] until the accounts change.
type bearerView struct {
	of       weak.Pointer[auth.Accounts]
	accounts *auth.Accounts
}

func (b *bearer) accounts(all *auth.Accounts) *auth.Accounts {
	v := b.view.Load()
	if v == nil || v.of.Value() != all {
		v = &bearerView{weak.Make(all), all.ForBearer(b.identity)}
		b.view.Store(v)
	}
	return v.accounts
}

// bearerCache holds the bearers of valid tokens, because every heartbeat carries one.
type bearerCache struct {
	mu    sync.RWMutex
	known map[string]*bearer
	size  int // of the tokens, in bytes
}

const (
	maxBearerBytes = 16 << 20
	bearerTTL      = time.Minute // so that a withdrawn key ends its tokens
)

func (t *bearerCache) get(token []byte) *bearer {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.known[string(token)]
}

func (t *bearerCache) put(token []byte, b *bearer) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.known == nil || t.size >= maxBearerBytes {
		t.known, t.size = map[string]*bearer{}, 0
	}
	if t.known[string(token)] == nil {
		t.size += len(token)
	}
	t.known[string(token)] = b
}

// hmacHeader starts the tokens of this server and of Nacos: it is {"alg":"HS in base64.
const hmacHeader = "eyJhbGciOiJIUz"

// mayBeProviders reports whether a token may be the provider's. It spares all others any further cost.
func (c *Control) mayBeProviders(token []byte) bool {
	return c.cfg.Provider != nil && string(token[:min(len(token), len(hmacHeader))]) != hmacHeader
}

func (c *Control) byProviderToken(ctx context.Context, token []byte) (Caller, error) {
	now, b := c.cfg.Now(), c.bearers.get(token)
	if b == nil || !now.Before(b.recheck) {
		ctx, cancel := context.WithTimeout(ctx, naming.MaxRequestTime)
		defer cancel()
		id, expires, err := c.cfg.Provider.Verify(ctx, string(token))
		if err == auth.ErrTokenInvalid { // it may be one of ours, with its header in another order
			return c.byToken(ctx, token)
		}
		if err != nil {
			return Caller{}, err
		}
		b = &bearer{identity: id, name: id.BearerName(), recheck: now.Add(min(bearerTTL, expires.Sub(now)))}
		c.bearers.put(token, b)
	}
	return Caller{Name: b.name, accounts: b.accounts(c.Accounts()), bearer: b}, nil
}

// Principal identifies a caller beyond its request, as a subscription does.
type Principal struct {
	name   string
	bearer *bearer
}

// Principal returns the caller without its snapshot of the permissions.
func (c Caller) Principal() Principal { return Principal{c.Name, c.bearer} }

// Allows reports whether an earlier caller may perform an action on a resource now.
func (c *Control) Allows(p Principal, action auth.Action, r auth.Resource) bool {
	accounts := c.Accounts()
	if p.bearer != nil {
		accounts = p.bearer.accounts(accounts)
	}
	return accounts.Allows(p.name, action, r)
}
