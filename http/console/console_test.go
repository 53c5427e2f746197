package console

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"nactor/test/harness/tier"
)

// maxSize limits the compressed size of all files. Operators open the console during incidents, often
// through a VPN, and this much loads in about two seconds at 2 Mbit/s. It is meant to keep out large
// libraries: never shorten code or comments to fit.
const maxSize = 500 << 10

// The console is small, loads nothing from other origins, and never parses strings as markup.
func TestFiles(t *testing.T) {
	size := 0
	for name, f := range files() {
		size += len(f.Gzip)
		if strings.HasPrefix(name, "vendor/") {
			continue
		}
		text := strings.ReplaceAll(string(f.Body), "http://www.w3.org/2000/svg", "")
		if bad := regexp.MustCompile(`(src|href)="(https?:)?//|@import|url\(|innerHTML|insertAdjacentHTML|eval\(|document\.write`).FindString(text); bad != "" {
			t.Errorf("%s has %s", name, bad)
		}
	}
	if size > maxSize {
		t.Errorf("the compressed size is %d bytes, want at most %d", size, maxSize)
	}
	t.Logf("compressed size: %d bytes", size)
}

// Every UI string has a Chinese translation with the same placeholders, and no translation is
// unused.
func TestChinese(t *testing.T) {
	tier.CI(t)
	text := `'((?:[^'\\]|\\.)*)'`
	used, chinese := map[string]bool{}, map[string]string{}
	for name, f := range files() {
		if name == "server-texts.js" { // see TestServerTexts
			continue
		}
		if name == "zh.js" {
			for _, m := range regexp.MustCompile(text+`: `+text).FindAllSubmatch(f.Body, -1) {
				chinese[string(m[1])] = string(m[2])
			}
		} else if !strings.HasPrefix(name, "vendor/") {
			for _, m := range regexp.MustCompile(`\bt\(\s*`+text).FindAllSubmatch(f.Body, -1) {
				used[string(m[1])] = true
			}
		}
	}
	placeholders := func(s string) []string {
		all := regexp.MustCompile(`\{\w+\}`).FindAllString(s, -1)
		slices.Sort(all)
		return all
	}
	for english := range used {
		if chinese[english] == "" {
			t.Errorf("zh.js lacks '%s'", english)
		} else if !slices.Equal(placeholders(english), placeholders(chinese[english])) {
			t.Errorf("zh.js has different placeholders for '%s'", english)
		}
	}
	for english := range chinese {
		if !used[english] {
			t.Errorf("zh.js has '%s', which no page uses", english)
		}
	}
}

// Every server message that the console translates still occurs in the Go sources.
func TestServerTexts(t *testing.T) {
	tier.CI(t)
	var sources []byte
	err := filepath.WalkDir("../..", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" {
			return err
		}
		b, err := os.ReadFile(path)
		sources = append(sources, b...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	sources = regexp.MustCompile(`" ?\+\s*"`).ReplaceAll(sources, nil)             // a literal that is split over lines
	sources = regexp.MustCompile(`" ?\+ ?[a-z]`).ReplaceAll(sources, []byte("%s")) // an appended value
	texts := regexp.MustCompile(`(?m)^  (?:'((?:[^'\\]|\\.)*)'|"([^"]*)"): '.+',$`).FindAllSubmatch(Find("server-texts.js").Body, -1)
	if len(texts) < 50 {
		t.Fatalf("found only %d messages", len(texts))
	}
	for _, m := range texts {
		if text := slices.Concat(m[1], m[2]); !bytes.Contains(sources, text) {
			t.Errorf("the server no longer has the message %q", text)
		}
	}
}
