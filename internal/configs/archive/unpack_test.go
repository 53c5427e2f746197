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
	"nactor/internal/errdefs"
)

// entries alternates file names and contents.
type entries []string

func zipped(t *testing.T, list entries, change func(*zip.FileHeader)) []byte {
	t.Helper()
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for i := 0; i < len(list); i += 2 {
		h := &zip.FileHeader{Name: list[i], Method: zip.Deflate, CreatorVersion: 3 << 8} // by a Unix archiver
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

func describe(list []*configs.Publish) string {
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

const metadataYAML = "metadata:\n- appName: shop\n  dataId: app.yml\n  desc: größe\n  group: G\n  type: yaml\n"

// A repacked export imports like the original, whatever tool and platform repacked it.
func TestRepackedExport(t *testing.T) {
	const full, bare = "G/app.yml(yaml)=a: 1 app shop desc größe", "G/app.yml(yaml)=a: 1"
	for _, tt := range []struct {
		name string
		list entries
		want string
	}{
		{"as exported", entries{"G/app.yml", "a: 1", ".metadata.yml", metadataYAML}, full},
		{"the folder", entries{"export/", "", "export/G/app.yml", "a: 1", "export/.metadata.yml", metadataYAML}, full},
		{"a folder in a folder", entries{"x/y/G/app.yml", "a: 1", "x/y/.metadata.yml", metadataYAML}, full},
		{"macOS", entries{"e/G/app.yml", "a: 1", "e/.DS_Store", "\x00\x01", "__MACOSX/e/._.metadata.yml", "\x00\x05", "__MACOSX/e/G/._app.yml", "\x00\x05", "e/.metadata.yml", metadataYAML}, full},
		{"Windows", entries{`e\G\app.yml`, "\ufeffa: 1", `e\G\desktop.ini`, "[x]", `e\G\Thumbs.db`, "\xd0\xcf", `e\.metadata.yml`, strings.ReplaceAll("\ufeff"+metadataYAML, "\n", "\r\n")}, full},
		{"Linux", entries{"./G/app.yml", "a: 1", "./G/app.yml~", "a: 0", "./G/.app.yml.swp", "b0", "./.metadata.yml", metadataYAML}, full},
		{"jar", entries{"META-INF/", "", "META-INF/MANIFEST.MF", "Manifest-Version: 1.0\n", "G/app.yml", "a: 1", ".metadata.yml", metadataYAML}, full},
		{"with a byte order mark in the config", entries{"G/app.yml", "\ufeffa: 1", ".metadata.yml", metadataYAML}, strings.Replace(full, "=", "=\ufeff", 1)},
		{"written in Notepad", entries{"G/app.yml", "\ufeffa: 1"}, bare},
		{"UTF-16", entries{"G/app.yml", "\xff\xfea\x00:\x00 \x001\x00", ".metadata.yml", metadataYAML}, full},
		{"without hidden files", entries{"G/app.yml", "a: 1"}, bare},
		{"the folder without hidden files", entries{"export/G/app.yml", "a: 1", "__MACOSX/export/._G", "\x00"}, bare},
		{"YAML with Java type tags", entries{"G/app.yml", "a: 1", ".metadata.yml", "!!com.alibaba.M\nmetadata:\n- !!com.alibaba.M$Item\n  appName: shop\n  dataId: app.yml\n  group: G\n  type: YAML\n"}, bare + " app shop"},
		{"without a type", entries{"G/app.yml", "a: 1", ".metadata.yml", "metadata:\n- dataId: app.yml\n  group: G\n  type: ''\n"}, bare},
		{"from 1.4.2, with nulls", entries{"G/app.yml", "a: 1", ".metadata.yml", "metadata:\n- {appName: null, dataId: app.yml, desc: null, group: G, type: null}\n"}, bare},
		{"from 3.x", entries{"G/a.toml", "a = 1", ".metadata.yml", "metadata:\n- configTags: x,y\n  dataId: a.toml\n  group: G\n  type: toml\n"}, "G/a.toml(toml)=a = 1 tags x,y"},
		{"legacy format", entries{"e/G/app.yml", "a: 1", "e/.meta.yml", "# applications\rG.app~yml.app=shop\r"}, bare + " app shop"},
		{"legacy format, with a line break in a name", entries{"G/a", "1", "G/b", "2", ".meta.yml", "G.a.app=big\nshop\r\nG.b.app=x\r\n"}, "G/a(text)=1 app big shop; G/b(text)=2 app x"},
	} {
		list, skipped, err := Unpack(zipped(t, tt.list, nil), "")
		if got := describe(list); err != nil || got != tt.want || len(skipped) > 0 {
			t.Errorf("%s: %s, skipped %q, %v", tt.name, got, skipped, err)
		}
	}
}

// Non-ASCII names are in the encoding of the archiver.
func TestNamesInArchives(t *testing.T) {
	raw := func(h *zip.FileHeader) { h.NonUTF8 = true }
	for _, tt := range []struct {
		name, packed, want string
		change             func(*zip.FileHeader)
	}{
		{"UTF-8", "größe", "größe", nil},
		{"macOS decomposes letters", "gro\u0308ße", "größe", nil},
		{"Windows in China", "\xc5\xe4\xd6\xc3", "配置", raw},
		{"Windows in Europe", "gr\x94\xe1e", "größe", raw},
		{"7-Zip adds a Unicode Path field", "gr__e", "größe", func(h *zip.FileHeader) {
			name := "G/größe"
			h.Extra = append([]byte{0x75, 0x70, byte(len(name) + 5), 0, 1}, 0, 0, 0, 0)
			sum := crc32.ChecksumIEEE([]byte(h.Name))
			h.Extra[5], h.Extra[6], h.Extra[7], h.Extra[8] = byte(sum), byte(sum>>8), byte(sum>>16), byte(sum>>24)
			h.Extra = append(h.Extra, name...)
		}},
	} {
		list, skipped, err := Unpack(zipped(t, entries{"G/" + tt.packed, "x"}, tt.change), "")
		if err != nil || len(list) != 1 || list[0].DataID != tt.want {
			t.Errorf("%s: %s, skipped %q, %v", tt.name, describe(list), skipped, err)
		}
	}
	meta := "metadata:\n- {dataId: 'providers:a.B:1.0', group: G, type: text}\n"
	if list, skipped, err := Unpack(zipped(t, entries{"G/providers_a.B_1.0", "x", ".metadata.yml", meta}, nil), ""); err != nil || len(skipped) > 0 || describe(list) != "G/providers:a.B:1.0(text)=x" {
		t.Errorf("Windows has no colons in names: %s, skipped %q, %v", describe(list), skipped, err)
	}
}

// An invalid file is reported with the reason and does not block the others.
func TestInvalidFilesAreSkipped(t *testing.T) {
	for _, tt := range []struct {
		name, text, want string
		change           func(*zip.FileHeader)
	}{
		{"G/b.yml", "\xc3\xfb: 1", "G/b.yml: is not in UTF-8", nil},
		{"G/b.jar", "PK\x03\x04\x00", "G/b.jar: is not a text file", nil},
		{"G/b.yml", " \r\n", "G/b.yml: is empty", nil},
		{"G/b (1).yml", "x", "G/b (1).yml: invalid dataId", nil},
		{"b.yml", "x", "b.yml: is not in a folder", nil},
		{"G/b/c.yml", "x", "G/b/c.yml: is in a nested folder", nil},
		{"G/b.yml", "x", "G/b.yml: is not a regular file", func(h *zip.FileHeader) { h.ExternalAttrs, h.CreatorVersion = 0o120777<<16, 3<<8 }},
	} {
		list, skipped, err := Unpack(zipped(t, entries{"G/a.yml", "a: 1", tt.name, tt.text}, func(h *zip.FileHeader) {
			if tt.change != nil && h.Name == tt.name {
				tt.change(h)
			}
		}), "")
		if err != nil || describe(list) != "G/a.yml(yaml)=a: 1" || len(skipped) != 1 || !strings.HasPrefix(skipped[0].String(), tt.want) {
			t.Errorf("%s: %s, skipped %q, %v", tt.name, describe(list), skipped, err)
		}
	}
	if list, skipped, err := Unpack(zipped(t, entries{"e/notes.txt", "x", "e/G/a", "1", "e/G/b", "2"}, nil), ""); err != nil || describe(list) != "G/a(text)=1; G/b(text)=2" || len(skipped) != 1 || !strings.HasPrefix(skipped[0].String(), "notes.txt: is not in a folder") {
		t.Errorf("a folder with a note in it: %s, skipped %q, %v", describe(list), skipped, err)
	}
	meta := "metadata:\n- {dataId: a, group: G, colour: red}\n- {dataId: b}\n- {dataId: c, group: G}\n"
	want := []Skipped{{".metadata.yml", "entry 2 has no group or no dataId"}, {Name: "未在元数据中找到: G/d"}, {Name: "未在文件中找到: G/c"}, {".metadata.yml", "colour is not supported by this server"}}
	if list, skipped, err := Unpack(zipped(t, entries{"G/a", "1", "G/d", "2", ".metadata.yml", meta}, nil), ""); err != nil || describe(list) != "G/a(text)=1" || !slices.Equal(skipped, want) {
		t.Errorf("%s, skipped %q, %v", describe(list), skipped, err)
	}
	if _, skipped, err := Unpack(zipped(t, entries{"G/a", "1", ".metadata.yml", "metadata:\n - a\n- b"}, nil), ""); !errors.Is(err, ErrBadMetadata) || len(skipped) != 1 || !strings.Contains(skipped[0].String(), "line") {
		t.Errorf("invalid YAML: %q, %v", skipped, err)
	}
	if _, skipped, err := Unpack(zipped(t, entries{"G/a", "1", ".metadata.yml", "metadata:\n- {group: G}"}, nil), ""); !errors.Is(err, ErrBadMetadata) || len(skipped) != 1 {
		t.Errorf("no usable entry: %q, %v", skipped, err)
	}
	if _, _, err := Unpack(zipped(t, entries{"dev/.metadata.yml", metadataYAML, "prod/.metadata.yml", metadataYAML}, nil), ""); errdefs.KindOf(err) != errdefs.KindRejected || !strings.Contains(err.Error(), "dev/ and prod/") {
		t.Errorf("two exports: %v", err)
	}
}

// However often a tag is repeated, it hides none of the later tags.
func TestRepeatedTagsCountOnce(t *testing.T) {
	meta := "metadata:\n- {dataId: a, group: G, configTags: '" + strings.Repeat("red, blue,red,", 1000) + "green'}\n"
	list, skipped, err := Unpack(zipped(t, entries{"G/a", "1", ".metadata.yml", meta}, nil), "")
	if got := describe(list); got != "G/a(text)=1 tags red,blue,green" {
		t.Errorf("%.100s, skipped %q, %v", got, skipped, err)
	}
}

// Metadata that would take far more memory than its size is rejected.
func TestMetadataBombs(t *testing.T) {
	for name, metadata := range map[string]entries{
		"duplicate keys": {newMetadata, "metadata: [{group: G, dataId: a, " + strings.Repeat("x,", 1000) + "}]"},
		"legacy lines":   {oldMetadata, strings.Repeat("G.a.app=\r", maxYAMLTokens+1)},
	} {
		_, skipped, err := Unpack(zipped(t, append(metadata, "G/a", "1"), nil), "")
		if reason := fmt.Sprint(err, skipped); err == nil || len(reason) > 1000 {
			t.Errorf("%s: got %.200s, want a short error", name, reason)
		}
	}
}
