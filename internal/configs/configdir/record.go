package configdir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"nactor/internal/configs"
	"nactor/internal/nacosclient"
	"nactor/internal/sys/textfile"
)

// recordFile is where a pull records what it has written.
const recordFile = ".nactor-pull.json"

// record says which files belong to the last pull. It is zero for a directory that was never pulled.
type record struct {
	Scope
	Files map[string]string `json:"files"` // MD5 by path
	// Versions has each [nacosclient.ConfigState.Version] by name. It is nil if 0.8.0 has made the pull.
	Versions map[string]string `json:"versions"`
}

// pulled reports whether the server's version of a config is the one that was pulled.
func (r record) pulled(n Name, state *nacosclient.ConfigState) bool {
	if r.Versions == nil {
		_, md5, _ := strings.Cut(state.Version(), "-")
		return md5 == r.Files[pathsOf([]Name{n})[n]]
	}
	return state.Version() == r.Versions[n.String()]
}

// PulledFrom returns the scope of the last pull into dir. It is zero if there was none.
func PulledFrom(dir string) (Scope, error) {
	root, err := os.OpenRoot(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return Scope{}, nil
	}
	if err != nil {
		return Scope{}, err
	}
	defer root.Close()
	r, err := readRecord(root)
	return r.Scope, err
}

func readRecord(root *os.Root) (r record, err error) {
	text, err := readText(root, recordFile)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err != nil {
		return r, err
	}
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return r, fmt.Errorf("%s is damaged (%w): restore or delete it", recordFile, err)
	}
	return r, nil
}

// unedited reports whether data is what the pull wrote, apart from what a checkout does to it.
func (r record) unedited(path, data string) bool {
	text := plain(data)
	for _, form := range []string{data, text, withCRLF(text)} {
		if r.Files[path] == configs.MD5(form) {
			return true
		}
	}
	return false
}

// readFile reads a regular file. A link could publish any file of this machine.
func readFile(root *os.Root, path string) (string, error) {
	info, err := root.Lstat(path)
	if err != nil {
		return "", err
	}
	if !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s is not a regular file: if it is a link, replace it with its target", path)
	}
	data, err := root.ReadFile(path)
	return string(data), err
}

// readText reads a regular file in any encoding that editors use.
func readText(root *os.Root, path string) (string, error) {
	data, err := readFile(root, path)
	if err != nil {
		return "", err
	}
	text, err := textfile.Decode([]byte(data))
	if err != nil {
		return "", fmt.Errorf("%s %w", path, err)
	}
	return text, nil
}

const bom = "\ufeff"

// plain removes what editors and checkouts add to text: a byte order mark, and CRLF line endings.
func plain(text string) string {
	return strings.ReplaceAll(strings.TrimPrefix(text, bom), "\r\n", "\n")
}

func withCRLF(text string) string { return strings.ReplaceAll(text, "\n", "\r\n") }

// styledLike gives text the byte order mark and the line endings of model.
func styledLike(model, text string) string {
	switch crlf := strings.Count(model, "\r\n"); {
	case plain(text) == plain(model):
		return model
	case crlf == 0:
		text = plain(text)
	case crlf == strings.Count(model, "\n"):
		text = withCRLF(plain(text))
	}
	if strings.HasPrefix(model, bom) {
		return bom + text
	}
	return text
}
