package logging

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestFailuresHaveADailyQuota(t *testing.T) { synctest.Test(t, testDailyQuota) }

func testDailyQuota(t *testing.T) {
	dir := t.TempDir()
	l, err := Open(dir, Options{MaxSizeMB: 1, MaxFiles: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	has := func(name, text string) bool {
		data, _ := os.ReadFile(filepath.Join(dir, name))
		return strings.Contains(string(data), text)
	}
	l.Audit.Info("the change")
	for range 30 {
		l.AuditFailures.Warn("refused", "padding", strings.Repeat("x", 100<<10))
	}
	if !has(auditLog, "the change") || !has(auditLog, "refused") || !has(mainLog, "refused") {
		t.Error("want the change and the first failures in audit.log, and the other failures in nacos.log")
	}
	time.Sleep(24 * time.Hour)
	l.AuditFailures.Warn("again")
	if !has(auditLog, "again") {
		t.Error("the next day has no new quota")
	}
}
