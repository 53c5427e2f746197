package access

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/crypto/bcrypt"

	"nactor/internal/auth"
	"nactor/internal/auth/authtest"
	"nactor/internal/errdefs"
)

var clientAddr = netip.MustParseAddr("10.0.0.1")

// fixture is a Control with the administrator nacos, the user ann, and a fake clock.
type fixture struct {
	*Control
	store *authtest.Store
	now   time.Time
	audit *bytes.Buffer
}

func start(t *testing.T, change ...func(*Config)) *fixture {
	t.Helper()
	r := &fixture{store: authtest.New(t), now: time.Unix(1_800_000_000, 0), audit: &bytes.Buffer{}}
	secret := make(auth.Secret, 32)
	rand.Read(secret)
	cfg := Config{
		Required: true, BcryptCost: bcrypt.MinCost, Store: r.store, Secret: func() (auth.Secret, error) { return secret, nil },
		Audit: slog.New(slog.NewTextHandler(r.audit, nil)), Now: func() time.Time { return r.now },
	}
	for _, c := range change {
		c(&cfg)
	}
	r.Control = New(cfg)
	r.change(t, auth.FirstAdmin{User: r.user(t, "nacos", "correct horse")}, auth.CreateUser{User: r.user(t, "ann", "battery")})
	return r
}

// user returns a user whose password was set now.
func (r *fixture) user(t *testing.T, name, password string) auth.User {
	t.Helper()
	u := authtest.User(t, name, password)
	u.Since = r.now.Unix()
	return u
}

func (r *fixture) change(t *testing.T, changes ...auth.Change) {
	t.Helper()
	for _, c := range changes {
		if err := r.Change(t.Context(), c); err != nil {
			t.Fatal(err)
		}
	}
}

func (r *fixture) login(user, password string) (Session, error) {
	return r.Login(context.Background(), Credentials{From: clientAddr, User: user, Password: password})
}

func (r *fixture) token(t *testing.T, user, password string) []byte {
	t.Helper()
	s, err := r.login(user, password)
	if err != nil {
		t.Fatal(err)
	}
	return []byte(s.Token)
}

func (r *fixture) authenticate(token []byte) (Caller, error) {
	return r.Authenticate(context.Background(), Credentials{From: clientAddr, Token: token})
}

func TestLogin(t *testing.T) {
	r := start(t)
	s, err := r.login("nacos", "correct horse")
	if err != nil || s.User != "nacos" || !s.Admin || s.TTL != 5*time.Hour {
		t.Fatalf("%+v %v", s, err)
	}
	if c, err := r.authenticate([]byte(s.Token)); err != nil || c.Name != "nacos" || !c.Admin() {
		t.Errorf("%+v %v", c, err)
	}
	for _, tt := range []struct{ user, password string }{{"ann", "wrong"}, {"ann", ""}, {"nobody", "battery"}, {"", ""}, {"nacos", "nacos"}} {
		if _, err := r.login(tt.user, tt.password); !errors.Is(err, auth.ErrUnknownUser) {
			t.Errorf("%+v: %v", tt, err)
		}
	}
	if c, err := r.Authenticate(t.Context(), Credentials{From: clientAddr, User: "ann", Password: "battery"}); err != nil || c.Name != "ann" || c.Admin() {
		t.Errorf("%+v %v", c, err)
	}
	log := r.audit.String()
	if !strings.Contains(log, `msg="signed in" user=nacos from=10.0.0.1`) || !strings.Contains(log, "msg=refused user=ann from=10.0.0.1") {
		t.Errorf("audit log:\n%s", log)
	}
	if strings.Contains(log, "horse") || strings.Contains(log, "wrong") || strings.Contains(log, s.Token) {
		t.Errorf("the audit log has secrets:\n%s", log)
	}
}

func TestLoginWithoutUsers(t *testing.T) {
	r := start(t)
	empty := New(Config{Required: true, BcryptCost: bcrypt.MinCost, Store: authtest.New(t), Secret: r.cfg.Secret, Audit: r.cfg.Audit, Now: time.Now})
	_, err := empty.Login(t.Context(), Credentials{From: clientAddr, User: "nacos", Password: "nacos"})
	if !errors.Is(err, auth.ErrUnknownUser) || !strings.Contains(err.Error(), "nactor user create nacos --admin") {
		t.Error(err)
	}
}

