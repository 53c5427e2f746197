//go:build !windows

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"os/user"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"nactor/cluster/guard"
	"nactor/cmd/nactor/node"
	"nactor/internal/auth"
	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/handover"
	"nactor/internal/migrate/javahome"
	api "nactor/internal/nacosclient"
	"nactor/internal/naming/switchover"
	"nactor/internal/settings"
)

// place is a home and an address at which a Java node and one of ours take turns.
type place struct {
	home    string
	storage string
	client  *distro.Client
	out     io.Writer

	// What shows that an administrator asks. The second one is for nodes of ours only: it is as good as the
	// key of the cluster. nil: what nactor login has kept.
	token, operator func() string
	asked           map[askedAs]*client

	cfg     *settings.Config
	self    string            // ip:port, as the cluster knows the node
	running *javahome.Process // the Java node; nil: it has stopped
	members []handover.Member
}

// prepare reads the settings of the home and finds who runs there.
func (p *place) prepare() (err error) {
	// Whoever reads the output may go, as head does. The command must not end halfway.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	if p.home, err = settings.FindHome(p.home); err != nil {
		return &coded{exitUsage, err}
	}
	if p.running, err = javahome.Find(p.home); err != nil {
		return err
	}
	owner, known := javahome.StartedBy(p.home)
	if p.running != nil {
		owner, known = p.running.UID, true
	}
	if known && owner != os.Geteuid() {
		return &coded{exitUsage, fmt.Errorf("the files of this home belong to user %s: run this as the same user, as the next node has to write to them", userName(owner))}
	}
	p.cfg, err = settings.Load(p.options())
	if err == nil {
		err = cmp.Or(incomplete(p.cfg), node.CheckKey(p.cfg))
	}
	if err != nil {
		return &coded{exitUsage, fmt.Errorf("the settings of this home do not suffice for Nactor: %w", err)}
	}
	p.self = settings.Peer{Host: p.cfg.IP, Port: p.cfg.Port}.String()
	return p.signIn()
}

// signIn makes this command an administrator, if it needs one: who can read the settings of a home has the
// keys for that.
func (p *place) signIn() error {
	a := p.cfg.Access
	if p.client.IdentityKey == "" {
		p.client.IdentityKey, p.client.IdentityValue = a.Identity.Header, a.Identity.Value
	}
	if !a.Required { // the Java nodes let everybody in; ours on other machines do not
		key, err := guard.ParseKey(p.cfg.ClusterKey)
		if err != nil || key.IsZero() {
			return err
		}
		p.operator = func() string { // clocks may be a minute apart
			return auth.Secret(key.TokenKey()).Sign(auth.Claims{User: "operator", Expires: time.Now().Add(3 * time.Minute)})
		}
		return nil
	}
	key := a.Secret
	if a.JavaSecret != nil {
		key = a.JavaSecret
	}
	token := tokenFor(p.self)
	if _, err := key.Verify(token, time.Now()); err != nil {
		token = key.Sign(auth.Claims{User: settings.FirstAdmin, Expires: time.Now().Add(a.TokenTTL)})
	}
	p.client.Token, p.token = token, func() string { return token }
	p.operator = p.token
	return nil
}

// askTime is longer than a node may take to give the lead away.
const askTime = 35 * time.Second

// leadPath is where a node of ours is told who leads.
const leadPath = "/v1/ns/upgrade/ops/lead"

// upgradeAt returns how far the upgrade is, as a node of ours sees it.
func (p *place) upgradeAt(ctx context.Context, ours string) (e switchover.Explanation, err error) {
	body, err := p.askOurs(ours).get(ctx, explainPath, nil)
	if err != nil {
		return e, err
	}
	if err := json.Unmarshal(body, &e); err != nil {
		return e, notExplained(err)
	}
	return e, nil
}

type askedAs struct {
	address  string
	operator bool
}

// ask returns a client of a node of either make.
func (p *place) ask(address string) *client { return p.clientOf(askedAs{address, false}, p.token) }

// askOurs returns a client of a node of ours, as one of its administrators.
func (p *place) askOurs(address string) *client {
	return p.clientOf(askedAs{address, true}, p.operator)
}

func (p *place) clientOf(who askedAs, token func() string) *client {
	if p.asked[who] == nil {
		if p.asked == nil {
			p.asked = map[askedAs]*client{}
		}
		p.asked[who] = newClientWith(who.address, api.Options{Timeout: askTime, Token: token})
	}
	return p.asked[who]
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

// stopServer asks the server of ours, which is process pid, to end and waits for it.
func (p *place) stopServer(ctx context.Context, pid int) error {
	if err := syscall.Kill(pid, syscall.SIGTERM); err != nil && !errors.Is(err, syscall.ESRCH) {
		return err
	}
	wait, cancel := context.WithTimeout(ctx, 2*stopTime)
	defer cancel()
	return poll(wait, 20*time.Millisecond, func() error {
		if now, _, err := servedBy(p.cfg.DataDir()); err != nil || now == pid {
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

// checkSignIn is an error when a Java node does not take the tokens of this home: then clients would have
// some that only a part of the nodes takes.
func (p *place) checkSignIn(ctx context.Context, java string) error {
	if !p.cfg.Access.Required {
		return nil
	}
	_, err := p.ask(java).Get(ctx, "/v1/auth/users", url.Values{"pageNo": {"1"}, "pageSize": {"1"}})
	if invalidToken(err) && p.takesShippedKey(ctx, java) {
		return errors.New("the Java nodes run with the key for tokens that Nacos has built in, as conf/application.properties did not name another one. Add it there on all machines: " +
			"nacos.core.auth.default.token.secret.key=" + auth.ShippedSecret + ". Name the new one nacos.core.auth.plugin.nacos.token.secret.key")
	}
	if invalidToken(err) {
		return errors.New("the Java nodes run with another key for tokens than conf/application.properties has: bring the old " +
			"nacos.core.auth.default.token.secret.key back there, and add the new one as nacos.core.auth.plugin.nacos.token.secret.key")
	}
	return p.ask(java).explain(err)
}

func invalidToken(err error) bool {
	refusal, ok := errors.AsType[*api.Refusal](err)
	return ok && strings.Contains(refusal.Reason, string(auth.ErrTokenInvalid))
}

// takesShippedKey reports whether everybody can make tokens that a Java node takes.
func (p *place) takesShippedKey(ctx context.Context, java string) bool {
	token := auth.DecodeSecret(auth.ShippedSecret).Sign(auth.Claims{User: settings.FirstAdmin, Expires: time.Now().Add(time.Minute)})
	c := newClientWith(java, api.Options{Timeout: askTime, Token: func() string { return token }})
	defer c.Close()
	_, err := c.Get(ctx, "/v1/auth/users", url.Values{"search": {"accurate"}, "pageNo": {"1"}, "pageSize": {"1"}})
	_, answered := errors.AsType[*api.Refusal](err)
	return err == nil || answered && !invalidToken(err)
}

// address is where the Java node answers on this machine.
func (p *place) address() string { return net.JoinHostPort(p.cfg.IP, strconv.Itoa(p.cfg.Port)) }

// java returns the Java node of this place.
func (p *place) java() *distro.Node { return p.client.Node(p.self) }

func (p *place) nodes() *handover.Cluster {
	return &handover.Cluster{Client: p.client, Nodes: handover.Java(p.members)}
}
