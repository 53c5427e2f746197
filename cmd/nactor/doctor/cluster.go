// Package doctor looks at a server as an experienced operator would, and says what to do. It changes nothing.
package doctor

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"nactor/internal/auth"
	"nactor/internal/nacosclient"
)

// askTime is how long a node may say nothing.
const askTime = 3 * time.Second

// member is what is known of a node of a cluster, from itself and from the others.
type member struct {
	address string
	listed  bool   // a node of the cluster; false: a load balancer in front of it
	version string // of Nacos, that it presents itself as
	state   string // as the node sees it that was asked first
	problem string // the same

	silent   error // it does not answer here
	refused  bool  // it wants to know who asks
	notReady string
	unheard  error         // clients of 2.x do not reach it
	ahead    time.Duration // its clock, compared with the one here
	sees     map[string]string
	release  string // "": it does not say
	metrics  map[string]float64
	setup
}

// setup is what a node tells everybody of its settings.
type setup struct {
	Functions   string `json:"function_mode"`
	SignIn      string `json:"auth_enabled"`
	WantsAdmin  string `json:"auth_admin_request"`
	shippedKey  bool   // it takes tokens that everybody can make
	shippedUser bool   // nacos signs in as nacos
}

// Cluster looks at a running server and at all nodes of its cluster. The server may also be a load balancer in front of them.
func Cluster(ctx context.Context, server string, o nacosclient.Options) []Finding {
	o.Timeout = askTime
	first := look(ctx, server, o)
	if first.silent != nil {
		return []Finding{say("server", Wrong, first.silent.Error(), "start it, or name another one with --server host:port")}
	}
	first.tryShipped(ctx, server)
	list, err := nodes(ctx, server, o)
	if err != nil {
		return judge([]member{first})
	}
	all := make([]member, len(list))
	var wait sync.WaitGroup
	for i, n := range list {
		wait.Go(func() {
			if all[i] = first; n.Address != first.address {
				all[i] = look(ctx, n.Address, o)
			}
			all[i].listed, all[i].version, all[i].state, all[i].problem = true, n.ExtendInfo.Version, n.State, n.ExtendInfo.Problem
		})
	}
	wait.Wait()
	if !slices.ContainsFunc(all, func(m member) bool { return m.address == first.address }) {
		all = append(all, member{address: first.address, unheard: first.unheard, setup: first.setup}) // what else there is, its node has told
	}
	return judge(all)
}

// shownNode is a node on the list that another one gives.
type shownNode struct {
	Address, State string
	ExtendInfo     struct {
		Version, Problem string
		LastRefreshTime  int64
	}
}

func nodes(ctx context.Context, server string, o nacosclient.Options) ([]shownNode, error) {
	c := nacosclient.New(server, o)
	defer c.Close()
	var answer struct{ Data []shownNode }
	body, err := c.Get(ctx, "/v1/core/cluster/nodes", nil)
	if err == nil {
		err = json.Unmarshal(body, &answer)
	}
	return answer.Data, err
}

// look asks a node everything that is asked of each.
func look(ctx context.Context, server string, o nacosclient.Options) member {
	c := nacosclient.New(server, o)
	defer c.Close()
	m := member{address: c.Name()}
	_, err := c.Get(ctx, "/v1/console/health/readiness", nil)
	if refusal, ok := errors.AsType[*nacosclient.Refusal](err); ok {
		m.notReady = refusal.Reason
	} else if err != nil {
		m.silent = err
		return m
	}
	m.unheard = reach(ctx, m.address)
	if body, err := c.Get(ctx, "/v1/console/server/state", nil); err == nil {
		_ = json.Unmarshal(body, &m.setup) // a Nacos tells less
	}
	if body, err := c.Get(ctx, "/actuator/prometheus", nil); err == nil {
		m.metrics, m.release = read(string(body))
	}
	asked := time.Now()
	list, err := nodes(ctx, server, o)
	here := asked.Add(time.Since(asked) / 2)
	refusal, ok := errors.AsType[*nacosclient.Refusal](err)
	m.refused = ok && refusal.Status == http.StatusForbidden
	m.sees = map[string]string{}
	for _, n := range list {
		m.sees[n.Address] = n.State
		if n.Address == m.address || len(list) == 1 { // each node has just heard of itself
			m.ahead = time.UnixMilli(n.ExtendInfo.LastRefreshTime).Sub(here)
		}
	}
	return m
}

// reach connects to the port of a server that clients of 2.x use.
func reach(ctx context.Context, address string) error {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", clientPort(address))
	if err == nil {
		conn.Close()
	}
	return err
}

// clientPort returns where clients of 2.x connect that were given an address.
func clientPort(address string) string {
	host, text, err := net.SplitHostPort(address)
	port, bad := strconv.Atoi(text)
	if err != nil || bad != nil {
		return address + ":1080" // a URL without a port
	}
	return net.JoinHostPort(host, strconv.Itoa(port+1000))
}

var info = regexp.MustCompile(`^nactor_info\{commit="([^"]*)",version="([^"]*)"\}`)

// read returns the metrics without labels, and the release that they tell of.
func read(text string) (metrics map[string]float64, release string) {
	metrics = map[string]float64{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		if v, err := strconv.ParseFloat(value, 64); err == nil {
			metrics[name] = v
		}
		if m := info.FindStringSubmatch(line); m != nil {
			release = m[2] + " (" + m[1] + ")"
		}
	}
	return metrics, release
}

// tryShipped signs in with what everybody knows of Nacos.
func (m *member) tryShipped(ctx context.Context, server string) {
	stranger := nacosclient.New(server, nacosclient.Options{Timeout: askTime})
	defer stranger.Close()
	m.shippedUser = stranger.HasDefaultPassword(ctx)
	if m.SignIn != "true" {
		return
	}
	token := auth.DecodeSecret(auth.ShippedSecret).Sign(auth.Claims{User: "nacos", Expires: time.Now().Add(time.Minute)})
	forger := nacosclient.New(server, nacosclient.Options{Timeout: askTime, Token: func() string { return token }})
	defer forger.Close()
	_, err := forger.Get(ctx, "/v1/ns/service/list", url.Values{"pageNo": {"1"}, "pageSize": {"1"}})
	m.shippedKey = err == nil
}
