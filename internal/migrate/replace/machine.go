package replace

import (
	"cmp"
	"context"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/machine"
	"nactor/internal/settings"
)

// Machine gives a cutover, which replaces all nodes of a later Nacos at once, the parts of a
// replacement that concern one home: its Java process, settings and credentials.
type Machine struct {
	node        localNode
	settingsErr error
}

// OpenMachine finds the home and its Java process. It changes nothing.
func OpenMachine(o Options) (*Machine, error) {
	o.Java = new(*o.Java)
	m := &Machine{node: newLocalNode(o)}
	if err := m.node.findJava(); err != nil {
		return nil, err
	}
	m.settingsErr = m.node.resolveSettings()
	m.node.standalone = m.JavaCommand().Standalone()
	return m, nil
}

// ResolveRestoredSettings resolves Java's settings although Nactor has a store, because a return has
// taken them out of the file.
func (m *Machine) ResolveRestoredSettings() {
	var err error
	m.node.javaSettings, err = ResolveSettings(m.Home(), m.Java(), false)
	m.settingsErr = invalidSettings(err)
}

// Home returns the absolute path of the home.
func (m *Machine) Home() string { return m.node.home }

// Java returns the process that ran when the machine was opened, or nil.
func (m *Machine) Java() *machine.Process { return m.node.javaProc }

// JavaCommand returns the command of the running or the replaced Java node, or the zero value.
func (m *Machine) JavaCommand() machine.Command {
	if java := m.Java(); java != nil {
		return java.Command
	}
	c, _ := machine.LoadCommand(m.Home())
	return c
}

// RunsLaterNacos reports whether the Java process runs the 2.x logic.
func (m *Machine) RunsLaterNacos(ctx context.Context) bool {
	if m.Java() == nil {
		return false
	}
	return m.JavaCommand().CheckCanLead() != nil || m.node.checkVersion(ctx) != nil
}

// Load returns the settings of the new server, and a client with an administrator's credentials.
func (m *Machine) Load() (*settings.Config, *distro.Client, error) {
	n := &m.node
	if err := cmp.Or(m.settingsErr, n.loadSettings()); err != nil {
		return nil, nil, err
	}
	return n.cfg, n.client, invalidSettings(n.env.CheckSettings(n.cfg))
}

// CheckJavaSettings prints what is carried over, and returns an error if something that matters cannot be.
func (m *Machine) CheckJavaSettings() error { return m.node.checkJavaSettings(m.node.force) }

// CheckEdits returns an error if Java would start without an edit that matters.
func (m *Machine) CheckEdits() error { return m.node.checkEdits() }

// CarrySettings writes Java's settings to the file, and saves its command. It is idempotent.
func (m *Machine) CarrySettings() error { return m.node.carrySettings() }

// ServerCommand returns the command that starts the new server.
func (m *Machine) ServerCommand() machine.Command { return m.node.serverCommand() }
