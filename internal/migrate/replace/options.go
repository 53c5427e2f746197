package replace

import (
	"context"
	"io"

	"nactor/internal/auth"
	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/handover"
	api "nactor/internal/nacosclient"
	"nactor/internal/settings"
)

// Options are common to [Replace] and [Rollback].
type Options struct {
	Home    string         // "": the home of this binary
	Storage string         // "": as the Java node was started
	Java    *distro.Client // gets the identity and the token of the home
	Out     io.Writer      // progress, for the operator
	Env     *Env
}

// Env is what the procedures need from the server and the other commands. All fields are required.
// A dir is the data directory of the home.
type Env struct {
	// CheckSettings returns why a server would not start with these settings.
	CheckSettings func(*settings.Config) error
	// CanJoin returns why a server with these settings could not join the given nodes of Nactor.
	CanJoin func(ctx context.Context, cfg *settings.Config, nodes []string) error
	// OperatorKey returns the token key that is derived from the cluster key, or nil without one.
	OperatorKey func(*settings.Config) (auth.Secret, error)

	// ServedBy returns the process of the server, or 0 if none runs.
	ServedBy func(dir string) (pid int, address string, err error)
	// AddressOf returns where to connect to the server, or an error while it does not listen.
	AddressOf func(dir string) (string, error)
	// Ready returns an error while the server is not ready.
	Ready func(ctx context.Context, dir string) error
	// SettingsChanged reports whether the settings are newer than the running server.
	SettingsChanged func(*settings.Config) bool

	// IsMember reports whether dir has the data of a cluster member.
	IsMember func(dir string) bool
	// ArchiveData moves that data aside. It fails while a server has it open.
	ArchiveData func(dir string) (path string, err error)
	// RemoveMember removes a node from the cluster for good; an unknown one is no error. retry
	// reports that the request was rejected only because the node still counts as alive.
	RemoveMember func(ctx context.Context, via *api.Client, member string) (retry bool, err error)

	// SavedToken returns the token that nactor login saved for a server, or "".
	SavedToken func(address string) string
	// Explain adds advice to an error of a client, such as how to log in. It passes nil through.
	Explain func(*api.Client, error) error
	// CopyUsers copies users and permissions to a node of Nactor, overwriting what is there.
	CopyUsers func(ctx context.Context, from *api.Client, to string, token func() string) error
	// PrintFindings prints the result of the preflight checks.
	PrintFindings func(io.Writer, []handover.Finding) error
}

// UsageError is an error that the operator fixes with other flags or settings, or as another user.
type UsageError struct{ Err error }

func (e *UsageError) Error() string { return e.Err.Error() }
func (e *UsageError) Unwrap() error { return e.Err }
