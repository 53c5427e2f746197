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
	value := e.Value
	if value != "" && secretKey.MatchString(e.Key) {
		value = "******"
	}
	value = passwordInParens.ReplaceAllString(passwordInURL.ReplaceAllString(value, "$1******$2"), "$1******")
	value = passwordParameter.ReplaceAllString(value, "$1******")
	text := fmt.Sprintf("%s: %q %s", e.Key, value, e.Problem)
	if e.Source != "" {
		text += " (" + e.Source + ")"
	}
	return text
}

// secretKey matches keys whose values are never printed.
var secretKey = regexp.MustCompile(`(?i)password|secret|token$|token.?key|credential|identity\.value|cluster\.(encrypt-)?key|webhook\.url`)

// These match a password in a URL, such as a JDBC URL.
var (
	passwordInURL     = regexp.MustCompile(`((?://|,)[^/@,:]*:)[^/]+(@)`)
	passwordParameter = regexp.MustCompile(`(?i)((?:^|[?&;])[\w.]*password=)[^&]+`)
	passwordInParens  = regexp.MustCompile(`(?i)([(,] *password *=)[^),]*`)
)
