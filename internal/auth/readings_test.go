package auth

import (
	"encoding/base64"
	"maps"
	"slices"
	"strings"
	"testing"
)

func TestReadings(t *testing.T) {
	const secret = "the quick brown fox jumps over a dog"
	encode := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	key := encode(secret)
	for name, tt := range map[string]struct {
		key    string
		want   Readings
		strong bool
	}{
		"well-formed":            {key, nil, true},
		"unpadded":               {key + "YQ", nil, true},
		"no base64":              {secret, nil, true},
		"an extra character":     {key + "x", Readings{Verbatim: Secret(key + "x")}, true},
		"in quotes":              {`"` + key + `"`, Readings{Lenient: Secret(secret)}, true},
		"needless padding":       {key + "=", Readings{Verbatim: Secret(key + "="), Lenient: Secret(secret[:35])}, true},
		"too short for Nacos":    {"!@#$%^&*()_-[]{}<>?,.;:~!@#$abcd", nil, true},
		"only foreign":           {"!@#$%^&*()_-[]{}<>?,.;:~!@#$%^&*", nil, true},
		"default":                {DefaultNacosSecret, Readings{Verbatim: Secret(DefaultNacosSecret)}, false},
		"default once decoded":   {encode(DefaultNacosSecret) + "!!", Readings{Lenient: Secret(DefaultNacosSecret)}, false},
		"guessable once decoded": {"!@#$%^&*()_" + strings.Repeat("A", 48), Readings{Lenient: make(Secret, 36)}, false},
	} {
		if got := OtherReadings(tt.key); !maps.EqualFunc(got, tt.want, slices.Equal) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
		if !tt.strong {
			tt.want = nil
		}
		if got := StrongReadings(tt.key); !maps.EqualFunc(got, tt.want, slices.Equal) {
			t.Errorf("%s: got the strong readings %q, want %q", name, got, tt.want)
		}
	}
}
