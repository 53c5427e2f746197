package replace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/handover"
	"nactor/internal/migrate/javahome"
	"nactor/internal/migrate/machine"
	"nactor/internal/settings"
	"nactor/internal/sys/wake"
)

// localNode is the Nacos home and the address that this command switches between Java and Nactor.
type localNode struct {
	home    string
	storage string
	client  *distro.Client
	out     io.Writer
	env     *Env
	force   bool

	// Administrator tokens. operatorToken is sent only to Nactor nodes, because it is as powerful
	// as the cluster key. If nil, the token saved by nactor login is used.
	token, operatorToken func() string
	clients              map[clientKey]*client

	cfg      *settings.Config
	self     string           // ip:port, as in the member list
	javaProc *machine.Process // nil if the Java node is not running
	members  []handover.Member

	javaSettings *JavaSettings // nil once Nactor has taken over
	standalone   bool          // a cutover replaces a standalone server
}

func newLocalNode(o Options) localNode {
	return localNode{home: o.Home, storage: o.Storage, client: o.Java, out: o.Out, env: o.Env, force: o.Force}
}

// prepare loads the home's settings and finds its Java process.
func (n *localNode) prepare(ctx context.Context) error {
	if err := n.findJava(); err != nil {
		return err
	}
	n.thawJava()
	settingsErr := n.resolveSettings()
	if err := cmp.Or(n.checkVersion(ctx), settingsErr); err != nil {
		return err
	}
	if err := n.loadSettings(); err != nil {
		return err
	}
	return invalidSettings(n.env.CheckSettings(n.cfg))
}

// findJava finds the home and its Java process, which must belong to this user.
func (n *localNode) findJava() (err error) {
	if n.home, err = settings.FindHome(n.home); err != nil {
		return &UsageError{err}
	}
	if n.javaProc, err = n.env.FindJava(n.home); err != nil {
		return err
	}
	owner, known := machine.StartedBy(n.home)
	if n.javaProc != nil {
		owner, known = n.javaProc.UID, true
	}
	if known && owner != os.Geteuid() {
		return &UsageError{
			fmt.Errorf("the files of this home belong to user %s: "+
				"run this command as that user, because the new node must write to them", userName(owner)),
		}
	}
	return nil
}

// thawJava undoes [replacement.freezeIfUnchanged] and [localNode.rescueConfigs], which a killed command cannot.
func (n *localNode) thawJava() {
	if n.javaProc != nil {
		_ = n.env.Signal(n.javaProc.PID, machine.Continue) // it may have exited
	}
}

// loadSettings loads the home's settings, and the credentials in them.
func (n *localNode) loadSettings() (err error) {
	if n.cfg, err = settings.Load(n.options()); err != nil {
		return invalidSettings(err)
	}
	n.client.ContextPath = n.cfg.ContextPath
	n.self = settings.Peer{Host: n.cfg.IP, Port: n.cfg.Port}.String()
	return invalidSettings(n.authenticate())
}

func invalidSettings(err error) error {
	if err == nil {
		return nil
	}
	return &UsageError{fmt.Errorf("the settings of this home are not valid for Nactor: %w", err)}
}

func userName(uid int) string {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return strconv.Itoa(uid)
}

// options returns the new server's options.
func (n *localNode) options() (o settings.Options) {
	if n.javaSettings != nil {
		o = n.javaSettings.Options()
	} else {
		c, _ := machine.LoadCommand(n.home) // without a saved command, the home's settings apply
		if !machine.HasCarriedSettings(n.home) {
			c.Resolved = c.Dropped // the file may have been rewritten, and no longer stand for the others
		}
		o = serverOptions(n.home, c, nil)
	}
	o.Storage = cmp.Or(o.Storage, n.storage)
	if n.standalone {
		o.Mode = string(settings.Standalone)
	}
	return o
}

// serverCommand returns the command that starts the new server.
func (n *localNode) serverCommand() machine.Command {
	o := n.options()
	args := []string{filepath.Join(n.home, "target", "nactor"), "server", "--home", n.home, "-m", o.Mode}
	if o.Storage != "" {
		args = append(args, "-p", o.Storage)
	}
	for _, s := range o.Set {
		args = append(args, "--set", s)
	}
	return machine.Command{Args: args, Env: append(o.Environ, n.javaSettings.unwritten()...), Dir: n.home}
}

