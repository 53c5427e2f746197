package machine

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"nactor/internal/finding"
	"nactor/internal/migrate/machine/javahome"
	"nactor/internal/settings"
)

// JavaSettings are the settings of a Java node, on their way into the settings file of its home.
type JavaSettings struct {
	*settings.Carryover
	home       string
	java       Process
	unwritable error // why the file cannot be changed
}

// ResolveSettings resolves the settings of the Java node of a home, and changes nothing. java is nil
// if it has stopped. The result is nil if its command is unknown, or if Nactor has taken over: then
// the file has the settings, with the operator's later edits.
func ResolveSettings(home string, java *Process, hasStore bool) (*JavaSettings, error) {
	runsWithoutUnit := java != nil && java.Unit == "" // once Java has stopped, its unit may be what runs this command
	if java == nil {
		c, known := LastCommand(home)
		if !known || hasStore || HasCarriedSettings(home) {
			return nil, nil
		}
		java = &Process{UID: os.Geteuid(), Command: c}
	}
	lasting := os.Environ()
	if java.Unit != "" || java.Partial { // this shell's variables cannot be compared with unknown ones
		lasting = java.Command.Env
	}
	command := java.Command.Java()
	command.Version = cmp.Or(java.Version, java.Command.jarVersion())
	t, err := settings.PlanCarryover(home, command, lasting)
	if err != nil {
		return nil, err
	}
	s := &JavaSettings{Carryover: t, home: home, java: *java}
	if len(t.Changes) > 0 {
		s.unwritable = CheckSettingsWritable(home)
	}
	if s.unwritable != nil && runsWithoutUnit { // a restart has the container's variables, but not this shell's
		restarted, err := settings.PlanCarryover(home, command, java.InitEnv)
		if err != nil {
			return nil, err
		}
		s.Lost = restarted.Lost
	}
	s.java.Command.Resolved = t.Resolved
	s.java.Command.Dropped = t.Misread
	return s, nil
}

// Options returns those of a server with these settings.
func (s *JavaSettings) Options() settings.Options {
	return serverOptions(s.home, s.java.Command, s.Changes)
}

// Findings names what is carried over, and what cannot be. It shows no value.
func (s *JavaSettings) Findings() (all []finding.Finding) {
	add := func(critical bool, found, advice string) {
		f := finding.Finding{Check: "settings", Level: finding.Warning, Found: found, Advice: advice}
		if critical {
			f.Level = finding.Blocker
		}
		all = append(all, f)
	}
	list := listChanges(s.Changes)
	switch {
	case s.java.Partial:
		add(false, "Java's environment was not checked, because it cannot be read", "run this as user "+UserName(s.java.UID)+", with Java's group")
	case s.unwritable != nil && slices.ContainsFunc(s.Lost, settings.Change.Critical):
		add(true, fmt.Sprintf("conf/application.properties cannot be changed (%v), so a restart could lose %s", s.unwritable, listChanges(s.Lost)),
			"put Java's values into that file, or make it a file of this home that this user can replace")
	case s.unwritable != nil:
		add(false, fmt.Sprintf("conf/application.properties cannot be changed (%v), so it does not get %s", s.unwritable, list),
			"supply that at every start, from outside bin/startup.sh, which is replaced; or put Java's values into the file")
	case list != "":
		all = append(all, finding.Finding{Check: "settings", Level: finding.OK, Found: "conf/application.properties gets " + list})
	}
	for _, p := range slices.Concat(s.Problems, s.ManagementProblems()) {
		add(p.Critical, p.Found, p.Advice)
	}
	return all
}

func listChanges(changes []settings.Change) string {
	var names []string
	for _, c := range changes {
		if c.Source == "" {
			names = append(names, c.Key+" (unset in Java)")
		} else {
			names = append(names, c.Key+" (from "+c.Source+")")
		}
	}
	return strings.Join(names, ", ")
}

// ResolveSettings resolves the settings of the Java node, for the new server to inherit.
func (m *Machine) ResolveSettings() (err error) {
	_, hasStore := m.Env.StoreWritten((&settings.Config{Home: m.Home}).DataDir())
	m.javaSettings, err = ResolveSettings(m.Home, m.JavaProc, hasStore)
	return invalidSettings(err)
}

