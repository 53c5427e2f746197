//go:build ci || full

// Package docs tests the pages: links lead somewhere, examples can be pasted, and the index and the
// translations are up to date.
package docs

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"
)

// pages returns the text of all pages by their paths from the root of the project.
func pages(t *testing.T) map[string]string {
	t.Helper()
	out := map[string]string{}
	for _, pattern := range []string{"../*.md", "*.md", "*/*.md"} {
		names, err := filepath.Glob(pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			out[filepath.Join("docs", name)] = string(text)
		}
	}
	return out
}

var link = regexp.MustCompile(`\]\(([^)\s]+)\)`)

// Links work in the shipped manual, and so in the sources.
func TestLinks(t *testing.T) {
	all, shipped := pages(t), ship(t)
	for page, text := range all {
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			file, anchor, _ := strings.Cut(m[1], "#")
			target := page
			if file != "" {
				target = filepath.Join(filepath.Dir(page), file)
			}
			if _, err := os.Stat(filepath.Join(shipped, target)); err != nil {
				t.Errorf("%s: %s does not exist, or deploy/packaging/docs.sh does not ship it", page, m[1])
			} else if anchor != "" && !hasHeading(all[target], anchor) {
				t.Errorf("%s: %s has no such heading", page, m[1])
			}
		}
	}
}

func hasHeading(text, anchor string) bool {
	for line := range strings.Lines(text) {
		if heading, ok := strings.CutPrefix(strings.TrimLeft(line, "#"), " "); ok && line[0] == '#' && anchorOf(heading) == anchor {
			return true
		}
	}
	return false
}

// anchorOf returns what GitHub makes of a heading.
func anchorOf(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			return unicode.ToLower(r)
		}
		return -1
	}, strings.TrimSpace(heading))
}

// examples returns the lines of code of a page: what is indented, or between fences.
func examples(text string) (lines []string) {
	fenced := false
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		switch {
		case strings.HasPrefix(line, "```"):
			fenced = !fenced
		case fenced || strings.HasPrefix(line, "    "):
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	return lines
}

func TestExamplesCanBePasted(t *testing.T) {
	for page, text := range pages(t) {
		if strings.Contains(page, "architecture") {
			continue // it draws
		}
		for _, line := range examples(text) {
			if strings.Contains(line, "…") {
				t.Errorf("%s: the reader has to fill in %q", page, line)
			}
			// commands.md is generated from the help texts.
			if filepath.Base(page) != "commands.md" && strings.Contains(line, " # ") {
				t.Errorf("%s: interactive zsh takes the comment in %q for arguments", page, line)
			}
		}
	}
}

func TestIndexListsEveryPage(t *testing.T) {
	all := pages(t)
	const index = "docs/README.md"
	listed := map[string]bool{index: true}
	for _, m := range link.FindAllStringSubmatch(all[index], -1) {
		listed[filepath.Join("docs", m[1])] = true
	}
	for page := range all {
		// The decision records are listed as their directory.
		if strings.HasPrefix(page, "docs/") && !listed[page] && !listed[filepath.Dir(page)] {
			t.Errorf("%s is not in the index: add a row for it to %s", page, index)
		}
	}
}

// TestTranslations checks that each Chinese page is level with its English one.
func TestTranslations(t *testing.T) {
	all := pages(t)
	originals := map[string]string{"README.zh-CN.md": "README.md"}
	for page := range all {
		if name, ok := strings.CutPrefix(page, "docs/zh/"); ok {
			originals[page] = "docs/" + name
		}
	}
	if len(originals) < 2 {
		t.Error("docs/zh has no pages")
	}
	for page, original := range originals {
		t.Run(page, func(t *testing.T) {
			english, ok := all[original]
			if !ok {
				t.Fatalf("%s does not exist: rename or delete its translation too", original)
			}
			chinese := all[page]
			checkChecksum(t, page, original, chinese, english)
			checkCommands(t, commands(chinese), commands(english))
			got, want := codeSpans(chinese), codeSpans(english)
			for _, span := range missing(want, got) {
				t.Errorf("%s lacks %s, which %s has", page, span, original)
			}
			for _, span := range missing(got, want) {
				t.Errorf("%s has %s, which %s lacks", page, span, original)
			}
		})
	}
}

var checksumLine = regexp.MustCompile(`<!-- English page: ([0-9a-f]+) -->`)

func checkChecksum(t *testing.T, page, original, chinese, english string) {
	t.Helper()
	want := fmt.Sprintf("<!-- English page: %s -->", blobID(english))
	switch m := checksumLine.FindStringSubmatch(chinese); {
	case m == nil:
		t.Errorf("%s does not say which text of %s it translates. Compare the two, then add this last line:\n\t%s", page, original, want)
	case m[0] != want:
		t.Errorf("%s has changed since it was translated.\n"+
			"1. See the change: git diff %s %s\n"+
			"2. Make the same change in %s.\n"+
			"3. Replace its last line with: %s", original, m[1], original, page, want)
	}
}

// blobID returns the start of git's ID for a text. With that as the checksum, git can show what
// has changed since.
func blobID(text string) string {
	text = strings.ReplaceAll(text, "\r\n", "\n")
	sum := sha1.Sum(fmt.Appendf(nil, "blob %d\x00%s", len(text), text))
	return hex.EncodeToString(sum[:6])
}

func checkCommands(t *testing.T, got, want []string) {
	t.Helper()
	excerpt := func(lines []string, from int) string {
		return strings.Join(lines[from:min(from+3, len(lines))], "\n")
	}
	for i := range max(len(want), len(got)) {
		if i >= len(want) || i >= len(got) || want[i] != got[i] {
			t.Errorf("the examples differ from their line %d on:\n%s\nthe English page has\n%s", i+1, excerpt(got, i), excerpt(want, i))
			return
		}
	}
}

var codeSpan = regexp.MustCompile("`[^`\n]+`")

// codeSpans returns the distinct inline code of a page: names of settings, flags, commands and files.
func codeSpans(text string) []string {
	spans := codeSpan.FindAllString(text, -1)
	slices.Sort(spans)
	return slices.Compact(spans)
}

// missing returns the elements of want that got lacks.
func missing(want, got []string) []string {
	return slices.DeleteFunc(slices.Clone(want), func(s string) bool { return slices.Contains(got, s) })
}

var comment = regexp.MustCompile(`\s+# .*|^# .*`)

// commands returns the lines of code without what is said about them.
func commands(text string) (lines []string) {
	for _, line := range examples(text) {
		if line = comment.ReplaceAllString(line, ""); line != "" {
			lines = append(lines, line)
		}
	}
	return lines
}
