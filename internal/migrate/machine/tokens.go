package machine

import (
	"cmp"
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
		token = key.Sign(auth.Claims{User: settings.FirstAdmin, Expires: time.Now().Add(a.TokenTTL)})
	}
	m.Client.Token, m.Token = token, func() string { return token }
	m.OperatorToken = m.Token
	return nil
}

// SavedToken returns the token of a login at a node, with or without its context path.
func (m *Machine) SavedToken(address string) string {
	return cmp.Or(m.Env.SavedToken(api.ServerName(address+m.Config.ContextPath)), m.Env.SavedToken(address))
}
