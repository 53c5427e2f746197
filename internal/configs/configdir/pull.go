package configdir

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/configs/archive"
	"nactor/internal/nacosclient"
)

// ConflictError means that nothing was written, because of a newer change or a safety check.
type ConflictError struct{ Reason string }

func (e *ConflictError) Error() string { return e.Reason }

func conflict(format string, args ...any) error { return &ConflictError{fmt.Sprintf(format, args...)} }

// list returns the keys of the configs in a scope.
func list(ctx context.Context, server *nacosclient.ConfigAPI, scope Scope) (map[Name]configs.Key, error) {
	listed, err := server.ListConfigs(ctx, scope.Namespace)
	keys := map[Name]configs.Key{}
	for _, c := range slices.Backward(listed) { // of the two spellings of public, the first wins
		if scope.covers(c.Group) {
			keys[Name{c.Group, c.DataID}] = c.Key
		}
	}
	return keys, err
}

// read returns what the server has under a key. The config is nil if there is none.
func read(ctx context.Context, server *nacosclient.ConfigAPI, k configs.Key) (*nacosclient.ConfigState, *backup.Config, error) {
	state, err := server.Config(ctx, k, nil)
	if err == nil {
		err = state.Unreadable[configs.Main]
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read config %s: %w", k, err)
	}
	return state, state.Variants[configs.Main], nil
}

// PullResult says what a pull has done to the directory.
type PullResult struct {
	Configs int      `json:"configs"`
	Written []string `json:"written"` // paths
	Removed []string `json:"removed"`
}

const maxFileName = 255 // bytes, on common file systems

// Pull writes the configs of a scope to dir, without their gray releases. It replaces and removes
// only files that are as the last pull left them. If others are in the way, it fails with a
// [ConflictError], unless force is set.
func Pull(ctx context.Context, server *nacosclient.ConfigAPI, scope Scope, dir string, force bool) (*PullResult, error) {
	keys, err := list(ctx, server, scope)
	if err != nil {
		return nil, err
	}
	byName, texts := map[Name]*backup.Config{}, map[Name]string{}
	next := record{Scope: scope, Files: map[string]string{}, Versions: map[string]string{}}
	for n, k := range keys {
		state, config, err := read(ctx, server, k)
		if err != nil {
			return nil, err
		}
		if config != nil { // or it was deleted just now
			byName[n], texts[n] = config, config.Content
			next.Versions[n.String()] = state.Version()
		}
		if config != nil && state.Decrypted() { // no secret goes into a repository as plain text
			config.EncryptedDataKey = state.DataKey()
			config.Content = configs.Ciphertext(k.DataID, config.EncryptedDataKey, config.Content)
		}
	}
	names := slices.SortedFunc(maps.Keys(byName), Name.compare)
	files := map[string]string{archive.MetadataFile: encodeMetadata(names, byName)}
	applied := map[string]string{}
	for n, p := range pathsOf(names) {
		if len(path.Dir(p)) > maxFileName || len(path.Base(p)) > maxFileName {
			return nil, fmt.Errorf("the name of config %s is too long for a file: rename it, or pull other groups with --group", n)
		}
		files[p], applied[p] = byName[n].Content, texts[n]
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	result, err := planPull(root, files, applied, force)
	if err != nil {
		return nil, err
	}
	result.Configs = len(names)
	return result, result.write(root, next, files)
}

// planPull decides which files to write and to remove. applied has the configs' plain text, which
// can be replaced without loss.
func planPull(root *os.Root, files, applied map[string]string, force bool) (*PullResult, error) {
	last, err := readRecord(root)
	if err != nil {
		return nil, err
	}
	paths := slices.Collect(maps.Keys(files))
	for p := range last.Files {
		couldBePulled := fs.ValidPath(p) && strings.Count(p, "/") == 1 && !strings.HasPrefix(p, ".")
		if couldBePulled {
			paths = append(paths, p)
		}
	}
	slices.Sort(paths)
	result := &PullResult{Written: []string{}, Removed: []string{}}
	var foreign []string
	for _, p := range slices.Compact(paths) {
		folder, err := root.Lstat(path.Dir(p))
		if err == nil && !folder.IsDir() {
			return nil, fmt.Errorf("%s is a link or a file, where the folder of a group belongs: move it away", path.Dir(p))
		}
		data, err := readFile(root, p)
		exists := err == nil
		if !exists && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		content, wanted := files[p]
		switch {
		case exists && wanted && data == content, !exists && !wanted:
			continue
		case wanted:
			result.Written = append(result.Written, p)
		default:
			result.Removed = append(result.Removed, p)
		}
		sameText := wanted && (plain(data) == plain(content) || plain(data) == plain(applied[p]))
		if exists && !sameText && !last.unedited(p, data) {
			foreign = append(foreign, p)
		}
	}
	if len(foreign) > 0 && !force {
		return nil, conflict("nothing was pulled, because these files were edited or do not come from a pull: "+
			"apply them, move them away, or add --force to lose them\n%s", strings.Join(foreign, "\n"))
	}
	return result, nil
}

// write changes the directory. The record comes last, so that an interrupted pull can be repeated.
func (r *PullResult) write(root *os.Root, next record, files map[string]string) error {
	for _, p := range r.Removed {
		if err := root.Remove(p); err != nil {
			return err
		}
		_ = root.Remove(path.Dir(p)) // only if it is empty
	}
	for _, p := range r.Written {
		if err := writeFile(root, p, files[p]); err != nil {
			return err
		}
	}
	for p, content := range files {
		next.Files[p] = configs.MD5(content)
	}
	text, err := json.MarshalIndent(next, "", "  ")
	if err != nil {
		return err
	}
	return writeFile(root, recordFile, string(text)+"\n")
}

// writeFile replaces a file in one step, so that no apply finds half a config. A new file is private,
// because configs often hold passwords.
func writeFile(root *os.Root, name, content string) error {
	mode := fs.FileMode(0o600)
	if old, err := root.Lstat(name); err == nil {
		mode = old.Mode().Perm()
	}
	if err := root.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}
	temp := path.Join(path.Dir(name), rand.Text()+"~") // junk, if it is left behind
	defer root.Remove(temp)
	if err := root.WriteFile(temp, []byte(content), mode); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return root.Rename(temp, name)
}
