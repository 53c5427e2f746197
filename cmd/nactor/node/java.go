package node

import (
	"context"
	"maps"
	"net"
	nethttp "net/http"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"nactor/actors/upgrade"
	"nactor/http"
	"nactor/internal/backup/server"
	"nactor/internal/migrate/distro"
	"nactor/internal/migrate/distro/observer"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/internal/settings"
)

// javaNodes are the Java nodes among the listed ones, and this node's part among them.
type javaNodes struct {
	*observer.Observer
	mg    *migration
	since atomic.Int64                            // naming.Instant; from then on this cluster receives all heartbeats
	hosts atomic.Pointer[map[string][]netip.Addr] // machines of the listed nodes, by their names
}

var _ http.JavaNodes = (*javaNodes)(nil)

// openJavaNodes reads from the store who leads.
func (mg *migration) openJavaNodes() error {
	j := &javaNodes{mg: mg}
	j.resolve()
	client := &nethttp.Client{Transport: &nethttp.Transport{MaxIdleConnsPerHost: 8, IdleConnTimeout: time.Minute}}
	o, err := observer.New(observer.Config{
		Logger: mg.logs.Naming, Self: settings.Peer{Host: mg.cfg.IP, Port: mg.cfg.Port}.String(), Listed: j.listed, Others: j.others,
		Client: &distro.Client{HTTP: client, IdentityKey: mg.cfg.Access.Identity.Header, IdentityValue: mg.cfg.Access.Identity.Value}, HTTP: client,
		Store: mg.storage.raft, HasStore: mg.storage.raft.HasState, Decides: mg.storage.raft.IsLeader, New: j.unused, Served: j.served,
		MayFollow: j.mayFollow, Follow: func(observer.Lead) { j.judge() }, Registry: mg.registry.services.Router, Reader: mg.registry.views,
		Owns: func(key naming.Key) bool { return mg.registry.services.Owner(key) == mg.storage.id() },
	})
	j.Observer, mg.java = o, j
	return err
}

// runJavaNodes looks after them until ctx ends.
func (mg *migration) runJavaNodes(ctx context.Context) {
	mg.tasks.Go(func() { mg.java.Run(ctx) })
	mg.tasks.Go(func() { mg.every(resolveEvery, mg.java.resolve) })
	mg.tasks.Go(func() { mg.every(accountsEvery, func() { mg.java.copyAccounts(ctx) }) })
	mg.tasks.Go(func() { mg.every(configsEvery, func() { mg.java.copyConfigurations(ctx) }) })
	mg.tasks.Go(func() {
		mg.every(switchesEvery, func() {
			if err := mg.java.CopySwitches(ctx, mg.storage.settings); err != nil && ctx.Err() == nil {
				mg.logs.Naming.Warn("the switches are not yet those of the Java nodes; it is tried again", "err", err)
			}
		})
	})
}

// accountsEvery is how often users are compared. Java nodes themselves look every 15 s.
const accountsEvery = 10 * time.Second

// copyAccounts has this cluster know the users that the Java nodes keep in themselves. The leader of the
// store does it for all.
func (j *javaNodes) copyAccounts(ctx context.Context) {
	if !j.KeepAccounts() || !j.Decides() {
		return
	}
	wait, cancel := context.WithTimeout(ctx, accountsEvery)
	defer cancel()
	if err := j.CopyAccounts(wait, j.mg.platform.data.Accounts()); err != nil && ctx.Err() == nil {
		j.mg.logs.Main.Warn("the users are not yet those of the Java nodes; it is tried again", "err", err)
	}
}

// How often configurations are compared, and how long it may take to copy all of them.
const (
	configsEvery = time.Second
	configsTime  = 10 * time.Minute
)

// copyConfigurations does the same for configurations and namespaces.
func (j *javaNodes) copyConfigurations(ctx context.Context) {
	if !j.KeepConfigurations() || !j.Decides() {
		return
	}
	wait, cancel := context.WithTimeout(ctx, configsTime)
	defer cancel()
	if err := j.CopyConfigurations(wait, j.contents()); err != nil && ctx.Err() == nil && j.Lead() {
		j.mg.logs.Main.Warn("the configurations are not yet those of the Java nodes; it is tried again", "err", err)
	}
}