func TestTokenExpiry(t *testing.T) {
	r := start(t)
	ann, nacos := r.token(t, "ann", "battery"), r.token(t, "nacos", "correct horse")
	r.now = r.now.Add(time.Minute)
	r.change(t, auth.SetPassword{User: r.user(t, "ann", "another")}, auth.SetPassword{User: r.user(t, "nacos", "long enough")})
	if _, err := r.authenticate(ann); err != nil {
		t.Errorf("an application's token is rejected after a password change: %v", err)
	}
	if _, err := r.authenticate(nacos); !errors.Is(err, auth.ErrTokenExpired) {
		t.Errorf("an administrator's token survives a password change: %v", err)
	}
	if _, err := r.login("ann", "battery"); !errors.Is(err, auth.ErrUnknownUser) {
		t.Errorf("the old password still works: %v", err)
	}
	// The node that issues a token may have a slower clock than the one that set the password.
	r.now = r.now.Add(-30 * time.Second)
	nacos = r.token(t, "nacos", "long enough")
	if _, err := r.authenticate(nacos); err != nil {
		t.Error(err)
	}
	r.change(t, auth.RemoveUser{Name: "ann"})
	if _, err := r.authenticate(ann); !errors.Is(err, auth.ErrNotAllowed) {
		t.Errorf("the token of a deleted user: %v", err)
	}
	r.now = r.now.Add(6 * time.Hour)
	if _, err := r.authenticate(nacos); !errors.Is(err, auth.ErrTokenExpired) {
		t.Errorf("after six hours: %v", err)
	}
}

// A token signed with the cluster key makes its holder an administrator without an account.
func TestClusterKey(t *testing.T) {
	key := make(auth.Secret, 32)
	rand.Read(key)
	r := start(t, func(c *Config) { c.ClusterKey = key })
	token := key.Sign(auth.Claims{User: "operator", Expires: r.now.Add(time.Minute)})
	if caller, err := r.authenticate([]byte(token)); err != nil || !caller.Admin() {
		t.Errorf("%v, %v", caller, err)
	}
	r.now = r.now.Add(time.Minute)
	if caller, err := r.authenticate([]byte(token)); err == nil {
		t.Errorf("an expired token is accepted as %v", caller)
	}
	other := make(auth.Secret, 32)
	rand.Read(other)
	if caller, err := r.authenticate([]byte(other.Sign(auth.Claims{User: "nacos", Expires: r.now.Add(time.Minute)}))); err == nil {
		t.Errorf("a token with another key is accepted as %v", caller)
	}
}

// Java nodes may have a different key. Its tokens are accepted for a time, and it signs this
// server's tokens for as long as the Java nodes must accept them.
func TestJavaKey(t *testing.T) {
	java := auth.DecodeSecret(auth.DefaultNacosSecret)
	accepted, sign := true, true
	r := start(t, func(c *Config) {
		c.JavaReadings = auth.OtherReadings(auth.DefaultNacosSecret)
		c.JavaKey = func() (auth.Secret, bool) {
			if accepted {
				return java, sign
			}
			return nil, false
		}
	})
	javaToken := []byte(java.Sign(auth.Claims{User: "ann", Expires: r.now.Add(r.cfg.TTL)}))
	verbatimToken := []byte(auth.Secret(auth.DefaultNacosSecret).Sign(auth.Claims{User: "ann", Expires: r.now.Add(r.cfg.TTL)}))
	sharedToken := r.token(t, "ann", "battery")
	if _, err := java.Verify(string(sharedToken), r.now); err != nil {
		t.Errorf("the Java nodes reject our token: %v", err)
	}
	sign = false
	ownToken := r.token(t, "ann", "battery")
	if _, err := java.Verify(string(ownToken), r.now); err == nil {
		t.Error("a token is still signed with the Java key")
	}
	for _, retired := range []bool{false, true} {
		accepted = !retired
		for name, tt := range map[string]struct {
			token       []byte
			usesJavaKey bool
		}{
			"issued by a Java node": {javaToken, true}, "issued by Nacos 2.2": {verbatimToken, true},
			"signed with the Java key": {sharedToken, true}, "signed with our key": {ownToken, false},
		} {
			if _, err := r.authenticate(tt.token); (err == nil) == (retired && tt.usesJavaKey) {
				t.Errorf("token %s, Java key retired %t: %v", name, retired, err)
			}
		}
	}
}

