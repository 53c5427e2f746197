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
		Short: "Print the process id of the server that runs in a home",
		Long: "Prints the process id of the server that runs in a home. If none runs, it prints nothing and the exit\n" +
			"code is 1. If there is no such home, the exit code is 2.",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			dir, err := dataDir(home)
			if err != nil {
				return err
			}
			pid, _, err := servedBy(dir)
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
	c.Flags().StringVar(&home, "home", "", "`directory` of the server (default as for nactor server)")
	return c
}

func dataDir(home string) (string, error) {
	home, err := settings.FindHome(home)
	if err != nil {
		return "", &coded{exitUsage, err}
	}
	return dataOf(home), nil
}

func dataOf(home string) string { return filepath.Join(home, "data") }
