package doctor

import (
	"context"
	"slices"
	"strings"

	"nactor/internal/migrate/compat"
	"nactor/internal/nacosclient"
)

// checkUnsupported reports what the nodes have found that works only in Nacos. It names the nodes
// unless all have found the same.
func checkUnsupported(all []member) (out []Finding) {
	nodes, reporting := map[Finding][]string{}, 0
	for _, m := range all {
		// The unlisted address comes last, and repeats a node. As loopback, it may be the only one to report.
		if m.Unsupported == nil || !m.listed && reporting > 0 {
			continue
		}
		reporting++
		for _, f := range m.Unsupported {
			nodes[f] = append(nodes[f], m.address)
			if !slices.Contains(out, f) {
				out = append(out, f)
			}
		}
	}
	for i, f := range out {
		if len(nodes[f]) < reporting {
			out[i].Found = "on " + strings.Join(nodes[f], ", ") + ": " + f.Found
		}
	}
	return out
}

// checkUnreported checks from outside a server that reports no such findings, such as Nacos.
func checkUnreported(ctx context.Context, m member, server string, o nacosclient.Options) []Finding {
	if !m.hasState || m.Unsupported != nil {
		return nil
	}
	if m.DefaultPassword == "unknown" {
		return []Finding{newFinding("not checked", Note, "only administrators see the settings and features that work only in Nacos",
			"log in with nactor login, or run this on a node")}
	}
	c := nacosclient.New(server, o)
	defer c.Close()
	unseen := compat.UnseenHome(ctx, c)
	ctx, cancel := context.WithTimeout(ctx, compat.QuickTimeout)
	defer cancel()
	return append(compat.Remote(ctx, c, false), unseen...)
}
