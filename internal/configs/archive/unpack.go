package archive

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"nactor/internal/configs"
	"nactor/internal/configs/syntax"
	"nactor/internal/errdefs"
	"nactor/internal/sys/textfile"
)

// Errors about an archive as a whole.
var (
	ErrNoArchive   = errors.New("there are no configurations in the file")
	ErrBadMetadata = errors.New("the metadata in the file is invalid")
)

// Skipped is a file that is not imported. Reason is empty if Name is one of Nacos's messages, which
// include it.
type Skipped struct{ Name, Reason string }

func (s Skipped) String() string {
	if s.Reason == "" {
		return s.Name
	}
	return s.Name + ": " + s.Reason
}

// Unpack reads the configs in an archive as requests to publish them in a namespace. It accepts
// exports of Nacos 1.4 to 3.x and of [Packer], even if they were repacked. skipped lists each file
// that is not a valid config, with the reason; junk files such as .DS_Store are ignored silently.
//
// It fails with [ErrNoArchive], with [ErrBadMetadata] (skipped has the reason, if known), or with
// kind [errdefs.KindRejected] if the archive is too large or contains several exports.
func Unpack(data []byte, namespace string) (list []*configs.Publish, skipped []Skipped, err error) {
	files, original, err := readArchive(data)
	if err != nil {
		return nil, nil, err
	}
	root := ""
	if !original {
		root, err = exportRoot(files)
	}
	if err != nil {
		return nil, nil, err
	}
	u := unpacker{namespace: namespace, files: map[string]*file{}}
	var meta, legacy *file
	for _, f := range files {
		name, inside := strings.CutPrefix(f.name, root)
		name = strings.ReplaceAll(name, escapedDot, ".")
		switch {
		case !inside:
			u.skip(f, Skipped{f.name, "is outside the folder of the export"})
		case name == newMetadata:
			meta = f
		case name == oldMetadata:
			legacy = f
		default:
			if u.files[name] == nil {
				u.names = append(u.names, name)
			}
			u.files[name] = f
		}
	}
	description := cmp.Or(meta, legacy)
	u.exact = original || description != nil && !description.hasBOM()
	switch {
	case meta != nil:
		err = u.readNew(meta)
	case legacy != nil:
		err = u.readLegacy(legacy)
	default:
		u.addAll(nil)
	}
	return u.list, u.skipped, err
}

// exportRoot returns the folder that holds the export, with a trailing slash, or "" for the top
// level. Users often repack the folder that they extracted an export into.
func exportRoot(files []*file) (string, error) {
	var roots, names []string
	for _, f := range files {
		if f.junk {
			continue
		}
		names = append(names, f.name)
		if dir, base := path.Split(f.name); base == newMetadata || base == oldMetadata {
			roots = append(roots, dir)
		}
	}
	depth := func(folder string) int { return strings.Count(folder, "/") }
	slices.SortFunc(roots, func(a, b string) int { return cmp.Or(depth(a)-depth(b), cmp.Compare(a, b)) })
	roots = slices.Compact(roots)
	if len(roots) > 1 && depth(roots[0]) == depth(roots[1]) {
		return "", errdefs.Rejected("the file has several exports, in %s and %s: import them one by one", roots[0], roots[1])
	}
	if len(roots) > 0 {
		return roots[0], nil
	}
	// Without metadata, pick the folder in which the most files match group/dataId.
	root := ""
	countConfigs := func(root string) (n int) {
		for _, name := range names {
			if strings.Count(name[len(root):], "/") == 1 {
				n++
			}
		}
		return n
	}
	for len(names) > 0 {
		folder, _, _ := strings.Cut(names[0][len(root):], "/")
		next := root + folder + "/"
		if slices.ContainsFunc(names, func(name string) bool { return !strings.HasPrefix(name, next) }) {
			break
		}
		if countConfigs(root) > 0 && countConfigs(next) <= countConfigs(root) {
			break
		}
		root = next
	}
	return root, nil
}

// unpacker turns files into publish requests.
type unpacker struct {
	namespace string
	files     map[string]*file // by group/dataId
	names     []string         // keys of files, in archive order
	// exact means that a server exported the files, so a byte order mark is a part of the config.
	// Otherwise an editor has added it.
	exact   bool
	list    []*configs.Publish
	skipped []Skipped
}

// skip reports a file as skipped, unless it is junk.
func (u *unpacker) skip(f *file, s Skipped) {
	if !f.junk {
		u.skipped = append(u.skipped, s)
	}
}

// countYAMLTokens counts the characters that can start a YAML value.
func countYAMLTokens(text string) (n int) {
	for _, c := range []byte(text) {
		switch c {
		case '\n', ',', '[', '{', ':', '-', '?':
			n++
		}
	}
	return n
}

