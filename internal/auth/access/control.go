package access

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"nactor/internal/audit"
	"nactor/internal/auth"
	"nactor/internal/errdefs"
	"nactor/internal/events"
)

// Config configures a [Control].
type Config struct {
	// Required means that clients must authenticate (nacos.core.auth.enabled). Otherwise client
	// APIs are open to everyone, and only administrative APIs are protected.
	Required bool
	// Management means that all but applications must authenticate, even without Required.
	Management bool
	// Trusted lists the networks whose callers are administrators, unless Required is set.
	Trusted []netip.Prefix
	// Protected is nil unless the server is in protected mode.
	Protected *ProtectedMode

	// ClusterKey, if set, signs the tokens of administrators without an account: operators who can
	// read a node's settings.
	ClusterKey auth.Secret

	// Directory, if not nil, is asked when a password is not that of a stored user.
	Directory Directory
	// Provider, if not nil, verifies the tokens that applications get from an OpenID Connect provider.
	Provider Provider

	// NacosTables means that Store is a database, whose users a Nacos may have had, or may have later.
	NacosTables bool

	Store  auth.Store
	Secret func() (auth.Secret, error) // returns the key that signs users' tokens
	// JavaKey returns the key of the Java nodes in a mixed cluster while their tokens are accepted,
	// and nil afterwards. If sign is true, new tokens are signed with it, so that the Java nodes
	// accept them. JavaKey is nil if there are no Java nodes or they use the same key.
	JavaKey func() (key auth.Secret, sign bool)
	// Readings and JavaReadings are accepted whenever Secret and JavaKey are, respectively.
	Readings, JavaReadings auth.Readings
	// SigningReading, if not nil, selects the one of Readings that signs in the place of Secret.
	SigningReading func() auth.Reading

	TTL time.Duration // of tokens; default five hours, as in Nacos
	// ReplicationWait is how long a failed authentication waits for account changes from other
	// nodes, so that a new user can log in on any node at once.
	ReplicationWait time.Duration
	BcryptCost      int              // default 10, as in Nacos
	Audit           *slog.Logger     // nil disables the audit log
	AuditFailures   *slog.Logger     // for denials and failed changes; default Audit
	Events          *events.Recorder // gets the audit log's entries; may be nil
	Now             func() time.Time // default time.Now
}

// Control authenticates and authorizes requests. Create it with New.
type Control struct {
	cfg       Config
	passwords *passwordChecker
	tokens    tokenCache
	bearers   bearerCache
	audit     *audit.Log
	setupCode atomic.Pointer[string] // one-time code for creating the first administrator

	defaultPassword defaultPasswordCheck
}

