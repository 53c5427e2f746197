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
)

var here = netip.MustParseAddr("10.0.0.1")

// rig is a control with an administrator nacos and a user ann, and a clock that stands still.
type rig struct {
	*Control
	store *authtest.Store
	now   time.Time
	audit *bytes.Buffer
}

func start(t *testing.T, change ...func(*Config)) *rig {
	t.Helper()
	r := &rig{store: authtest.New(t), now: time.Unix(1_800_000_000, 0), audit: &bytes.Buffer{}}
	secret := make(auth.Secret, 32)
	rand.Read(secret)
	cfg := Config{
		Required: true, Cost: bcrypt.MinCost, Store: r.store, Secret: func() (auth.Secret, error) { return secret, nil },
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
func (r *rig) user(t *testing.T, name, password string) auth.User {
	t.Helper()
	u := authtest.User(t, name, password)
	u.Since = r.now.Unix()
	return u
}

func (r *rig) change(t *testing.T, changes ...auth.Change) {
	t.Helper()
	for _, c := range changes {
		if err := r.Change(t.Context(), c); err != nil {
			t.Fatal(err)
		}
	}
}

func (r *rig) signIn(user, password string) (Session, error) {
	return r.SignIn(context.Background(), Credentials{From: here, User: user, Password: password})
}

func (r *rig) token(t *testing.T, user, password string) []byte {
	t.Helper()
	s, err := r.signIn(user, password)
	if err != nil {
		t.Fatal(err)
	}
	return []byte(s.Token)
}

func (r *rig) by(token []byte) (Caller, error) {
	return r.Who(context.Background(), Credentials{From: here, Token: token})
}

func TestSignIn(t *testing.T) {
	r := start(t)
	s, err := r.signIn("nacos", "correct horse")
	if err != nil || s.User != "nacos" || !s.Admin || s.TTL != 5*time.Hour {
		t.Fatalf("%+v %v", s, err)
	}
	if c, err := r.by([]byte(s.Token)); err != nil || c.Name != "nacos" || !c.Admin() {
		t.Errorf("%+v %v", c, err)
	}
	for _, tt := range []struct{ user, password string }{{"ann", "wrong"}, {"ann", ""}, {"nobody", "battery"}, {"", ""}, {"nacos", "nacos"}} {
		if _, err := r.signIn(tt.user, tt.password); !errors.Is(err, auth.ErrUnknownUser) {
			t.Errorf("%+v: %v", tt, err)
		}
	}
	if c, err := r.Who(t.Context(), Credentials{From: here, User: "ann", Password: "battery"}); err != nil || c.Name != "ann" || c.Admin() {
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

func TestSignInWithoutUsers(t *testing.T) {
	r := start(t)
	empty := New(Config{Required: true, Cost: bcrypt.MinCost, Store: authtest.New(t), Secret: r.cfg.Secret, Audit: r.cfg.Audit, Now: time.Now})
	_, err := empty.SignIn(t.Context(), Credentials{From: here, User: "nacos", Password: "nacos"})
	if !errors.Is(err, auth.ErrUnknownUser) || !strings.Contains(err.Error(), "nactor user create nacos --admin") {
		t.Error(err)
	}
}

func TestTokensEnd(t *testing.T) {
	r := start(t)
	ann, nacos := r.token(t, "ann", "battery"), r.token(t, "nacos", "correct horse")
	r.now = r.now.Add(time.Minute)
	r.change(t, auth.SetPassword{User: r.user(t, "ann", "another")}, auth.SetPassword{User: r.user(t, "nacos", "long enough")})
	if _, err := r.by(ann); err != nil {
		t.Errorf("an application has no token left after a change of its password: %v", err)
	}
	if _, err := r.by(nacos); !errors.Is(err, auth.ErrTokenExpired) {
		t.Errorf("an administrator's token survives its password: %v", err)
	}
	if _, err := r.signIn("ann", "battery"); !errors.Is(err, auth.ErrUnknownUser) {
		t.Errorf("the old password still works: %v", err)
	}
	// The node that issues a token may have a slower clock than the one that set the password.
	r.now = r.now.Add(-30 * time.Second)
	nacos = r.token(t, "nacos", "long enough")
	if _, err := r.by(nacos); err != nil {
		t.Error(err)
	}
	r.change(t, auth.RemoveUser{Name: "ann"})
	if _, err := r.by(ann); !errors.Is(err, auth.ErrNotAllowed) {
		t.Errorf("the token of a user that is gone: %v", err)
	}
	r.now = r.now.Add(6 * time.Hour)
	if _, err := r.by(nacos); !errors.Is(err, auth.ErrTokenExpired) {
		t.Errorf("after six hours: %v", err)
	}
}

// Who has the key of the cluster is an administrator, with no account.
func TestClusterKey(t *testing.T) {
	key := make(auth.Secret, 32)
	rand.Read(key)
	r := start(t, func(c *Config) { c.Cluster = key })
	token := key.Sign(auth.Claims{User: "operator", Expires: r.now.Add(time.Minute)})
	if caller, err := r.by([]byte(token)); err != nil || !caller.Admin() {
		t.Errorf("%v, %v", caller, err)
	}
	r.now = r.now.Add(time.Minute)
	if caller, err := r.by([]byte(token)); err == nil {
		t.Errorf("after its end it is good for %v", caller)
	}
	other := make(auth.Secret, 32)
	rand.Read(other)
	if caller, err := r.by([]byte(other.Sign(auth.Claims{User: "nacos", Expires: r.now.Add(time.Minute)}))); err == nil {
		t.Errorf("with another key %v signs in", caller)
	}
}

// Java nodes may have another key. Its tokens are good for a time, and those of this server are made with it
// as long as the Java nodes have to take them.
func TestJavaKey(t *testing.T) {
	java := auth.DecodeSecret(auth.ShippedSecret)
	good, sign := true, true
	r := start(t, func(c *Config) {
		c.Java = func() (auth.Secret, bool) {
			if good {
				return java, sign
			}
			return nil, false
		}
	})
	theirs := []byte(java.Sign(auth.Claims{User: "ann", Expires: r.now.Add(time.Hour)}))
	ours := r.token(t, "ann", "battery")
	if _, err := java.Verify(string(ours), r.now); err != nil {
		t.Errorf("the Java nodes do not take our token: %v", err)
	}
	sign = false
	later := r.token(t, "ann", "battery")
	if _, err := java.Verify(string(later), r.now); err == nil {
		t.Error("the key of the Java nodes is used without need")
	}
	for _, end := range []bool{false, true} {
		good = !end
		for name, tt := range map[string]struct {
			token []byte
			ends  bool
		}{"of a Java node": {theirs, true}, "for Java nodes": {ours, true}, "our own": {later, false}} {
			if _, err := r.by(tt.token); (err == nil) == (end && tt.ends) {
				t.Errorf("the token %s, after the end of theirs %t: %v", name, end, err)
			}
		}
	}
}

// A wrong password costs more and more time, from wherever its guesser sends them at once.
func TestGuessing(t *testing.T) {
	r := start(t)
	var tried, refused int
	var mu sync.Mutex
	var group sync.WaitGroup
	for i := range 12 {
		group.Go(func() {
			_, err := r.signIn("ann", strings.Repeat("x", i+1))
			mu.Lock()
			defer mu.Unlock()
			if errors.As(err, new(TooMany)) {
				refused++
			} else {
				tried++
			}
		})
	}
	group.Wait()
	if tried != 5 || refused != 7 {
		t.Errorf("%d guesses were tried, %d not", tried, refused)
	}
	if _, err := r.signIn("ann", "battery"); !errors.As(err, new(TooMany)) {
		t.Errorf("the right one passes meanwhile: %v", err)
	}
	if _, err := r.signIn("nacos", "correct horse"); err != nil {
		t.Errorf("another user waits too: %v", err)
	}
	r.now = r.now.Add(2 * time.Second)
	if _, err := r.signIn("ann", "battery"); err != nil {
		t.Errorf("after the wait: %v", err)
	}
}

// An application with an outdated password does not lock out the others.
func TestSamePasswordAgain(t *testing.T) {
	r := start(t)
	for range 100 {
		if _, err := r.signIn("ann", "outdated"); !errors.Is(err, auth.ErrUnknownUser) {
			t.Fatal(err)
		}
	}
	if _, err := r.signIn("ann", "battery"); err != nil {
		t.Error(err)
	}
	if n := strings.Count(r.audit.String(), "refused"); n != 1 {
		t.Errorf("%d lines for one application", n)
	}
}

// Who was made on another node a moment ago can sign in here.
func TestNewUserOnItsWay(t *testing.T) {
	r := start(t, func(c *Config) { c.Settle = 10 * time.Second })
	late := r.user(t, "late", "p")
	answer := make(chan error, 1)
	go func() {
		_, err := r.signIn("late", "p")
		answer <- err
	}()
	r.change(t, auth.CreateUser{User: late})
	if err := <-answer; err != nil {
		t.Error(err)
	}
}

func TestFirstAdmin(t *testing.T) {
	r := &rig{store: authtest.New(t), audit: &bytes.Buffer{}}
	r.Control = New(Config{Required: true, Cost: bcrypt.MinCost, Store: r.store})
	first := func(code, password string) error {
		return r.FirstAdmin(t.Context(), Credentials{From: here, User: "nacos", Password: password}, code)
	}
	if err := first("", "correct horse"); err == nil {
		t.Error("without a code that was offered")
	}
	code := r.OfferCode()
	if first("x"+code, "correct horse") == nil || first("", "correct horse") == nil || first(code, "nacos") == nil || first(code, "short") == nil {
		t.Error("with a wrong code, or a password that everybody tries")
	}
	if err := first(code, "correct horse"); err != nil || !r.Accounts().Admin("nacos") {
		t.Errorf("%v", err)
	}
	if first(code, "another one") == nil {
		t.Error("the code works twice")
	}
}
