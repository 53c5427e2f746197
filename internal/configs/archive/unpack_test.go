package archive

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"

	"nactor/internal/configs"
	"nactor/internal/naming"
)

// entry is a name and a text, one after the other.
type entries []string

func zipped(t *testing.T, list entries, change func(*zip.FileHeader)) []byte {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for i := 0; i < len(list); i += 2 {
		h := &zip.FileHeader{Name: list[i], Method: zip.Deflate}
		if change != nil {
			change(h)
		}
		w, err := z.CreateHeader(h)
		if err == nil {
			_, err = w.Write([]byte(list[i+1]))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func brought(list []*configs.Publish) string {
	var out []string
	for _, p := range list {
		text := fmt.Sprintf("%s/%s(%s)=%s", p.Group, p.DataID, *p.Type, p.Content)
		if p.AppName != nil {
			text += " app " + *p.AppName
		}
		if p.Desc != nil {
			text += " desc " + *p.Desc
		}
		if p.Tags != nil {
			text += " tags " + strings.Join(*p.Tags, ",")
		}
		out = append(out, text)
	}
	slices.Sort(out)
	return strings.Join(out, "; ")
}

const listed = "metadata:\n- appName: shop\n  dataId: app.yml\n  desc: größe\n  group: G\n  type: yaml\n"

// An export that somebody has unpacked and packed again brings what the export itself brings, whatever program and
// system that was.
func TestPackedAgain(t *testing.T) {
	const full, bare = "G/app.yml(yaml)=a: 1 app shop desc größe", "G/app.yml(yaml)=a: 1"
	for _, tt := range []struct {
		name string
		list entries
		want string
	}{
		{"as exported", entries{"G/app.yml", "a: 1", ".metadata.yml", listed}, full},
		{"the folder", entries{"export/", "", "export/G/app.yml", "a: 1", "export/.metadata.yml", listed}, full},
		{"a folder in a folder", entries{"x/y/G/app.yml", "a: 1", "x/y/.metadata.yml", listed}, full},
		{"macOS", entries{"e/G/app.yml", "a: 1", "e/.DS_Store", "\x00\x01", "__MACOSX/e/._.metadata.yml", "\x00\x05", "__MACOSX/e/G/._app.yml", "\x00\x05", "e/.metadata.yml", listed}, full},
		{"Windows", entries{`e\G\app.yml`, "\ufeffa: 1", `e\G\desktop.ini`, "[x]", `e\G\Thumbs.db`, "\xd0\xcf", `e\.metadata.yml`, strings.ReplaceAll("\ufeff"+listed, "\n", "\r\n")}, full},
		{"Linux", entries{"./G/app.yml", "a: 1", "./G/app.yml~", "a: 0", "./G/.app.yml.swp", "b0", "./.metadata.yml", listed}, full},
		{"jar", entries{"META-INF/", "", "META-INF/MANIFEST.MF", "Manifest-Version: 1.0\n", "G/app.yml", "a: 1", ".metadata.yml", listed}, full},
		{"UTF-16", entries{"G/app.yml", "\xff\xfea\x00:\x00 \x001\x00", ".metadata.yml", listed}, full},
		{"without hidden files", entries{"G/app.yml", "a: 1"}, bare},
		{"the folder without hidden files", entries{"export/G/app.yml", "a: 1", "__MACOSX/export/._G", "\x00"}, bare},
		{"of a program that names its types", entries{"G/app.yml", "a: 1", ".metadata.yml", "!!com.alibaba.M\nmetadata:\n- !!com.alibaba.M$Item\n  appName: shop\n  dataId: app.yml\n  group: G\n  type: YAML\n"}, bare + " app shop"},
		{"without a type", entries{"G/app.yml", "a: 1", ".metadata.yml", "metadata:\n- dataId: app.yml\n  group: G\n  type: ''\n"}, bare},
		{"of 1.4.2, with null", entries{"G/app.yml", "a: 1", ".metadata.yml", "metadata:\n- {appName: null, dataId: app.yml, desc: null, group: G, type: null}\n"}, bare},
		{"of 3.x", entries{"G/a.toml", "a = 1", ".metadata.yml", "metadata:\n- configTags: x,y\n  dataId: a.toml\n  group: G\n  type: toml\n"}, "G/a.toml(toml)=a = 1 tags x,y"},
		{"the older form", entries{"e/G/app.yml", "a: 1", "e/.meta.yml", "# applications\rG.app~yml.app=shop\r"}, bare + " app shop"},
		{"the older form, with a line break in a name", entries{"G/a", "1", "G/b", "2", ".meta.yml", "G.a.app=big\nshop\r\nG.b.app=x\r\n"}, "G/a(text)=1 app big shop; G/b(text)=2 app x"},
	} {
		list, left, err := Unpack(zipped(t, tt.list, nil), "")
		if got := brought(list); err != nil || got != tt.want || len(left) > 0 {
			t.Errorf("%s: %s, left %q, %v", tt.name, got, left, err)
		}
	}
}

// Names with letters beyond ASCII come in the encoding of whatever packed them.
func TestNamesInArchives(t *testing.T) {
	raw := func(h *zip.FileHeader) { h.NonUTF8 = true }
	for _, tt := range []struct {
		name, packed, want string
		change             func(*zip.FileHeader)
	}{
		{"UTF-8", "größe", "größe", nil},
		{"macOS takes letters apart", "gro\u0308ße", "größe", nil},
		{"Windows in China", "\xc5\xe4\xd6\xc3", "配置", raw},
		{"Windows in Europe", "gr\x94\xe1e", "größe", raw},
		{"7-Zip puts the name beside it", "gr__e", "größe", func(h *zip.FileHeader) {
			name := "G/größe"
			h.Extra = append([]byte{0x75, 0x70, byte(len(name) + 5), 0, 1}, 0, 0, 0, 0)
			sum := crc32.ChecksumIEEE([]byte(h.Name))
			h.Extra[5], h.Extra[6], h.Extra[7], h.Extra[8] = byte(sum), byte(sum>>8), byte(sum>>16), byte(sum>>24)
			h.Extra = append(h.Extra, name...)
		}},
	} {
		list, left, err := Unpack(zipped(t, entries{"G/" + tt.packed, "x"}, tt.change), "")
		if err != nil || len(list) != 1 || list[0].DataID != tt.want {
			t.Errorf("%s: %s, left %q, %v", tt.name, brought(list), left, err)
		}
	}
	meta := "metadata:\n- {dataId: 'providers:a.B:1.0', group: G, type: text}\n"
	if list, left, err := Unpack(zipped(t, entries{"G/providers_a.B_1.0", "x", ".metadata.yml", meta}, nil), ""); err != nil || len(left) > 0 || brought(list) != "G/providers:a.B:1.0(text)=x" {
		t.Errorf("Windows has no colons in names: %s, left %q, %v", brought(list), left, err)
	}
}

// One file that cannot be taken is named, with the reason, and holds up no other.
func TestFilesThatCannotBeTaken(t *testing.T) {
	for _, tt := range []struct {
		name, text, want string
		change           func(*zip.FileHeader)
	}{
		{"G/b.yml", "\xc3\xfb: 1", "G/b.yml: is not in UTF-8", nil},
		{"G/b.jar", "PK\x03\x04\x00", "G/b.jar: is no text", nil},
		{"G/b.yml", " \r\n", "G/b.yml: is empty", nil},
		{"G/b (1).yml", "x", "G/b (1).yml: invalid dataId", nil},
		{"b.yml", "x", "b.yml: is in no folder", nil},
		{"G/b/c.yml", "x", "G/b/c.yml: is in a folder of a folder", nil},
		{"G/b.yml", strings.Repeat("x", configs.MaxContent+1), "G/b.yml: invalid content, over", nil},
		{"G/b.yml", "x", "G/b.yml: is no file but a link", func(h *zip.FileHeader) { h.ExternalAttrs, h.CreatorVersion = 0o120777<<16, 3<<8 }},
	} {
		list, left, err := Unpack(zipped(t, entries{"G/a.yml", "a: 1", tt.name, tt.text}, func(h *zip.FileHeader) {
			if tt.change != nil && h.Name == tt.name {
				tt.change(h)
			}
		}), "")
		if err != nil || brought(list) != "G/a.yml(yaml)=a: 1" || len(left) != 1 || !strings.HasPrefix(left[0], tt.want) {
			t.Errorf("%s: %s, left %q, %v", tt.name, brought(list), left, err)
		}
	}
	if list, left, err := Unpack(zipped(t, entries{"e/notes.txt", "x", "e/G/a", "1", "e/G/b", "2"}, nil), ""); err != nil || brought(list) != "G/a(text)=1; G/b(text)=2" || len(left) != 1 || !strings.HasPrefix(left[0], "notes.txt: is in no folder") {
		t.Errorf("a folder with a note in it: %s, left %q, %v", brought(list), left, err)
	}
	meta := "metadata:\n- {dataId: a, group: G, colour: red}\n- {dataId: b}\n- {dataId: c, group: G}\n"
	want := []string{".metadata.yml: entry 2 has no group or no dataId", "未在元数据中找到: G/d", "未在文件中找到: G/c", ".metadata.yml: colour is not kept by this server"}
	if list, left, err := Unpack(zipped(t, entries{"G/a", "1", "G/d", "2", ".metadata.yml", meta}, nil), ""); err != nil || brought(list) != "G/a(text)=1" || !slices.Equal(left, want) {
		t.Errorf("%s, left %q, %v", brought(list), left, err)
	}
	if _, left, err := Unpack(zipped(t, entries{"G/a", "1", ".metadata.yml", "metadata:\n - a\n- b"}, nil), ""); !errors.Is(err, ErrBadMetadata) || len(left) != 1 || !strings.Contains(left[0], "line") {
		t.Errorf("no YAML: %q, %v", left, err)
	}
	if _, _, err := Unpack(zipped(t, entries{"dev/.metadata.yml", listed, "prod/.metadata.yml", listed}, nil), ""); naming.KindOf(err) != naming.KindRejected || !strings.Contains(err.Error(), "dev/ and prod/") {
		t.Errorf("two exports: %v", err)
	}
}
