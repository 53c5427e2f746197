//go:build ci || full

package system

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
)

// Templates call methods by name, so the linker must keep all of them, which adds 8 MB.
func TestBinaryExecutesNoTemplate(t *testing.T) {
	if !strings.Contains(os.Getenv("GOFLAGS"), "grpcnotrace") {
		t.Skip("needs the build tags of make")
	}
	binary, err := os.ReadFile(proctest.Binary(t))
	if err != nil {
		t.Fatal(err)
	}
	if function := "text/template.(*state).evalField"; bytes.Contains(binary, []byte(function)) {
		t.Errorf("the binary contains %s, want no templates: find the caller with -ldflags=-dumpdep", function)
	}
}
