package archive

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
)

func packed(t *testing.T, legacy bool, list ...*configs.Config) []byte {
	t.Helper()
	var b bytes.Buffer
	p := NewPacker(&b, legacy)
	for _, c := range list {
		if err := p.Add(c); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// An export followed by an import preserves all that the format can represent.
func TestArchive(t *testing.T) {
	for _, legacy := range []bool{true, false} {
		one := &configs.Config{Name: configs.Name{Key: configs.Key{Group: "G", DataID: "a.b.yaml"}}, Content: "größe: 1\r\n", Summary: configs.Summary{Type: "yaml", AppName: "shop", Tags: []string{"x", "y"}, Desc: "about"}, Use: "u"}
		two := &configs.Config{Name: configs.Name{Key: configs.Key{Group: "G", DataID: "plain"}}, Content: "x", Summary: configs.Summary{Type: "text"}}
		list, skipped, err := Unpack(packed(t, legacy, one, two), "dev")
		if err != nil || len(list) != 2 || len(skipped) != 0 {
			t.Fatalf("legacy %t: %d, %q, %v", legacy, len(list), skipped, err)
		}
		got := list[0]
		if got.Key != configs.NewKey("dev", "G", "a.b.yaml") || got.Content != one.Content || *got.Type != "yaml" || *got.AppName != "shop" || !legacy && (*got.Desc != "about" || *got.Use != "u" || !slices.Equal(*got.Tags, one.Tags)) {
			t.Errorf("legacy %t: %+v", legacy, got)
		}
		if list[1].AppName != nil || *list[1].Type != "text" {
			t.Errorf("legacy %t: %+v", legacy, list[1])
		}
	}
}

// No entry escapes the target folder when another tool extracts an export, and an import restores
// the original names.
func TestEntriesStayInTheirFolder(t *testing.T) {
	var all []*configs.Config
	for _, k := range []configs.Key{{Group: "..", DataID: "passwd"}, {Group: ".", DataID: "a"}, {Group: "G", DataID: ".."}, {Group: "..", DataID: ".."}, {Group: "..a", DataID: "..b"}} {
		all = append(all, &configs.Config{Name: configs.Name{Key: k}, Content: "x", Summary: configs.Summary{Type: "text"}})
	}
	for _, legacy := range []bool{true, false} {
		data := packed(t, legacy, all...)
		z, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range z.File {
			if path.Clean(f.Name) != f.Name || !filepath.IsLocal(f.Name) {
				t.Errorf("an entry is named %s", f.Name)
			}
		}
		list, skipped, err := Unpack(data, "")
		if err != nil || len(skipped) > 0 || len(list) != len(all) {
			t.Fatalf("legacy %t: %d, %q, %v", legacy, len(list), skipped, err)
		}
		for i, p := range list {
			if p.Key != all[i].Key {
				t.Errorf("legacy %t: %v comes back as %v", legacy, all[i].Key, p.Key)
			}
		}
	}
}

// Nacos rejects a legacy archive with separators in an application name, and a new one with an
// entry that has no type.
func TestArchiveIsValidForNacos(t *testing.T) {
	for app, want := range map[string]string{"shop": "G.a~b.app=shop\r\n", "big\nshop": "", "a=b": "", "a|b": ""} {
		r, _, err := readArchive(packed(t, true, &configs.Config{Name: configs.Name{Key: configs.Key{Group: "G", DataID: "a.b"}}, Content: "x", Summary: configs.Summary{AppName: app}}))
		if err != nil || len(r) != 1 && r[1].content != want || (len(r) == 1) != (want == "") {
			t.Errorf("application %q: %v, %v", app, r, err)
		}
	}
	r, _, err := readArchive(packed(t, false, &configs.Config{Name: configs.Name{Key: configs.Key{Group: "G", DataID: "a"}}, Content: "x"}))
	if err != nil || !strings.Contains(r[1].content, "type: text") {
		t.Errorf("without a type: %v, %v", r, err)
	}
}

// archiveOfZeros returns an archive of n files, each of size zero bytes.
func archiveOfZeros(t *testing.T, n int, size int64) []byte {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for i := range n {
		f, err := z.Create(fmt.Sprintf("G/%d", i))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.CopyN(f, zeroReader{}, size); err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

type zeroReader struct{}

func (zeroReader) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

// A small archive that unpacks to too many bytes or files is rejected before it uses the memory.
func TestArchiveBombs(t *testing.T) {
	for name, archive := range map[string][]byte{
		"one large file":   archiveOfZeros(t, 1, 3*maxUnpacked),
		"many large files": archiveOfZeros(t, 20, 1<<20),
		"many files":       archiveOfZeros(t, maxEntries+1, 0),
	} {
		if _, _, err := Unpack(archive, ""); errdefs.KindOf(err) != errdefs.KindRejected || !strings.Contains(err.Error(), "split it") {
			t.Errorf("%s in %d bytes: %v", name, len(archive), err)
		}
	}
	for name, archive := range map[string][]byte{"nothing": nil, "plain text": []byte("hello"), "no entries": archiveOfZeros(t, 0, 0), "half a file": archiveOfZeros(t, 2, 1<<10)[:100]} {
		if _, _, err := Unpack(archive, ""); !errors.Is(err, ErrNoArchive) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Content and names that would be cleaned up in a user's archive come back from an export unchanged.
func TestExportComesBackExactly(t *testing.T) {
	contents := []string{"\ufeffa=1", "\ufeff", "a\r\nb\rc\n", " a \t\n\n", "a\x00b", "\ufffd\u0085\u2028🚀", "\x1a"}
	names := []string{".metadata.yml", ".meta.yml", ".gitignore", "desktop.ini", "META-INF", "._a", "a:b", "a_b", "null", "1e3", "on", "\uf900", "配置"}
	var all []*configs.Config
	for i, name := range names {
		for _, k := range []configs.Key{{Group: "G", DataID: name}, {Group: name, DataID: "a"}} {
			all = append(all, &configs.Config{Name: configs.Name{Key: k}, Content: contents[i%len(contents)]})
		}
	}
	for _, legacy := range []bool{true, false} {
		list, skipped, err := Unpack(packed(t, legacy, all...), "")
		if err != nil || len(skipped) > 0 || len(list) != len(all) {
			t.Fatalf("legacy %t: %d of %d, %q, %v", legacy, len(list), len(all), skipped, err)
		}
		for i, p := range list {
			if p.Key != all[i].Key || p.Content != all[i].Content {
				t.Errorf("legacy %t: %v %q comes back as %v %q", legacy, all[i].Key, all[i].Content, p.Key, p.Content)
			}
		}
	}
}

// Attributes come back unchanged, up to the sizes of Nacos's columns.
func TestAttributesComeBackExactly(t *testing.T) {
	long := func(n int) string { return strings.Repeat("配", n) }
	for _, desc := range []string{long(256), "\n", "\na", " a\nb", "\ta\nb", "a\r\nb \n\n", "a\n\tb", "\u2028a\nb", "#: - ~", "\x00\x1b🚀"} {
		c := &configs.Config{Content: "x", Summary: configs.Summary{Desc: desc}, Use: long(64), Effect: long(64), Schema: desc}
		c.Key, c.AppName, c.Tags = configs.Key{Group: "G", DataID: "a"}, long(128), []string{long(128), "2", "3", "4", "5", "6"}
		list, skipped, err := Unpack(packed(t, false, c), "")
		if err != nil || len(list) != 1 {
			t.Errorf("%q: skipped %q, %v", desc, skipped, err)
			continue
		}
		p := list[0]
		if *p.Desc != desc || *p.Schema != desc || *p.Use != c.Use || *p.AppName != c.AppName || !slices.Equal(*p.Tags, c.Tags) {
			t.Errorf("%q comes back as %q", desc, *p.Desc)
		}
	}
}
