package machine

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"strings"
	"sync"
	"time"

	"nactor/internal/auth"
	api "nactor/internal/nacosclient"
	"nactor/internal/settings"
)

// Authenticate gets administrator credentials for this command, if it needs them. It can sign its
// own tokens, because whoever can read a home's settings has the keys.
func (m *Machine) Authenticate() error {
	a := m.Config.Access
	if m.Client.IdentityKey == "" {
		m.Client.IdentityKey, m.Client.IdentityValue = a.Identity.Header, a.Identity.Value
	}
	if !a.Required { // Java nodes need no token, but Nactor nodes on other machines do
		key, err := m.Env.OperatorKey(m.Config)
		if err != nil || key == nil {
			return err
		}
		m.OperatorToken = func() string { // allow for a minute of clock skew
			return key.Sign(auth.Claims{User: "operator", Expires: time.Now().Add(3 * time.Minute)})
		}
		return nil
	}
	key := a.Secret
	if a.JavaSecret != nil {
		key = a.JavaSecret
	}
	token := m.SavedToken(m.Self)
	if _, err := key.Verify(token, time.Now()); err != nil {
		token = AdminToken(key, a.TokenTTL)
	}
	m.Client.Token, m.Token = token, func() string { return token }
	m.OperatorToken = m.Token
	return nil
}

// SavedToken returns the token of a login at a node, with or without its context path.
func (m *Machine) SavedToken(address string) string {
	return cmp.Or(m.Env.SavedToken(api.ServerName(address+m.Config.ContextPath)), m.Env.SavedToken(address))
}

// AdminToken signs a token of the first administrator.
func AdminToken(key auth.Secret, lifetime time.Duration) string {
	return key.Sign(auth.Claims{User: settings.FirstAdmin, Expires: time.Now().Add(lifetime)})
}

// readingAccounts guards Machine.accounts. It is no field, because a Machine is copied.
var readingAccounts sync.Mutex

// Fingerprint returns the [auth.Claims.Fingerprint] of a user in the home's database, which Nacos may
// require of a token. It is "" if the database cannot be read: most versions accept that, and a return
// must not depend on it.
func (m *Machine) Fingerprint(user string) string {
	readingAccounts.Lock()
	defer readingAccounts.Unlock()
	if m.accounts == nil {
		ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
		defer cancel()
		tables, _ := m.Env.Accounts(ctx, m.Config)
		m.accounts = auth.NewAccounts(tables)
	}
	return m.accounts.Fingerprint(user)
}

// probeQuery has the parameters that any path of [Machine.JavaAccepts] requires.
var probeQuery = url.Values{
	"pageNo": {"1"}, "pageSize": {"1"}, "search": {"accurate"},
	"serviceName": {"nactor"}, "groupName": {"nactor"}, "dataId": {"nactor"}, "group": {"nactor"},
}

// JavaAccepts reports whether a Java node accepts the signatures of a key. The token's user need not exist.
// It reads the first of the paths that the node has; they must require a login in its version of Nacos.
func (m *Machine) JavaAccepts(ctx context.Context, address string, key auth.Secret, paths ...string) bool {
	java := api.New(address, api.Options{ContextPath: m.Config.ContextPath, Token: func() string { return AdminToken(key, time.Hour) }})
	defer java.Close()
	for _, path := range paths {
		if _, err := java.Get(ctx, path, probeQuery); !api.NoSuchAPI(err) {
			lacksPermission := api.Denied(err) && !IsKeyRejected(err)
			return err == nil || lacksPermission
		}
	}
	return false
}

// IsKeyRejected reports whether a server has rejected the signature of a token. The wording differs
// between versions of Nacos. It calls a token revoked if the signature is right, but not its user or fingerprint.
func IsKeyRejected(err error) bool {
	rejection, ok := errors.AsType[*api.StatusError](err)
	if !ok || !api.Denied(err) {
		return false
	}
	reason := strings.ToLower(rejection.Reason)
	return strings.Contains(reason, "invalid") && !strings.Contains(reason, "revoked")
}
