package nacos

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"nactor/internal/auth"
	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// Options hold the address of a remote server and the credentials for it.
type Options struct {
	URL            string // such as http://old-nacos:8848
	User, Password string // empty if authentication is off
	TLS            bool   // for gRPC; for HTTP the URL's scheme decides
	Token          *Token // shared with other clients of the same cluster; nil for a new one
	BridgeID       string
	// KeepOverrides is for a server that the applications move to: the end of a copy must not expire their override.
	KeepOverrides bool
}

// Token caches an access token. The zero value has none.
type Token struct{ current atomic.Pointer[token] }

type token struct {
	value     string
	refreshAt time.Time
}

func (t *Token) get() token {
	if current := t.current.Load(); current != nil {
		return *current
	}
	return token{}
}

// Server is a client of one remote server.
type Server struct {
	*api.Client
	options Options
	// Denied is signaled when the server rejects the token, for example after its key has changed.
	Denied wake.Signal

	version  atomic.Pointer[string]
	unparked sync.Map // by [parkedID]

	// The remaining fields are set by Handshake.
	API            *api.SyncAPI
	OverHTTP       bool // Nacos 1.x: no gRPC, and one record per address
	supportsBatch  bool // accepts several instances of a service per connection
	assignsIDs     bool // gives every instance an ID, however it is registered
	reportsModTime bool // reports when a persistent instance was last registered
}

const requestTimeout = 5 * time.Second

// New returns a client of a server. It does not connect; see [Server.Handshake].
func New(o Options) (*Server, error) {
	if !strings.Contains(o.URL, "://") {
		o.URL = "http://" + o.URL
	}
	u, err := url.Parse(o.URL)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("%q is not a valid server address; expected one like http://old-nacos:8848", o.URL)
	}
	if u.User != nil { // the bridge's status would expose them
		return nil, errors.New("the server address must not contain a user or password; use --user")
	}
	if o.Token == nil {
		o.Token = &Token{}
	}
	s := &Server{options: o, Denied: wake.New()}
	header := http.Header{"User-Agent": {"Nactor-Bridge"}, auth.UnfilteredHeader: {"true"}, naming.BridgeHeader: {o.BridgeID}}
	s.Client = api.New(o.URL, api.Options{Timeout: requestTimeout, Header: header, GRPC: true, GRPCTLS: o.TLS,
		Token: func() string { return o.Token.get().value },
		OnDenied: func() {
			o.Token.current.Store(&token{value: o.Token.get().value}) // due for a refresh
			s.Denied.Send()
		}})
	return s, nil
}

// Of is [New] for a client that has its credentials.
func Of(c *api.Client) *Server { return &Server{Client: c, Denied: wake.New()} }

// SupportsBatch reports whether a publisher registers the instances of a service together.
func (s *Server) SupportsBatch() bool { return s.supportsBatch }

// dial opens a gRPC connection. onPush may be nil.
func (s *Server) dial(ctx context.Context, onPush func(kind string, body []byte)) (*api.Conn, error) {
	return s.Dial(ctx, api.DialOptions{ClientVersion: "Nactor-Bridge:v1", OnPush: onPush})
}

// Authenticate logs in if a user is configured and there is no fresh token, and returns the time
// until the token should be refreshed.
func (s *Server) Authenticate(ctx context.Context) (time.Duration, error) {
	if s.options.User == "" {
		return time.Hour, nil
	}
	if left := time.Until(s.options.Token.get().refreshAt); left > 0 {
		return left, nil
	}
	session, err := s.Login(ctx, s.options.User, s.options.Password)
	if err != nil {
		return 0, fmt.Errorf("log in as %s: %w", s.options.User, err)
	}
	left := max(time.Duration(session.TokenTTL)*time.Second/2, 10*time.Second)
	s.options.Token.current.Store(&token{session.AccessToken, time.Now().Add(left)})
	return left, nil
}

// Handshake logs in and detects the server's version and capabilities. It fails until the server is
// ready.
func (s *Server) Handshake(ctx context.Context) error {
	state, err := s.State(ctx) // first, because it finds the context path, and fails fast on a dead server
	if err != nil && !api.Denied(err) {
		return err
	}
	if _, err := s.Authenticate(ctx); err != nil {
		return err
	}
	if err != nil {
		state, err = s.State(ctx)
		if err != nil {
			return err
		}
	}
	s.version.Store(&state.Version)
	version := naming.ParseNacosVersion(state.Version) // an unknown version counts as the latest
	s.API = s.SyncAPI(state.Version)
	s.assignsIDs, s.reportsModTime = !version.Before(2, 3), !version.Before(2, 2)
	s.OverHTTP = version.Before(2, 0)
	if s.OverHTTP {
		return nil
	}
	c, err := s.dial(ctx, nil)
	if err != nil {
		return err
	}
	defer c.Close()
	// Probe for batch support with a request of an invalid type, which has no effect.
	probe := map[string]any{"namespace": "public", "groupName": "g", "serviceName": "s", "type": "none"}
	s.supportsBatch = !api.HasCode(c.Request("BatchInstanceRequest", probe, nil), api.CodeNoHandler)
	return nil
}

// Version returns the Nacos version that the server reports, or "" if it is not known yet.
func (s *Server) Version() string {
	if v := s.version.Load(); v != nil {
		return *v
	}
	return ""
}
