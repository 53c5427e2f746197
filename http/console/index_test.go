package console

import (
	"strings"
	"testing"
)

// Start scripts written for Nacos poll the page until it has this word.
func TestIndexNamesNacos(t *testing.T) {
	for _, word := range []string{"Nacos", "nacos"} {
		if !strings.Contains(string(Find("index.html").Body), word) {
			t.Errorf("index.html lacks %q", word)
		}
	}
}
