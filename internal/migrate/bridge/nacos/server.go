package nacos

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	api "nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/wake"
)

// Options hold the address of a remote server and the credentials for it.
type Options struct {
	URL            string // such as http://old-nacos:8848
	User, Password string // empty if authentication is off
	TLS            bool   // for gRPC; for HTTP the URL's scheme decides
}

// Server is a client of one remote server.
type Server struct {
	*api.Client
	options     Options
	grpcAddress string
	baseOptions api.Options // without a token
	token       atomic.Pointer[string]
	// Denied is signaled when the server rejects the token, for example after its key has changed.
	Denied wake.Signal

	version atomic.Pointer[string]

	// The remaining fields are set by Handshake.
	API            api.SyncAPI
	OverHTTP       bool // Nacos 1.x: no gRPC, and one record per address
	supportsBatch  bool // accepts several instances of a service per connection
	assignsIDs     bool // gives every instance an ID, however it is registered
	reportsModTime bool // reports when a persistent instance was last registered
}

const (
	grpcOffset     = 1000
	requestTimeout = 5 * time.Second
)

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
	port := 8848
	if u.Port() != "" {
		port, _ = strconv.Atoi(u.Port()) // validated by url.Parse
	}
	s := &Server{options: o, grpcAddress: net.JoinHostPort(u.Hostname(), strconv.Itoa(port+grpcOffset)), Denied: wake.New(), baseOptions: api.Options{Timeout: requestTimeout, Header: http.Header{"User-Agent": {"Nactor-Bridge"}}}}
	options := s.baseOptions
	options.Token, options.OnDenied = s.currentToken, s.Denied.Send
	s.Client = api.New(o.URL, options)
	return s, nil
}

func (s *Server) currentToken() string {
	if t := s.token.Load(); t != nil {
		return *t
	}
	return ""
}

// dial opens a gRPC connection. onPush may be nil.
func (s *Server) dial(ctx context.Context, onPush func(kind string, body []byte)) (*api.Conn, error) {
	c, err := s.Dial(ctx, api.DialOptions{Address: s.grpcAddress, TLS: s.options.TLS, ClientVersion: "Nactor-Bridge:v1", OnPush: onPush})
	if err != nil {
		return nil, fmt.Errorf("connect to the gRPC port of the remote server, %s: %w", s.grpcAddress, err)
	}
	return c, nil
}

// Authenticate logs in if a user is configured, and returns the time until the token should be
// refreshed.
func (s *Server) Authenticate(ctx context.Context) (time.Duration, error) {
	if s.options.User == "" {
		return time.Hour, nil
	}
	anonymous := api.New(s.options.URL, s.baseOptions) // given a valid token, Nacos would ignore the password
	defer anonymous.Close()
	session, err := anonymous.Login(ctx, s.options.User, s.options.Password)
	if err != nil {
		return 0, fmt.Errorf("log in as %s: %w", s.options.User, err)
	}
	s.token.Store(&session.AccessToken)
	return max(time.Duration(session.TokenTTL)*time.Second/2, 10*time.Second), nil
}

// Handshake logs in and detects the server's version and capabilities. It fails until the server is
// ready.
func (s *Server) Handshake(ctx context.Context) error {
	if _, err := s.Authenticate(ctx); err != nil {
		return err
	}
	state, err := s.State(ctx)
	if err != nil {
		return err
	}
	s.version.Store(&state.Version)
	version := naming.ParseNacosVersion(state.Version) // an unknown version counts as the latest
	if s.API = s.Client; !version.Before(3, 0) {
		s.API = s.SyncAPI3()
	}
	s.assignsIDs, s.reportsModTime = !version.Before(2, 3), !version.Before(2, 2)
	if s.OverHTTP = version.Before(2, 0); s.OverHTTP {
		return nil
	}
	c, err := s.dial(ctx, nil)
	if err != nil {
		return err
	}
	defer c.Close()
	// Probe for batch support with a request of an invalid type, which has no effect.
	s.supportsBatch = !api.HasCode(c.Request("BatchInstanceRequest", map[string]any{"namespace": "public", "groupName": "g", "serviceName": "s", "type": "none"}, nil), api.CodeNoHandler)
	return nil
}

// Version returns the Nacos version that the server reports, or "" if it is not known yet.
func (s *Server) Version() string {
	if v := s.version.Load(); v != nil {
		return *v
	}
	return ""
}
