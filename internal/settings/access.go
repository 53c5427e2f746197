package settings

import (
	"bytes"
	"net/netip"
	"strings"
	"time"

	"nactor/internal/auth"
)

// Access says who may use the server.
type Access struct {
	Required      bool           // clients must sign in
	Secret        auth.Secret    // signs tokens; nil: the nodes agree on one. Never nil when Required
	JavaSecret    auth.Secret    // signs those of the Java nodes of the cluster; nil: Secret does
	TokenTTL      time.Duration  // how long a token is valid
	AdminPassword string         // of the first administrator; empty: somebody makes one
	Trusted       []netip.Prefix // networks whose callers are administrators, unless Required
	Identity      Identity
}

// Identity is a header by which Nacos's servers know each other. The zero value: there is none.
type Identity struct{ Header, Value string }

func (r *reader) access() Access {
	a := Access{
		Required:      r.bool(keyAuth, false),
		AdminPassword: r.string(keyAdminPassword, ""),
		Trusted:       r.trusted(),
		Identity:      Identity{r.string(keyIdentityHeader, ""), r.string(keyIdentityValue, "")},
	}
	ttl, secret := r.either(keyTokenTTL, keyTokenTTL20), r.either(keyTokenSecret, keyTokenSecret20)
	a.TokenTTL = time.Duration(r.int(ttl, 18_000, 10, 1<<30)) * time.Second
	key, err := auth.ParseSecret(r.string(secret, ""))
	switch {
	case err == nil:
		a.Secret = key
	case a.Required && secret == keyTokenSecret20:
		r.problem(secret, err.Error()+". While Java nodes run with this key, leave it to them and add the new one as "+keyTokenSecret)
	case a.Required: // else it is only for those who sign in although they need not
		r.problem(secret, err.Error())
	}
	if java := auth.DecodeSecret(r.string(keyTokenSecret20, "")); a.Required && len(java) > 0 && !bytes.Equal(java, a.Secret) {
		a.JavaSecret = java
	}
	if a.AdminPassword != "" {
		if err := auth.CheckPassword(FirstAdmin, a.AdminPassword, true); err != nil {
			r.problem(keyAdminPassword, "is refused: "+err.Error())
		}
	}
	if kind := r.string(keyAuthType, "nacos"); a.Required && kind != "nacos" && kind != "" {
		r.problem(keyAuthType, "is not supported: this server keeps its own users; set it to nacos")
	}
	return a
}

// trusted reads networks, "none" for none. A server that listens on one address only is asked from
// there by who is on its machine.
func (r *reader) trusted() []netip.Prefix {
	text := r.string(keyTrusted, thisMachine)
	if text == "none" {
		return nil
	}
	var out []netip.Prefix
	for one := range strings.SplitSeq(text, ",") {
		one = strings.TrimSpace(one)
		p, err := netip.ParsePrefix(one)
		if addr, bad := netip.ParseAddr(one); bad == nil {
			p, err = netip.PrefixFrom(addr, addr.BitLen()), nil
		}
		if err != nil {
			r.problem(keyTrusted, "is no list of addresses and networks such as 127.0.0.1,10.0.9.0/24, nor none")
			return nil
		}
		out = append(out, p.Masked())
	}
	if own, err := netip.ParseAddr(r.host(keyAddress)); err == nil && text == thisMachine && !own.IsUnspecified() && !own.IsLoopback() {
		out = append(out, netip.PrefixFrom(own, own.BitLen()))
	}
	return out
}

const thisMachine = "127.0.0.1,::1"

// FirstAdmin is the name of the administrator whom [Access.AdminPassword] is for.
const FirstAdmin = "nacos"

// either returns the key that is set, the first one when both are: Nacos 2.1 has new names.
func (r *reader) either(key, old string) string {
	if !r.given(key) && r.given(old) {
		return old
	}
	return key
}
