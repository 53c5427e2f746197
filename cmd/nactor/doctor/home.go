package doctor

import (
	"context"
	"fmt"
	"strings"

	"nactor/cmd/nactor/node"
	"nactor/internal/files"
	"nactor/internal/settings"
)

// Home looks at the settings and the disk of a home. cfg and err are what reading the settings has led to.
func Home(cfg *settings.Config, err error) (out []Finding) {
	if err != nil {
		for line := range strings.Lines(err.Error()) {
			out = append(out, say("settings", Wrong, strings.TrimSpace(line), "the server does not start with it: mend it"))
		}
		return out
	}
	for _, w := range cfg.Warnings {
		out = append(out, say("settings", Note, w, ""))
	}
	if names := cfg.Raw.Ignored(); len(names) > 0 {
		out = append(out, say("settings", Note, "these have no meaning for this server: "+strings.Join(names, ", "), ""))
	}
	if id := cfg.Access.Identity; cfg.Access.Required && id.Header == "serverIdentity" && id.Value == "security" {
		out = append(out, say("settings", Note, "nacos.core.auth.server.identity.value is the one that Nacos was shipped with", "it is needed beside Java nodes only: remove it when there are none"))
	}
	if len(out) == 0 {
		out = append(out, say("settings", OK, "all of them are understood", ""))
	}
	return append(out, disk(cfg)...)
}

// logFiles is how many files of logs grow.
const logFiles = 5

func disk(cfg *settings.Config) []Finding {
	free, err := files.Free(cfg.Home)
	logs := int64(cfg.Logging.MaxSizeMB) << 20 * int64(cfg.Logging.MaxFiles+1) * logFiles
	found := fmt.Sprintf("%d MB are free for %s", free>>20, cfg.Home)
	switch {
	case err != nil:
		return []Finding{say("disk", Wrong, err.Error(), "")}
	case free < cfg.StoreMinFree:
		return []Finding{say("disk", Wrong, found+": persistent changes are refused", "free some space")}
	case free < logs:
		return []Finding{say("disk", Note, found+fmt.Sprintf(", and logs may take %d MB", logs>>20), "free some space, or set nactor.log.max-files")}
	}
	return []Finding{say("disk", OK, found, "")}
}

// Between tries whether a node with these settings could work with others, which are named by their HTTP addresses, and with its
// database.
func Between(ctx context.Context, cfg *settings.Config, others []string) (out []Finding) {
	if err := node.Check(ctx, cfg, nil); err != nil {
		return []Finding{say("settings", Wrong, err.Error(), "")}
	}
	for _, other := range others {
		if err := node.Check(ctx, cfg, []string{other}); err != nil {
			out = append(out, say("ports", Wrong, fmt.Sprintf("this node cannot work with %s: %v", other, err), "nodes need all ports of each other, and the same nactor.cluster.key"))
		}
	}
	if len(others) > 0 && len(out) == 0 {
		out = append(out, say("ports", OK, "this node reaches the others on all ports between nodes", ""))
	}
	return out
}
