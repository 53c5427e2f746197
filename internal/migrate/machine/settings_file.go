package machine

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"nactor/internal/settings"
	"nactor/internal/sys/files"
)

const (
	settingsFile  = "conf/application.properties"
	byteOrderMark = "\uFEFF"
	// headerFormat begins a file with carried settings, and records what a rollback restores.
	headerFormat = "#nactor:upgrade has carried over Java's settings. A rollback undoes the marked lines. Before: mode %o, owner %d:%d, checksum %x\n"
)

var header = regexp.MustCompile(`(?m)^#nactor:upgrade .*\n`)

// propertiesFile is the settings file of a home.
type propertiesFile struct {
	path      string // without links
	bom, text string
	mode      fs.FileMode
	uid, gid  int
}

// openSettings reads the file. A missing one is empty.
func openSettings(home string) (*propertiesFile, error) {
	f := &propertiesFile{path: filepath.Join(home, settingsFile), mode: 0o644, uid: os.Geteuid(), gid: os.Getegid()}
	info, err := os.Stat(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return f, nil
	}
	if err != nil {
		return nil, err
	}
	f.mode = info.Mode().Perm()
	f.uid = ownerOf(info)
	f.gid = groupOf(info)
	if f.path, err = filepath.EvalSymlinks(f.path); err != nil {
		return nil, err
	}
	data, err := os.ReadFile(f.path)
	f.text = strings.TrimPrefix(string(data), byteOrderMark)
	f.bom = string(data[:len(data)-len(f.text)])
	return f, err
}

func (f *propertiesFile) save() error {
	out, err := files.CreatePending(f.path, 0o600)
	if err != nil {
		return err
	}
	defer out.Discard()
	if out.Chown(f.uid, f.gid) != nil {
		f.mode &^= 0o070 // it has another group now
	}
	_ = out.Chmod(f.mode) // some mounts decide that
	if _, err := out.WriteString(f.bom + f.text); err != nil {
		return err
	}
	return out.Commit()
}

// CheckSettingsWritable returns why [CarrySettings] cannot change the file of a home.
func CheckSettingsWritable(home string) error {
	f, err := openSettings(home)
	if err != nil {
		return err
	}
	dir := filepath.Dir(f.path)
	resolved, _ := filepath.EvalSymlinks(home) // it exists
	switch {
	case filepath.IsAbs(settings.InHome(resolved, f.path)) && exists(f.path):
		return fmt.Errorf("it is a link to %s, which other nodes may share", f.path)
	case f.uid != os.Geteuid() && os.Geteuid() != 0:
		return errors.New("it belongs to another user")
	case !writable(dir):
		return fmt.Errorf("%s is not writable", dir)
	}
	return nil
}

// CarrySettings applies changes to the settings file of a home. If they may have a secret, only the
// user uid can read the file afterwards. It means the same to Java as before.
func CarrySettings(home string, changes []settings.Change, uid int) error {
	if len(changes) == 0 {
		return nil
	}
	f, err := openSettings(home)
	if err != nil {
		return err
	}
	first := header.FindString(f.text)
	if first == "" {
		first = fmt.Sprintf(headerFormat, uint32(f.mode), f.uid, f.gid, f.checksum())
	}
	f.text = first + settings.ApplyChanges(header.ReplaceAllString(f.text, ""), changes)
	if slices.ContainsFunc(changes, settings.Change.Secret) {
		f.mode &= 0o700
		f.uid = uid
	}
	return f.save()
}

// HasCarriedSettings reports whether [CarrySettings] has changed the file of a home.
func HasCarriedSettings(home string) bool {
	f, err := openSettings(home)
	return err == nil && header.MatchString(f.text)
}

// restoreSettings undoes [CarrySettings], unless Java needs the carried settings.
func restoreSettings(home string) error {
	if !HasCarriedSettings(home) {
		return nil
	}
	c, _ := LoadCommand(home) // without one, Java starts without flags
	if running, _ := FindJava(home); running != nil {
		c = running.Command
	}
	java := c.Java()
	java.Version = c.jarVersion() // it needs no line for one of its own defaults
	if java.NeedsChanges(home) {
		return nil
	}
	f, err := openSettings(home)
	if err != nil {
		return err
	}
	first := header.FindString(f.text)
	f.text = settings.RevertChanges(header.ReplaceAllString(f.text, ""))
	original := *f
	var sum uint32
	_, err = fmt.Sscanf(first, headerFormat, &original.mode, &original.uid, &original.gid, &sum)
	if err == nil && sum == f.checksum() { // an edit may have added a secret
		return original.save()
	}
	return f.save()
}

func (f *propertiesFile) checksum() uint32 { return crc32.ChecksumIEEE([]byte(f.text)) }
