package archive

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"nactor/internal/configs"
	"nactor/internal/naming"
	"nactor/internal/textfile"
)

// What is wrong with an archive as a whole.
var (
	ErrNoArchive   = errors.New("there are no configurations in the file")
	ErrBadMetadata = errors.New("the file has metadata that cannot be read")
)

// Unpack reads the configurations of an archive, for a namespace. It takes what Nacos 1.4 to 3.x and [Packer] have
// exported, also when somebody has packed it again. left names everything that is no configuration or cannot be one,
// with the reason; what systems and programs add by themselves is passed over. Errors: [ErrNoArchive],
// [ErrBadMetadata], with the reason in left where it is known; kind [naming.KindRejected] when it is too large, or has several exports.
func Unpack(data []byte, namespace string) (list []*configs.Publish, left []string, err error) {
	files, err := readArchive(data)
	if err != nil {
		return nil, nil, err
	}
	top, err := exportedFrom(files)
	if err != nil {
		return nil, nil, err
	}
	u := unpacker{namespace: namespace, files: map[string]*file{}}
	var described, old *file
	for _, f := range files {
		name, inside := strings.CutPrefix(f.name, top)
		name = strings.ReplaceAll(name, escapedDot, ".")
		switch {
		case !inside:
			u.leave(f, f.name)
		case name == newMetadata:
			described = f
		case name == oldMetadata:
			old = f
		default:
			if u.files[name] == nil {
				u.names = append(u.names, name)
			}
			u.files[name] = f
		}
	}
	switch {
	case described != nil:
		err = u.readNew(described)
	case old != nil:
		err = u.readOld(old)
	default:
		u.takeAll(nil)
	}
	return u.list, u.left, err
}

// exportedFrom returns the folder that was exported, with a slash, or "" for the archive itself: people pack the
// folder in which they have unpacked an export.
func exportedFrom(files []*file) (string, error) {
	var tops, names []string
	for _, f := range files {
		if f.added() {
			continue
		}
		names = append(names, f.name)
		if dir, base := path.Split(f.name); base == newMetadata || base == oldMetadata {
			tops = append(tops, dir)
		}
	}
	slices.SortFunc(tops, func(a, b string) int { return cmp.Or(strings.Count(a, "/")-strings.Count(b, "/"), cmp.Compare(a, b)) })
	if tops = slices.Compact(tops); len(tops) > 1 && strings.Count(tops[0], "/") == strings.Count(tops[1], "/") {
		return "", naming.Rejected("the file has several exports, in %s and %s: import them one by one", tops[0], tops[1])
	}
	if len(tops) > 0 {
		return tops[0], nil
	}
	// Without metadata: the folder in which more files lie as they should, in that of a group.
	top := ""
	fitting := func(top string) (n int) {
		for _, name := range names {
			if strings.Count(name[len(top):], "/") == 1 {
				n++
			}
		}
		return n
	}
	for len(names) > 0 {
		folder, _, _ := strings.Cut(names[0][len(top):], "/")
		next := top + folder + "/"
		if slices.ContainsFunc(names, func(name string) bool { return !strings.HasPrefix(name, next) }) || fitting(top) > 0 && fitting(next) <= fitting(top) {
			break
		}
		top = next
	}
	return top, nil
}

// unpacker turns files into requests to publish them.
type unpacker struct {
	namespace string
	files     map[string]*file // by group/dataId
	names     []string         // of files, in their order
	list      []*configs.Publish
	left      []string
}

// leave notes a file that is not taken, unless no person has put it there.
func (u *unpacker) leave(f *file, text string) {
	if !f.added() {
		u.left = append(u.left, text)
	}
}

