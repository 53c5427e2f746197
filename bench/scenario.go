package bench

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// data is a kind of content of a server.
type data int

const (
	noData data = iota
	instanceData
	configData
)

// scenario is one kind of request, sent in turns to each server and to a bare one.
type scenario struct {
	name     string
	protocol protocol
	fleet    Fleet // by default the runner's
	request  func(Fleet, int) []byte
	count    int    // of different requests; by default as many as there are instances
	success  string // substring of every successful response
	needs    data   // must exist beforehand
	writes   data   // may exist afterwards, besides what it needs
	primed   bool   // each connection sends its requests once before they are measured
	creates  bool   // each request creates something, so it is sent only once per stamp
}

// servicesPerClient is how many services a 2.x client registers again and again.
const servicesPerClient = 10

// scenarios returns the scenarios to measure, filtered by --only. Those that grow the registry come
// last.
func (t *runner) scenarios() []scenario {
	services, instances := t.fleet, t.fleet
	services.Prefix, services.Services, services.Instances = t.fleet.Prefix+"-"+stampMarker, t.fleet.Size(), 1
	instances.Prefix, instances.Services = t.fleet.Prefix+"-few-"+stampMarker, max(1, t.fleet.Size()/20)
	instances.Instances = t.fleet.Size()/instances.Services + 1
	own := Fleet{Prefix: t.fleet.Prefix + "-own", Services: servicesPerClient * t.Connections, Instances: 1, Persistent: t.Persistent}
	subscription := func(f Fleet, i int) []byte { // each connection subscribes and unsubscribes in turns
		conn, turn := i%t.Connections, i/t.Connections
		return f.subscribeOverGRPC(f.Name((conn+turn/2*t.Connections)%t.Services), turn%2 == 0)
	}
	http, grpc := overHTTP{}, overGRPC{}
	all := []scenario{
		{
			name: "gRPC registration, repeated", protocol: grpc, fleet: own, request: Fleet.registerOverGRPC, count: own.Size(),
			success: grpcSuccess, writes: instanceData, primed: true,
		},
		{name: fmt.Sprintf("gRPC query of %d", t.Instances), protocol: grpc, request: Fleet.queryOverGRPC, success: `"ip":`, needs: instanceData},
		{name: "gRPC subscription, on and off", protocol: grpc, request: subscription, success: `"ip":`, needs: instanceData},
		{
			name: "gRPC configuration, read", protocol: grpc, success: "name: app", needs: configData,
			request: func(f Fleet, i int) []byte { return f.readConfigOverGRPC(f.config(i)) },
		},
		{name: "HTTP registration, repeated", protocol: http, request: Fleet.Register, success: "ok", needs: instanceData},
	}
	if !t.Persistent {
		all = append(all, []scenario{
			{name: "HTTP heartbeat, full", protocol: http, request: Fleet.Beat, success: `"code":10200`, needs: instanceData},
			{name: "HTTP heartbeat, light", protocol: http, request: Fleet.LightBeat, success: `"code":10200`, needs: instanceData},
		}...)
	}
	all = append(all, []scenario{
		{name: fmt.Sprintf("HTTP list of %d", t.Instances), protocol: http, request: Fleet.List, success: `"ip":`, needs: instanceData},
		{
			name: "HTTP configuration, read", protocol: http, success: "name: app", needs: configData,
			request: func(f Fleet, i int) []byte { return f.readConfigRequest(f.config(i)) },
		},
		{
			name: "gRPC configuration, published", protocol: grpc, count: maxPrebuilt, success: grpcSuccess, writes: configData,
			request: func(f Fleet, i int) []byte { return f.publishOverGRPC(f.config(i), configContent(i)) },
		},
		{name: "HTTP configuration, published", protocol: http, request: Fleet.publishConfig, count: maxPrebuilt, success: "true", writes: configData},
		{
			name: "gRPC registration, new service", protocol: grpc, fleet: services, request: Fleet.registerOverGRPC,
			success: grpcSuccess, writes: instanceData, creates: true,
		},
		{
			name: "HTTP registration, new instance", protocol: http, fleet: instances, request: Fleet.Register,
			success: "ok", writes: instanceData, creates: true,
		},
		{
			name: "HTTP registration, new service", protocol: http, fleet: services, request: Fleet.Register,
			success: "ok", writes: instanceData, creates: true,
		},
	}...)
	for i := range all {
		all[i].fleet = cmp.Or(all[i].fleet, t.fleet)
	}
	return slices.DeleteFunc(all, func(c scenario) bool { return !strings.Contains(c.name, t.Only) })
}

// requestsTo returns the scenario's requests for a server.
func (c scenario) requestsTo(s target) func(int) []byte {
	return s.authorized(c.protocol, func(i int) []byte { return c.request(s.place(c.fleet), i) })
}

// claim records what the first count requests with a stamp may have created on a server.
func (c scenario) claim(s target, stamp, count int) {
	switch f := c.fleet; {
	case c.writes == configData:
		s.workspace.claimConfigs(min(count, configsPublished), f.config)
	case c.writes == instanceData, c.needs == instanceData: // a request may repeat a registration that had failed
		f.Prefix = strings.Replace(f.Prefix, stampMarker, stampText(stamp), 1)
		s.workspace.claimInstances(f, count)
	}
}

// maxPrebuilt limits how many requests are built before a measurement.
const maxPrebuilt = 20_000

// requests builds a scenario's requests for a server. Their number is a multiple of the
// connections, so that a request is always sent on the same one.
func (t *runner) requests(c scenario, s target) [][]byte {
	count := c.count
	if count == 0 {
		count = min(t.fleet.Size(), maxPrebuilt)
	}
	count = (count + t.Connections - 1) / t.Connections * t.Connections
	if c.creates {
		count = min(count, t.fleet.Size()) // more would repeat the first ones
	}
	return build(count, c.requestsTo(s))
}

const configsPublished = 1000

// config returns the data ID of config i.
func (f Fleet) config(i int) string { return fmt.Sprintf("%s-config-%d", f.Prefix, i%configsPublished) }

func (f Fleet) publishConfig(i int) []byte { return f.publishRequest(f.config(i), configContent(i)) }

// configContent differs for each i and stamp, because publishing identical content writes nothing.
func configContent(i int) string {
	return strings.Repeat("name: app\nport: 8080\n", 10) + stampMarker + strconv.Itoa(i)
}

// stampMarker is the placeholder for a number in requests that must create or change something.
const stampMarker = "turn00000"

func stampText(n int) string { return fmt.Sprintf("turn%05d", n%100_000) }

// stamp overwrites that number in place. A namespace or a token may contain the word too.
func stamp(requests [][]byte, n int) {
	number := stampText(n)[len("turn"):]
	for _, rest := range requests {
		for found := true; found; {
			_, rest, found = bytes.Cut(rest, []byte("turn"))
			if len(rest) >= len(number) && len(bytes.TrimLeft(rest[:len(number)], "0123456789")) == 0 {
				copy(rest, number)
			}
		}
	}
}
