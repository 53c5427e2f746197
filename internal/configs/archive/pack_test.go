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
	"nactor/internal/naming"
)

func packed(t *testing.T, old bool, list ...*configs.Config) []byte {
	t.Helper()
	var b bytes.Buffer
	p := NewPacker(&b, old)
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

// What is exported is imported with all that the form of the archive can tell.
func TestArchive(t *testing.T) {
	for _, old := range []bool{true, false} {
		one := &configs.Config{Name: configs.Name{Key: configs.Key{Group: "G", DataID: "a.b.yaml"}}, Content: "größe: 1\r\n", Summary: configs.Summary{Type: "yaml", AppName: "shop", Tags: []string{"x", "y"}}, Desc: "about", Use: "u"}
		two := &configs.Config{Name: configs.Name{Key: configs.Key{Group: "G", DataID: "plain"}}, Content: "x", Summary: configs.Summary{Type: "text"}}
		list, unknown, err := Unpack(packed(t, old, one, two), "dev")
		if err != nil || len(list) != 2 || len(unknown) != 0 {
			t.Fatalf("old %t: %d, %q, %v", old, len(list), unknown, err)
		}
		got := list[0]
		if got.Key != configs.NewKey("dev", "G", "a.b.yaml") || got.Content != one.Content || *got.Type != "yaml" || *got.AppName != "shop" || !old && (*got.Desc != "about" || *got.Use != "u" || !slices.Equal(*got.Tags, one.Tags)) {
			t.Errorf("old %t: %+v", old, got)
		}
		if list[1].AppName != nil || *list[1].Type != "text" {
			t.Errorf("old %t: %+v", old, list[1])
		}
	}
}

// Who unpacks an export by other means finds everything below the folder that was meant, and an import finds all names again.
func TestEntriesStayInTheirFolder(t *testing.T) {
	var all []*configs.Config
	for _, k := range []configs.Key{{Group: "..", DataID: "passwd"}, {Group: ".", DataID: "a"}, {Group: "G", DataID: ".."}, {Group: "..", DataID: ".."}, {Group: "..a", DataID: "..b"}} {
		all = append(all, &configs.Config{Name: configs.Name{Key: k}, Content: "x", Summary: configs.Summary{Type: "text"}})
	}
	for _, old := range []bool{true, false} {
		data := packed(t, old, all...)
		z, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range z.File {
			if path.Clean(f.Name) != f.Name || !filepath.IsLocal(f.Name) {
				t.Errorf("an entry is named %s", f.Name)
			}
		}
		list, left, err := Unpack(data, "")
		if err != nil || len(left) > 0 || len(list) != len(all) {
			t.Fatalf("old %t: %d, %q, %v", old, len(list), left, err)
		}
		for i, p := range list {
			if p.Key != all[i].Key {
				t.Errorf("old %t: %v comes back as %v", old, all[i].Key, p.Key)
			}
		}
	}
}

// Nacos refuses an archive of the older form whose metadata has more than names, and one of the newer form with an entry
// without a type.
func TestNacosTakesEveryArchive(t *testing.T) {
	for app, want := range map[string]string{"shop": "G.a~b.app=shop\r\n", "big\nshop": "", "a=b": "", "a|b": ""} {
		r, err := readArchive(packed(t, true, &configs.Config{Name: configs.Name{Key: configs.Key{Group: "G", DataID: "a.b"}}, Content: "x", Summary: configs.Summary{AppName: app}}))
		if err != nil || len(r) != 1 && r[1].text != want || (len(r) == 1) != (want == "") {
			t.Errorf("application %q: %v, %v", app, r, err)
		}
	}
	r, err := readArchive(packed(t, false, &configs.Config{Name: configs.Name{Key: configs.Key{Group: "G", DataID: "a"}}, Content: "x"}))
	if err != nil || !strings.Contains(r[1].text, "type: text") {
		t.Errorf("without a type: %v, %v", r, err)
	}
}

// zeros writes an archive of n files of size zeros each.
func zeros(t *testing.T, n int, size int64) []byte {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for i := range n {
		f, err := z.Create(fmt.Sprintf("G/%d", i))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.CopyN(f, zeroes{}, size); err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

type zeroes struct{}

func (zeroes) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

// A small file that unpacks to a large one, or to very many, is refused before it takes memory.
func TestArchiveBombs(t *testing.T) {
	for name, archive := range map[string][]byte{
		"one large file":   zeros(t, 1, 3*maxUnpacked),
		"many large files": zeros(t, 20, 1<<20),
		"many files":       zeros(t, maxEntries+1, 0),
	} {
		if _, _, err := Unpack(archive, ""); naming.KindOf(err) != naming.KindRejected || !strings.Contains(err.Error(), "split it") {
			t.Errorf("%s in %d bytes: %v", name, len(archive), err)
		}
	}
	for name, archive := range map[string][]byte{"nothing": nil, "a text": []byte("hello"), "no entries": zeros(t, 0, 0), "half a file": zeros(t, 2, 1<<10)[:100]} {
		if _, _, err := Unpack(archive, ""); !errors.Is(err, ErrNoArchive) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
