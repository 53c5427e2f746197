package homedir

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"

	"nactor/cmd/nactor/exit"
	"nactor/internal/settings"
)

// PackageHome is the home of the deb and rpm packages. Tests replace it.
var PackageHome = "/var/lib/nactor"

// Find returns the home of an existing server. Without the flag that is the default home of
// nactor server, unless that is just a working directory and a package is installed.
func Find(flag string) (string, error) {
	home, err := settings.FindHome(flag)
	if err != nil {
		return "", exit.With(exit.Usage, err)
	}
	exists := func(path ...string) bool {
		_, err := os.Stat(filepath.Join(path...))
		return err == nil
	}
	isHome := exists(DataDir(home), PIDFile) || exists(home, "target", "nactor") || exists(home, "conf", "application.properties")
	if flag != "" || !exists(PackageHome) || isHome {
		return home, nil
	}
	return PackageHome, nil
}

// IsUsed reports whether a directory is the package's home, or a server has run in it.
func IsUsed(home string) bool {
	_, err := os.Stat(filepath.Join(DataDir(home), PIDFile))
	return home == PackageHome || !errors.Is(err, fs.ErrNotExist)
}

// DeniedPackageHome reports whether err means that this user may not look into the package's home,
// which is closed to all but root and the service account.
func DeniedPackageHome(home string, err error) bool {
	return home == PackageHome && errors.Is(err, fs.ErrPermission)
}

// FindDataDir is like [Find], and returns the data directory.
func FindDataDir(flag string) (string, error) {
	home, err := Find(flag)
	return DataDir(home), err
}

// DataDir returns the data directory of a home.
func DataDir(home string) string { return filepath.Join(home, "data") }

// ServerAddress returns the local address of the server that uses the data directory dir.
func ServerAddress(dir string) (string, error) {
	pid, addr, err := RunningServer(dir)
	switch {
	case err != nil:
		return "", err
	case pid == 0:
		return "", errors.New("no server is running in this home: " + filepath.Dir(dir))
	case addr == "":
		return "", fmt.Errorf("the server (%d) is still starting and does not respond yet", pid)
	}
	return Dialable(addr), nil
}

// Dialable converts a listen address to one that can be dialed.
func Dialable(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return addr
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return addr
}
