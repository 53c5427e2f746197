package javanodes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"nactor/internal/auth"
	"nactor/internal/finding"
	"nactor/internal/migrate/reconcile"
	"nactor/internal/migrate/rolling/distro"
	"nactor/internal/mixed"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
	"nactor/internal/settings"
)

// Preflight checks whether the Java nodes of a cluster can be replaced one by one, and what would
// not be migrated. It changes nothing.
func Preflight(ctx context.Context, c *distro.Client, members []Member) []finding.Finding {
	p := &preflight{ctx: ctx, client: c, members: members, java: JavaNodes(members)}
	p.checkMembers()
	if len(p.java) == 0 {
		p.add("Java nodes", finding.Blocker, "none responds", "there is nothing to replace")
		return p.findings
	}
	p.catalog = c.Catalog(p.java[0])
	defer p.catalog.Close()
	if !p.checkVersions() || p.standalone {
		p.checkContents()
		return p.findings
	}
	p.checkViews()
	p.checkRaft()
	p.checkSwitches()
	p.checkServices()
	p.checkConfigs()
	return p.findings
}

type preflight struct {
	ctx     context.Context
	client  *distro.Client
	members []Member
	java    []string
	catalog *nacosclient.Client // client for the first Java node
	// standalone is set if the Java node is not part of a cluster.
	standalone bool
	embedded   bool // configs and users are in embedded storage
	findings   []finding.Finding
}

func (p *preflight) add(check string, level finding.Level, found, advice string) {
	p.findings = append(p.findings, finding.Finding{Check: check, Level: level, Found: found, Advice: advice})
}

func (p *preflight) checkMembers() {
	var unreachable []string
	for _, m := range p.members {
		if m.Problem != "" {
			unreachable = append(unreachable, m.Address)
		}
		if m.standalone && naming.ParseNacosVersion(m.Version).Major < 2 {
			p.standalone = true
			p.add("members", finding.Blocker, m.Address+" runs standalone",
				"no other node could serve during the replacement: "+
					"start Nactor next to it, start a bridge, and move the applications one by one; see docs/migration.md")
			return
		}
	}
	if len(unreachable) > 0 {
		p.add("members", finding.Blocker, strings.Join(unreachable, ", ")+" does not respond or is not ready",
			"start it, wait for it or, if it is permanently lost, remove it from conf/cluster.conf on all nodes: "+
				"if another node stops now, the cluster loses its quorum")
		return
	}
	p.add("members", finding.OK, fmt.Sprintf("%d respond, %d of them Java nodes", len(p.members), len(p.java)), "")
}

// checkContents reports what an import would migrate. It is used when the nodes cannot be replaced
// one by one.
func (p *preflight) checkContents() {
	t, err := p.catalog.Totals(p.ctx)
	if err != nil {
		p.add("contents", finding.Blocker, err.Error(), p.authAdvice(err))
		return
	}
	p.add("contents", finding.OK, fmt.Sprintf("%d services with %d instances, and %d configurations", t.Services, t.Instances, t.Configurations),
		"nactor import --from http://"+p.firstServer()+" --dry-run shows what will not be migrated; ephemeral instances move with their clients")
}

// firstServer returns the first Java node as other commands take it.
func (p *preflight) firstServer() string {
	return nacosclient.ServerName(p.java[0] + p.client.ContextPath)
}

// authAdvice returns how to fix err if it is a 403, and "" otherwise.
func (p *preflight) authAdvice(err error) string {
	if r, ok := errors.AsType[*nacosclient.StatusError](err); !ok || r.Status != http.StatusForbidden {
		return ""
	}
	return "log in as an administrator: nactor login --server " + p.firstServer() + ". Or pass the server identity, " +
		"nacos.core.auth.server.identity.key and .value: --identity KEY=VALUE"
}

