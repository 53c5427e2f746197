package main

import (
	"encoding/json"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"nactor/cmd/nactor/cli"
	"nactor/internal/nacosclient"
	"nactor/internal/settings"
)

// The Makefile overrides both through the linker. The defaults serve a plain go build.
var (
	// A test checks that this matches the VERSION file.
	version = "0.10.0"
	// git archive substitutes the commit here; see .gitattributes. Do not add trailing comments to
	// these lines: the substitution would misalign them and fail the gofmt check.
	revision = "$Format:%H$"
)

var commit = shortCommit(revision, debug.ReadBuildInfo)

func init() { nacosclient.UserAgent = "Nactor/" + version }

// shortCommit abbreviates rev or, if that was not substituted, the commit that go build recorded.
func shortCommit(rev string, buildInfo func() (*debug.BuildInfo, bool)) string {
	if !strings.HasPrefix(rev, "$") {
		return fmt.Sprintf("%.12s", rev)
	}
	if info, ok := buildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				return fmt.Sprintf("%.12s", s.Value)
			}
		}
	}
	return "unknown"
}

func versionCommand() *cobra.Command {
	var asJSON bool
	c := &cobra.Command{
		Use:   "version",
		Short: "Print the Nactor version",
		Long: `Prints the version of this binary and the Nacos version that it reports by default.
"nactor members" shows the versions of running nodes.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !asJSON {
				fmt.Fprintln(cmd.OutOrStdout(), versionLine())
				return nil
			}
			body, err := json.Marshal(map[string]string{
				"nactorVersion": version, "nacosVersion": settings.NacosVersion, "commit": commit,
				"goVersion": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH,
			})
			if err != nil {
				return err
			}
			return cli.PrintJSON(cmd.OutOrStdout(), body)
		},
	}
	c.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return c
}

// addVersionFlag adds --version. Cobra's own needs a template for this output, and templates keep
// the linker from dropping unused methods, which take a sixth of the binary.
func addVersionFlag(root *cobra.Command) {
	wanted := root.Flags().BoolP("version", "v", false, "version for nactor")
	help := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) { // what a command without Run executes
		if *wanted && !c.Flags().Changed("help") {
			fmt.Fprintln(c.OutOrStdout(), versionLine())
			return
		}
		help(c, args)
	})
}

func versionLine() string {
	return fmt.Sprintf("nactor %s (reports Nacos %s to clients), commit %s, %s %s/%s",
		version, settings.NacosVersion, commit, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}
