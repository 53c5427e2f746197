package backup

import (
	"bytes"
	"compress/gzip"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"

	"golang.org/x/text/encoding/unicode"

	"nactor/internal/auth"
)

func sampleBackup(t *testing.T) (objects []*Object, file []byte) {
	t.Helper()
	objects = []*Object{
		{Namespace: &Namespace{"dev", "Development", ""}},
		{User: &User{Name: "ann", Hash: "$2a$10$x", Roles: []string{"devs"}}},
		{Permission: &auth.Permission{Role: "devs", Resource: "dev:*:*", Action: "r"}},
		{Switch: &Switch{"clientBeatInterval", "6000"}},
		{Config: &Config{Group: "G", DataID: "a", Content: "<ü>\n\x00" + strings.Repeat("x", 100_000)}},
		{Service: &Service{Namespace: "public", Group: "G", Name: "s", Instances: []Instance{{IP: "10.0.0.1", Port: 80}}}},
		{History: &History{Group: "G", DataID: "a", Entries: []*HistoryEntry{{ID: 1, Op: "I", Modified: 2, Content: "x"}}}},
	}
	var b bytes.Buffer
	w, err := NewWriter(&b, "here:8848", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range objects {
		if err := w.Add(o); err != nil {
			t.Fatal(err)
		}
	}
	w.NoteOmitted("something")
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return objects, b.Bytes()
}

func readAll(file []byte) (out []*Object, err error) {
	for o, err := range Read(bytes.NewReader(file)) {
		if err != nil {
			return out, err
		}
		out = append(out, o)
	}
	return out, nil
}

func TestFile(t *testing.T) {
	want, file := sampleBackup(t)
	got, err := readAll(file)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%v, %v", got, err)
	}
}

func TestCorruptFile(t *testing.T) {
	want, file := sampleBackup(t)
	for n := 0; n < len(file); n += 7 {
		if _, err := readAll(file[:n]); err == nil || n > 10 && !strings.Contains(err.Error(), "truncated") {
			t.Errorf("a file that is truncated after %d of %d bytes: %v", n, len(file), err)
		}
	}
	zip, err := gzip.NewReader(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(zip)
	if err != nil {
		t.Fatal(err)
	}
	text := string(b)
	utf16, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(strings.ReplaceAll(text, "\n", "\r\n"))
	if err != nil {
		t.Fatal(err)
	}
	for name, file := range map[string]string{
		"unpacked": text, "from Windows": "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n") + "\r\n", "written by PowerShell": utf16,
	} {
		if got, err := readAll([]byte(file)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %d objects, %v", name, len(got), err)
		}
	}
	lines := strings.SplitAfter(text, "\n")
	for name, tt := range map[string]struct{ text, err string }{
		"changed":              {strings.Replace(text, "6000", "7000", 1), "checksum"},
		"without a line":       {strings.Replace(text, lines[2], "", 1), "checksum"},
		"without the trailer":  {strings.Join(lines[:len(lines)-2], ""), "incomplete, 7 objects"},
		"with trailing data":   {text + lines[1], "after the trailer"},
		"newer version":        {strings.Replace(text, `"version":1`, `"version":2`, 1), "newer release"},
		"other JSON":           {"{\"novelty\":1}\n", "not a backup"},
		"with an unknown kind": {lines[0] + "{\"novelty\":1}\n", "newer release"},
		"not JSON":             {lines[0] + "x\n", "line 2 is corrupt"},
	} {
		var b bytes.Buffer
		w := gzip.NewWriter(&b)
		io.WriteString(w, tt.text)
		w.Close()
		if _, err := readAll(b.Bytes()); err == nil || !strings.Contains(err.Error(), tt.err) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
