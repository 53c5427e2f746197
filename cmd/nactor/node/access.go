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
func (n *Node) openAccess() {
	secret := &sharedSecret{documents: n.store}
	cfg := access.Config{
		Required: n.cfg.Access.Required, Trusted: n.cfg.Access.Trusted, Store: n.platform.Accounts(), Secret: secret.get, Cluster: n.key.TokenKey(),
		TTL: n.cfg.Access.TokenTTL, Audit: n.logs.Audit,
	}
	if n.cfg.Access.Secret != nil {
		cfg.Secret = func() (auth.Secret, error) { return n.cfg.Access.Secret, nil }
	}
	if n.cfg.Access.JavaSecret != nil {
		cfg.Java = n.javaSecret
	}
	if configured(n.cfg) {
		cfg.Settle = settleTime
	}
	n.access = access.New(cfg)
}

// javaSecret returns the key of the Java nodes while their tokens are good. As long as there is a way back to
// them, this cluster signs with it too: clients keep a token for hours, and all nodes must take it.
func (n *Node) javaSecret() (key auth.Secret, sign bool) {
	if n.java == nil || len(n.java.Java()) == 0 && !n.java.Observer.Lead().Decided() {
		return nil, false // there are none, and there never were
	}
	state := n.upgrade.Stored()
	if state.Closed() && time.Since(state.DecidedAt) > n.cfg.Access.TokenTTL {
		return nil, false
	}
	return n.cfg.Access.JavaSecret, !state.Closed()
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
func (n *Node) appointAdmin(ctx context.Context) {
	if change, err := n.newAdmin(); err == nil && change != nil && n.appoint(ctx, change) {
		n.forgetNewAdmin()
	}
}

// appoint reports whether the matter is settled: it is not while users cannot be changed.
func (n *Node) appoint(ctx context.Context, change auth.Change) bool {
	ctx, cancel := context.WithTimeout(ctx, naming.MaxRequestTime)
	defer cancel()
	err := n.access.Change(ctx, change)
	switch {
	case naming.KindOf(err) == naming.KindUnavailable:
		return false
	case err != nil: // another node was first
		n.logs.Main.Info("the administrator whom the settings or the home ask for is not made", "reason", err)
	default:
		n.logs.Main.Info("made the administrator whom the settings or the home ask for")
	}
	return true
}

// awaitAdmin goes on until there is an administrator, or the node ends. While nobody has asked for one it
// offers a code to make one.
func (n *Node) awaitAdmin() {
	t := time.NewTicker(readyPause)
	defer t.Stop()
	next := func() bool {
		select {
		case <-t.C:
			return true
		case <-n.quit:
			return false
		}
	}
	for n.Status().State != "UP" {
		if !next() {
			return
		}
	}
	t.Reset(time.Second)
	change, err := n.newAdmin()
	if err != nil {
		n.logs.Main.Error("cannot make an administrator", "err", err)
	}
	for offered := false; change != nil || n.cfg.Access.Required && !n.access.Accounts().HasAdmin(); {
		if change != nil {
			if n.appoint(context.Background(), change) {
				break
			}
		} else if !offered {
			offered = true
			n.offerCode()
		}
		if !next() {
			return
		}
	}
	n.forgetNewAdmin()
}

// forgetNewAdmin removes the files that have served to make an administrator.
func (n *Node) forgetNewAdmin() {
	for _, name := range []string{NewAdminFile, FirstCodeFile} {
		if err := os.Remove(filepath.Join(n.cfg.DataDir(), name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			n.logs.Main.Warn("cannot remove a file that is of no use any more", "err", err)
		}
	}
}

// newAdmin returns what makes the administrator that is asked for; nil: none is.
func (n *Node) newAdmin() (auth.Change, error) {
	path := filepath.Join(n.cfg.DataDir(), NewAdminFile)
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
	if n.cfg.Access.AdminPassword == "" || n.access.Accounts().HasAdmin() {
		return nil, nil
	}
	u, err := n.access.NewUser(settings.FirstAdmin, n.cfg.Access.AdminPassword, true)
	if err != nil {
		return nil, err
	}
	return auth.FirstAdmin{User: u}, nil
}

func (n *Node) offerCode() {
	code := n.access.OfferCode()
	path := filepath.Join(n.cfg.DataDir(), FirstCodeFile)
	if err := os.WriteFile(path, []byte(code+"\n"), 0o600); err != nil {
		n.logs.Main.Warn("cannot write the code for the first administrator", "err", err)
	}
	n.logs.Main.Warn("there is no administrator yet: run nactor user create nacos --admin in this home, or send this code to POST /nacos/v1/auth/users/admin", "code", code, "home", n.cfg.Home)
}
