package main

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"nactor/internal/settings"
)

// errNotHere says why Java nodes are replaced on other systems only: their processes are looked into and stopped.
var errNotHere = errors.New("this works on Linux only: on Windows, stop Nacos and start this server in its home, as docs/upgrade.md describes")

func upgradeReplaceCommand() *cobra.Command {
	return notHere("replace", "Take the place of the Java node that runs in a home (on Linux)")
}

func upgradeReturnCommand() *cobra.Command {
	return notHere("return", "Give the place back to the Java node (on Linux)")
}

func notHere(use, short string) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, DisableFlagParsing: true, RunE: func(*cobra.Command, []string) error { return errNotHere }}
}

// succeedJava waits for no Java node: none can be found here.
func succeedJava(context.Context, *settings.Config, func(string)) error { return nil }
