package machine

import (
	"context"
	"fmt"
	"io"
	"syscall"
	"time"

	"nactor/internal/auth"
	"nactor/internal/finding"
	"nactor/internal/migrate/machine/launcher"
	"nactor/internal/migrate/rolling/distro"
	api "nactor/internal/nacosclient"
	"nactor/internal/settings"
)

// Options are what the operator has told a command of nactor upgrade.
type Options struct {
	Home    string         // defaults to the home of this binary; a [Machine] has its absolute path
	Storage string         // defaults to the Java node's storage mode
	Client  *distro.Client // its identity and token are set from the home
	Out     io.Writer      // progress output for the operator
	Env     *Env
	Force   bool // go on although a check has failed

	// Shell commands for a home that systemd or a supervisor manages, or "".
	RestartCommand string // stops the server if it runs, and starts whatever is installed in the home
	StopCommand    string // stops Nactor
}

// Env provides what the procedures need from the server and the other commands. All fields are
// required. A dir parameter is the home's data directory.
type Env struct {
	// CheckSettings returns an error if a server would not start with these settings.
	CheckSettings func(*settings.Config) error
	// CanJoin returns an error if a server with these settings could not join the given Nactor
	// nodes.
	CanJoin func(ctx context.Context, cfg *settings.Config, nodes []string) error
	// OperatorKey returns the token key derived from the cluster key, or nil if there is no cluster
	// key.
	OperatorKey func(*settings.Config) (auth.Secret, error)
	// Accounts reads the accounts in the external database.
	Accounts func(context.Context, *settings.Config) (auth.Tables, error)

	// The processes of this machine: [FindJava], [Install], [Start] and [syscall.Kill].
	FindJava func(home string) (*Process, error)
	Install  func(home string) (summary string, err error)
	Start    func(home string, c Command) (pid int, exited <-chan error, err error)
	Signal   func(pid int, s syscall.Signal) error

	// Launchers is [launcher.Inspect].
	Launchers func(home string, pid int) launcher.Survey

	// CheckJava is [Command.CheckFiles].
	CheckJava func(Command) error

	// RunningServer returns the PID and address of the Nactor server. pid is 0 if none is running.
	RunningServer func(dir string) (pid int, address string, err error)
	// ServerAddress returns the server's address, or an error if it is not listening.
	ServerAddress func(dir string) (string, error)
	// Ready returns an error while the server is not ready.
	Ready func(ctx context.Context, dir string) error
	// SettingsChanged reports whether the settings are newer than the running server.
	SettingsChanged func(*settings.Config) bool

	// StoreWritten returns when the data of a cluster member in dir last changed, if there is any.
	StoreWritten func(dir string) (at time.Time, exists bool)
	// ArchiveData moves that data aside. It fails while a server has it open.
	ArchiveData func(dir string) (path string, err error)
	// RemoveMember permanently removes a node from the cluster; an unknown node is not an error.
	// retry reports that the request was rejected only because the node is still considered alive.
	RemoveMember func(ctx context.Context, via *api.Client, member string) (retry bool, err error)

	// SavedToken returns the token that nactor login saved for a server, or "".
	SavedToken func(address string) string
	// Explain adds advice, such as how to log in, to a client error. It passes nil through.
	Explain func(*api.Client, error) error
	// CopyUsers copies users and permissions to a Nactor node, overwriting existing ones.
	CopyUsers func(ctx context.Context, from *api.Client, to string, token func() string) error
	// PrintFindings prints the result of the preflight checks.
	PrintFindings func(io.Writer, []finding.Finding) error
}

// UsageError is an error that the operator can fix by changing flags or settings, or by running the
// command as another user.
type UsageError struct{ Err error }

func (e *UsageError) Error() string { return e.Err.Error() }
func (e *UsageError) Unwrap() error { return e.Err }

// Usagef formats a [UsageError].
func Usagef(format string, args ...any) error { return &UsageError{fmt.Errorf(format, args...)} }
