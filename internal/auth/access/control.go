package access

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"nactor/internal/auth"
	"nactor/internal/naming"
)

// Config is what a control is made from.
type Config struct {
	// Required says that clients have to sign in (nacos.core.auth.enabled). If not, everybody
	// may do what clients do, and only what administrators do is guarded.
	Required bool
	// Trusted are networks whose callers are administrators, unless sign-in is required.
	Trusted []netip.Prefix

	// Cluster signs the tokens of administrators who have no account: operators who can read the settings
	// of a node. nil: there are none.
	Cluster auth.Secret

	Store  auth.Store
	Secret func() (auth.Secret, error) // signs the tokens of users
	// Java returns the key of Java nodes beside this one while their tokens are good here, else nil. sign:
	// they must take those of this server too. nil: they have the same key, or there are none.
	Java func() (key auth.Secret, sign bool)
	TTL  time.Duration // of tokens; 0: five hours, as in Nacos
	// Settle is how long a refusal waits for accounts that may be on their way from another
	// node: a new user can sign in anywhere at once.
	Settle time.Duration
	Cost   int              // of hashes of passwords; 0: 10, as in Nacos
	Audit  *slog.Logger     // nil: nothing is written down
	Now    func() time.Time // nil: time.Now
}

// Control decides on requests. Create it with New.
type Control struct {
	cfg       Config
	passwords *passwords
	tokens    tokens
	refusals  refusals
	code      atomic.Pointer[string] // lets somebody make the first administrator
}

