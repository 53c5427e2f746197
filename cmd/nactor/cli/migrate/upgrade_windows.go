package migrate

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"nactor/internal/finding"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/settings"
)

// errUnsupported is returned on Windows: replacing a Java node requires inspecting and signaling
// its process.
var errUnsupported = errors.New("this command is supported on Linux only; " +
	"on Windows, stop Nacos and start this server in its home, as docs/upgrade-1x-to-2.md describes")

func upgradeReplaceCommand() *cobra.Command {
	return unsupportedCommand("replace", "Replace a Java Nacos node with Nactor (Linux only)")
}

func upgradeStopCommand() *cobra.Command {
	return unsupportedCommand("stop", "Stop a Java Nacos node without losing instances (Linux only)")
}

func upgradeCheckStopCommand() *cobra.Command {
	c := unsupportedCommand("check-stop", "Check that the Java nodes do not need this Nactor node (Linux only)")
	c.Hidden = true
	return c
}

func upgradeReturnCommand() *cobra.Command {
	return unsupportedCommand("return", "Roll a node back to Java Nacos (Linux only)")
}

func unsupportedCommand(use, short string) *cobra.Command {
	return &cobra.Command{
		Use:                use,
		Short:              short,
		DisableFlagParsing: true,
		RunE:               func(*cobra.Command, []string) error { return errUnsupported },
	}
}

func checkMachine(context.Context, *distro.Client, inspectedHome, []finding.Finding) []finding.Finding {
	return nil
}

// SucceedJava does nothing, because Java nodes cannot be detected on Windows.
func SucceedJava(context.Context, *settings.Config, func(string)) error { return nil }
