package debuginfo

import (
	"regexp"
	"slices"
	"strings"
)

const mask = "******"

// minSecret is the length below which a secret is not searched for. Masking a common word, such as
// nacos, would only reveal it.
const minSecret = 8

// secretSetting matches a setting with a secret on the command line of a server, Nacos's too.
var secretSetting = regexp.MustCompile(`(?i)(\b[\w-]+\.[\w.-]*(?:password|secret|token|key|credentials?|identity\.value|webhook\.url)(?:\.\w+|\[\d+\])?=)([^\s"\\]+)`)

// patterns match secrets by their form. The first group, and the second if there is one, are kept.
var patterns = []*regexp.Regexp{
	regexp.MustCompile(`(\bcode=)[A-Z2-7]{26,}`),                              // the setup code
	regexp.MustCompile(`()\beyJ[\w-]+\.[\w-]+\.[\w-]*`),                       // a JWT
	regexp.MustCompile(`(://)[^\s/@"]*:[^\s/?"]*(@)`),                         // user and password in a URL
	regexp.MustCompile(`(Bearer )[\w.~+/=-]{16,}`),                            // any other token
	regexp.MustCompile(`((?:[Pp]assword|pwd|[Ss]ecret|[Tt]oken)=)[^\s&"\\]+`), // a parameter
	regexp.MustCompile(`( server --home [^=\n]*=).*`),                         // the settings in start.out, whose values may have spaces
}

// Redactor masks secrets in text.
type Redactor struct{ known *strings.Replacer }

// NewRedactor returns a redactor for the given secrets, and for all that it recognizes by their form.
func NewRedactor(secrets []string) *Redactor {
	longestFirst := func(a, b string) int { return len(b) - len(a) }
	var pairs []string
	for _, s := range slices.SortedFunc(slices.Values(secrets), longestFirst) {
		if len(s) >= minSecret {
			pairs = append(pairs, s, mask)
		}
	}
	return &Redactor{strings.NewReplacer(pairs...)}
}

// Redact returns text with its secrets masked.
func (r *Redactor) Redact(text string) string {
	text = secretSetting.ReplaceAllString(r.known.Replace(text), "${1}"+mask)
	for _, p := range patterns {
		text = p.ReplaceAllString(text, "${1}"+mask+"${2}")
	}
	return text
}

// HasSecretSetting reports whether the end of a log has a command line with a secret.
func HasSecretSetting(path string) bool {
	text, _ := tail(path) // a missing log has no secret
	return slices.ContainsFunc(secretSetting.FindAllStringSubmatch(string(text), -1), func(m []string) bool { return m[2] != mask })
}
