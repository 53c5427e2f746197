package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"nactor/internal/settings"
)

func pidCommand() *cobra.Command {
	var home string
	c := &cobra.Command{
		Use:   "pid",
		Short: "Print the process ID of a running server",
		Long: `Prints the process ID of the server running in a home directory.

Exits with 1, printing nothing, if no server is running, and with 2 if the directory
does not exist.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			dir, err := findDataDir(home)
			if err != nil {
				return err
			}
			pid, _, err := runningServer(dir)
			if err != nil {
				return err
			}
			if pid == 0 {
				return errSilent
			}
			fmt.Fprintln(cmd.OutOrStdout(), pid)
			return nil
		},
	}
	c.Flags().StringVar(&home, "home", "", homeFlagHelp)
	return c
}

// packageHome is the home of the deb and rpm packages. Tests replace it.
var packageHome = "/var/lib/nactor"

const homeFlagHelp = "server home `directory` (default: see nactor --help)"

// findHome returns the home of an existing server. Without the flag that is the default home of
// nactor server, unless that is just a working directory and a package is installed.
func findHome(flag string) (string, error) {
	home, err := settings.FindHome(flag)
	if err != nil {
		return "", &exitError{exitUsage, err}
	}
	exists := func(path ...string) bool {
		_, err := os.Stat(filepath.Join(path...))
		return err == nil
	}
	if flag != "" || !exists(packageHome) || exists(dataDirOf(home), pidFile) || exists(home, "target", "nactor") || exists(home, "conf", "application.properties") {
		return home, nil
	}
	return packageHome, nil
}

// deniedPackageHome reports whether err means that this user may not look into the package's home,
// which is closed to all but root and the service account.
func deniedPackageHome(home string, err error) bool {
	return home == packageHome && errors.Is(err, fs.ErrPermission)
}

func findDataDir(flag string) (string, error) {
	home, err := findHome(flag)
	return dataDirOf(home), err
}

func dataDirOf(home string) string { return filepath.Join(home, "data") }
