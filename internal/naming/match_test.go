package naming

import (
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"nactor/test/harness/randtest"
)

// Match agrees with the regular expression in which each * is replaced by .*.
func TestMatch(t *testing.T) {
	randtest.Check(t, func(t *rapid.T) {
		pattern, s := rapid.StringMatching(`[ab*]{0,6}`).Draw(t, "pattern"), rapid.StringMatching(`[ab]{0,8}`).Draw(t, "s")
		want := regexp.MustCompile("^" + strings.ReplaceAll(pattern, "*", ".*") + "$").MatchString(s)
		if got := Match(pattern, s); got != want {
			t.Fatalf("%q %q: %t", pattern, s, got)
		}
	})
}
