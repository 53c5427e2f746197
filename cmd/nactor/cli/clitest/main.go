package clitest

import (
	"log"
	"os"
	"slices"
	"strings"
	"testing"
)

// keptVariables are those that the system and the tests need. Any other may be a setting.
var keptVariables = []string{"CI", "GOCOVERDIR", "PATH", "SYSTEMROOT", "TEMP", "TMP", "TMPDIR", "TZ"}

// Main is a TestMain body. It hides the developer's settings and saved tokens from the commands.
func Main(m *testing.M) {
	home, err := os.MkdirTemp("", "nactor-user-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(home)
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if !slices.Contains(keptVariables, strings.ToUpper(name)) {
			os.Unsetenv(name)
		}
	}
	os.Setenv("HOME", home)
	os.Setenv("AppData", home)
	m.Run()
}
