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
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/unicode/norm"

	"nactor/internal/naming"
	"nactor/internal/textfile"
)

// Bounds of an archive that is read. A few kilobytes may unpack to gigabytes.
const (
	maxEntries  = 5000
	maxUnpacked = 16 << 20 // bytes

	// maxMarks bounds how much the metadata can hold, by the characters between its values: a value takes some
	// hundred bytes of memory, however short it is.
	maxMarks = 400_000

	// MaxMemory is about what [Unpack] takes for the worst of archives, in bytes.
	MaxMemory = 128 << 20
)

// file is an entry of an archive.
type file struct {
	name string // with slashes, as on Unix
	text string
	err  error // why there is no text
}

func readArchive(data []byte) ([]*file, error) {
	r, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil || len(r.File) == 0 {
		return nil, ErrNoArchive
	}
	if len(r.File) > maxEntries {
		return nil, naming.Rejected("the file has %d entries, at most %d can be imported at once: split it", len(r.File), maxEntries)
	}
	var out []*file
	left := int64(maxUnpacked)
	for _, f := range r.File {
		name := strings.ReplaceAll(nameOf(f), `\`, "/")
		if strings.HasSuffix(name, "/") || f.Mode().IsDir() {
			continue
		}
		data, err := readEntry(f, left)
		if left -= int64(len(data)); left < 0 {
			return nil, naming.Rejected("the file unpacks to more than %d bytes, which is as much as can be imported at once: split it", maxUnpacked)
		}
		one := &file{name: strings.TrimPrefix(path.Clean("/"+name), "/"), err: err}
		if err == nil {
			one.text, one.err = textfile.Decode(data)
		}
		out = append(out, one)
	}
	return out, nil
}

// readEntry reads one byte more than most at the most, whatever the entry says of its size.
func readEntry(f *zip.File, most int64) ([]byte, error) {
	const encrypted = 1
	switch {
	case f.Flags&encrypted != 0:
		return nil, errors.New("is encrypted: pack it without a password")
	case !f.Mode().IsRegular():
		return nil, errors.New("is no file but a link or something else: pack what it stands for")
	}
	r, err := f.Open()
	if errors.Is(err, zip.ErrAlgorithm) {
		return nil, fmt.Errorf("is packed by method %d, which is unknown here: choose Deflate in the program that packs", f.Method)
	}
	if err != nil {
		return nil, fmt.Errorf("is damaged: %w", err)
	}
	data, err := io.ReadAll(io.LimitReader(r, most+1))
	if err = errors.Join(err, r.Close()); err != nil {
		err = fmt.Errorf("is damaged: %w", err)
	}
	return data, err
}

// nameOf returns the name of an entry in Unicode. Not all programs that pack say how they write names: Windows takes
// the encoding of its language, and macOS takes letters and their accents apart.
func nameOf(f *zip.File) string {
	switch extra, ok := unicodeName(f); {
	case ok:
		return composed(extra)
	case utf8.ValidString(f.Name):
		return composed(f.Name)
	case chinese.MatchString(charmapped(f.Name)):
		if name, err := simplifiedchinese.GBK.NewDecoder().String(f.Name); err == nil {
			return name
		}
	}
	name, err := charmap.CodePage437.NewDecoder().String(f.Name) // which the format says
	if err != nil {
		return f.Name
	}
	return name
}

// chinese matches names in GBK, byte by byte: two bytes for a character, in a range where code page 437 has no letters that
// follow each other in a word.
var chinese = regexp.MustCompile(`^([\x00-\x7f]|[\x{b0}-\x{f7}][\x{a1}-\x{fe}])*$`)

// charmapped returns a character for each byte.
func charmapped(s string) string {
	out := make([]rune, len(s))
	for i := range len(s) {
		out[i] = rune(s[i])
	}
	return string(out)
}

// composed returns a name as people type it: ä is one character, not an a with two dots.
func composed(name string) string { return norm.NFC.String(name) }

// unicodeName returns the name that some programs put beside the one in another encoding.
func unicodeName(f *zip.File) (string, bool) {
	const unicodePath, head = 0x7075, 4
	for extra := f.Extra; len(extra) >= head; {
		id, size := binary.LittleEndian.Uint16(extra), int(binary.LittleEndian.Uint16(extra[2:]))
		if extra = extra[head:]; size > len(extra) {
			break
		}
		field := extra[:size]
		extra = extra[size:]
		if id == unicodePath && size > 5 && binary.LittleEndian.Uint32(field[1:]) == crc32.ChecksumIEEE([]byte(f.Name)) && utf8.Valid(field[5:]) {
			return string(field[5:]), true
		}
	}
	return "", false
}

// addedByPrograms matches files and folders that systems, archivers, editors and version control put beside those of people.
var addedByPrograms = regexp.MustCompile(`(?i)(^|/)(` +
	`__MACOSX|\._[^/]*|\.DS_Store|\.AppleDouble|\.Spotlight-V100|\.Trashes|\.fseventsd|Icon\r` + // macOS
	`|Thumbs\.db|ehthumbs\.db|desktop\.ini|\$RECYCLE\.BIN|System Volume Information` + // Windows
	`|\.directory|\.Trash-\d+|lost\+found|\.nfs[0-9a-f]+|@eaDir|#recycle` + // Linux, network disks
	`|META-INF|\.git|\.gitignore|\.gitattributes|\.gitkeep|\.svn|\.hg|\.idea|\.vscode` +
	`|[^/]*~|~\$[^/]*|\.#[^/]*|#[^/]*#|\.~lock\.[^/]*|\.[^/]*\.sw[a-p]` + // editors
	`)(/|$)`)

// added reports whether no person has put a file there.
func (f *file) added() bool { return addedByPrograms.MatchString(f.name) }
