package doctor

import (
	"os"
	"path/filepath"
	"runtime"

	"nactor/internal/debuginfo"
	"nactor/internal/settings"
)

// Secrets names the files of a home that have a secret, and that every user can read. A group is the
// operator's choice: the packages use one to let the server read what root owns.
func Secrets(p *settings.Properties) (out []Finding) {
	if runtime.GOOS == "windows" { // its files have no such permissions
		return nil
	}
	paths := p.SecretFiles()
	if log := filepath.Join(p.Home(), "logs", "start.out"); debuginfo.HasSecretSetting(log) {
		paths = append(paths, log)
	}
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && info.Mode().Perm()&0o004 != 0 {
			out = append(out, newFinding("settings", Note, settings.InHome(p.Home(), path)+" has a secret, and other users can read it",
				"run chmod o-r "+path+", and make sure that the server's user owns it"))
		}
	}
	return out
}