// SetJavaVersion resolves the settings again for the version that the running Java node reports,
// because its defaults depend on the version.
func (m *Machine) SetJavaVersion(version string) {
	m.JavaProc.Version = version
	m.settingsErr = m.ResolveSettings()
}

// CheckJavaSettings prints the findings, and returns an error if one of them stops the replacement.
func (m *Machine) CheckJavaSettings(force bool) error {
	if m.javaSettings == nil {
		return nil
	}
	findings := m.javaSettings.Findings()
	isBlocker := func(f finding.Finding) bool { return f.Level == finding.Blocker }
	_ = m.Env.PrintFindings(m.Out, findings) // the command survives a closed output
	if !force && slices.ContainsFunc(findings, isBlocker) {
		return errors.New("a setting of Java that decides data, addresses or security cannot be carried over, so nothing was changed: " +
			"fix it as shown after the arrow. --force goes on without it, and also if the other nodes may lack data")
	}
	return nil
}

// CheckEdits returns an error if a rollback would undo an edit that matters, such as a new database password.
func (m *Machine) CheckEdits() error {
	c, err := LoadCommand(m.Home)
	if err != nil || m.Force || m.JavaProc != nil || !HasCarriedSettings(m.Home) {
		return nil
	}
	t, err := settings.PlanCarryover(m.Home, c.Java(), nil)
	if err != nil {
		return err
	}
	var edited []string
	for _, change := range t.Changes {
		readByJava := change.Source != "" && change.Source != settings.DefaultSource
		if readByJava && (change.Critical() || change.Secret()) {
			edited = append(edited, change.Key+" (from "+change.Source+")")
		}
	}
	if edited == nil {
		return nil
	}
	return fmt.Errorf("conf/application.properties was edited, but Java would start with its old %s: "+
		"change or remove that in data/java-node.json and in Java's scripts. "+
		"--force discards the edit, and also goes on if the other nodes may lack data", strings.Join(edited, ", "))
}

// CarrySettings writes Java's settings to the file, and saves its command for a rollback. It is idempotent.
func (m *Machine) CarrySettings() error {
	s := m.javaSettings
	if s == nil {
		return nil
	}
	c := s.java.Command
	if len(s.Changes) == 0 { // the file never needs them, and they would override its later edits
		c.Dropped = c.Resolved
	}
	if s.unwritable != nil {
		c.Resolved = nil // later commands still need them
	} else if err := CarrySettings(m.Home, s.Changes, s.java.UID); err != nil {
		return fmt.Errorf("carry over Java's settings; to do without, put its values into the file yourself: %w", err)
	}
	if c.Standalone() && !m.Standalone { // only a cutover has a rollback, and the file would suggest a cluster
		return nil
	}
	return c.SaveFor(m.Home, s.java.UID)
}

// unwritten returns the settings that the file could not take, as variables.
func (s *JavaSettings) unwritten() (env []string) {
	if s == nil || s.unwritable == nil {
		return nil
	}
	for _, c := range s.Changes {
		for name, value := range c.Values {
			env = append(env, name+"="+value)
		}
	}
	return env
}

// serverOptions returns the options of the server that succeeds a Java node.
func serverOptions(home string, c Command, pending []settings.Change) settings.Options {
	inherited := slices.DeleteFunc(slices.Clone(c.Env), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains(c.Resolved, name)
	})
	o := settings.Options{
		Home:    home,
		Mode:    string(settings.Cluster),
		Members: javahome.SavedMembers(home),
		Environ: slices.Concat(inherited, os.Environ()),
		Changes: pending,
	}
	if len(pending) == 0 && HasCarriedSettings(home) {
		return o
	}
	if c.Embedded() {
		o.Storage = string(settings.Embedded)
	}
	if f := c.FunctionMode(); f != "" {
		o.Set = append(o.Set, "nacos.functionMode="+f)
	}
	return o
}

// ResolveRestoredSettings resolves Java's settings although Nactor has a store, because a return has
// taken them out of the file.
func (m *Machine) ResolveRestoredSettings() {
	var err error
	m.javaSettings, err = ResolveSettings(m.Home, m.JavaProc, false)
	m.settingsErr = invalidSettings(err)
}
