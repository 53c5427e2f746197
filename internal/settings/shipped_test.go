package settings

import (
	"flag"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "regenerate conf/application.properties from docs/settings.md")

const (
	settingsPage = "../../docs/settings.md"
	shippedFile  = "../../conf/application.properties"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestDocumentedKeys(t *testing.T) {
	page := readFile(t, settingsPage)
	for _, k := range Keys() {
		if row := "| `" + k.Name + "` | " + k.Default + " | " + k.Description + " |\n"; !strings.Contains(page, row) {
			t.Errorf("docs/settings.md lacks the row %s", row)
		}
	}
}

// The shipped file matches docs/settings.md, and loading it yields the defaults.
func TestShippedProperties(t *testing.T) {
	shipped := readFile(t, shippedFile)
	head, _, _ := strings.Cut(shipped, "\n#***")
	want := head + shippedSettings(readFile(t, settingsPage))
	if *update {
		if err := os.WriteFile(shippedFile, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if shipped != want {
		t.Error("conf/application.properties differs from docs/settings.md: go test ./internal/settings -run TestShipped -args -update")
	}
	with := mustLoad(t, Options{Home: homeWithProperties(t, want)})
	bare := mustLoad(t, Options{Home: t.TempDir()})
	for _, c := range []*Config{with, bare} {
		c.Home, c.Raw = "", nil
	}
	if !reflect.DeepEqual(with, bare) {
		t.Errorf("shipped %+v\ndefaults %+v", with, bare)
	}
}

var (
	settingsRow = regexp.MustCompile("^\\| `([^`]+)` \\| (.*?) \\| (.+) \\|$")
	pageLink    = regexp.MustCompile(`\[([^]]+)\]\([^)]+\)`)
)

// active are the settings that Nacos's file leaves uncommented, so that scripts can find them.
var active = []string{keyPort, keyContextPath}

// shippedSettings returns the tables of a page as lines of a properties file.
func shippedSettings(page string) string {
	var b strings.Builder
	for line := range strings.SplitSeq(page, "\n") {
		if heading, ok := strings.CutPrefix(line, "## "); ok {
			b.WriteString("\n#*************** " + heading + " ***************#\n")
		}
		row := settingsRow.FindStringSubmatch(line)
		if row == nil {
			continue
		}
		about := strings.ReplaceAll(pageLink.ReplaceAllString(row[3], "$1"), "`", "")
		b.WriteString("\n" + wrap(about))
		if !slices.Contains(active, row[1]) {
			b.WriteString("# ")
		}
		b.WriteString(row[1] + "=" + row[2] + "\n")
	}
	return b.String()
}

// wrap formats text as comment lines.
func wrap(text string) string {
	var b strings.Builder
	line := "#"
	for _, word := range strings.Fields(text) {
		if len(line)+len(word) > 110 {
			b.WriteString(line + "\n")
			line = "#"
		}
		line += " " + word
	}
	return b.String() + line + "\n"
}