// marks returns how many characters of a YAML text can begin a value.
func marks(text string) (n int) {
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
	err := f.err
	if err == nil && marks(f.text) > maxMarks {
		return naming.Rejected("%s in the file is too large: split the file", newMetadata)
	}
	if err == nil {
		err = yaml.Unmarshal([]byte(f.text), &m)
	}
	if err != nil {
		u.left = []string{newMetadata + ": " + err.Error()}
	}
	if err != nil || len(m.Metadata) == 0 {
		return ErrBadMetadata
	}
	taken := map[string]bool{}
	var absent, strange []string
	for i, d := range m.Metadata {
		name := d.Group + "/" + d.DataID
		if d.Group == "" || d.DataID == "" {
			u.left = append(u.left, fmt.Sprintf("%s: entry %d has no group or no dataId", newMetadata, i+1))
			continue
		}
		at := u.find(name)
		switch {
		case at == "":
			absent = append(absent, "未在文件中找到: "+name)
		case !taken[at]:
			u.take(at, &d)
		}
		taken[at] = true
		for field, value := range d.Other {
			if value != nil && !slices.Contains(strange, field) {
				strange = append(strange, field)
			}
		}
	}
	for _, name := range u.names {
		if !taken[name] {
			u.leave(u.files[name], "未在元数据中找到: "+name)
		}
	}
	slices.Sort(strange)
	for _, field := range strange {
		absent = append(absent, fmt.Sprintf("%s: %s is not kept by this server", newMetadata, field))
	}
	u.left = append(u.left, absent...)
	return nil
}

// find returns the name of the file of a configuration; "": there is none. A colon is no letter for file names on
// Windows: programs put _ in its place.
func (u *unpacker) find(name string) string {
	for _, name := range []string{name, composed(name), strings.ReplaceAll(composed(name), ":", "_")} {
		if u.files[name] != nil {
			return name
		}
	}
	return ""
}

// application matches a line of the older form. The name of an application may go on in the next line.
var application = regexp.MustCompile(`^(\S+\.app)=(.*)$`)

func (u *unpacker) readOld(f *file) error {
	if f.err != nil {
		return ErrBadMetadata
	}
	apps, last := map[string]string{}, ""
	for line := range strings.Lines(textfile.Lines(f.text)) {
		line = strings.TrimSpace(line)
		m := application.FindStringSubmatch(line)
		switch {
		case line == "", line[0] == '#', line == "---": // what people and editors of YAML add
		case m != nil:
			last = m[1]
			apps[last] = m[2]
		case last == "":
			return ErrBadMetadata
		default:
			apps[last] = strings.TrimSpace(apps[last] + " " + line)
		}
	}
	u.takeAll(apps)
	return nil
}

// takeAll takes each file that lies in the folder of a group.
func (u *unpacker) takeAll(apps map[string]string) {
	for _, name := range u.names {
		group, dataID, ok := strings.Cut(name, "/")
		switch {
		case u.files[name].added():
		case !ok:
			u.left = append(u.left, name+": is in no folder, which would name its group")
		case strings.Contains(dataID, "/"):
			u.left = append(u.left, name+": is in a folder of a folder, and only the name of a group can stand before its name")
		default:
			u.take(name, &described{AppName: apps[oldName(group, dataID)], DataID: dataID, Group: group})
		}
	}
}

// take adds a configuration if it can be published.
func (u *unpacker) take(name string, d *described) {
	f := u.files[name]
	p := &configs.Publish{Name: configs.Name{Key: configs.NewKey(u.namespace, d.Group, d.DataID)}, Content: f.text, EncryptedDataKey: d.Key}
	kind := cmp.Or(typeNamed(d.Type), typeNamed(strings.TrimPrefix(path.Ext(d.DataID), ".")), configs.DefaultType)
	p.Type = &kind
	for _, field := range []struct {
		value string
		to    **string
	}{{d.AppName, &p.AppName}, {d.Desc, &p.Desc}, {d.Use, &p.Use}, {d.Effect, &p.Effect}, {d.Schema, &p.Schema}} {
		if field.value != "" {
			*field.to = &field.value
		}
	}
	if tags := configs.SplitList(d.Tags); len(tags) > 0 {
		p.Tags = &tags
	}
	err := f.err
	if err == nil && strings.TrimSpace(f.text) == "" {
		err = errors.New("is empty")
	}
	if err == nil {
		err = p.Check()
	}
	if err != nil {
		u.left = append(u.left, name+": "+err.Error())
		return
	}
	u.list = append(u.list, p)
}

// typeNamed returns the type that a word stands for, such as the end of a name; "": none.
func typeNamed(word string) string {
	switch word = strings.ToLower(word); word {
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
