package handover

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
	"nactor/internal/migrate/distro"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// Level says what a finding means for whoever wants to replace the nodes of a cluster.
type Level string

// The levels.
const (
	OK   Level = "ok"
	Note Level = "note" // something is lost or has to be done, but not now
	Stop Level = "stop" // no node may be replaced before this is mended
)

// Finding is the result of one check.
type Finding struct {
	Check string `json:"check"`
	Level Level  `json:"level"`
	Found string `json:"found"`
	ToDo  string `json:"toDo,omitempty"`
}

// Preflight finds out whether the Java nodes of a cluster can be replaced, one by one, and what will
// not come along. It changes nothing.
func Preflight(ctx context.Context, c *distro.Client, members []Member) []Finding {
	p := &preflight{ctx: ctx, client: c, members: members, java: Java(members)}
	p.checkMembers()
	if len(p.java) == 0 {
		p.add("Java nodes", Stop, "none answers", "there is nothing to replace")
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
	p.checkConfigurations()
	return p.findings
}

type preflight struct {
	ctx     context.Context
	client  *distro.Client
	members []Member
	java    []string
	catalog *nacosclient.Client // of the first Java node
	// standalone: there is only this one node.
	standalone bool
	embedded   bool // they keep configurations and users in themselves
	findings   []Finding
}

func (p *preflight) add(check string, level Level, found, toDo string) {
	p.findings = append(p.findings, Finding{check, level, found, toDo})
}

func (p *preflight) checkMembers() {
	var silent []string
	for _, m := range p.members {
		if m.Problem != "" {
			silent = append(silent, m.Address)
		}
		if m.standalone {
			p.standalone = true
			p.add("members", Stop, m.Address+" runs standalone",
				"there is nobody to serve meanwhile: start Nactor beside it and a bridge to it, and move the applications one by one: docs/moving-in.md")
			return
		}
	}
	if len(silent) > 0 {
		p.add("members", Stop, strings.Join(silent, ", ")+" does not answer, or is not ready",
			"start it, wait for it, or remove it from conf/cluster.conf on all nodes: if another node stops now, too few are left to save changes")
		return
	}
	p.add("members", OK, fmt.Sprintf("%d answer, %d of them Java nodes", len(p.members), len(p.java)), "")
}

// checkContents says what comes along when the nodes cannot be replaced.
func (p *preflight) checkContents() {
	t, err := p.catalog.Tally(p.ctx)
	if err != nil {
		p.add("contents", Stop, err.Error(), p.signIn(err))
		return
	}
	p.add("contents", OK, fmt.Sprintf("%d services with %d instances, and %d configurations", t.Services, t.Instances, t.Configurations),
		"nactor import --from http://"+p.java[0]+" --dry-run shows what will not come along; ephemeral instances come with their clients")
}

// signIn returns what to do about a refusal, "" if it is another error.
func (p *preflight) signIn(err error) string {
	if r, ok := errors.AsType[*nacosclient.Refusal](err); !ok || r.Status != http.StatusForbidden {
		return ""
	}
	return "sign in as an administrator: nactor login --server " + p.java[0] + ". Or name the identity of the servers, their " +
		"nacos.core.auth.server.identity.key and .value: --identity KEY=VALUE"
}

// checkVersions tells nodes that can be replaced from those whose cluster has already left 1.x.
func (p *preflight) checkVersions() bool {
	versions := map[string]bool{}
	for _, m := range p.members {
		if m.Ours || m.Problem != "" {
			continue
		}
		versions[m.Version] = true
		switch v := naming.ParseNacosVersion(m.Version); {
		case v.Major == 1 && v.Minor == 4:
		case v.Major == 2 && v.Minor == 0 && !p.upgraded(m.Address):
		case v.Major == 1:
			p.add("version", Stop, m.Address+" is Nacos "+m.Version, "upgrade the Java nodes to 1.4.2 first")
			return false
		default:
			p.add("version", Stop, m.Address+" is Nacos "+m.Version+", which serves by the logic of 2.0",
				"such nodes cannot be replaced one by one: start a Nactor cluster beside them, a bridge to them with nactor bridge start, "+
					"and move the applications one by one: docs/moving-in.md")
			return false
		}
	}
	p.add("version", OK, "Nacos "+strings.Join(slices.Sorted(maps.Keys(versions)), " and "), "")
	return true
}

// upgraded reports whether a Java node of 2.0 no longer serves by the logic of 1.x.
func (p *preflight) upgraded(address string) bool {
	c := p.client.Catalog(address)
	defer c.Close()
	text, err := c.Get(p.ctx, "/v1/ns/upgrade/ops/metrics", nil)
	if err != nil {
		return true
	}
	for line := range strings.Lines(string(text)) {
		if name, value, _ := strings.Cut(line, "="); strings.TrimSpace(name) == "upgraded" {
			return strings.TrimSpace(value) == "true"
		}
	}
	return true
}

// checkViews looks whether all Java nodes have the same list and see each other.
func (p *preflight) checkViews() {
	var want []string
	for _, m := range p.members {
		want = append(want, m.Address)
	}
	slices.Sort(want)
	for _, m := range p.members {
		if m.Ours || m.Problem != "" {
			continue
		}
		var list []string
		for _, seen := range m.sees {
			list = append(list, seen.Address)
			if slices.Contains(p.java, seen.Address) && seen.State != distro.StateUp {
				p.add("list of members", Stop, fmt.Sprintf("%s sees %s as %s", m.Address, seen.Address, seen.State),
					"wait some seconds; if it stays so, look at the network between them")
				return
			}
		}
		if slices.Sort(list); !slices.Equal(list, want) {
			p.add("list of members", Stop, fmt.Sprintf("%s lists %s", m.Address, strings.Join(list, ", ")), "make conf/cluster.conf the same on all nodes")
			return
		}
	}
	p.add("list of members", OK, "the same on all Java nodes", "")
}

func (p *preflight) checkRaft() {
	groups, err := raftGroups(p.ctx, p.java)
	lost, toDo := Stop, "start the Java nodes that have stopped; without a majority these groups answer ok and store nothing"
	if len(p.java) == 1 {
		lost, toDo = Note, "the last Java node has no majority, so it loses what is written to it: replace it soon"
	}
	if err != nil {
		if !errors.Is(err, ErrNoLeader) {
			toDo += ". If all run, let them be reached from here on port " + portOf(raftOf(p.java[0])) + ", too"
		}
		p.add("raft", lost, err.Error(), toDo)
		return
	}
	p.embedded = groups[distro.ConfigGroup] != nil
	for name, group := range groups {
		peers, err := distro.RaftPeers(p.ctx, group.leader, name)
		if err != nil {
			p.add("raft", lost, err.Error(), toDo+". If all run, let them be reached from here on port "+portOf(group.leader)+", too")
			return
		}
		if len(peers) < len(p.java) {
			p.add("raft", Note, fmt.Sprintf("group %s has %d members, for %d Java nodes", name, len(peers), len(p.java)),
				"this is so after a replacement that was interrupted: go on with it, or restart the Java node that is missing")
			return
		}
	}
	p.add("raft", OK, fmt.Sprintf("%d groups with leaders", len(groups)), "")
}

func portOf(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }

func (p *preflight) checkSwitches() {
	var s struct{ DistroEnabled, DefaultInstanceEphemeral bool }
	if err := read(p.ctx, p.catalog, "/v1/ns/operator/switches", &s); err != nil {
		p.add("switches", Stop, err.Error(), "")
		return
	}
	if !s.DistroEnabled {
		p.add("switches", Stop, "distroEnabled is off: every node expires all instances", "set it to true")
		return
	}
	for _, address := range p.java {
		if s, err := p.client.Node(address).Switches(p.ctx); err == nil && distro.Paused(s) {
			p.add("switches", Note, address+" keeps instances that have stopped sending heartbeats: another nactor upgrade command is running, or was killed",
				"wait for it, or run it again")
			return
		}
	}
	p.add("switches", OK, "distroEnabled is on", "")
}

func (p *preflight) checkServices() {
	counts, err := p.catalog.Counts(p.ctx)
	if err != nil {
		p.add("services", Stop, err.Error(), p.signIn(err))
		return
	}
	instances := 0
	for _, n := range counts {
		instances += n
	}
	found := fmt.Sprintf("%d, with %d instances", len(counts), instances)
	lost, err := (&Cluster{p.client, p.java}).lost(p.ctx)
	switch {
	case err != nil:
		p.add("services", Stop, err.Error(), "")
	case len(lost) > 0:
		p.add("services", Note, fmt.Sprintf("%s; some Java nodes have lost %d persistent ones", found, len(lost)), "nactor upgrade replace repairs this")
	default:
		p.add("services", OK, found, "")
	}
}

// checkConfigurations looks where configurations and users are, and whether users have to sign in.
func (p *preflight) checkConfigurations() {
	count := "those"
	if t, err := p.catalog.Tally(p.ctx); err == nil {
		count = fmt.Sprintf("%d configurations", t.Configurations)
	}
	if p.embedded {
		p.add("configurations", Note, count+" and the users, which the Java nodes keep in themselves",
			"the Java nodes answer for them until the last one is replaced; Nactor copies them all the time")
		for _, m := range p.members {
			if v := naming.ParseNacosVersion(m.Version); v.Major == 1 && v.Minor == 4 && v.Patch >= 6 {
				p.add("way back", Note, "Nacos "+m.Version+" does not start while it keeps no configurations in itself, as when it comes back",
					"to go back, put the nacos-server.jar of Nacos 1.4.5 into target/ first")
				break
			}
		}
	} else {
		p.add("configurations", OK, count+" and the users, in a database",
			"Nactor uses it too: leave the settings of spring.datasource and db as they are")
	}
	if p.refusal("") == "" {
		return
	}
	stranger := nacosclient.New(p.java[0], nacosclient.Options{Timeout: askTime}) // whoever shows a token is signed in by any password
	defer stranger.Close()
	if stranger.HasDefaultPassword(p.ctx) {
		p.add("administrator", Note, "the user nacos has the password that Nacos was shipped with", "change it: Nactor takes over all users as they are")
	}
	const found = "clients have to sign in"
	token := auth.DecodeSecret(auth.ShippedSecret).Sign(auth.Claims{User: "nacos", Expires: time.Now().Add(time.Minute)})
	if reason := p.refusal(token); reason != "" && !strings.Contains(reason, string(auth.ErrNotAllowed)) {
		p.add("sign-in", OK, found+"; Nactor takes the same settings", "")
		return
	}
	p.add("sign-in", Note, found+", with tokens that everybody can make: their key is the one that Nacos was shipped with",
		"leave it to the Java nodes, and add another one for Nactor on all machines, as nacos.core.auth.plugin.nacos.token.secret.key; nactor secret prints one. "+
			"Nacos from 1.4.5 on has the line of the old key commented out, and uses that key all the same: remove the # there")
}

// refusal returns why somebody with this token must not list services, "" when he may.
func (p *preflight) refusal(token string) string {
	c := nacosclient.New(p.java[0], nacosclient.Options{Timeout: askTime, Token: func() string { return token }})
	defer c.Close()
	_, err := c.Get(p.ctx, "/v1/ns/service/list", url.Values{"pageNo": {"1"}, "pageSize": {"1"}})
	if r, ok := errors.AsType[*nacosclient.Refusal](err); ok && r.Status == http.StatusForbidden {
		return r.Reason
	}
	return ""
}
