package node

import (
	"context"
	"os"
	"time"

	"nactor/internal/configs"
	"nactor/internal/finding"
	"nactor/internal/migrate/compat"
	"nactor/internal/nodestate"
	"nactor/internal/settings"
	"nactor/internal/sys/wake"
	"nactor/persistence/database"
)

// settingsInterval is how often the settings file is checked for changes.
const settingsInterval = 2 * time.Second

// checkHome warns about what in the home works only in Nacos. While authentication is off, it goes on
// to warn about each edit of the settings that would turn it on there.
func (n *Node) checkHome(context.Context) error {
	last := map[compat.Finding]bool{}
	report := func(findings []compat.Finding) {
		now := map[compat.Finding]bool{}
		for _, f := range findings {
			now[f] = true
			if !last[f] {
				n.warn(compat.Line(f))
			}
		}
		last = now
	}
	report(compat.Home(n.cfg.Raw))
	if n.cfg.Access.Required {
		return nil
	}
	var seen os.FileInfo
	n.background(every(settingsInterval, func() {
		info, err := os.Stat(n.cfg.Raw.File())
		if err == nil && (seen == nil || !info.ModTime().Equal(seen.ModTime()) || info.Size() != seen.Size()) {
			seen = info
			report(compat.Auth(n.cfg.Raw))
		}
	}))
	return nil
}

// checkContents logs the data that works only in Nacos, once the node has it.
func (n *Node) checkContents(context.Context) error {
	n.background(func(ctx context.Context) {
		for !n.state.Up() {
			if wake.Sleep(ctx, nodestate.PollInterval) != nil {
				return
			}
		}
		for _, f := range n.contentFindings() {
			n.logs.Main.Warn(compat.Line(f))
		}
	})
	return nil
}

func (n *Node) contentFindings() []compat.Finding {
	var c compat.Contents
	for key := range n.views.Services("") {
		if v := n.views.View(key); v != nil {
			c.AddService(key, v.Meta)
		}
	}
	for _, name := range n.configs.Names() {
		if name.Variant == configs.Main {
			c.AddConfig(name.Key)
		}
	}
	for _, p := range n.access.Accounts().Stored().Permissions {
		c.Permissions.Add(p)
	}
	return c.Findings(n.cfg.EncryptAES)
}

// unsupported returns all findings of this node, for nactor doctor.
func (n *Node) unsupported() any {
	findings := append(append([]compat.Finding{}, compat.Home(n.cfg.Raw)...), n.contentFindings()...)
	for _, conflict := range n.cfg.Conflicts {
		findings = append(findings, compat.Warning("settings", conflict))
	}
	if n.database != nil {
		findings = append(findings, rowFindings(n.database.Notes())...)
	}
	if text := CatchUpWarning(n.cfg); text != "" {
		findings = append(findings, compat.Warning("disk", text))
	}
	return findings
}

func rowFindings(notes []database.Note) (out []compat.Finding) {
	for _, n := range notes {
		f := compat.Rows(n.Found, n.Advice, n.Names)
		if n.AsInNacos {
			f.Level = finding.OK
		}
		out = append(out, f)
	}
	return out
}

// InspectDatabase returns what a node with these settings would find in its database, if it has one.
func InspectDatabase(ctx context.Context, p *settings.Properties) []compat.Finding {
	var notes []database.Note
	d, err := p.Database()
	if err == nil && len(d.Servers) > 0 {
		notes, err = database.Inspect(ctx, databaseOptions(d))
	}
	if err != nil {
		return []compat.Finding{compat.NotChecked("the database", err, "fix the cause, and check again")}
	}
	return rowFindings(notes)
}