func (u *unpacker) readNew(f *file) error {
	var m metadata
	text, err := f.text()
	if err == nil && countYAMLTokens(text) > maxYAMLTokens {
		return errdefs.Rejected("%s in the file is too large: split the file", newMetadata)
	}
	if err == nil {
		err = syntax.NewYAMLDecoder(text, maxDecoded).Decode(&m)
	}
	if err != nil && err != io.EOF {
		u.skipped = []Skipped{{newMetadata, err.Error()}}
	}
	if err != nil || len(m.Metadata) == 0 {
		return ErrBadMetadata
	}
	added := map[string]bool{}
	var missing []Skipped
	var unknown []string
	for i, d := range m.Metadata {
		name := d.Group + "/" + d.DataID
		if d.Group == "" || d.DataID == "" {
			u.skipped = append(u.skipped, Skipped{newMetadata, fmt.Sprintf("entry %d has no group or no dataId", i+1)})
			continue
		}
		at := u.find(name)
		switch {
		case at == "":
			missing = append(missing, Skipped{Name: "未在文件中找到: " + name})
		case !added[at]:
			u.add(at, &d)
		}
		added[at] = true
		for field, value := range d.Other {
			if value != nil && !slices.Contains(unknown, field) {
				unknown = append(unknown, field)
			}
		}
	}
	if len(added) == 0 { // no entry names a config
		return ErrBadMetadata
	}
	for _, name := range u.names {
		if !added[name] {
			u.skip(u.files[name], Skipped{Name: "未在元数据中找到: " + name})
		}
	}
	slices.Sort(unknown)
	for _, field := range unknown {
		missing = append(missing, Skipped{newMetadata, field + " is not supported by this server"})
	}
	u.skipped = append(u.skipped, missing...)
	return nil
}

// find returns the file name of a config, or "" if there is none. Windows does not allow colons in
// file names, so archivers replace them with _.
func (u *unpacker) find(name string) string {
	for _, name := range []string{name, nfc(name), strings.ReplaceAll(nfc(name), ":", "_")} {
		if u.files[name] != nil {
			return name
		}
	}
	return ""
}

// legacyLine matches a line of the legacy metadata. An application name may continue on the next
// line.
var legacyLine = regexp.MustCompile(`^(\S+\.app)=(.*)$`)

func (u *unpacker) readLegacy(f *file) error {
	text, err := f.text()
	if err != nil {
		return ErrBadMetadata
	}
	if countYAMLTokens(textfile.NormalizeNewlines(text)) > maxYAMLTokens {
		return errdefs.Rejected("%s in the file is too large: split the file", oldMetadata)
	}
	apps, err := ParseAppNames(text)
	if err == nil {
		u.addAll(apps)
	}
	return err
}

// maxAppName is more bytes than any valid application name has.
const maxAppName = 1024

// ParseAppNames parses the legacy metadata. It fails with [ErrBadMetadata].
func ParseAppNames(text string) (AppNames, error) {
	apps, last := AppNames{}, ""
	for line := range strings.Lines(textfile.NormalizeNewlines(text)) {
		line = strings.TrimSpace(line)
		m := legacyLine.FindStringSubmatch(line)
		switch {
		case line == "", line[0] == '#', line == "---": // added by users and YAML editors
		case m != nil:
			last = m[1]
			apps[last] = m[2]
		case last == "":
			return nil, ErrBadMetadata
		case len(apps[last]) < maxAppName:
			apps[last] = strings.TrimSpace(apps[last] + " " + line)
		}
	}
	return apps, nil
}

// addAll adds every file that is directly inside a group folder.
func (u *unpacker) addAll(apps map[string]string) {
	for _, name := range u.names {
		group, dataID, ok := strings.Cut(name, "/")
		switch {
		case u.files[name].junk:
		case !ok:
			u.skipped = append(u.skipped, Skipped{name, "is not in a folder named after its group"})
		case strings.Contains(dataID, "/"):
			u.skipped = append(u.skipped, Skipped{name, "is in a nested folder; the path must be group/dataId"})
		default:
			u.add(name, &metadataEntry{AppName: freeText(apps[legacyKey(group, dataID)]), DataID: dataID, Group: group})
		}
	}
}

// contentOf returns the content to publish for a file.
func (u *unpacker) contentOf(f *file) (string, error) {
	if u.exact && utf8.ValidString(f.content) {
		return f.content, f.err
	}
	return f.text()
}

// add adds a config if it is valid, and reports it as skipped otherwise.
func (u *unpacker) add(name string, d *metadataEntry) {
	content, err := u.contentOf(u.files[name])
	p := &configs.Publish{Content: content, EncryptedDataKey: string(d.Key)}
	p.Key = configs.NewKey(u.namespace, d.Group, d.DataID)
	kind := TypeOf(d.Type, d.DataID)
	p.Type = &kind
	for _, field := range []struct {
		value freeText
		to    **string
	}{{d.AppName, &p.AppName}, {d.Desc, &p.Desc}, {d.Use, &p.Use}, {d.Effect, &p.Effect}, {d.Schema, &p.Schema}} {
		if field.value != "" {
			*field.to = new(string(field.value))
		}
	}
	if tags := configs.SplitDistinctTags(string(d.Tags)); len(tags) > 0 {
		p.Tags = &tags
	}
	if err == nil && strings.TrimSpace(content) == "" {
		err = errors.New("is empty")
	}
	if err == nil {
		err = p.Check()
	}
	if err != nil {
		u.skipped = append(u.skipped, Skipped{name, err.Error()})
		return
	}
	u.list = append(u.list, p)
}

// typeFromName returns the config type for a type name or file extension, or "" if it is unknown.
func typeFromName(word string) string {
	word = strings.ToLower(word)
	switch word {
	case "yml":
		return "yaml"
	case "htm":
		return "html"
	case "txt":
		return "text"
	}
	if configs.TypeOf(word) == word {
		return word
	}
	return ""
}
