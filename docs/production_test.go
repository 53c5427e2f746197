//go:build ci || full

package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var doctorCheck = regexp.MustCompile(`\b(?:newFinding\(|add\(m, |reportMismatch\(all, )"([^"]+)"`)

func TestChecklistNamesEveryCheckOfDoctor(t *testing.T) {
	checklist, checks := pages(t)["docs/production.md"], map[string]bool{}
	files, _ := filepath.Glob("../cmd/nactor/doctor/*.go") // the pattern is valid
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range doctorCheck.FindAllSubmatch(source, -1) {
			checks[string(m[1])] = true
		}
	}
	if !checks["members"] || !checks["open files"] || !checks["release"] {
		t.Fatalf("doctorCheck no longer matches all the ways to name a check: it found %v", checks)
	}
	for check := range checks {
		if !strings.Contains(checklist, "`"+check+"`") {
			t.Errorf("nactor doctor checks %q: name it at its step in docs/production.md", check)
		}
	}
}
