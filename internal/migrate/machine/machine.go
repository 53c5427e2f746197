package machine

import (
	"cmp"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"

	"nactor/internal/auth"
	"nactor/internal/settings"
)

// Machine is a home, with its Java process and its settings. Its fields are filled in by [Machine.Locate],
// [Machine.ResolveSettings] and [Machine.LoadSettings], in that order, or by [Open] and [Machine.Load].
type Machine struct {
	Options

	JavaProc   *Process // nil if Java did not run when it was looked for, or has been awaited to exit
	Standalone bool     // the new server is standalone, which only a cutover supports

	Config *settings.Config // of the new server
	Self   string           // ip:port, as in the member list

	// Administrator tokens. OperatorToken is sent only to Nactor nodes, because it is as powerful
	// as the cluster key. If nil, the token saved by nactor login is used.
	Token, OperatorToken func() string
	accounts             *auth.Accounts // see [Machine.Fingerprint]

	javaSettings *JavaSettings // nil once Nactor has taken over
	settingsErr  error         // why they could not be resolved; [Machine.Load] reports it
	assumed      []string      // keys that a preflight check has made up

	installation installation      // see [Machine.FindLaunchers]
	logs         map[string]string // see [Machine.JavaLog]

	restarting <-chan error // the exit status of the restart command, while that runs
	restarted  bool         // it has ended, or is no longer awaited
	restartErr error        // why it has brought no server
	ensure     func() error // repeats [Machine.EnsureServer], while the server is its manager's

	exited  <-chan error // the server's exit status, if [Machine.Launch] has started it
	exitErr error        // set once a status was received from exited
}

// Open finds the home and its Java process. It changes nothing, not even the client of the options.
func Open(o Options) (*Machine, error) {
	o.Client = new(*o.Client)
	m := &Machine{Options: o}
	if err := m.Locate(); err != nil {
		return nil, err
	}
	m.settingsErr = m.ResolveSettings()
	m.Standalone = m.JavaCommand().Standalone()
	return m, nil
}

// Locate finds the home and its Java process, which must belong to this user.
func (m *Machine) Locate() (err error) {
	if m.Home, err = settings.FindHome(m.Home); err != nil {
		return &UsageError{err}
	}
	if m.JavaProc, err = m.Env.FindJava(m.Home); err != nil {
		return err
	}
	owner, known := StartedBy(m.Home)
	if m.JavaProc != nil {
		owner, known = m.JavaProc.UID, true
	}
	if known && owner != os.Geteuid() {
		return Usagef("the files of this home belong to user %s: "+
			"run this command as that user, because the new node must write to them", UserName(owner))
	}
	return nil
}

// UserName returns the name of a user, or its number.
func UserName(uid int) string {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return strconv.Itoa(uid)
}

// JavaCommand returns the command of the running or the replaced Java node, or the zero value.
func (m *Machine) JavaCommand() Command {
	if m.JavaProc != nil {
		return m.JavaProc.Command
	}
	c, _ := LoadCommand(m.Home)
	return c
}

// JavaLog returns the path of one of Java's logs, even if it has exited since an earlier call. Both
// nacos.logs.path and nacos-logback.xml can move a log, so its open files decide.
func (m *Machine) JavaLog(name string) string {
	if m.logs == nil {
		m.logs = map[string]string{}
	}
	if m.logs[name] == "" {
		if java, _ := m.Env.FindJava(m.Home); java != nil { // an error concerns only its details
			m.logs[name] = java.findOpenFile(name)
		}
	}
	return cmp.Or(m.logs[name], filepath.Join(m.Home, "logs", name))
}

// Load loads the settings of an opened machine, and returns an error if a server would not start with them.
func (m *Machine) Load() error {
	if m.settingsErr != nil {
		return m.settingsErr
	}
	if err := m.LoadSettings(); err != nil {
		return err
	}
	return m.CheckSettings()
}

// CheckSettings returns an error if a server would not start with the loaded settings.
func (m *Machine) CheckSettings() error { return invalidSettings(m.Env.CheckSettings(m.Config)) }

// LoadSettings loads the home's settings, and the credentials in them.
func (m *Machine) LoadSettings() (err error) {
	if m.Config, err = settings.Load(m.ServerOptions()); err != nil {
		return invalidSettings(err)
	}
	m.Client.ContextPath = m.Config.ContextPath
	m.Self = settings.Peer{Host: m.Config.IP, Port: m.Config.Port}.String()
	return invalidSettings(m.Authenticate())
}

func invalidSettings(err error) error {
	if err == nil {
		return nil
	}
	return Usagef("the settings of this home are not valid for Nactor: %w", err)
}

// Address returns the address at which the local node listens.
func (m *Machine) Address() string { return net.JoinHostPort(m.Config.IP, strconv.Itoa(m.Config.Port)) }

// ServerOptions returns the new server's options.
func (m *Machine) ServerOptions() (o settings.Options) {
	if m.javaSettings != nil {
		o = m.javaSettings.Options()
	} else {
		c, _ := LoadCommand(m.Home) // without a saved command, the home's settings apply
		if !HasCarriedSettings(m.Home) {
			c.Resolved = c.Dropped // the file may have been rewritten, and no longer stand for the others
		}
		o = serverOptions(m.Home, c, nil)
	}
	o.Set = append(o.Set, m.assumed...)
	o.Storage = cmp.Or(o.Storage, m.Storage)
	if m.Standalone {
		o.Mode = string(settings.Standalone)
	}
	return o
}

// ServerCommand returns the command that starts the new server.
func (m *Machine) ServerCommand() Command {
	o := m.ServerOptions()
	args := []string{filepath.Join(m.Home, "target", "nactor"), "server", "--home", m.Home, "-m", o.Mode}
	if o.Storage != "" {
		args = append(args, "-p", o.Storage)
	}
	for _, s := range o.Set {
		args = append(args, "--set", s)
	}
	return Command{Args: args, Env: append(o.Environ, m.javaSettings.unwritten()...), Dir: m.Home}
}