// switchesEvery is how often switches are compared. Who sets one here looks at it soon.
const switchesEvery = 2 * time.Second

// resolveEvery is how often the addresses of listed host names are looked up.
const resolveEvery = 30 * time.Second

func (j *javaNodes) resolve() {
	all := map[string][]netip.Addr{}
	if old := j.hosts.Load(); old != nil {
		maps.Copy(all, *old) // they stay when a lookup fails
	}
	for _, p := range j.mg.cfg.Peers {
		ips, err := net.LookupIP(p.Host)
		if err != nil {
			j.mg.logs.Main.Debug("a listed node was not looked up; its last address counts", "node", p, "err", err)
			continue
		}
		all[p.Host] = nil
		for _, ip := range ips {
			if a, ok := netip.AddrFromSlice(ip); ok {
				all[p.Host] = append(all[p.Host], a.Unmap())
			}
		}
	}
	j.hosts.Store(&all)
}

// Listed implements http.JavaNodes. All addresses of loopback are one machine. Once double write is
// closed no Java node can be a member any more, so whoever calls is none.
func (j *javaNodes) Listed(a netip.Addr) bool {
	if j.mg.upgrade.Stored().Closed() {
		return false
	}
	for _, addresses := range *j.hosts.Load() {
		if slices.ContainsFunc(addresses, func(host netip.Addr) bool { return host == a || host.IsLoopback() && a.IsLoopback() }) {
			return true
		}
	}
	return false
}

func (j *javaNodes) listed() []string {
	var out []string
	for _, p := range j.mg.cfg.Peers {
		out = append(out, p.String())
	}
	return out
}

// others returns the other listed addresses at which no node of ours is.
func (j *javaNodes) others() []string {
	ms := j.mg.membership.gossip().Members()
	return slices.DeleteFunc(j.listed(), func(a string) bool {
		m := ms.At(a)
		return a == j.Self || m != nil && m.Up()
	})
}

// unused reports whether nothing was ever done with this cluster.
func (j *javaNodes) unused() bool {
	_, decided, err := j.mg.storage.raft.Document(upgrade.Document)
	return err == nil && decided == 0 && j.mg.registry.views.Counts().Services == 0 && len(j.mg.membership.gossip().Members().Ring().Owners()) == 0
}

// served reports whether a node of ours has everything and serves it.
func (j *javaNodes) served() bool {
	owners := j.mg.membership.gossip().Members().Ring().Owners()
	return j.mg.readiness.Status().State == "UP" || slices.ContainsFunc(owners, func(id string) bool { return id != j.mg.storage.id() })
}

// Lead implements http.JavaNodes.
func (j *javaNodes) Lead() bool { return j != nil && j.Observer.Lead().Java }

// Substitute implements http.JavaNodes. Before this node has looked there may be some.
func (j *javaNodes) Substitute() bool {
	if j == nil || j.Seats() != nil && len(j.Java()) == 0 {
		return false
	}
	lead := j.Observer.Lead()
	return lead.Java || !lead.Decided()
}

// KeepConfigurations implements http.JavaNodes.
func (j *javaNodes) KeepConfigurations() bool {
	return j.Lead() && j.mg.cfg.Storage == settings.Embedded
}

// awaited returns the address of a Java node that has gone by itself and may come back, "" if there is none.
func (j *javaNodes) awaited() string {
	if j == nil {
		return ""
	}
	ms := j.mg.membership.gossip().Members()
	for _, address := range j.Observer.Lead().Awaited {
		if ms.At(address) == nil && slices.Contains(j.listed(), address) {
			return address
		}
	}
	return ""
}

// KeepAccounts implements http.JavaNodes. Where nobody has to sign in, users are of use only to operators,
// and each make has its own.
func (j *javaNodes) KeepAccounts() bool {
	return (j.Lead() || j.Substitute()) && j.mg.cfg.Storage == settings.Embedded && j.mg.cfg.Access.Required
}

// judge has this node judge the health of instances, or leave it to the Java nodes.
func (j *javaNodes) judge() {
	j.since.Store(int64(j.mg.registry.clock.Now()))
	j.mg.registry.applySwitches(j.mg.storage.settings.Switches())
}

