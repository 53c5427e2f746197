package doctor

import (
	"context"
	"fmt"
	"os"
	"strings"

	"nactor/cmd/nactor/node"
	"nactor/internal/finding"
	"nactor/internal/migrate/machine"
	"nactor/internal/settings"
	"nactor/internal/sys/files"
)

// Home checks the settings and the disk space of a home. cfg and err are the results of loading the
// settings.
func Home(cfg *settings.Config, err error) (out []Finding) {
	if err != nil {
		for line := range strings.Lines(err.Error()) {
			out = append(out, newFinding("settings", Wrong, strings.TrimSpace(line), "fix this setting; the server cannot start with it"))
		}
		return out
	}
	for _, w := range cfg.Warnings {
		out = append(out, newFinding("settings", Note, w, ""))
	}
	if names := cfg.Raw.Ignored(); len(names) > 0 {
		out = append(out, newFinding("settings", Note, "these are ignored by this server: "+strings.Join(names, ", "), ""))
	}
	if id := cfg.Access.Identity; cfg.Access.Required && id.Header == "serverIdentity" && id.Value == "security" {
		out = append(out, newFinding("settings", Note, "nacos.core.auth.server.identity.value has the Nacos default value",
			"only Java nodes need it; remove it once they are gone"))
	}
	if len(out) == 0 {
		out = append(out, newFinding("settings", OK, "all settings are valid", ""))
	}
	if text := node.CatchUpWarning(cfg); text != "" {
		out = append(out, newFinding("disk", Note, text, ""))
	}
	return append(out, checkDisk(cfg)...)
}

// NextBoot checks that a home's server runs in its unit, and that a home that was Java's would start
// Nactor again. pid is its server, or 0.
func NextBoot(home string, pid int) []Finding {
	all := machine.CheckReplacedHome(home, pid)
	for i, f := range all {
		if f.Level == finding.Blocker {
			all[i].Level = Wrong
		}
	}
	return all
}

// Firewall reports the rule that an unfinished return has left.
func Firewall(home string) []Finding {
	rule := machine.FindClosedPorts(home)
	if rule == nil {
		return nil
	}
	effect := "keeps clients from this node"
	if !rule.InEffect {
		effect = "will keep clients from this node after Java's next start"
	}
	return []Finding{newFinding("ports", Wrong, "the firewall rule "+rule.Name+" of nactor upgrade return "+effect,
		"unless that command is running, run it again, or let them in now: "+rule.OpenLine())}
}

// logFiles is the number of logs that grow and rotate.
const logFiles = 5

func checkDisk(cfg *settings.Config) []Finding {
	dir := cfg.DataDir() // often a volume of its own
	if _, err := os.Stat(dir); err != nil {
		dir = cfg.Home
	}
	free, err := files.Free(dir)
	logs := int64(cfg.Logging.MaxSizeMB) << 20 * int64(cfg.Logging.MaxFiles+1) * logFiles
	found := fmt.Sprintf("%d MB free for %s", free>>20, dir)
	switch {
	case err != nil:
		return []Finding{newFinding("disk", Wrong, err.Error(), "")}
	case free < cfg.StoreMinFree:
		return []Finding{newFinding("disk", Wrong, found+": persistent writes are rejected", "free up disk space")}
	case free < logs:
		return []Finding{
			newFinding("disk", Note, found+fmt.Sprintf(", but logs can grow to %d MB", logs>>20),
				"free up disk space, or lower nactor.log.max-files"),
		}
	}
	return []Finding{newFinding("disk", OK, found, "")}
}

// Connectivity checks that a node with these settings can connect to its database and to the other
// nodes, given by their HTTP addresses.
func Connectivity(ctx context.Context, cfg *settings.Config, others []string) (out []Finding) {
	if err := node.Check(ctx, cfg, nil); err != nil {
		return []Finding{newFinding("settings", Wrong, err.Error(), "")}
	}
	for _, other := range others {
		if err := node.Check(ctx, cfg, []string{other}); err != nil {
			out = append(out, newFinding("ports", Wrong, fmt.Sprintf("this node cannot connect to %s: %v", other, err),
				"open all ports between the nodes. If nactor.cluster.key differs, copy it from the majority"))
		}
	}
	if len(others) > 0 && len(out) == 0 {
		out = append(out, newFinding("ports", OK, "this node can reach the other nodes on all cluster ports", ""))
	}
	return out
}