// stopTimeout limits the graceful shutdown of a server.
const stopTimeout = 30 * time.Second

// killJava kills the Java node and waits for it to exit.
func (n *localNode) killJava(ctx context.Context) error { return n.signalJava(ctx, syscall.SIGKILL) }

// signalJava sends a signal to the Java node and waits for it to exit.
func (n *localNode) signalJava(ctx context.Context, signal syscall.Signal) error {
	if err := n.env.Signal(n.javaProc.PID, signal); err != nil && !errors.Is(err, syscall.ESRCH) {
		return err
	}
	return n.awaitJavaExit(ctx)
}

func (n *localNode) awaitJavaExit(ctx context.Context) error {
	n.javaProc = nil
	wait, cancel := context.WithTimeout(ctx, 2*stopTimeout)
	defer cancel()
	return wake.Retry(wait, 50*time.Millisecond, func() error {
		java, err := n.env.FindJava(n.home)
		if java != nil {
			err = fmt.Errorf("process %d has not exited", java.PID)
		}
		return err
	})
}

// stopServer sends SIGTERM to the Nactor server and waits for it to exit.
func (n *localNode) stopServer(ctx context.Context, pid int) error {
	if err := n.env.Signal(pid, syscall.SIGTERM); err != nil && !errors.Is(err, syscall.ESRCH) {
		return err
	}
	wait, cancel := context.WithTimeout(ctx, 2*stopTimeout)
	defer cancel()
	return wake.Retry(wait, 20*time.Millisecond, func() error {
		if running, _, err := n.env.RunningServer(n.cfg.DataDir()); err != nil || running == pid {
			return errors.Join(err, fmt.Errorf("process %d is still running", pid))
		}
		return nil
	})
}

// commandLine returns a nactor upgrade command for this home, for the operator to paste. The flag
// is left out if its value is empty.
func (n *localNode) commandLine(verb, flag, value string) string {
	binary, err := os.Executable()
	if err != nil {
		binary = "nactor"
	}
	args := []string{binary, "upgrade", verb, "--home", n.home}
	if n.storage != "" {
		args = append(args, "-p", n.storage)
	}
	if value != "" {
		args = append(args, flag, value)
	}
	for i, arg := range args {
		if strings.ContainsAny(arg, " \t'\"\\$&;|()<>*?`") {
			args[i] = "'" + strings.ReplaceAll(arg, "'", `'\''`) + "'"
		}
	}
	return strings.Join(args, " ")
}

// RunCommand runs a shell command given by the operator.
func RunCommand(ctx context.Context, line string) error {
	if output, err := exec.CommandContext(ctx, "sh", "-c", line).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", line, err, output)
	}
	return nil
}

// survey gets the members from the first node that responds, trying the local node first.
func (n *localNode) survey(ctx context.Context) error {
	var errs []error
	candidates := []string{n.address()}
	for _, peer := range n.cfg.Peers {
		if peer.String() != n.self {
			candidates = append(candidates, peer.String())
		}
	}
	if javahome.InRollback(n.home) {
		candidates = candidates[1:] // during a rollback the Java node may list only itself
	}
	for _, address := range candidates {
		members, err := handover.Survey(ctx, n.client, address)
		if err == nil {
			n.members = members
			n.useListedSource(ctx)
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// warn prints an error that does not end the step, if there is one.
func (n *localNode) warn(err error) {
	if err != nil {
		fmt.Fprintf(n.out, "(%v) ", err)
	}
}

// address returns the address at which the local node listens.
func (n *localNode) address() string { return net.JoinHostPort(n.cfg.IP, strconv.Itoa(n.cfg.Port)) }

// java returns a client for the local Java node.
func (n *localNode) java() *distro.Node { return n.client.Node(n.self) }

func (n *localNode) javaCluster() *handover.Cluster {
	return &handover.Cluster{Client: n.client, Nodes: handover.JavaNodes(n.members)}
}
