//go:build ci || full

package docs

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	productFile = regexp.MustCompile(`\.(go|js|sh|cmd|yaml|properties|example|service|default)$`)
	pageName    = regexp.MustCompile(`\bdocs/[\w/-]+\.(md|yaml)\b`)
)

// ship returns a directory with the manual as archives and packages have it.
func ship(t *testing.T) string {
	t.Helper()
	shipped := t.TempDir()
	if out, err := exec.Command("../deploy/packaging/docs.sh", shipped).CombinedOutput(); err != nil {
		t.Fatalf("deploy/packaging/docs.sh: %v\n%s", err, out)
	}
	return shipped
}

// Every page that a message, a help text or a shipped file names is among those that are shipped.
func TestNamedPagesAreShipped(t *testing.T) {
	shipped, source, named := ship(t), os.DirFS(".."), 0
	err := fs.WalkDir(source, ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (path == ".git" || path == "target" || path == "data" || path == "logs" || d.Name() == "testdata" || d.Name() == "node_modules"):
			return fs.SkipDir
		case d.IsDir() || !productFile.MatchString(path) || strings.HasSuffix(path, "_test.go"):
			return nil
		}
		text, err := fs.ReadFile(source, path)
		for _, page := range pageName.FindAllString(string(text), -1) {
			named++
			if _, err := os.Stat(filepath.Join(shipped, page)); err != nil {
				t.Errorf("%s names %s, which is not shipped", path, page)
			}
		}
		return err
	})
	if err != nil || named == 0 {
		t.Fatalf("found %d names of pages: %v", named, err)
	}
	for _, recipe := range []string{"Makefile", "deploy/packaging/archives.sh", "deploy/Containerfile"} {
		if text, err := fs.ReadFile(source, recipe); err != nil || !strings.Contains(string(text), "deploy/packaging/docs.sh ") {
			t.Errorf("%s does not run deploy/packaging/docs.sh: %v", recipe, err)
		}
	}
}

func TestPagesNameTheVersion(t *testing.T) {
	file, err := os.ReadFile("../VERSION")
	if err != nil {
		t.Fatal(err)
	}
	all, version := pages(t), strings.TrimSpace(string(file))
	for _, page := range []string{"README.md", "README.zh-CN.md", "CHANGELOG.md"} {
		if !strings.Contains(all[page], " "+version) {
			t.Errorf("%s does not name version %s", page, version)
		}
	}
}
