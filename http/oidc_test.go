package http

import (
	"crypto/ed25519"
	"encoding/json"
	"log/slog"
	nethttp "net/http"
	"net/http/httptest"
	"regexp"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	gojwt "github.com/golang-jwt/jwt/v5"

	"nactor/internal/auth/oidc"
)

// fakeOIDC returns the client of a provider that redeems any code, for an ID token whose nonce is
// that code.
func fakeOIDC(t testing.TB) *oidc.Provider {
	public, private, _ := ed25519.GenerateKey(nil)
	server := httptest.NewServer(nethttp.HandlerFunc(func(w nethttp.ResponseWriter, r *nethttp.Request) {
		issuer := "http://" + r.Host
		id, _ := gojwt.NewWithClaims(gojwt.SigningMethodEdDSA, gojwt.MapClaims{
			"iss": issuer, "sub": "alice", "aud": "nactor", "exp": time.Now().Add(time.Hour).Unix(), "nonce": r.FormValue("code"),
		}).SignedString(private)
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(map[string]any{ // one response serves for discovery, keys and tokens
			"issuer": issuer, "authorization_endpoint": issuer + "/auth", "end_session_endpoint": issuer + "/logout",
			"jwks_uri": issuer, "keys": []jose.JSONWebKey{{Key: public}}, "token_endpoint": issuer, "access_token": "a", "id_token": id,
		})
	}))
	t.Cleanup(server.Close)
	cfg := oidc.Config{Issuer: server.URL, ClientID: "nactor", Scopes: []string{"openid"}, KeysTTL: time.Hour}
	return oidc.New(cfg, slog.New(slog.DiscardHandler))
}

// volatileOIDC matches what follows from the provider's port or from a login's random secret.
var volatileOIDC = regexp.MustCompile(`(127\.0\.0\.1:)\d+|(OIDC_alice_)\w+|((?:state|nonce|challenge|verifier)(?:=|":"))[\w-]{43}`)
