package http

import (
	"cmp"
	"context"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"nactor/internal/audit"
	"nactor/internal/errdefs"
	"nactor/internal/nodestate"
)

var (
	opListClients      = op(coreArea, admin, (*request).listClients)
	opClusterLoad      = op(coreArea, admin, (*request).clusterLoad)
	opReloadClients    = op(coreArea, admin, (*request).reloadClients).with(audited)
	opReloadClient     = op(coreArea, admin, (*request).reloadClient).with(audited)
	opRebalanceClients = op(coreArea, admin, (*request).rebalanceClients).with(audited)
)

func loaderRows() []row {
	return []row{
		{get, "/v2/core/loader/current", opListClients},
		{get, "/v2/core/loader/cluster", opClusterLoad},
		{get, "/v2/core/loader/reloadCurrent", opReloadClients},
		{get, "/v2/core/loader/reloadClient", opReloadClient},
		{get, "/v2/core/loader/smartReloadCluster", opRebalanceClients},
	}
}

// Loader lists the connections of 2.x clients and rebalances them. A redirect is the "ip:port" of
// the server to reconnect to; any other value lets the client choose.
type Loader interface {
	// Clients returns the clients of this node, sorted by ID.
	Clients() []Client
	// Count returns the number of those clients.
	Count() int
	// Client returns the one of them with an ID.
	Client(id string) (c Client, found bool)
	// Loads returns the client counts of the nodes that serve 2.x clients and respond before ctx
	// ends.
	Loads(ctx context.Context) []ClientLoad
	// Reset asks one client of this node to reconnect. An unknown ID is ignored.
	Reset(id, redirect string)
	// Shrink asks clients of the node at address to reconnect elsewhere, until keep are left.
	Shrink(ctx context.Context, address string, keep int, redirect string) error
}

// Client is the connection of a 2.x client.
type Client struct {
	ID                   string         // connection ID
	Addr                 netip.AddrPort // remote address
	ClientIP             string         // as declared by the client; differs from Addr behind a proxy
	Port                 int            // local port
	Version, App, Tenant string         // as reported by the client
	Labels               map[string]string
	Since, LastActive    time.Time
}

// ClientLoad is a node's number of 2.x clients, with its resource usage.
type ClientLoad struct {
	Address  string
	All, SDK int     // SDK counts those labeled as an SDK
	Limits   string  // the connection limit rule, as JSON
	Load     float64 // one-minute load average; negative if unknown
	Release  string  // Nactor version; "" if unknown
	DiskFree int64   // bytes available for data; 0 if unknown
}

// HostLoad returns the one-minute load average, or a negative number if it is unknown.
func HostLoad() float64 { return readLoad().load }

// The JSON form of Nacos's Connection class.
type (
	connectionResponse struct {
		Traced    bool              `json:"traced"`
		Abilities *struct{}         `json:"abilities"`
		Meta      connectionMeta    `json:"metaInfo"`
		Connected bool              `json:"connected"`
		Labels    map[string]string `json:"labels"`
	}
	connectionMeta struct {
		Type       string            `json:"connectType"`
		ClientIP   string            `json:"clientIp"`
		RemoteIP   string            `json:"remoteIp"`
		RemotePort int               `json:"remotePort"`
		LocalPort  int               `json:"localPort"`
		Version    string            `json:"version"`
		ID         string            `json:"connectionId"`
		Created    string            `json:"createTime"`
		LastActive int64             `json:"lastActiveTime"`
		App        string            `json:"appName"`
		Tenant     string            `json:"tenant"`
		Labels     map[string]string `json:"labels"`
		Tag        *string           `json:"tag"`
		Cluster    bool              `json:"clusterSource"`
		SDK        bool              `json:"sdkSource"`
	}
)

