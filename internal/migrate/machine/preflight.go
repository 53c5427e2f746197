package machine

import (
	"context"
	"crypto/rand"
	"encoding/base64"

	"nactor/internal/finding"
)

// Check is a condition of a replacement, which a preflight check tests too. It changes nothing.
type Check struct {
	Name string
	Run  func(context.Context) error
	// Later says that it needs something that the guide supplies after the preflight check, such as a key.
	Later bool
}

// RunChecks returns the first failure.
func RunChecks(ctx context.Context, checks []Check) error {
	for _, c := range checks {
		if err := c.Run(ctx); err != nil {
			return err
		}
	}
	return nil
}

// OpenToInspect is [Open] for a Java process that may belong to another user.
func OpenToInspect(o Options, java *Process) *Machine {
	o.Client = new(*o.Client)
	m := &Machine{Options: o, JavaProc: java, Standalone: java.Command.Standalone()}
	m.settingsErr = m.ResolveSettings()
	return m
}

// Preflight checks the launchers and the settings, and then runs checks up to the first one that stops a replacement.
func (m *Machine) Preflight(ctx context.Context, checks []Check) []finding.Finding {
	all := m.launcherFindings()
	if m.JavaProc.Partial { // its settings are unknown, which another finding says
		return all
	}
	missing, err := m.loadAssumingKeys()
	for _, lack := range missing {
		all = append(all, finding.Finding{Check: "keys", Level: finding.Warning, Found: lack.Error()})
	}
	if err != nil {
		return append(all, finding.Finding{Check: "settings", Level: finding.Blocker, Found: err.Error()})
	}
	for _, c := range checks {
		if err := c.Run(ctx); err != nil {
			all = append(all, finding.Finding{Check: c.Name, Level: blockerIf(!c.Later), Found: err.Error()})
			if !c.Later {
				break
			}
		}
	}
	return all
}

// loadAssumingKeys loads the settings with a random value for each key that they need and lack, and
// returns the errors that it has avoided in that way.
func (m *Machine) loadAssumingKeys() (avoided []error, err error) {
	err = m.Load()
	for _, name := range []string{"nactor.auth.token-key", "nactor.cluster.key"} {
		if err == nil {
			break
		}
		key := make([]byte, 48)
		rand.Read(key)
		m.assumed = append(m.assumed, name+"="+base64.StdEncoding.EncodeToString(key))
		next := m.Load()
		if next != nil && next.Error() == err.Error() {
			m.assumed = m.assumed[:len(m.assumed)-1]
			continue
		}
		avoided = append(avoided, err)
		err = next
	}
	return avoided, err
}

// AssumesKeys reports whether the settings have a key that only this preflight check knows.
func (m *Machine) AssumesKeys() bool { return len(m.assumed) > 0 }
