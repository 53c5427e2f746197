package settings

import "testing"

const (
	httpsKeys = keySSLStore + "=a.p12\n"
	needKeys  = httpsKeys + keySSLClientAuth + "=need\n" + keySSLTrustCert + "=ca.pem\n"
	grpcKeys  = keyTLS + "=true\n" + keyTLSCert + "=a\n" + keyTLSKey + "=b\n"
)

// plaintext says who may use a port without TLS.
func plaintext(t TLS) string {
	switch {
	case t.AllowPlain:
		return "all"
	case t.AllowLocalPlain:
		return "local"
	}
	return "none"
}

func TestPlaintextOnGRPC(t *testing.T) {
	for lines, want := range map[string]string{
		"":                                 "all",
		httpsKeys:                          "all",
		httpsKeys + keyTLSPlain + "=false": "all",
		needKeys + keySSL + "=false":       "all",
		grpcKeys:                           "local",
		grpcKeys + keyTLSPlain + "=true":   "all",
		grpcKeys + keyTLSPlain + "=false":  "none",
		needKeys:                           "local",
		needKeys + keySSLPlain + "=true":   "local",
		needKeys + keyTLSPlain + "=true":   "all",
		needKeys + keyTLSPlain + "=false":  "none",
	} {
		c, err := loadLines(t, home(t, nil), lines)
		if err != nil {
			t.Fatalf("%q: %v", lines, err)
		}
		if got := plaintext(c.GRPC); got != want {
			t.Errorf("%q: plaintext for %s, want %s", lines, got, want)
		}
	}
}

func TestCarryoverKeepsPlaintextOnGRPC(t *testing.T) {
	for _, tt := range []struct{ version, lines, want string }{
		{"2.5.1", grpcKeys, "true"},
		{"2.0.4", needKeys, "true"},
		{"3.3.2", grpcKeys + keyTLSPlain + "=false", "false"},
		{"2.5.1", httpsKeys, ""},
		{"1.4.8", needKeys, ""}, // it has no gRPC port
	} {
		plan, err := PlanCarryover(homeWithProperties(t, tt.lines), JavaCommand{Args: []string{"java"}, Version: tt.version}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := plan.properties().Value(keyTLSPlain); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}
