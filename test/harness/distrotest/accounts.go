package distrotest

import (
	"net/http"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
)

// Auth enables authentication on a node.
type Auth struct {
	Control *access.Control
	// The server identity header, with which nodes authenticate to each other.
	IdentityKey, IdentityValue string
}

// publicPaths are the path prefixes that need no authentication. They include the endpoints that
// nodes call on each other.
var publicPaths = []string{
	"/nacos/v1/auth/users/login", "/nacos/v1/console/server/state", "/nacos/v1/core/cluster/", "/nacos/v1/cs/communication/",
	"/nacos/v1/ns/distro/", "/nacos/v1/ns/instance/statuses", "/nacos/v1/ns/operator/", "/nacos/v1/ns/service/status",
}

// authenticate reports whether a request may proceed, and responds with 403 if not. Permissions are
// not simulated.
func (s *Auth) authenticate(w http.ResponseWriter, r *http.Request) bool {
	if s == nil || r.Header.Get(s.IdentityKey) == s.IdentityValue {
		return true
	}
	for _, path := range publicPaths {
		if strings.HasPrefix(r.URL.Path, path) {
			return true
		}
	}
	token, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if !ok {
		token = r.URL.Query().Get("accessToken")
	}
	if _, err := s.Control.Authenticate(r.Context(), access.Credentials{Token: []byte(token)}); err != nil {
		http.Error(w, err.Error(), http.StatusForbidden)
		return false
	}
	return true
}

func (s *Auth) login(w http.ResponseWriter, r *http.Request) {
	session, err := s.Control.Login(r.Context(), access.Credentials{User: r.FormValue("username"), Password: r.FormValue("password")})
	if err != nil {
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	}
	writeJSON(w, map[string]any{"accessToken": session.Token, "tokenTtl": int(session.TTL.Seconds()), "globalAdmin": session.Admin})
}

func (s *Auth) routes(handle func(pattern string, h http.HandlerFunc), tables func() auth.Tables) {
	if s != nil {
		handle("POST /auth/users/login", s.login)
		tables = func() auth.Tables { return s.Control.Accounts().Tables() }
	}
	list := func(name string, all func() (items any, count int)) {
		handle("GET /auth/"+name, func(w http.ResponseWriter, _ *http.Request) {
			items, count := all()
			writeJSON(w, map[string]any{"totalCount": count, "pageNumber": 1, "pagesAvailable": 1, "pageItems": items})
		})
	}
	list("users", func() (any, int) { t := tables().Users; return t, len(t) })
	list("roles", func() (any, int) { t := tables().Roles; return t, len(t) })
	list("permissions", func() (any, int) { t := tables().Permissions; return t, len(t) })
}
