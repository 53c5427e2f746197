//go:build ci || full

package test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"strings"
	"testing"
)

// TestNoCallInIfInit rejects `if f(); ok {` in product code: readers take the call for part of the
// condition, and miss its side effect.
func TestNoCallInIfInit(t *testing.T) {
	positions := token.NewFileSet()
	for _, name := range productFiles(t) {
		file, err := parser.ParseFile(positions, path.Join("..", name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			stmt, isIf := node.(*ast.IfStmt)
			if !isIf {
				continue
			}
			if _, isCall := stmt.Init.(*ast.ExprStmt); isCall {
				t.Errorf("%s:%d: move the call to its own line, before the if", name, positions.Position(stmt.Pos()).Line)
			}
		}
	}
}

// productFiles returns the Go files of all platforms, without tests and test helpers.
func productFiles(t *testing.T) (names []string) {
	for _, root := range []string{"actors", "bench", "cluster", "cmd", "http", "internal", "persistence"} {
		err := fs.WalkDir(os.DirFS(".."), root, func(name string, _ fs.DirEntry, err error) error {
			isSource := strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go")
			if isSource && !isTestHelper(path.Dir(name)) {
				names = append(names, name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return names
}
