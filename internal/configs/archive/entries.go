package archive

import (
	"archive/zip"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/unicode/norm"

	"nactor/internal/errdefs"
	"nactor/internal/sys/textfile"
)

// Limits on an archive to import. A few kilobytes can unpack to gigabytes.
const (
	maxEntries  = 5000
	maxUnpacked = 16 << 20 // bytes

	// maxYAMLTokens limits the number of values in the metadata file, estimated by counting
	// separators. Each value takes a few hundred bytes of memory, however short it is.
	maxYAMLTokens = 400_000

	// maxDecoded limits the memory of the decoded metadata, in which aliases count in full.
	maxDecoded = 48 << 20

	// MaxMemory is roughly the worst-case memory use of [Unpack], in bytes.
	MaxMemory = 128 << 20
)

// file is an entry of an archive.
type file struct {
	name    string // with slashes, as on Unix
	junk    bool   // created by a tool rather than by the user
	content string
	err     error // why the content could not be read
}

// readArchive returns the files in an archive. original means that it is as a server exported it.
func readArchive(data []byte) (files []*file, original bool, err error) {
	r, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil || len(r.File) == 0 {
		return nil, false, ErrNoArchive
	}
	if len(r.File) > maxEntries {
		return nil, false, errdefs.Rejected("the file has %d entries, at most %d can be imported at once: split it",
			len(r.File), maxEntries)
	}
	original = !slices.ContainsFunc(r.File, isRepacked)
	remaining := int64(maxUnpacked)
	for _, f := range r.File {
		entry := &file{name: f.Name}
		if !original {
			name := strings.ReplaceAll(nameOf(f), `\`, "/")
			if strings.HasSuffix(name, "/") || f.Mode().IsDir() {
				continue
			}
			entry.name = strings.TrimPrefix(path.Clean("/"+name), "/")
			entry.junk = junkPattern.MatchString(entry.name)
		}
		data, err := readEntry(f, remaining)
		remaining -= int64(len(data))
		if remaining < 0 {
			return nil, false, errdefs.Rejected("the file unpacks to more than %d bytes, the limit for one import: split it", maxUnpacked)
		}
		entry.content, entry.err = string(data), err
		files = append(files, entry)
	}
	return files, original, nil
}

// exportedName matches the name of an entry that a server writes.
var exportedName = regexp.MustCompile(`^([^/\\]+/[^/\\]+|\.meta\.yml|\.metadata\.yml)$`)

// isRepacked reports whether an entry shows that a user's archiver wrote it. Nacos and [Packer]
// stream their entries, without Unix attributes, and write none for folders.
func isRepacked(f *zip.File) bool {
	const dataDescriptor, creatorFAT = 8, 0
	streamed := f.Flags&dataDescriptor != 0 && f.CreatorVersion>>8 == creatorFAT
	return !streamed || f.NonUTF8 || !exportedName.MatchString(f.Name)
}

// text returns the content of a file that an editor may have saved, without a byte order mark.
func (f *file) text() (string, error) {
	if f.err != nil {
		return "", f.err
	}
	return textfile.Decode([]byte(f.content))
}

// hasBOM reports whether the file starts with a byte order mark, which no server writes into
// metadata.
func (f *file) hasBOM() bool {
	return strings.HasPrefix(f.content, "\ufeff") || !utf8.ValidString(f.content)
}

// readEntry reads at most limit+1 bytes, regardless of the size that the entry declares.
func readEntry(f *zip.File, limit int64) ([]byte, error) {
	const encrypted = 1
	switch {
	case f.Flags&encrypted != 0:
		return nil, errors.New("is encrypted: pack it without a password")
	case !f.Mode().IsRegular():
		return nil, errors.New("is not a regular file: if it is a link, pack its target")
	}
	r, err := f.Open()
	if errors.Is(err, zip.ErrAlgorithm) {
		return nil, fmt.Errorf("uses the unsupported compression method %d: pack it with Deflate", f.Method)
	}
	if err != nil {
		return nil, fmt.Errorf("is damaged: %w", err)
	}
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	err = errors.Join(err, r.Close())
	if err != nil {
		err = fmt.Errorf("is damaged: %w", err)
	}
	return data, err
}

// nameOf decodes the name of an entry. Not all archivers declare their encoding: Windows uses the
// locale's code page, and macOS decomposes accented letters.
func nameOf(f *zip.File) string {
	switch extra, ok := unicodeName(f); {
	case ok:
		return nfc(extra)
	case utf8.ValidString(f.Name):
		return nfc(f.Name)
	case gbkName.MatchString(bytesAsRunes(f.Name)):
		if name, err := simplifiedchinese.GBK.NewDecoder().String(f.Name); err == nil {
			return name
		}
	}
	name, err := charmap.CodePage437.NewDecoder().String(f.Name) // the default of the zip format
	if err != nil {
		return f.Name
	}
	return name
}

// gbkName matches the bytes of a GBK name: two per character, in ranges that in code page 437 would
// not be adjacent letters of a word.
var gbkName = regexp.MustCompile(`^([\x00-\x7f]|[\x{b0}-\x{f7}][\x{a1}-\x{fe}])*$`)

// bytesAsRunes converts each byte to one rune, so that a regexp can match raw bytes.
func bytesAsRunes(s string) string {
	out := make([]rune, len(s))
	for i := range len(s) {
		out[i] = rune(s[i])
	}
	return string(out)
}

// nfc normalizes a name to its composed form: ä is one character, not a plus a combining mark.
func nfc(name string) string { return norm.NFC.String(name) }

// unicodeName returns the name from the Unicode Path extra field, which some archivers add.
func unicodeName(f *zip.File) (string, bool) {
	const unicodePath, head = 0x7075, 4
	for extra := f.Extra; len(extra) >= head; {
		id, size := binary.LittleEndian.Uint16(extra), int(binary.LittleEndian.Uint16(extra[2:]))
		extra = extra[head:]
		if size > len(extra) {
			break
		}
		field := extra[:size]
		extra = extra[size:]
		if id != unicodePath || size <= 5 {
			continue
		}
		checksum, name := binary.LittleEndian.Uint32(field[1:]), field[5:]
		if checksum == crc32.ChecksumIEEE([]byte(f.Name)) && utf8.Valid(name) {
			return string(name), true
		}
	}
	return "", false
}

// junkPattern matches files and folders created by operating systems, archivers, editors and
// version control.
var junkPattern = regexp.MustCompile(`(?i)(^|/)(` +
	`__MACOSX|\._[^/]*|\.DS_Store|\.AppleDouble|\.Spotlight-V100|\.Trashes|\.fseventsd|Icon\r` + // macOS
	`|Thumbs\.db|ehthumbs\.db|desktop\.ini|\$RECYCLE\.BIN|System Volume Information` + // Windows
	`|\.directory|\.Trash-\d+|lost\+found|\.nfs[0-9a-f]+|@eaDir|#recycle` + // Linux, network disks
	`|META-INF|\.git|\.gitignore|\.gitattributes|\.gitkeep|\.svn|\.hg|\.idea|\.vscode|\.nactor-pull\.json` +
	`|[^/]*~|~\$[^/]*|\.#[^/]*|#[^/]*#|\.~lock\.[^/]*|\.[^/]*\.sw[a-p]` + // editors
	`)(/|$)`)
