// Package oidctest provides a minimal OpenID Connect provider for tests.
package oidctest

import (
	"crypto/ed25519"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/golang-jwt/jwt/v5"
)

const (
	// ClientID is the audience of the provider's tokens.
	ClientID = "nactor"
	// Code is the authorization code that completes a login with the verifier "v".
	Code = "ZhcJSC7uZZ6jpbLKaXyNP0QotQD1NmK5WSDcSqrRTec"
)

// Start runs a provider until the test ends, and returns its issuer URI. It redeems any code, for
// an ID token of alice whose nonce is that code.
func Start(t testing.TB) string {
	public, private, _ := ed25519.GenerateKey(nil)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		issuer := "http://" + r.Host
		id, _ := jwt.NewWithClaims(jwt.SigningMethodEdDSA, jwt.MapClaims{
			"iss": issuer, "sub": "alice", "aud": ClientID, "exp": time.Now().Add(time.Hour).Unix(), "nonce": r.FormValue("code"),
		}).SignedString(private)
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(map[string]any{ // one response serves for discovery, keys and tokens
			"issuer": issuer, "authorization_endpoint": issuer + "/auth", "end_session_endpoint": issuer + "/logout",
			"jwks_uri": issuer, "keys": []jose.JSONWebKey{{Key: public}}, "token_endpoint": issuer, "access_token": "a", "id_token": id,
		})
	}))
	t.Cleanup(server.Close)
	return server.URL
}