// mayFollow returns why the Java nodes must not lead now: this cluster runs as 2.0, or they lack users or configurations
// that it has.
func (j *javaNodes) mayFollow(ctx context.Context) error {
	if state := j.mg.upgrade.Stored(); state.Mode != switchover.V1 {
		if state.Closed() {
			return naming.Invalid("double write has been closed: this cluster cannot go back to 1.X")
		}
		return naming.Unavailable("the cluster runs as 2.0; it goes back to 1.X by itself some seconds after a Java node of 1.X has started at a listed address; try again then")
	}
	if j.mg.cfg.Storage != settings.Embedded {
		return nil
	}
	if j.mg.cfg.Access.Required {
		if err := j.KnowAccounts(ctx, j.mg.platform.access.Accounts()); err != nil {
			return err
		}
	}
	if len(j.Observer.Lead().Awaited) > 0 {
		return nil // none has changed here since they led
	}
	return j.KnowConfigurations(ctx, j.contents())
}

// contents are the namespaces and configurations of this cluster.
func (j *javaNodes) contents() *server.Server {
	return &server.Server{Settings: j.mg.storage.settings, Configs: j.mg.platform.configs}
}

// Store implements http.JavaNodes.
func (j *javaNodes) Store() string { return string(j.StoreState()) }

// reconciled waits until the services of this node are what the Java nodes hold, where those lead.
func (mg *migration) reconciled(ctx context.Context) error {
	for {
		err := mg.java.Reconcile(ctx)
		if err == nil && mg.java.KeepAccounts() && !mg.platform.access.Accounts().HasAdmin() {
			err = mg.java.CopyAccounts(ctx, mg.platform.data.Accounts())
		}
		if err == nil || ctx.Err() != nil {
			return context.Cause(ctx)
		}
		mg.readiness.setStatus("STARTING", "taking over what the Java nodes hold: "+err.Error())
		select {
		case <-time.After(readyPause):
		case <-ctx.Done():
		}
	}
}

// at returns the Java node at a listed address, nil if there is none. While the Java nodes lead, one that has stopped
// answering still counts.
func (j *javaNodes) at(address string) *observer.Seat {
	for _, s := range j.Seats() {
		if s.Address == address && (s.Kind == observer.Java || j.Lead() && !s.Seen.IsZero() && s.Kind != observer.Ours) {
			return &s
		}
	}
	return nil
}

// member shows a Java node in the list of members.
func (j *javaNodes) member(s *observer.Seat) http.Member {
	host, port, _ := net.SplitHostPort(s.Address)
	p, _ := strconv.Atoi(port)
	m := http.Member{IP: host, Port: p, State: "DOWN", Version: s.Version, RaftPort: p - 1000, LastRefresh: s.Seen}
	switch s.Kind {
	case observer.Java:
		m.State = "UP"
	case observer.Silent:
		m.State = "SUSPICIOUS"
	}
	for _, told := range s.Members {
		if told.Address == s.Address && told.Extend.Raft != nil {
			for name, g := range told.Extend.Raft.Groups {
				m.RaftGroups = append(m.RaftGroups, http.RaftGroup{Name: name, Leader: g.Leader, Members: g.Members, Term: g.Term})
			}
		}
	}
	return m
}

// upgradeMembers returns the Java nodes as the upgrade sees them: members of 1.X.
func (j *javaNodes) upgradeMembers() []upgrade.Member {
	var out []upgrade.Member
	for _, address := range j.listed() {
		s := j.at(address)
		if s == nil {
			continue
		}
		status := "alive"
		if s.Kind != observer.Java {
			status = "silent"
		}
		out = append(out, upgrade.Member{Member: switchover.Member{
			ID: address, Address: address, Process: address, Version: s.Version, Status: status, Up: s.Kind == observer.Java,
		}})
	}
	return out
}

// explain tells who leads.
func (j *javaNodes) explain() *switchover.Lead {
	lead := j.Observer.Lead()
	switch {
	case !lead.Decided():
		return nil
	case lead.Java:
		return &switchover.Lead{By: "java", Since: lead.DecidedAt, Cause: lead.Cause}
	}
	return &switchover.Lead{By: "nactor", Since: lead.DecidedAt, Cause: lead.Cause}
}