// New returns a Control.
func New(cfg Config) *Control {
	if cfg.TTL == 0 {
		cfg.TTL = 5 * time.Hour
	}
	if cfg.Audit == nil {
		cfg.Audit = slog.New(slog.DiscardHandler)
	}
	if cfg.AuditFailures == nil {
		cfg.AuditFailures = cfg.Audit
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.BcryptCost == 0 {
		cfg.BcryptCost = defaultCost
	}
	log := audit.NewLog(cfg.Audit, cfg.AuditFailures, cfg.Events, cfg.Now)
	return &Control{cfg: cfg, audit: log, passwords: newPasswordChecker(cfg.BcryptCost, cfg.Directory)}
}

// Required reports whether clients must authenticate.
func (c *Control) Required() bool { return c.cfg.Required }

// ProtectsManagement reports whether the console and the management APIs require a login.
func (c *Control) ProtectsManagement() bool { return c.cfg.Required || c.cfg.Management }

// Accounts returns the current accounts.
func (c *Control) Accounts() *auth.Accounts { return c.cfg.Store.Accounts() }

// Credentials identify the sender of a request. Token takes precedence over User and Password.
type Credentials struct {
	From           netip.Addr
	Token          []byte
	User, Password string
}

// Caller is the sender of a request, with a snapshot of the current permissions.
type Caller struct {
	Name     string // "" if not logged in
	accounts *auth.Accounts
	trusted  string // why it is an administrator without an account, or ""

	oldPassword bool         // its token predates the user's current password
	bearer      *auth.Bearer // set if it presents a provider's token
}

// Identity returns the caller's account, for checks that outlast the request.
func (c Caller) Identity() auth.Identity {
	if c.accounts == nil {
		return auth.Identity{}
	}
	return auth.Identity{User: c.Name, AccountID: c.accounts.Binding(c.Name).AccountID, Bearer: c.bearer}
}

// Admin reports whether the caller is an administrator.
func (c Caller) Admin() bool { return c.trusted != "" || c.accounts != nil && c.accounts.Admin(c.Name) }

// Allows reports whether the caller may perform an action on a resource.
func (c Caller) Allows(action auth.Action, r auth.Resource) bool {
	return c.trusted != "" || c.accounts != nil && c.accounts.Allows(c.Name, action, r)
}

// Readable returns the resources of the permissions that let the caller read; see [auth.ServiceFilter].
func (c Caller) Readable() []string {
	switch {
	case c.Admin():
		return []string{auth.Everything}
	case c.accounts == nil:
		return nil
	}
	return c.accounts.Readable(c.Name)
}

// CanList reports whether the caller may read anything that a listing covers.
func (c Caller) CanList(r auth.Resource) bool {
	return c.trusted != "" || c.accounts != nil && c.accounts.CanList(c.Name, r)
}

// ReadsAll reports whether the caller may read every service and config, so that no list is filtered.
func (c Caller) ReadsAll() bool {
	services := auth.Resource{Namespace: "*", Group: "*", Name: "*"}
	configs := services
	configs.Kind = auth.Config
	return c.Allows(auth.Read, services) && c.Allows(auth.Read, configs)
}

// CanAccessNamespace reports whether the caller has any permission in a namespace.
func (c Caller) CanAccessNamespace(namespace string) bool {
	return c.trusted != "" || c.accounts != nil && c.accounts.CanAccessNamespace(c.Name, namespace)
}

func (c Caller) String() string {
	switch {
	case c.trusted != "":
		return "(" + c.trusted + ")"
	case c.Name == "":
		return "(nobody)"
	}
	return c.Name
}

// Localhost is the default of [Config.Trusted]. It is not all of 127.0.0.0/8, because some proxies
// forward external traffic from other addresses in that range.
var Localhost = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32"), netip.MustParsePrefix("::1/128")}

// Trusts reports whether callers from an address may be administrators without a login.
func (c *Control) Trusts(from netip.Addr) bool {
	return !c.cfg.Required && slices.ContainsFunc(c.cfg.Trusted, func(p netip.Prefix) bool { return p.Contains(from) })
}

// TrustedCaller returns the administrator that such a caller is.
func TrustedCaller() Caller { return Caller{trusted: "by address"} }

// Authenticate returns the caller that the credentials identify. It returns the errors of package
// auth, or [ThrottledError].
func (c *Control) Authenticate(ctx context.Context, cred Credentials) (Caller, error) {
	if len(cred.Token) > 0 {
		token := bytes.TrimRight(cred.Token, "\r\n") // scripts read tokens from files
		if c.mayBeProviders(token) {
			return c.byProviderToken(ctx, token)
		}
		return c.byToken(ctx, token)
	}
	if cred.User == "" || cred.Password == "" {
		return Caller{}, auth.ErrUnknownUser
	}
	return c.byPassword(ctx, cred)
}

func (c *Control) byToken(ctx context.Context, token []byte) (Caller, error) {
	claims, err := c.tokens.verify(token, c.cfg.Now(), c.cfg.Secret, c.cfg.Readings)
	if err == auth.ErrTokenInvalid && c.cfg.JavaKey != nil {
		if key, _ := c.cfg.JavaKey(); key != nil {
			claims, err = c.cfg.JavaReadings.Verify(key, string(token), c.cfg.Now()) // not cached: it will soon be invalid
		}
	}
	if err != nil && c.cfg.ClusterKey != nil {
		if _, err := c.cfg.ClusterKey.Verify(string(token), c.cfg.Now()); err == nil {
			return Caller{trusted: "by cluster key"}, nil
		}
	}
	if err != nil {
		return Caller{}, err
	}
	caller, err := c.byClaims(claims)
	if err == nil {
		return caller, nil
	}
	// The token has ended, or another node has just issued it for a new account or password.
	err = c.retryOnChange(ctx, func() (err error) {
		caller, err = c.byClaims(claims)
		return err
	})
	return caller, err
}

// byClaims returns the caller that a token with a valid signature identifies.
func (c *Control) byClaims(claims auth.Claims) (Caller, error) {
	accounts := c.Accounts()
	currentPassword, err := accounts.CheckToken(claims, c.cfg.TTL)
	if err != nil {
		return Caller{}, err
	}
	if c.cfg.NacosTables && accounts.RevokedByNacos(claims) {
		return Caller{}, auth.ErrTokenExpired
	}
	return Caller{Name: claims.User, accounts: accounts, oldPassword: !currentPassword}, nil
}

// retryOnChange calls try, and retries it on every change of the accounts until it succeeds or
// [Config.ReplicationWait] has passed.
func (c *Control) retryOnChange(ctx context.Context, try func() error) error {
	changed := c.cfg.Store.Changed()
	err := try()
	if err == nil || c.cfg.ReplicationWait == 0 {
		return err
	}
	timeout := time.NewTimer(c.cfg.ReplicationWait)
	defer timeout.Stop()
	for {
		select {
		case <-changed:
			changed = c.cfg.Store.Changed()
			err = try()
			if err == nil {
				return nil
			}
		case <-timeout.C:
			return err
		case <-ctx.Done():
			return err
		}
	}
}

// Session is the result of a login.
type Session struct {
	User  string
	Token string
	TTL   time.Duration
	Admin bool
}

// Login checks a password and issues a token.
func (c *Control) Login(ctx context.Context, cred Credentials) (Session, error) {
	caller, err := c.byPassword(ctx, cred)
	if err != nil {
		return Session{}, err
	}
	return c.issue(caller, cred.From)
}

// issue issues a token for a caller who has logged in.
func (c *Control) issue(caller Caller, from netip.Addr) (Session, error) {
	secret, err := c.cfg.Secret()
	if err != nil {
		return Session{}, err
	}
	if c.cfg.SigningReading != nil {
		secret = c.cfg.Readings.Or(c.cfg.SigningReading(), secret)
	}
	if c.cfg.JavaKey != nil {
		if key, sign := c.cfg.JavaKey(); sign {
			secret = key
		}
	}
	claims := caller.accounts.Claims(caller.Name, c.cfg.Now().Add(c.cfg.TTL))
	if c.cfg.NacosTables {
		claims.Fingerprint = caller.accounts.Fingerprint(caller.Name)
	}
	c.cfg.Audit.Info("signed in", "user", caller.Name, "from", from)
	return Session{caller.Name, secret.Sign(claims), c.cfg.TTL, caller.Admin()}, nil
}

func (c *Control) byPassword(ctx context.Context, cred Credentials) (caller Caller, err error) {
	err = c.retryOnChange(ctx, func() error {
		accounts := c.Accounts()
		user := c.localUser(accounts, cred.User)
		name, err := c.passwords.check(user, cred, c.cfg.Now())
		if err == nil && name != user.Name {
			accounts, err = c.ensureAccount(ctx, name)
		}
		if err == nil {
			caller = Caller{Name: name, accounts: accounts}
		}
		return err
	})
	if err != nil {
		c.AuditDenial(cred.User, cred.From, "sign in", err)
	}
	if errors.Is(err, auth.ErrUnknownUser) && !c.Accounts().HasAdmin() {
		err = errNoAdmin // Nacos users will try nacos/nacos
	}
	return caller, err
}

// Change applies a change to the accounts. The caller must have authorized it.
func (c *Control) Change(ctx context.Context, change auth.Change) error {
	if remove, ok := change.(auth.RemoveUser); ok && c.cfg.Provider != nil {
		remove.OnlyGenerated = true
		change = remove
	}
	return c.cfg.Store.Change(ctx, auth.Rebind{Change: change, Now: c.cfg.Now(), TTL: c.cfg.TTL, Nonce: rand.Text()})
}

// NewUser validates a password and returns a user with its hash.
func (c *Control) NewUser(name, password string, admin bool) (auth.User, error) {
	if auth.IsOIDCName(name) {
		return auth.User{}, c.CheckOwnPassword(name)
	}
	if err := auth.CheckPassword(name, password, admin); err != nil {
		return auth.User{}, err
	}
	if _, exists := c.Accounts().User(name); !exists { // Java nodes may have stored any name
		if err := auth.CheckUserName(name); err != nil {
			return auth.User{}, err
		}
	}
	hash, err := hash(password, c.cfg.BcryptCost)
	return auth.User{Name: name, Hash: hash, Since: c.cfg.Now().Unix()}, err
}

// NewUserWithHash returns a user with a password hash from another server.
func (c *Control) NewUserWithHash(name, hash string) auth.User {
	return auth.User{Name: name, Hash: hash, Since: c.cfg.Now().Unix()}
}

// AuditDenial writes a rejected request to the audit log; see [audit.Log.Deny].
func (c *Control) AuditDenial(user string, from netip.Addr, what string, reason error) {
	c.audit.Deny(user, from, what, reason)
}

// Audit returns the audit log.
func (c *Control) Audit() *audit.Log { return c.audit }

var errWrongCode = errdefs.Invalid("the code is wrong: find it in this node's data/first-admin.code")