// listClients lists the clients of this node, by connection ID.
func (r *request) listClients() error {
	out := map[string]connectionResponse{}
	for _, c := range r.s.cfg.Loader.Clients() {
		m := connectionMeta{
			Type: "GRPC", ClientIP: c.ClientIP, RemoteIP: c.Addr.Addr().String(), RemotePort: int(c.Addr.Port()), LocalPort: c.Port,
			Version: c.Version, ID: c.ID, Created: c.Since.UTC().Format("2006-01-02T15:04:05.000+00:00"), LastActive: c.LastActive.UnixMilli(),
			App: c.App, Tenant: c.Tenant, Labels: c.Labels,
			Cluster: strings.EqualFold(c.Labels["source"], "cluster"), SDK: strings.EqualFold(c.Labels["source"], "sdk"),
		}
		if tag, ok := c.Labels["Vipserver-Tag"]; ok {
			m.Tag = &tag
		}
		out[c.ID] = connectionResponse{Meta: m, Connected: true, Labels: c.Labels}
	}
	return r.marshal(out)
}

// loadTimeout limits the wait for other nodes.
const loadTimeout = time.Second

// loads returns the loads of the nodes, sorted by address, and the average.
func (r *request) loads() (list []ClientLoad, avg int) {
	ctx, cancel := context.WithTimeout(context.Background(), loadTimeout)
	defer cancel()
	list = r.s.cfg.Loader.Loads(ctx)
	slices.SortFunc(list, func(a, b ClientLoad) int { return cmp.Compare(a.Address, b.Address) })
	total := 0
	for _, l := range list {
		total += l.SDK
	}
	return list, total / max(len(list), 1)
}

// clusterLoad reports how the clients are distributed over the nodes.
func (r *request) clusterLoad() error {
	return r.respondLoads(func(l ClientLoad) any {
		return map[string]any{"address": l.Address, "metric": map[string]string{
			"conCount": strconv.Itoa(l.All), "sdkConCount": strconv.Itoa(l.SDK), "limitRule": l.Limits,
			"load": javaFloat(l.Load), "cpu": javaFloat(-1), // nodes do not exchange CPU usage
			"release": l.Release, "diskFree": strconv.FormatInt(l.DiskFree, 10), // Nactor only
		}}
	})
}

// respondLoads responds with the loads of the nodes, each converted with detail, and their totals.
func (r *request) respondLoads(detail func(ClientLoad) any) error {
	list, avg := r.loads()
	details, maxSDK, minSDK, total := mapSlice(list, detail), 0, -1, 0
	for _, l := range list {
		maxSDK, total = max(maxSDK, l.SDK), total+l.SDK
		if minSDK < 0 || l.SDK < minSDK {
			minSDK = l.SDK
		}
	}
	members := len(r.s.cfg.Members.Members())
	return r.marshal(map[string]any{
		"detail": details, "memberCount": members, "metricsCount": len(details), "completed": len(details) == members,
		"max": maxSDK, "min": minSDK, "avg": avg, "threshold": float64(avg) * 1.1, "total": total,
	})
}

// javaFloat is Float.toString for numbers that need no exponent.
func javaFloat(f float64) string {
	s := strconv.FormatFloat(f, 'f', -1, 32)
	if !strings.Contains(s, ".") {
		s += ".0"
	}
	return s
}

// redirect reads the server to which clients are redirected. It must be a member of this cluster;
// Nacos accepts any address.
func (r *request) redirect() string {
	to := r.stringOr("redirectAddress", "")
	if to != "" && !slices.ContainsFunc(r.s.cfg.Members.Members(), func(m Member) bool { return m.Address() == to }) {
		r.setErr(errdefs.Invalid("redirectAddress %s is not a node of this cluster; see /nacos/v1/core/cluster/nodes", echo([]byte(to))))
	}
	return to
}