func TestFingerprintsOfNacos(t *testing.T) {
	for _, shared := range []bool{false, true} {
		r := start(t, func(c *Config) { c.NacosTables = shared })
		secret, _ := r.cfg.Secret()
		current := r.Accounts().Fingerprint("ann")
		if own, _ := secret.Verify(string(r.token(t, "ann", "battery")), r.now); (own.Fingerprint == current) != shared {
			t.Errorf("shared tables: %t, but a new token has the fingerprint %q", shared, own.Fingerprint)
		}
		expires := r.now.Add(r.cfg.TTL)
		accepts := func(fingerprint string) bool {
			_, err := r.authenticate([]byte(secret.Sign(auth.Claims{User: "ann", Expires: expires, Fingerprint: fingerprint})))
			return err == nil
		}
		if !accepts("") || !accepts(current) || accepts("of an earlier password") == shared {
			t.Errorf("shared tables: %t, but it accepts %t, %t and %t", shared, accepts(""), accepts(current), accepts("of an earlier password"))
		}
		r.change(t, auth.SetPassword{User: r.user(t, "ann", "staple")})
		if !accepts(current) {
			t.Errorf("shared tables: %t: an application's token has ended with a change of its password here", shared)
		}
	}
}

func TestAllReadingsAreAcceptedAndOneSigns(t *testing.T) {
	const key = "dGhlIHF1aWNrIGJyb3duIGZveCBqdW1wcyBvdmVyIGEgZG9nx"
	usual, verbatim := auth.DecodeSecret(key), auth.Secret(key)
	for reading, signer := range map[auth.Reading]auth.Secret{"": usual, auth.Verbatim: verbatim, auth.Lenient: usual} {
		r := start(t, func(c *Config) {
			c.Secret = func() (auth.Secret, error) { return usual, nil }
			c.Readings = auth.StrongReadings(key)
			c.SigningReading = func() auth.Reading { return reading }
		})
		if _, err := signer.Verify(string(r.token(t, "ann", "battery")), r.now); err != nil {
			t.Errorf("reading %q: another one has signed: %v", reading, err)
		}
		valid := auth.Claims{User: "ann", Expires: r.now.Add(r.cfg.TTL)}
		for token, want := range map[string]error{
			usual.Sign(valid):    nil,
			verbatim.Sign(valid): nil,
			verbatim.Sign(auth.Claims{User: "ann", Expires: r.now}): auth.ErrTokenExpired,
			auth.Secret{}.Sign(valid):                               auth.ErrTokenInvalid,
		} {
			if _, err := r.authenticate([]byte(token)); err != want {
				t.Errorf("reading %q: got %v, want %v", reading, err, want)
			}
		}
	}
}

// Wrong passwords are throttled, even if they are sent concurrently.
func TestPasswordThrottling(t *testing.T) {
	r := start(t)
	var tried, throttled int
	var mu sync.Mutex
	var group sync.WaitGroup
	for i := range 12 {
		group.Go(func() {
			_, err := r.login("ann", strings.Repeat("x", i+1))
			mu.Lock()
			defer mu.Unlock()
			if errors.As(err, new(ThrottledError)) {
				throttled++
			} else {
				tried++
			}
		})
	}
	group.Wait()
	if tried != 5 || throttled != 7 {
		t.Errorf("%d guesses were checked, %d throttled", tried, throttled)
	}
	if _, err := r.login("ann", "battery"); !errors.As(err, new(ThrottledError)) {
		t.Errorf("the correct password bypasses the throttle: %v", err)
	}
	if _, err := r.login("nacos", "correct horse"); err != nil {
		t.Errorf("another user is throttled too: %v", err)
	}
	r.now = r.now.Add(2 * time.Second)
	if _, err := r.login("ann", "battery"); err != nil {
		t.Errorf("after the wait: %v", err)
	}
}

