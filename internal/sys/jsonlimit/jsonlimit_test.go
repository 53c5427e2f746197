package jsonlimit

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
)

func TestUnmarshal(t *testing.T) {
	repeat := func(s string) string { return strings.Repeat(s, MaxValues) }
	for name, tc := range map[string]struct {
		text string
		want error
	}{
		"elements":         {`{"a\\":[` + repeat("0,") + `0]}`, ErrTooMany},
		"objects":          {`{` + repeat(`"a":{},`) + `"b":0}`, ErrTooMany},
		"at the limit":     {`[` + repeat(",0")[1:] + `]`, nil},
		"members":          {`[{` + repeat(`"a":0,`) + `"b":0}]`, nil},
		"JSON in a string": {`["` + repeat(`\"[{},`) + `"]`, nil},
	} {
		if err := Unmarshal([]byte(tc.text), new(json.RawMessage)); !errors.Is(err, tc.want) {
			t.Errorf("%s: got %v, want %v", name, err, tc.want)
		}
	}
}
