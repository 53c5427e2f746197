package replace

import (
	"context"
	"errors"
	"net/url"
	"strings"
	"time"

	"nactor/internal/auth"
	api "nactor/internal/nacosclient"
	"nactor/internal/settings"
)

// signIn makes this command an administrator, if it needs one: who can read the settings of a home has the
// keys for that.
func (p *place) signIn() error {
	a := p.cfg.Access
	if p.client.IdentityKey == "" {
		p.client.IdentityKey, p.client.IdentityValue = a.Identity.Header, a.Identity.Value
	}
	if !a.Required { // the Java nodes let everybody in; ours on other machines do not
		key, err := p.env.OperatorKey(p.cfg)
		if err != nil || key == nil {
			return err
		}
		p.operator = func() string { // clocks may be a minute apart
			return key.Sign(auth.Claims{User: "operator", Expires: time.Now().Add(3 * time.Minute)})
		}
		return nil
	}
	key := a.Secret
	if a.JavaSecret != nil {
		key = a.JavaSecret
	}
	token := p.env.SavedToken(p.self)
	if _, err := key.Verify(token, time.Now()); err != nil {
		token = key.Sign(auth.Claims{User: settings.FirstAdmin, Expires: time.Now().Add(a.TokenTTL)})
	}
	p.client.Token, p.token = token, func() string { return token }
	p.operator = p.token
	return nil
}

// checkSignIn is an error when a Java node does not take the tokens of this home: then clients would have
// some that only a part of the nodes takes.
func (p *place) checkSignIn(ctx context.Context, java string) error {
	if !p.cfg.Access.Required {
		return nil
	}
	_, err := p.ask(java).Get(ctx, "/v1/auth/users", url.Values{"pageNo": {"1"}, "pageSize": {"1"}})
	if invalidToken(err) && p.takesShippedKey(ctx, java) {
		return errors.New("the Java nodes run with the key for tokens that Nacos has built in, as conf/application.properties did not name another one. Add it there on all machines: " +
			"nacos.core.auth.default.token.secret.key=" + auth.ShippedSecret + ". Name the new one nacos.core.auth.plugin.nacos.token.secret.key")
	}
	if invalidToken(err) {
		return errors.New("the Java nodes run with another key for tokens than conf/application.properties has: bring the old " +
			"nacos.core.auth.default.token.secret.key back there, and add the new one as nacos.core.auth.plugin.nacos.token.secret.key")
	}
	return p.ask(java).explain(err)
}

func invalidToken(err error) bool {
	refusal, ok := errors.AsType[*api.Refusal](err)
	return ok && strings.Contains(refusal.Reason, string(auth.ErrTokenInvalid))
}

// takesShippedKey reports whether everybody can make tokens that a Java node takes.
func (p *place) takesShippedKey(ctx context.Context, java string) bool {
	token := auth.DecodeSecret(auth.ShippedSecret).Sign(auth.Claims{User: settings.FirstAdmin, Expires: time.Now().Add(time.Minute)})
	c := p.newClient(java, api.Options{Timeout: askTime, Token: func() string { return token }})
	defer c.Close()
	_, err := c.Get(ctx, "/v1/auth/users", url.Values{"search": {"accurate"}, "pageNo": {"1"}, "pageSize": {"1"}})
	_, answered := errors.AsType[*api.Refusal](err)
	return err == nil || answered && !invalidToken(err)
}
