package proctest

import (
	"archive/tar"
	"compress/gzip"
	"embed"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
)

//go:embed released/*.tar.gz
var released embed.FS

// Unpack extracts the data stored by a released version (see released/README.md) and returns the
// directory.
func Unpack(t testing.TB, fixture string) string {
	t.Helper()
	f, err := released.Open("released/" + fixture + ".tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	zip, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for files := tar.NewReader(zip); ; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			return filepath.Join(dir, fixture)
		}
		if err == nil {
			err = unpackFile(filepath.Join(dir, filepath.FromSlash(h.Name)), h, files)
		}
		if err != nil {
			t.Fatalf("unpack %s: %v", fixture, err)
		}
	}
}

func unpackFile(path string, h *tar.Header, content io.Reader) error {
	if h.FileInfo().IsDir() {
		return os.MkdirAll(path, 0o700)
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Close())
}

// Covers reports whether the JSON in got contains everything in want, with the same values. It
// allows extra fields, which later releases add, and ignores the order of arrays.
func Covers(got, want []byte) bool {
	var g, w any
	return json.Unmarshal(got, &g) == nil && json.Unmarshal(want, &w) == nil && covers(g, w)
}

func covers(got, want any) bool {
	switch want := want.(type) {
	case map[string]any:
		got, ok := got.(map[string]any)
		for name, w := range want {
			g, found := got[name]
			if !found || !covers(g, w) {
				return false
			}
		}
		return ok
	case []any:
		list, ok := got.([]any)
		list = slices.Clone(list)
		for _, w := range want {
			i := slices.IndexFunc(list, func(g any) bool { return covers(g, w) })
			if i < 0 {
				return false
			}
			list = slices.Delete(list, i, i+1)
		}
		return ok && len(list) == 0
	}
	return reflect.DeepEqual(got, want)
}