// New returns a control.
func New(cfg Config) *Control {
	if cfg.TTL == 0 {
		cfg.TTL = 5 * time.Hour
	}
	if cfg.Audit == nil {
		cfg.Audit = slog.New(slog.DiscardHandler)
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Cost == 0 {
		cfg.Cost = cost
	}
	return &Control{cfg: cfg, passwords: newPasswords(cfg.Cost)}
}

// Required reports whether clients have to sign in.
func (c *Control) Required() bool { return c.cfg.Required }

// Accounts returns the accounts of this moment.
func (c *Control) Accounts() *auth.Accounts { return c.cfg.Store.Accounts() }

// Credentials are what a request shows of its sender. Token wins.
type Credentials struct {
	From           netip.Addr
	Token          []byte
	User, Password string
}

// Caller is who sends a request, with the rights of this moment.
type Caller struct {
	Name     string // "": nobody who signed in
	accounts *auth.Accounts
	trusted  string // why an administrator without an account: "by address"; "": none
}

// Admin reports whether the caller is an administrator.
func (c Caller) Admin() bool { return c.trusted != "" || c.accounts != nil && c.accounts.Admin(c.Name) }

// Allows reports whether the caller may do something with a resource.
func (c Caller) Allows(do auth.Action, r auth.Resource) bool {
	return c.trusted != "" || c.accounts != nil && c.accounts.Allows(c.Name, do, r)
}

// Sees reports whether the caller may do anything in a namespace.
func (c Caller) Sees(namespace string) bool {
	return c.trusted != "" || c.accounts != nil && c.accounts.Sees(c.Name, namespace)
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

// ThisMachine is where callers are trusted from unless an operator says otherwise: not all of
// 127.0.0.0/8, from which some proxies hand on what comes from outside.
var ThisMachine = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32"), netip.MustParsePrefix("::1/128")}

// Trusted returns the caller at an address that is enough to be an administrator.
func (c *Control) Trusted(from netip.Addr) (Caller, bool) {
	return Caller{trusted: "by address"}, !c.cfg.Required && slices.ContainsFunc(c.cfg.Trusted, func(p netip.Prefix) bool { return p.Contains(from) })
}

// Who returns who shows these credentials. The errors are those of package auth, and
// [TooMany].
func (c *Control) Who(ctx context.Context, cred Credentials) (Caller, error) {
	if len(cred.Token) > 0 {
		return c.byToken(ctx, cred.Token)
	}
	if cred.User == "" || cred.Password == "" {
		return Caller{}, auth.ErrUnknownUser
	}
	return c.byPassword(ctx, cred)
}

func (c *Control) byToken(ctx context.Context, token []byte) (Caller, error) {
	claims, err := c.tokens.verify(token, c.cfg.Now(), c.cfg.Secret)
	if err == auth.ErrTokenInvalid && c.cfg.Java != nil {
		if key, _ := c.cfg.Java(); key != nil {
			claims, err = key.Verify(string(token), c.cfg.Now()) // never remembered: soon it is invalid
		}
	}
	if err != nil && c.cfg.Cluster != nil {
		if _, err := c.cfg.Cluster.Verify(string(token), c.cfg.Now()); err == nil {
			return Caller{trusted: "by cluster key"}, nil
		}
	}
	if err != nil {
		return Caller{}, err
	}
	accounts, user, err := c.find(ctx, claims.User)
	if err != nil {
		return Caller{}, err
	}
	// An application keeps its token when the password is changed: its heartbeats would fail
	// at once. An administrator has to sign in again.
	if accounts.Admin(user.Name) && claims.Expires.Add(-c.cfg.TTL).Unix() < user.Since {
		return Caller{}, auth.ErrTokenExpired
	}
	return Caller{Name: user.Name, accounts: accounts}, nil
}

// find returns a user that a valid token names. One who is not there has been removed, or was
// made on another node just now.
func (c *Control) find(ctx context.Context, name string) (*auth.Accounts, auth.User, error) {
	accounts := c.Accounts()
	user, found := accounts.User(name)
	if found {
		return accounts, user, nil
	}
	err := c.settled(ctx, func() error {
		if user, found = c.Accounts().User(name); !found {
			return auth.ErrNotAllowed
		}
		return nil
	})
	return c.Accounts(), user, err
}

// settled tries again when the accounts change within the time that they may need to arrive.
func (c *Control) settled(ctx context.Context, try func() error) error {
	changed := c.cfg.Store.Changed()
	err := try()
	if err == nil || c.cfg.Settle == 0 {
		return err
	}
	over := time.NewTimer(c.cfg.Settle)
	defer over.Stop()
	for {
		select {
		case <-changed:
			changed = c.cfg.Store.Changed()
			if err = try(); err == nil {
				return nil
			}
		case <-over.C:
			return err
		case <-ctx.Done():
			return err
		}
	}
}

// Session is what a user gets for signing in.
type Session struct {
	User  string
	Token string
	TTL   time.Duration
	Admin bool
}

// SignIn checks a password and issues a token.
func (c *Control) SignIn(ctx context.Context, cred Credentials) (Session, error) {
	caller, err := c.byPassword(ctx, cred)
	if err != nil {
		return Session{}, err
	}
	secret, err := c.cfg.Secret()
	if err != nil {
		return Session{}, err
	}
	if c.cfg.Java != nil {
		if key, sign := c.cfg.Java(); sign {
			secret = key
		}
	}
	user, _ := caller.accounts.User(caller.Name)
	// Not before the password was set, by the clock of whichever node did that.
	from := time.Unix(max(c.cfg.Now().Unix(), user.Since), 0)
	c.cfg.Audit.Info("signed in", "user", caller.Name, "from", cred.From)
	return Session{caller.Name, secret.Sign(auth.Claims{User: caller.Name, Expires: from.Add(c.cfg.TTL)}), c.cfg.TTL, caller.Admin()}, nil
}

func (c *Control) byPassword(ctx context.Context, cred Credentials) (caller Caller, err error) {
	err = c.settled(ctx, func() error {
		accounts := c.Accounts()
		user, _ := accounts.User(cred.User)
		if err := c.passwords.check(user, cred, c.cfg.Now()); err != nil {
			return err
		}
		caller = Caller{Name: user.Name, accounts: accounts}
		return nil
	})
	if err != nil {
		c.Refused(cred.User, cred.From, "sign in", err)
	}
	if errors.Is(err, auth.ErrUnknownUser) && !c.Accounts().HasAdmin() {
		err = errNobody // who comes from Nacos tries nacos/nacos
	}
	return caller, err
}

// Change carries out a change of the accounts for a caller who may do so.
func (c *Control) Change(ctx context.Context, change auth.Change) error {
	return c.cfg.Store.Change(ctx, change)
}

// NewUser returns a user with a new password.
func (c *Control) NewUser(name, password string, admin bool) (auth.User, error) {
	if err := auth.CheckPassword(name, password, admin); err != nil {
		return auth.User{}, err
	}
	hash, err := hash(password, c.cfg.Cost)
	return auth.User{Name: name, Hash: hash, Since: c.cfg.Now().Unix()}, err
}

// WithHash returns a user with the hash of a password that another server has stored.
func (c *Control) WithHash(name, hash string) auth.User {
	return auth.User{Name: name, Hash: hash, Since: c.cfg.Now().Unix()}
}

// Done writes an administrative change to the audit log.
func (c *Control) Done(by Caller, from netip.Addr, what string, status int) {
	c.cfg.Audit.Info("change", "user", by.String(), "from", from, "what", what, "status", status)
}

// Refused writes a refusal to the audit log: once a minute for each user, address and reason.
func (c *Control) Refused(user string, from netip.Addr, what string, reason error) {
	if c.refusals.first(refusal{user, from, reason.Error()}, what, c.cfg.Now()) {
		c.cfg.Audit.Warn("refused", "user", user, "from", from, "what", what, "reason", reason)
	}
}

var errNoCode = naming.Invalid("the code is wrong: it stands in nacos.log of this node, and in data/first-admin.code")
