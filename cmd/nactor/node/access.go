package node

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/document"
	"nactor/internal/naming"
	"nactor/internal/settings"
	"nactor/persistence"
)

// openAccess decides who may do what.
func (p *platform) openAccess() {
	secret := &sharedSecret{documents: p.storage.store}
	cfg := access.Config{
		Required: p.cfg.Access.Required, Trusted: p.cfg.Access.Trusted, Store: p.data.Accounts(), Secret: secret.get, Cluster: p.key.TokenKey(),
		TTL: p.cfg.Access.TokenTTL, Audit: p.logs.Audit,
	}
	if p.cfg.Access.Secret != nil {
		cfg.Secret = func() (auth.Secret, error) { return p.cfg.Access.Secret, nil }
	}
	if p.cfg.Access.JavaSecret != nil {
		cfg.Java = p.javaSecret
	}
	if configured(p.cfg) {
		cfg.Settle = settleTime
	}
	p.access = access.New(cfg)
}

// javaSecret returns the key of the Java nodes while their tokens are good. As long as there is a way back to
// them, this cluster signs with it too: clients keep a token for hours, and all nodes must take it.
func (p *platform) javaSecret() (key auth.Secret, sign bool) {
	if p.migration.java == nil || len(p.migration.java.Java()) == 0 && !p.migration.java.Observer.Lead().Decided() {
		return nil, false // there are none, and there never were
	}
	state := p.migration.upgrade.Stored()
	if state.Closed() && time.Since(state.DecidedAt) > p.cfg.Access.TokenTTL {
		return nil, false
	}
	return p.cfg.Access.JavaSecret, !state.Closed()
}

// settleTime is how long a change that a majority of nodes has may need to reach this one.
const settleTime = 300 * time.Millisecond

// sharedSecret signs tokens where nobody has to sign in and no key is set: the nodes agree on
// one when the first user signs in.
type sharedSecret struct {
	documents document.Store
	known     atomic.Pointer[auth.Secret]
}

const secretDocument = "token-secret"

func (s *sharedSecret) get() (auth.Secret, error) {
	if k := s.known.Load(); k != nil {
		return *k, nil
	}
	value, version, err := s.documents.Document(secretDocument)
	if err == nil && version == 0 {
		value = make([]byte, 32)
		rand.Read(value) // never fails
		ctx, cancel := context.WithTimeout(context.Background(), naming.MaxRequestTime)
		defer cancel()
		_, err = s.documents.PutDocument(ctx, secretDocument, 0, value)
		if errors.Is(err, persistence.ErrConflict) { // another node was first
			value, version, err = s.documents.Document(secretDocument)
			if err == nil && version == 0 {
				err = naming.Unavailable("the key for tokens is on its way from another node: try again")
			}
		}
	}
	if err != nil {
		return nil, fmt.Errorf("key for tokens: %w", err)
	}
	k := auth.Secret(value)
	s.known.Store(&k)
	return k, nil
}

// Files in the data directory: an administrator whom nactor user create left there while the
// server did not run, and the code that it shows a running server to make the first one.
const (
	NewAdminFile  = "new-admin.json"
	FirstCodeFile = "first-admin.code"
)

// appointAdmin makes the administrator that somebody has asked for in the home or the settings, before the
// node says that it is ready: who has set a password signs in with it at once. What cannot be done yet is
// left to awaitAdmin.
func (p *platform) appointAdmin(ctx context.Context) {
	if change, err := p.newAdmin(); err == nil && change != nil && p.appoint(ctx, change) {
		p.forgetNewAdmin()
	}
}

// appoint reports whether the matter is settled: it is not while users cannot be changed.
func (p *platform) appoint(ctx context.Context, change auth.Change) bool {
	ctx, cancel := context.WithTimeout(ctx, naming.MaxRequestTime)
	defer cancel()
	err := p.access.Change(ctx, change)
	switch {
	case naming.KindOf(err) == naming.KindUnavailable:
		return false
	case err != nil: // another node was first
		p.logs.Main.Info("the administrator whom the settings or the home ask for is not made", "reason", err)
	default:
		p.logs.Main.Info("made the administrator whom the settings or the home ask for")
	}
	return true
}

// awaitAdmin goes on until there is an administrator, or the node ends. While nobody has asked for one it
// offers a code to make one.
func (p *platform) awaitAdmin() {
	t := time.NewTicker(readyPause)
	defer t.Stop()
	next := func() bool {
		select {
		case <-t.C:
			return true
		case <-p.stopping.Done():
			return false
		}
	}
	for p.readiness.Status().State != "UP" {
		if !next() {
			return
		}
	}
	t.Reset(time.Second)
	change, err := p.newAdmin()
	if err != nil {
		p.logs.Main.Error("cannot make an administrator", "err", err)
	}
	for offered := false; change != nil || p.cfg.Access.Required && !p.access.Accounts().HasAdmin(); {
		if change != nil {
			if p.appoint(context.Background(), change) {
				break
			}
		} else if !offered {
			offered = true
			p.offerCode()
		}
		if !next() {
			return
		}
	}
	p.forgetNewAdmin()
}

// forgetNewAdmin removes the files that have served to make an administrator.
func (p *platform) forgetNewAdmin() {
	for _, name := range []string{NewAdminFile, FirstCodeFile} {
		if err := os.Remove(filepath.Join(p.cfg.DataDir(), name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			p.logs.Main.Warn("cannot remove a file that is of no use any more", "err", err)
		}
	}
}

// newAdmin returns what makes the administrator that is asked for; nil: none is.
func (p *platform) newAdmin() (auth.Change, error) {
	path := filepath.Join(p.cfg.DataDir(), NewAdminFile)
	text, err := os.ReadFile(path)
	if err == nil {
		u := auth.User{}
		if err := json.Unmarshal(text, &u); err != nil {
			return nil, fmt.Errorf("%s is damaged: remove it, and run nactor user create again: %w", path, err)
		}
		return auth.MakeAdmin{User: u}, nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if p.cfg.Access.AdminPassword == "" || p.access.Accounts().HasAdmin() {
		return nil, nil
	}
	u, err := p.access.NewUser(settings.FirstAdmin, p.cfg.Access.AdminPassword, true)
	if err != nil {
		return nil, err
	}
	return auth.FirstAdmin{User: u}, nil
}

func (p *platform) offerCode() {
	code := p.access.OfferCode()
	path := filepath.Join(p.cfg.DataDir(), FirstCodeFile)
	if err := os.WriteFile(path, []byte(code+"\n"), 0o600); err != nil {
		p.logs.Main.Warn("cannot write the code for the first administrator", "err", err)
	}
	p.logs.Main.Warn("there is no administrator yet: run nactor user create nacos --admin in this home, or send this code to POST /nacos/v1/auth/users/admin", "code", code, "home", p.cfg.Home)
}