// checkVersions reports whether the Java nodes can be replaced one by one: they run Nacos 1.4, or 2.0 with the
// 1.x logic.
func (p *preflight) checkVersions() bool {
	versions := map[string]bool{}
	for _, m := range p.members {
		if m.Nactor || m.Problem != "" {
			continue
		}
		versions[m.Version] = true
		switch later, err := p.client.Node(m.Address).Runs2X(p.ctx, m.Version); {
		case err != nil:
			p.add("version", finding.Blocker, "cannot tell whether "+m.Address+" has switched to 2.0: "+err.Error(), "try again when it is ready")
			return false
		case later && !nacosclient.ListsAllInstances(m.Version):
			p.add("version", finding.Blocker, m.Address+" is Nacos "+m.Version+", which cannot be replaced in place",
				"upgrade it to 2.0.4 first, or use nactor bridge start; see docs/migration.md")
			return false
		case later:
			p.add("version", finding.Warning, mixed.DescribeLaterNacos(m.Address, m.Version),
				"with MySQL or PostgreSQL, run nactor upgrade replace on all machines, which then switch together. "+
					"With Derby or another database, such as Kingbase or Dameng, "+settings.KeepAddressAdvice+
					". Otherwise, and in containers, use nactor bridge start; see docs/migration.md")
			return false
		case naming.ParseNacosVersion(m.Version).Less(naming.NacosVersion{Major: 1, Minor: 4}):
			p.add("version", finding.Blocker, m.Address+" is Nacos "+m.Version, "upgrade the Java nodes to 1.4.2 first")
			return false
		}
	}
	p.add("version", finding.OK, "Nacos "+strings.Join(slices.Sorted(maps.Keys(versions)), " and "), "")
	return true
}

// checkViews checks that all Java nodes have the same member list and see each other as UP.
func (p *preflight) checkViews() {
	var want []string
	for _, m := range p.members {
		want = append(want, m.Address)
	}
	slices.Sort(want)
	for _, m := range p.members {
		if m.Nactor || m.Problem != "" {
			continue
		}
		var list []string
		for _, seen := range m.view {
			list = append(list, seen.Address)
			if slices.Contains(p.java, seen.Address) && seen.State != nodestate.Up {
				p.add("list of members", finding.Blocker, fmt.Sprintf("%s sees %s as %s", m.Address, seen.Address, seen.State),
					"wait a few seconds; if this persists, check the network between them")
				return
			}
		}
		slices.Sort(list)
		if !slices.Equal(list, want) {
			p.add("list of members", finding.Blocker, fmt.Sprintf("%s lists %s", m.Address, strings.Join(list, ", ")),
				"make conf/cluster.conf the same on all nodes")
			return
		}
	}
	p.add("list of members", finding.OK, "the same on all Java nodes", "")
}

func (p *preflight) checkRaft() {
	groups, err := raftGroups(p.ctx, p.java)
	level, advice := finding.Blocker, "start the Java nodes that have stopped; without a quorum these groups acknowledge writes but store nothing"
	if len(p.java) == 1 {
		level, advice = finding.Warning, "the last Java node has no quorum, so it loses writes: replace it soon"
	}
	if err != nil {
		if !errors.Is(err, ErrNoLeader) {
			advice += ". If all are running, allow connections from this machine to port " + portOf(raftAddr(p.java[0])) + " as well"
		}
		p.add("raft", level, err.Error(), advice)
		return
	}
	p.embedded = groups[distro.ConfigGroup] != nil
	for name, group := range groups {
		peers, err := distro.RaftPeers(p.ctx, group.leader, name)
		if err != nil {
			p.add("raft", level, err.Error(),
				advice+". If all are running, allow connections from this machine to port "+portOf(group.leader)+" as well")
			return
		}
		if len(peers) < len(p.java) {
			p.add("raft", finding.Warning, fmt.Sprintf("group %s has %d members, for %d Java nodes", name, len(peers), len(p.java)),
				"this happens after an interrupted replacement: resume it, or restart the missing Java node")
			return
		}
	}
	p.add("raft", finding.OK, fmt.Sprintf("%d groups with leaders", len(groups)), "")
}

func portOf(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }

func (p *preflight) checkSwitches() {
	var s struct{ DistroEnabled, DefaultInstanceEphemeral bool }
	if err := getJSON(p.ctx, p.catalog, "/v1/ns/operator/switches", &s); err != nil {
		p.add("switches", finding.Blocker, err.Error(), "")
		return
	}
	if !s.DistroEnabled {
		p.add("switches", finding.Blocker, "distroEnabled is off: every node expires all instances", "set it to true")
		return
	}
	for _, address := range p.java {
		if s, err := p.client.Node(address).Switches(p.ctx); err == nil && distro.Paused(s) {
			p.add("switches", finding.Warning, address+" is paused and does not expire instances: "+
				"another nactor upgrade command is running, or was killed",
				"wait for it, or run it again")
			return
		}
	}
	p.add("switches", finding.OK, "distroEnabled is on", "")
}