// reloadClients asks clients of this node, or of the node at the given address, to reconnect
// elsewhere until count are left.
func (r *request) reloadClients() error {
	count, to, at := r.springInt("count"), r.redirect(), r.stringOr("address", "")
	closeHTTP := r.springBool("closeHttp", false)
	if r.err != nil {
		return r.err
	}
	if closeHTTP && at != "" {
		return errdefs.Invalid("closeHttp applies only to the node that gets the request: leave out address")
	}
	r.note(audit.New("clients.reload").WithInt("count", count).WithOptional("redirectAddress", to).WithOptional("address", at))
	if count >= 0 { // Nacos ignores a negative count
		ctx, cancel := context.WithTimeout(context.Background(), loadTimeout)
		defer cancel()
		if err := r.s.cfg.Loader.Shrink(ctx, cmp.Or(at, r.s.cfg.Members.Self().Address()), count, to); err != nil {
			return err
		}
	}
	if closeHTTP {
		for _, c := range r.s.conns.all() {
			c.retire()
		}
		r.s.ReleaseLongPolls()
	}
	r.text("success")
	return nil
}

// reloadClient asks one client of this node to reconnect.
func (r *request) reloadClient() error {
	id, to := r.springString("connectionId"), r.redirect()
	if r.err != nil {
		return r.err
	}
	r.note(audit.New("client.reload").With("connectionId", id).WithOptional("redirectAddress", to))
	r.s.cfg.Loader.Reset(id, to)
	r.text("success")
	return nil
}

// loaderFactor is the deviation from the average client count at which a node is overloaded or
// underloaded (RemoteUtils.LOADER_FACTOR).
const loaderFactor = 0.1

// rebalanceClients evens out the client counts of the ready nodes. Unlike Nacos, which moves a tenth
// of a node's clients per call, it does so at once.
func (r *request) rebalanceClients() error {
	factor := loaderFactor
	if s := strings.TrimSpace(r.stringOr("loaderFactor", "")); s != "" && r.err == nil {
		f, err := strconv.ParseFloat(s, 32)
		if err != nil || !(f >= 0 && f <= 1) {
			return errdefs.Invalid("loaderFactor %q is not a number from 0 to 1", s)
		}
		factor = f
	}
	if r.err != nil {
		return r.err
	}
	r.note(audit.New("clients.rebalance").WithFloat("loaderFactor", factor))
	list, _ := r.loads()
	members := r.s.cfg.Members.Members()
	list = slices.DeleteFunc(list, func(l ClientLoad) bool {
		return slices.ContainsFunc(members, func(m Member) bool { return m.Address() == l.Address && m.State != nodestate.Up })
	})
	outcome, failed := "Ok", ""
	for _, m := range planMoves(list, factor) {
		if m.from == failed {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), loadTimeout)
		if err := r.s.cfg.Loader.Shrink(ctx, m.from, m.keep, m.to); err != nil {
			r.s.cfg.Logger.Warn("failed to rebalance clients", "node", m.from, "error", err)
			outcome, failed = "Fail", m.from
		}
		cancel()
	}
	r.text(outcome)
	return nil
}

// move redirects the clients of one node to another, until keep are left.
type move struct {
	from, to string
	keep     int
}

// planMoves returns the fewest moves after which the nodes' SDK counts differ by at most one, or none
// if all are within factor of the average.
func planMoves(loads []ClientLoad, factor float64) (moves []move) {
	total := 0
	for _, l := range loads {
		total += l.SDK
	}
	avg := float64(total) / float64(len(loads))
	if !slices.ContainsFunc(loads, func(l ClientLoad) bool { return math.Abs(float64(l.SDK)-avg) > factor*avg }) {
		return nil
	}
	loads = slices.SortedStableFunc(slices.Values(loads), func(a, b ClientLoad) int { return b.SDK - a.SDK })
	surplus := make([]int, len(loads))
	for i, l := range loads {
		if surplus[i] = l.SDK - total/len(loads); i < total%len(loads) {
			surplus[i]--
		}
	}
	for from := range loads {
		for to := len(loads) - 1; to > from; to-- {
			if n := min(surplus[from], -surplus[to]); n > 0 {
				surplus[from], surplus[to], loads[from].All = surplus[from]-n, surplus[to]+n, loads[from].All-n
				moves = append(moves, move{loads[from].Address, loads[to].Address, loads[from].All})
			}
		}
	}
	return moves
}
