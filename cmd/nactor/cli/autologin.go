package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	api "nactor/internal/nacosclient"
	"nactor/internal/sys/textfile"
)

// Env is the prefix of the environment variables with the credentials for a server.
type Env string

// The credentials for the server that a command operates, and for the source of an import.
const (
	ServerEnv Env = "NACTOR_"
	SourceEnv Env = "NACTOR_FROM_"
)

func (e Env) get(name string) string { return os.Getenv(string(e) + name) }

// User returns the user as which commands log in by themselves, or "". That takes both variables:
// a password alone may be that of a new user, and a user alone a script's argument for nactor login.
func (e Env) User() string {
	if e.get("PASSWORD_FILE") == "" && e.get("PASSWORD") == "" {
		return ""
	}
	return e.get("USER")
}

// Password returns the first line of the password file or else the password variable, which may be empty.
func (e Env) Password() (string, error) {
	path := e.get("PASSWORD_FILE")
	if path == "" {
		return e.get("PASSWORD"), nil
	}
	f, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("read %sPASSWORD_FILE: %w", e, err)
	}
	defer f.Close()
	lines := bufio.NewScanner(textfile.Reader(f))
	lines.Scan()
	if lines.Err() != nil {
		return "", fmt.Errorf("read %sPASSWORD_FILE: %w", e, lines.Err())
	}
	if lines.Text() == "" {
		return "", fmt.Errorf("%sPASSWORD_FILE names %s, which has no password in its first line", e, path)
	}
	return lines.Text(), nil
}

// Token returns the token for a server: the one in the environment, else that of a login as
// [Env.User], else the saved one. It is "" if there is none.
func (e Env) Token(server string) (string, error) {
	if token := e.get("TOKEN"); token != "" {
		return token, nil
	}
	if e.User() == "" {
		return SavedToken(api.ServerName(server)), nil
	}
	login, _ := autoLogins.LoadOrStore(string(e)+strings.TrimPrefix(server, "http://"), &autoLogin{env: e, server: server})
	return login.(*autoLogin).currentToken()
}

// Tokens returns [Env.Token] as an option of a client. After a failed login the request goes without
// a token, since it may need none; [Run] reports the failure.
func (e Env) Tokens(server string) func() string {
	return func() string {
		token, _ := e.Token(server)
		return token
	}
}

// autoLogins has an *autoLogin for each server, which all clients of a command share.
var autoLogins sync.Map

// loginRetry is the pause after a login that failed for a reason that may pass.
const loginRetry = time.Second

// autoLogin keeps a command logged in. It logs in before the first request, because a denied one would
// raise a warning on the server. The token is not saved, so that it leaves the user's own login alone.
type autoLogin struct {
	env    Env
	server string

	mu       sync.Mutex // also makes concurrent requests wait for one login
	token    string
	renewAt  time.Time
	err      error
	rejected bool // another attempt would only count toward a lockout
}

func (l *autoLogin) currentToken() (string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.rejected || time.Now().Before(l.renewAt) {
		return l.token, l.err
	}
	session, err := l.logIn()
	if err != nil { // an earlier token is still valid for a while
		l.err = fmt.Errorf("cannot log in as %q (%sUSER): %w", l.env.User(), l.env, err)
		l.renewAt = time.Now().Add(loginRetry)
		return l.token, l.err
	}
	l.token, l.err = session.AccessToken, nil
	l.renewAt = time.Now().Add(max(time.Duration(session.TokenTTL)*time.Second/2, loginRetry/2))
	return l.token, nil
}

func (l *autoLogin) logIn() (none api.Session, _ error) {
	password, err := l.env.Password()
	if err != nil {
		l.rejected = true
		return none, err
	}
	c := NewAnonymousClient(l.server)
	defer c.Close()
	// This fails sooner than a login, and before the password goes in plaintext to a port that requires TLS.
	if _, err := c.State(context.Background()); isUnreachable(err) {
		return none, err
	}
	session, err := c.Login(context.Background(), l.env.User(), password)
	l.rejected = api.Denied(err)
	return session, ExplainLogin(password, err)
}

func isUnreachable(err error) bool {
	_, ok := errors.AsType[*api.TransportError](err)
	return ok
}

// endAutoLogins forgets the logins of a command, and reports the failures that its own error does not explain.
func endAutoLogins(w io.Writer, commandErr error) {
	for _, value := range autoLogins.Range {
		l := value.(*autoLogin)
		l.mu.Lock()
		err := l.err
		l.mu.Unlock()
		bothUnreachable := isUnreachable(err) && (commandErr == nil || isUnreachable(commandErr))
		if err != nil && !bothUnreachable && !errors.Is(commandErr, err) {
			fmt.Fprintf(w, "nactor: %s\n", textfile.Printable(err.Error()))
		}
	}
	autoLogins.Clear()
}
