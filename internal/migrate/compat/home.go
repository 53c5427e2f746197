package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/settings"
	"nactor/internal/sys/textfile"
)

// Home checks the home directory of a Nacos or Nactor server, given by its settings, which need not be valid.
func Home(p *settings.Properties) []Finding {
	return slices.Concat(Auth(p), plugins(p), limitRules(p))
}

// Auth reports what would turn authentication on in Nacos, but does not with these settings.
func Auth(p *settings.Properties) (out []Finding) {
	for _, u := range p.UnappliedAuth() {
		out = append(out, note("sign-in", u.Found, u.Advice))
	}
	return out
}

// Warning returns the finding for a text that includes its advice.
func Warning(check, text string) Finding { return note(check, text, "") }

// limitRules reports the rule files of Nacos's control plugin. The older data/loader/limitRule applies.
func limitRules(p *settings.Properties) (out []Finding) {
	data := filepath.Join(fromHome(p, p.Value("nacos.plugin.control.rule.local.basedir")), "data")
	path := filepath.Join(data, "connection", "limitRule")
	if text := readRule(path); text != "" {
		var rule struct{ CountLimit *int }
		found := "the connection limit in " + settings.InHome(p.Home(), path) + " does not apply"
		const setting = "nactor.grpc.max-clients"
		switch err := json.Unmarshal([]byte(text), &rule); {
		case err != nil:
			out = append(out, note("limit rules", found, "copy its countLimit to "+setting))
		case rule.CountLimit != nil && *rule.CountLimit >= 0 && p.Value(setting) != strconv.Itoa(*rule.CountLimit):
			out = append(out, note("limit rules", found, fmt.Sprintf("set %s=%d", setting, *rule.CountLimit)))
		}
	}
	var points sample
	entries, _ := os.ReadDir(filepath.Join(data, "tps")) // usually missing
	for _, e := range entries {
		if path := filepath.Join(data, "tps", e.Name()); readRule(path) != "" {
			points.add(settings.InHome(p.Home(), path))
		}
	}
	if points.count > 0 {
		out = append(out, note("limit rules", "TPS rules do not apply ("+points.String()+")",
			"requests are limited only under overload, see docs/limits.md; for fixed rates, use a proxy"))
	}
	return out
}

// readRule returns the text of a rule file, or "" if there is no rule. Nacos creates empty files.
func readRule(path string) string {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Size() == 0 {
		return ""
	}
	data, err := os.ReadFile(path)
	text, decodeErr := textfile.DecodeJava(data)
	if err != nil || decodeErr != nil {
		return "unreadable"
	}
	return strings.TrimSpace(text)
}

// fromHome resolves a path of the settings. "" is the home.
func fromHome(p *settings.Properties, path string) string {
	if filepath.IsAbs(path) {
		return filepath.Clean(path)
	}
	return filepath.Join(p.Home(), path)
}
