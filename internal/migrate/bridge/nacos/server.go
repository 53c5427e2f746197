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

// Options say where the other side is, and who signs in there.
type Options struct {
	URL            string // such as http://old-nacos:8848
	User, Password string // "": nobody has to sign in
	TLS            bool   // on the gRPC port; on the other one it is the URL that says so
}

// Server is one server of the other side.
type Server struct {
	*api.Client
	options     Options
	grpcAddress string
	asking      api.Options // without a token
	token       atomic.Pointer[string]
	// Denied is sent when the token is not good any more, such as after the key of the server has changed.
	Denied wake.Signal

	version atomic.Pointer[string]

	// Known once Begin has returned.
	Live     api.Live
	OverHTTP bool // it is one of 1.x, and keeps one record of an address, whoever registers it
	batches  bool // it takes several instances of a service over one connection
	gives    bool // it gives each instance an id by itself, whoever registers it
	dates    bool // it tells when a persistent instance was last registered
}

const (
	grpcOffset = 1000
	answerTime = 5 * time.Second // timeout of a request
)

// New returns a server that nothing is known of yet.
func New(o Options) (*Server, error) {
	if !strings.Contains(o.URL, "://") {
		o.URL = "http://" + o.URL
	}
	u, err := url.Parse(o.URL)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("%q is not the address of a server, such as http://old-nacos:8848", o.URL)
	}
	if u.User != nil { // everybody who sees the state of the bridge would see it
		return nil, errors.New("the address of a server has no user or password: name the user with --user")
	}
	port := 8848
	if u.Port() != "" {
		port, _ = strconv.Atoi(u.Port()) // url.Parse has looked at it
	}
	s := &Server{options: o, grpcAddress: net.JoinHostPort(u.Hostname(), strconv.Itoa(port+grpcOffset)), Denied: wake.New(), asking: api.Options{Timeout: answerTime, Header: http.Header{"User-Agent": {"Nactor-Bridge"}}}}
	asking := s.asking
	asking.Token, asking.Denied = s.currentToken, s.Denied.Send
	s.Client = api.New(o.URL, asking)
	return s, nil
}

func (s *Server) currentToken() string {
	if t := s.token.Load(); t != nil {
		return *t
	}
	return ""
}

// dial opens a gRPC connection. pushed may be nil.
func (s *Server) dial(ctx context.Context, pushed func(kind string, body []byte)) (*api.Conn, error) {
	c, err := s.Dial(ctx, api.DialOptions{Address: s.grpcAddress, TLS: s.options.TLS, ClientVersion: "Nactor-Bridge:v1", Pushed: pushed})
	if err != nil {
		return nil, fmt.Errorf("connect to the gRPC port of the other server, %s: %w", s.grpcAddress, err)
	}
	return c, nil
}

// SignIn signs in, if somebody has to, and returns when that is to be done again.
func (s *Server) SignIn(ctx context.Context) (time.Duration, error) {
	if s.options.User == "" {
		return time.Hour, nil
	}
	stranger := api.New(s.options.URL, s.asking) // Nacos takes whoever shows a good token, whatever the password
	defer stranger.Close()
	session, err := stranger.Login(ctx, s.options.User, s.options.Password)
	if err != nil {
		return 0, fmt.Errorf("sign in as %s: %w", s.options.User, err)
	}
	s.token.Store(&session.AccessToken)
	return max(time.Duration(session.TokenTTL)*time.Second/2, 10*time.Second), nil
}

// Begin finds out what the server can do. It errs until the server is ready.
func (s *Server) Begin(ctx context.Context) error {
	if _, err := s.SignIn(ctx); err != nil {
		return err
	}
	state, err := s.State(ctx)
	if err != nil {
		return err
	}
	s.version.Store(&state.Version)
	version := naming.ParseNacosVersion(state.Version) // an unknown one counts as new
	if s.Live = s.Client; !version.Before(3, 0) {
		s.Live = s.Live3()
	}
	s.gives, s.dates = !version.Before(2, 3), !version.Before(2, 2)
	if s.OverHTTP = version.Before(2, 0); s.OverHTTP {
		return nil
	}
	c, err := s.dial(ctx, nil)
	if err != nil {
		return err
	}
	defer c.Close()
	// A request that nobody carries out tells whether this kind is known.
	s.batches = !api.HasCode(c.Request("BatchInstanceRequest", map[string]any{"namespace": "public", "groupName": "g", "serviceName": "s", "type": "none"}, nil), api.CodeNoHandler)
	return nil
}

// Version returns the version of Nacos that the server says it is, "" while it has not said it.
func (s *Server) Version() string {
	if v := s.version.Load(); v != nil {
		return *v
	}
	return ""
}