// An application with an outdated password does not lock out the others.
func TestSamePasswordAgain(t *testing.T) {
	r := start(t)
	for range 100 {
		if _, err := r.login("ann", "outdated"); !errors.Is(err, auth.ErrUnknownUser) {
			t.Fatal(err)
		}
	}
	if _, err := r.login("ann", "battery"); err != nil {
		t.Error(err)
	}
	if n := strings.Count(r.audit.String(), "refused"); n != 1 {
		t.Errorf("%d audit log lines for one application", n)
	}
}

// A user who was just created on another node can log in on this one.
func TestLoginWaitsForReplication(t *testing.T) {
	r := start(t, func(c *Config) { c.ReplicationWait = 10 * time.Second })
	late := r.user(t, "late", "p")
	result := make(chan error, 1)
	go func() {
		_, err := r.login("late", "p")
		result <- err
	}()
	r.change(t, auth.CreateUser{User: late})
	if err := <-result; err != nil {
		t.Error(err)
	}
}

// A request with an invalid name must wait neither for the hash nor for the store. Java nodes may have
// stored such a name, and that user can still get a new password.
func TestNewUserChecksTheName(t *testing.T) {
	r, stored := start(t), strings.Repeat("n", 51)
	r.change(t, auth.ReplaceAll{Tables: auth.Tables{Users: []auth.User{{Name: stored}}, Roles: []auth.Role{{Name: auth.AdminRole, User: stored}}}})
	if _, err := r.NewUser("a\nb", "a password", false); errdefs.KindOf(err) != errdefs.KindInvalid {
		t.Errorf("a new name with a line break: %v", err)
	}
	if _, err := r.NewUser(stored, "a password", false); err != nil {
		t.Errorf("a stored name: %v", err)
	}
}

func TestFirstAdmin(t *testing.T) {
	r := &fixture{store: authtest.New(t), audit: &bytes.Buffer{}}
	r.Control = New(Config{Required: true, BcryptCost: bcrypt.MinCost, Store: r.store})
	first := func(code, password string) error {
		return r.FirstAdmin(t.Context(), Credentials{From: clientAddr, User: "nacos", Password: password}, code)
	}
	if err := first("", "correct horse"); err == nil {
		t.Error("accepted before a code was issued")
	}
	code := r.NewSetupCode()
	if first("x"+code, "correct horse") == nil || first("", "correct horse") == nil || first(code, "nacos") == nil || first(code, "short") == nil {
		t.Error("accepted a wrong code or a weak password")
	}
	if err := first(code, "correct horse"); err != nil || !r.Accounts().Admin("nacos") {
		t.Errorf("%v", err)
	}
	if first(code, "another one") == nil {
		t.Error("the code works twice")
	}
}

func TestDefaultCredentials(t *testing.T) {
	var javaKey auth.Secret
	r := start(t, func(c *Config) { c.JavaKey = func() (auth.Secret, bool) { return javaKey, false } })
	if r.HasDefaultPassword() || r.AcceptsDefaultKey() {
		t.Error("default credentials are reported, but none are in use")
	}
	javaKey = auth.DecodeSecret(auth.DefaultNacosSecret)
	r.change(t, auth.SetPassword{User: r.user(t, "nacos", "nacos")})
	if !r.HasDefaultPassword() || !r.AcceptsDefaultKey() {
		t.Error("default credentials are not reported")
	}
}

// A provider's tokens may claim a role that has no other member.
func TestProviderKeepsNamedRoles(t *testing.T) {
	r := start(t, func(c *Config) { c.Provider = struct{ Provider }{} })
	named := auth.Permission{Role: "orders-rw", Resource: "*", Action: "rw"}
	r.change(t, auth.CreateUser{User: auth.User{Name: "orders"}, Permissions: []auth.Permission{named}},
		auth.AddRole{Role: auth.Role{Name: named.Role, User: "orders"}}, auth.AddPermission{Permission: named})
	r.change(t, auth.RemoveUser{Name: "orders"})
	if got := r.Accounts().Tables().Permissions; len(got) != 1 || got[0] != named {
		t.Errorf("%+v", got)
	}
}
