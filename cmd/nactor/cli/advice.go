package cli

import (
	"regexp"
	"strings"

	"nactor/internal/finding"
)

// serverCommand matches the commands in advice that talk to a server, with any --server that they have.
var serverCommand = regexp.MustCompile(
	`nactor (login|upgrade (status|accept-loss)|user password \w+|members remove \S+:\d+( --yes)?)( --server)?`)

// NameServer adds --server to the commands in the advice of findings. Without it they would go to the
// default server, which may belong to another cluster.
func NameServer(findings []finding.Finding, server string) []finding.Finding {
	for i, f := range findings {
		findings[i].Advice = serverCommand.ReplaceAllStringFunc(f.Advice, func(command string) string {
			if strings.HasSuffix(command, "--server") {
				return command
			}
			return command + " --server " + server
		})
	}
	return findings
}
