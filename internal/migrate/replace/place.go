package replace

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/user"
	"slices"
	"strconv"
	"syscall"
	"time"

	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/handover"
	"nactor/internal/migrate/javahome"
	"nactor/internal/settings"
)

// place is a home and an address at which a Java node and one of ours take turns.
type place struct {
	home    string
	storage string
	client  *distro.Client
	out     io.Writer
	env     *Env

	// What shows that an administrator asks. The second one is for nodes of ours only: it is as good as the
	// key of the cluster. nil: what nactor login has kept.
	token, operator func() string
	asked           map[askedAs]*client

	cfg     *settings.Config
	self    string            // ip:port, as the cluster knows the node
	running *javahome.Process // the Java node; nil: it has stopped
	members []handover.Member
}

func newPlace(o Options) place {
	return place{home: o.Home, storage: o.Storage, client: o.Java, out: o.Out, env: o.Env}
}

// prepare reads the settings of the home and finds who runs there.
func (p *place) prepare() (err error) {
	if p.home, err = settings.FindHome(p.home); err != nil {
		return &UsageError{err}
	}
	if p.running, err = javahome.Find(p.home); err != nil {
		return err
	}
	owner, known := javahome.StartedBy(p.home)
	if p.running != nil {
		owner, known = p.running.UID, true
	}
	if known && owner != os.Geteuid() {
		return &UsageError{fmt.Errorf("the files of this home belong to user %s: run this as the same user, as the next node has to write to them", userName(owner))}
	}
	p.cfg, err = settings.Load(p.options())
	if err == nil {
		err = p.env.CheckSettings(p.cfg)
	}
	if err != nil {
		return &UsageError{fmt.Errorf("the settings of this home do not suffice for Nactor: %w", err)}
	}
	p.self = settings.Peer{Host: p.cfg.IP, Port: p.cfg.Port}.String()
	return p.signIn()
}

func userName(uid int) string {
	if u, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		return u.Username
	}
	return strconv.Itoa(uid)
}

// command returns how the Java node was started, also when it has stopped since.
func (p *place) command() javahome.Command {
	if p.running != nil {
		return p.running.Command
	}
	c, _ := javahome.Recall(p.home) // else the settings of the home say it all
	return c
}

// options are those of the new server: what Java was told on its command line.
func (p *place) options() settings.Options {
	o := settings.Options{Home: p.home, Mode: string(settings.Cluster), Storage: p.storage, Members: javahome.Members(p.home), Environ: p.environ()}
	c := p.command()
	if c.Embedded() {
		o.Storage = string(settings.Embedded)
	}
	if f := c.Functions(); f != "" {
		o.Set = append(o.Set, "nacos.functionMode="+f)
	}
	return o
}

// environ is that of the new server. Java's may have settings, such as the password of the database.
func (p *place) environ() []string { return slices.Concat(p.command().Env, os.Environ()) }

// stopTimeout is how long a graceful stop of a server may take.
const stopTimeout = 30 * time.Second

// killJava kills the running Java node and waits until it is gone.
func (p *place) killJava(ctx context.Context) error {
	if err := syscall.Kill(p.running.PID, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
		return err
	}
	p.running = nil
	wait, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	return poll(wait, 50*time.Millisecond, func() error {
		java, err := javahome.Find(p.home)
		if java != nil {
			err = fmt.Errorf("process %d has not ended", java.PID)
		}
		return err
	})
}

// stopServer asks the server of ours, which is process pid, to end and waits for it.
func (p *place) stopServer(ctx context.Context, pid int) error {
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil && !errors.Is(err, syscall.ESRCH) {
		return err
	}
	wait, cancel := context.WithTimeout(ctx, 2*stopTimeout)
	defer cancel()
	return poll(wait, 20*time.Millisecond, func() error {
		if now, _, err := p.env.ServedBy(p.cfg.DataDir()); err != nil || now == pid {
			return errors.Join(err, fmt.Errorf("process %d still runs", pid))
		}
		return nil
	})
}

// runCommand runs a command that the operator has given.
func runCommand(ctx context.Context, line string) error {
	if text, err := exec.CommandContext(ctx, "sh", "-c", line).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", line, err, text)
	}
	return nil
}

// survey finds out who the members are, from the first that answers: this node, or another one.
func (p *place) survey(ctx context.Context) error {
	var errs []error
	ask := []string{p.address()}
	for _, peer := range p.cfg.Peers {
		if peer.String() != p.self {
			ask = append(ask, peer.String())
		}
	}
	if javahome.IsReturning(p.home) {
		ask = ask[1:] // a Java node that comes back may know only itself
	}
	for _, address := range ask {
		members, err := handover.Survey(ctx, p.client, address)
		if err == nil {
			p.members = members
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// address is where the Java node answers on this machine.
func (p *place) address() string { return net.JoinHostPort(p.cfg.IP, strconv.Itoa(p.cfg.Port)) }

// java returns the Java node of this place.
func (p *place) java() *distro.Node { return p.client.Node(p.self) }

func (p *place) nodes() *handover.Cluster {
	return &handover.Cluster{Client: p.client, Nodes: handover.Java(p.members)}
}