// checkServices compares the nodes by their listings, which costs them few requests.
func (p *preflight) checkServices() {
	byNode := make([]nacosclient.Lists, len(p.java))
	err := parallel(p.java, func(i int, address string) (err error) {
		byNode[i], err = p.client.Node(address).Lists(p.ctx)
		return err
	})
	var ephemeral distro.Datums
	if err == nil {
		ephemeral, err = p.client.Node(p.java[0]).Datums(p.ctx)
	}
	if err != nil {
		p.add("services", finding.Blocker, err.Error(), p.authAdvice(err))
		return
	}
	instances := 0
	for _, list := range byNode[0] {
		instances += list.Count
	}
	found := fmt.Sprintf("%d, with %d instances", len(byNode[0]), instances)
	var suspects []naming.Key
	for _, other := range byNode[1:] {
		suspects = append(suspects, reconcile.Differing(byNode[0], other, reconcile.Health)...)
	}
	lost, err := (&Cluster{p.client, p.java}).findLost(p.ctx, suspects)
	switch {
	case err != nil:
		p.add("services", finding.Blocker, err.Error(), "")
	case len(lost) > 0:
		p.add("services", finding.Warning, fmt.Sprintf("%s; some Java nodes have lost %d persistent ones", found, len(lost)),
			"nactor upgrade replace repairs this")
	default:
		p.add("services", finding.OK, found, "")
	}
	p.checkTwins(twinsIn(byNode, ephemeral))
}

// checkConfigs checks where configs and users are stored, and how authentication is set up.
func (p *preflight) checkConfigs() {
	count := "those"
	if t, err := p.catalog.Totals(p.ctx); err == nil {
		count = fmt.Sprintf("%d configurations", t.Configurations)
	}
	if p.embedded {
		p.add("configurations", finding.Warning, count+" and the users, in the embedded storage of the Java nodes",
			"the Java nodes serve them until the last one is replaced; Nactor copies them continuously")
		for _, m := range p.members {
			if v := naming.ParseNacosVersion(m.Version); v.Major == 1 && v.Minor == 4 && v.Patch >= 6 {
				p.add("way back", finding.Warning, "Nacos "+m.Version+" does not start with empty embedded storage, as it has after a rollback",
					"to roll back, put the nacos-server.jar of Nacos 1.4.5 into target/ first")
				break
			}
		}
	} else {
		p.add("configurations", finding.OK, count+" and the users, in a database",
			"Nactor uses it too: leave the spring.datasource and db settings unchanged")
	}
	if p.denialReason("") == "" {
		return
	}
	// With a token, any password would be accepted.
	anonymous := nacosclient.New(p.java[0], nacosclient.Options{Timeout: requestTimeout, ContextPath: p.client.ContextPath})
	defer anonymous.Close()
	if anonymous.HasDefaultPassword(p.ctx) {
		p.add("administrator", finding.Warning, "the user nacos has Nacos's default password",
			"give the applications that log in as nacos users of their own, then change it: Nactor migrates all users unchanged")
	}
	const found = "authentication is enabled"
	token := auth.DecodeSecret(auth.DefaultNacosSecret).Sign(auth.Claims{User: "nacos", Expires: time.Now().Add(time.Minute)})
	if reason := p.denialReason(token); reason != "" && !strings.Contains(reason, string(auth.ErrNotAllowed)) {
		p.add("sign-in", finding.OK, found+"; Nactor uses the same settings", "")
		return
	}
	p.add("sign-in", finding.Warning, found+", but anyone can forge tokens: the secret key is Nacos's default",
		"keep that key for the Java nodes, "+
			"and set a new one for Nactor on all machines as nacos.core.auth.plugin.nacos.token.secret.key; nactor secret generates one. "+
			"Since Nacos 1.4.5 the line with the old key is commented out, but the key is still used: uncomment that line")
}

// denialReason returns why a request to list services with this token is denied, or "" if it is
// not.
func (p *preflight) denialReason(token string) string {
	c := nacosclient.New(p.java[0], nacosclient.Options{
		Timeout:     requestTimeout,
		ContextPath: p.client.ContextPath,
		Token:       func() string { return token },
	})
	defer c.Close()
	_, err := c.Get(p.ctx, "/v1/ns/service/list", url.Values{"pageNo": {"1"}, "pageSize": {"1"}})
	if r, ok := errors.AsType[*nacosclient.StatusError](err); ok && r.Status == http.StatusForbidden {
		return r.Reason
	}
	return ""
}
