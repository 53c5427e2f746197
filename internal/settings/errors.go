package settings

import (
	"fmt"
	"regexp"
)

// Error is a setting that cannot be used. Its message is for operators: it says which
// setting, what was found there, what is wrong with it and where it was written.
type Error struct {
	Key     string // property key or flag
	Value   string // as written, before ${…} was filled in
	Problem string // "is not a port number"
	Source  string // "conf/application.properties", "environment variable SERVER_PORT", "--set"
}

func (e *Error) Error() string {
	value := e.Value
	if value != "" && secret.MatchString(e.Key) {
		value = "******"
	}
	value = inBrackets.ReplaceAllString(inAddress.ReplaceAllString(value, "$1******$2"), "$1******")
	text := fmt.Sprintf("%s: %q %s", e.Key, value, e.Problem)
	if e.Source != "" {
		text += " (" + e.Source + ")"
	}
	return text
}

// secret matches keys whose values are never printed.
var secret = regexp.MustCompile(`(?i)password|secret|token$|credential|identity\.value|cluster\.key`)

// inAddress and inBrackets match a password in the address of a database.
var (
	inAddress  = regexp.MustCompile(`(?i)(password=|(?://|,)[^/@,]*:)[^&/@]+(@|&|$)`)
	inBrackets = regexp.MustCompile(`(?i)([(,] *password *=)[^),]*`)
)
