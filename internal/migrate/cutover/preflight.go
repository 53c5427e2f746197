package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/finding"
	"nactor/internal/migrate/machine"
	"nactor/internal/settings"
)

// Preflight makes the checks of [Replace] that concern a machine, and changes nothing. unsupported
// is what [Options.Unsupported] has found, which the caller reports.
func Preflight(ctx context.Context, m *machine.Machine, unsupported []finding.Finding) []finding.Finding {
	if err := checkMethod(ctx, m); err != nil {
		return []finding.Finding{{Check: "method", Level: finding.Blocker, Found: err.Error()}}
	}
	r := &replacement{}
	r.Machine = m
	r.Firewall = true
	findings := m.Preflight(ctx, slices.Insert(r.checks(), 0, machine.Check{Name: "members", Run: r.fetchMembers}))
	var checks []string
	for _, f := range needingForce(unsupported) {
		checks = append(checks, strconv.Quote(f.Check))
	}
	if len(checks) == 0 {
		return findings
	}
	slices.Sort(checks)
	return append(findings, finding.Finding{
		Check: "features", Level: finding.Blocker,
		Found:  "nactor upgrade replace would refuse to run, because of the findings " + strings.Join(slices.Compact(checks), ", "),
		Advice: "follow their advice, or run nactor upgrade replace with --force to do without those features",
	})
}

// needingForce returns the findings about Java's features that stop a replacement without --force.
func needingForce(unsupported []finding.Finding) []finding.Finding {
	return slices.DeleteFunc(slices.Clone(unsupported), func(f finding.Finding) bool { return f.Level == finding.OK })
}

// checks are the conditions of a replacement, apart from the features that Java uses.
func (r *replacement) checks() []machine.Check {
	return []machine.Check{
		{Name: "method", Run: r.checkHome},
		{Name: "version", Run: r.checkVersion},
		{Name: "authentication", Run: r.checkOpen},
		{Name: "keys", Later: true, Run: func(ctx context.Context) (err error) {
			r.tokens, err = r.findTokenKey(ctx)
			return err
		}},
		{Name: "members", Run: r.checkMembers},
		{Name: "ports", Run: r.checkPorts},
		{Name: "firewall", Later: true, Run: r.checkFirewall},
		{Name: "storage", Run: func(ctx context.Context) error { return r.Env.CanJoin(ctx, r.Config, nil) }},
	}
}

func (r *replacement) checkHome(context.Context) error {
	switch {
	case r.Config.Storage != settings.External:
		return errEmbedded
	case r.JavaProc == nil:
		return errors.New("no other machine has switched, and Java does not run here: start it with bin/startup.sh")
	case r.NactorPID() != 0:
		return fmt.Errorf("a Nactor server is already waiting in this home: end process %d", r.NactorPID())
	}
	return nil
}

func (r *replacement) checkVersion(ctx context.Context) error {
	java := r.localClient()
	defer java.Close()
	state, err := java.State(ctx)
	if err != nil {
		return fmt.Errorf("ask the Java node for its version: %w", err)
	}
	r.version = state.Version
	return checkCopyable(r.version)
}

// checkOpen returns an error if Java requires a login where its replacement would not. No flag overrides it.
func (r *replacement) checkOpen(ctx context.Context) error {
	if r.Config.Access.Required {
		return nil
	}
	java := r.localClient()
	defer java.Close()
	const unread = ", but the settings that this command can read do not, so Nactor would be open: add %s=true to conf/application.properties on all machines"
	switch {
	case java.RequiresLogin(ctx):
		return fmt.Errorf("this Nacos requires a login"+unread, "nacos.core.auth.enabled")
	case !r.Config.Access.AdminAPI && java.RequiresAdminLogin(ctx):
		return fmt.Errorf("this Nacos requires a login for its admin API"+unread, "nacos.core.auth.admin.enabled")
	}
	return context.Cause(ctx)
}

func (r *replacement) checkPorts(ctx context.Context) error {
	if err := r.CheckDNSPort(ctx); err != nil || !r.clustered() {
		return err
	}
	return r.CheckGossipPort(ctx)
}
