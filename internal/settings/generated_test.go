package settings

import (
	"flag"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "regenerate the tables of docs/settings.md, and conf/application.properties")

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

// checkGenerated fails if a file does not have the wanted content. With -update it writes that.
func checkGenerated(t *testing.T, name, want string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(name, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if readFile(t, name) != want {
		t.Errorf("%s differs from keys*.go: go test ./internal/settings -run TestGenerated -update", name)
	}
}

const tableHead = "| Key | Default | Description |\n|---|---|---|\n"

// Only the tables are generated. The prose around them is written in the page.
func TestGeneratedPage(t *testing.T) {
	parts := regexp.MustCompile(regexp.QuoteMeta(tableHead)+`(\|.*\n)*`).Split(readFile(t, settingsPage), -1)
	all := sections(new(Config))
	if len(parts) != len(all)+1 {
		t.Fatalf("%s has %d tables for %d sections: give each section a heading and the head of a table", settingsPage, len(parts)-1, len(all))
	}
	var page strings.Builder
	for i, s := range all {
		if !strings.Contains(parts[i], "## "+s.heading+"\n") {
			t.Fatalf("table %d of %s is not under the heading %q", i+1, settingsPage, s.heading)
		}
		page.WriteString(parts[i] + tableHead)
		for _, k := range s.keys {
			fmt.Fprintf(&page, "| `%s` | %s | %s |\n", k.Name, k.Default, k.Description)
		}
	}
	checkGenerated(t, settingsPage, page.String()+parts[len(all)])
}

// The shipped file lists all settings, and loading it yields the defaults.
func TestGeneratedProperties(t *testing.T) {
	head, _, _ := strings.Cut(readFile(t, shippedFile), "\n#***")
	want := head + shippedSettings()
	checkGenerated(t, shippedFile, want)
	with := mustLoad(t, Options{Home: homeWithProperties(t, want)})
	bare := mustLoad(t, Options{Home: t.TempDir()})
	for _, c := range []*Config{with, bare} {
		c.Home, c.Raw = "", nil
	}
	if !reflect.DeepEqual(with, bare) {
		t.Errorf("shipped %+v\ndefaults %+v", with, bare)
	}
}

var pageLink = regexp.MustCompile(`\[([^]]+)\]\([^)]+\)`)

// active are the settings that Nacos's file leaves uncommented, so that scripts can find them.
var active = []string{keyPort, keyContextPath}

// shippedSettings returns all settings as lines of a properties file.
func shippedSettings() string {
	var b strings.Builder
	for _, s := range sections(new(Config)) {
		b.WriteString("\n#*************** " + s.heading + " ***************#\n")
		for _, k := range s.keys {
			about := strings.ReplaceAll(pageLink.ReplaceAllString(k.Description, "$1"), "`", "")
			b.WriteString("\n" + wrap(about))
			if !slices.Contains(active, k.Name) {
				b.WriteString("# ")
			}
			b.WriteString(k.Name + "=" + k.Default + "\n")
		}
	}
	return b.String()
}

// wrap formats text as comment lines.
func wrap(text string) string {
	var b strings.Builder
	line := "#"
	for word := range strings.FieldsSeq(text) {
		if len(line)+len(word) > 110 {
			b.WriteString(line + "\n")
			line = "#"
		}
		line += " " + word
	}
	return b.String() + line + "\n"
}
