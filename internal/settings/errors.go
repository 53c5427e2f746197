package settings

import (
	"fmt"
	"regexp"
)

// Error describes an invalid setting for operators: its key, its value, the problem and the source
// of the value.
type Error struct {
	Key     string // property key or flag
	Value   string // as written, before ${…} expansion
	Problem string // "is not a port number"
	Source  string // "conf/application.properties", "environment variable SERVER_PORT", "--set"
}

func (e *Error) Error() string {
	text := fmt.Sprintf("%s: %q %s", e.Key, masked(e.Key, e.Value), e.Problem)
	if e.Source != "" {
		text += " (" + e.Source + ")"
	}
	return text
}

// masked returns the value of a setting without its secrets.
func masked(key, value string) string {
	if value != "" && secretKey.MatchString(key) {
		return "******"
	}
	value = passwordInParens.ReplaceAllString(passwordInURL.ReplaceAllString(value, "$1******$2"), "$1******")
	return passwordParameter.ReplaceAllString(value, "$1******")
}

// secretKey matches keys whose values are never printed.
var secretKey = regexp.MustCompile(`(?i)password|secret|token$|token.?key|credential|identity\.value|cluster\.(encrypt-)?key|webhook\.url`)

// These match a password in a URL, such as a JDBC URL.
var (
	passwordInURL     = regexp.MustCompile(`((?://|,)[^/@,:]*:)[^/]+(@)`)
	passwordParameter = regexp.MustCompile(`(?i)((?:^|[?&;])[\w.]*password=)[^&]+`)
	passwordInParens  = regexp.MustCompile(`(?i)([(,] *password *=)[^),]*`)
)
