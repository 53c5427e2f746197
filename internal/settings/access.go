package settings

import (
	"bytes"
	"net/netip"
	"slices"
	"strings"
	"time"

	"nactor/internal/auth"
	"nactor/internal/auth/ldap"
	"nactor/internal/auth/oidc"
)

// Access holds the authentication settings.
type Access struct {
	Required      bool        // clients must authenticate
	Protected     bool        // public addresses are not served: nobody has decided on Required, or Allowed is given
	Secret        auth.Secret // signs tokens; if nil, the nodes agree on one. Never nil when Required
	OwnKeyDiffers bool        // Secret comes from a setting that Java does not read, and Java's has another key or none
	JavaSecret    auth.Secret // signs the tokens of the cluster's Java nodes; nil if they use Secret
	TokenTTL      time.Duration
	AdminPassword string         // initial password of the first administrator; if empty, someone has to create one
	Allowed       []netip.Prefix // public networks that protected mode and DNS serve
	Trusted       []netip.Prefix // callers from these networks are administrators, unless Required
	TrustAllUsers bool           // Trusted is set explicitly, and covers all users of this machine
	TrustedHosts  []string       // the host names that those callers may use, beside localhost
	Identity      Identity
	LDAP          *ldap.Config // nil if there is no directory
	OIDC          *oidc.Config // nil if there is no OpenID Connect provider

	Readings, JavaReadings auth.Readings // of Secret and of JavaSecret

	AdminAPI, ConsoleAPI bool // authentication is required on /v3/admin, and on /v3/console

	// Management requires authentication for the console and for all that applications do not call.
	Management bool
	// These exempt from Management what SDKs call of the admin API, and of the console API, of v1.
	LegacyAdminAPI, LegacyConsoleAPI bool
}

// NeedsAccounts reports whether the server cannot be managed without a login.
func (a *Access) NeedsAccounts() bool { return a.Required || a.Management }

// Identity is the header that Nacos servers use to authenticate each other. The zero value means
// none.
type Identity struct{ Header, Value string }

func (r *reader) access() Access {
	a := Access{
		Required:      r.bool(keyAuth),
		TrustAllUsers: r.p.Value(keyTrusted) != "",
		AdminPassword: r.string(keyAdminPassword),
		Allowed:       read(r, KeyAllowedNetworks, networksOrNone),
		Trusted:       r.trustedNetworks(),
		TrustedHosts:  r.list(keyTrustedHosts),
		Identity:      Identity{r.string(keyIdentityHeader), r.string(keyIdentityValue)},
	}
	if slices.ContainsFunc(a.TrustedHosts, func(name string) bool { return !validHost(name) }) {
		r.problem(keyTrustedHosts, "is not a list of host names without ports, such as nacos,nacos.example.org")
	}
	limitsAddresses := r.p.Value(KeyAllowedNetworks) != ""
	a.Protected = r.p.Value(keyAuth) == "" || (limitsAddresses && !a.Required)
	ttl, secret := r.either(keyTokenTTL, keyTokenTTL20), r.either(keyTokenSecret, keyTokenSecret20)
	a.TokenTTL = read(r, ttl, seconds(10, maxCount))
	javaSecret := keyTokenSecret20
	if r.string(keyOwnTokenSecret) != "" {
		javaSecret = secret
		secret = keyOwnTokenSecret
		a.OwnKeyDiffers = r.string(secret) != r.string(javaSecret)
	}
	key, err := auth.ParseSecret(r.string(secret))
	switch {
	case err == nil:
		a.Secret = key
		a.Readings = auth.StrongReadings(r.string(secret))
	case a.Required && secret == keyTokenSecret20:
		r.problem(secret, err.Error()+". While Java nodes run with this key, keep it for them and add the new one as "+keyTokenSecret)
	case a.Required && secret == keyTokenSecret && r.string(secret) != "":
		r.problem(secret, err.Error()+". While Java nodes run with this key, keep it for them and add the new one as "+keyOwnTokenSecret)
	case a.Required: // otherwise the key is needed only for optional logins
		r.problem(secret, err.Error()+". It is needed because "+r.origin(keyAuth)+" asks for a login")
	}
	if java := auth.DecodeSecret(r.string(javaSecret)); a.Required && len(java) > 0 && !bytes.Equal(java, a.Secret) {
		a.JavaSecret = java
		a.JavaReadings = auth.OtherReadings(r.string(javaSecret))
	}
	if a.AdminPassword != "" {
		if err := auth.CheckPassword(FirstAdmin, a.AdminPassword, true); err != nil {
			r.problem(keyAdminPassword, "is rejected: "+err.Error())
		}
	}
	r.management(&a)
	report := r.warn
	if a.NeedsAccounts() {
		report = r.problem
	}
	switch strings.ToLower(r.string(keyAuthType)) {
	case "nacos":
	case "ldap":
		a.LDAP = r.ldap(report)
	case "oidc":
		a.OIDC = r.oidc(report)
	default:
		report(keyAuthType, "is not supported: set it to nacos, ldap or oidc")
	}
	return a
}

// trustedNetworks parses the trusted networks; "none" means none. The default also includes the
// listen address, because local callers connect from it if the server listens on only that address.
func (r *reader) trustedNetworks() []netip.Prefix {
	text := r.string(keyTrusted)
	out, err := networksOrNone(text)
	if err != nil {
		r.problem(keyTrusted, err.Error())
	}
	listen, err := netip.ParseAddr(r.host(keyAddress))
	listensOnOne := err == nil && !listen.IsUnspecified() && !listen.IsLoopback()
	if listensOnOne && text == defaultOf(keyTrusted, verbatim) {
		out = append(out, netip.PrefixFrom(listen, listen.BitLen()))
	}
	return out
}

// FirstAdmin is the name of the administrator that [Access.AdminPassword] applies to.
const FirstAdmin = "nacos"

// either returns old if only that key is set, and key otherwise. Nacos has renamed some settings,
// for example in 2.1.
func (r *reader) either(key, old string) string {
	if !r.isSet(key) && r.isSet(old) {
		return old
	}
	return key
}
