package main

import (
	"fmt"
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
	c.Flags().StringVar(&home, "home", "", "server home `directory` (default: same as nactor server)")
	return c
}

func findDataDir(home string) (string, error) {
	home, err := settings.FindHome(home)
	if err != nil {
		return "", &exitError{exitUsage, err}
	}
	return dataDirOf(home), nil
}

func dataDirOf(home string) string { return filepath.Join(home, "data") }
