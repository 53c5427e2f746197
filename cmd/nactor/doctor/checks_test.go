package doctor

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"nactor/internal/admission"
	"nactor/internal/nodestate"
)

// healthy returns a cluster of count nodes that passes all checks.
func healthy(count int) []member {
	peerStates := map[string]nodestate.State{}
	for i := range count {
		peerStates[fmt.Sprintf("10.0.0.%d:8848", i+1)] = "UP"
	}
	all := make([]member, count)
	for i := range all {
		all[i] = member{
			address: fmt.Sprintf("10.0.0.%d:8848", i+1), listed: true, version: "2.0.3", state: "UP", peerStates: peerStates, release: "1.0 (abc)",
			metrics: map[string]float64{"process_max_fds": 500_000, "process_open_fds": 100, "nactor_database_up": 1}, serverState: serverState{AuthEnabled: "true"},
		}
	}
	return all
}

// hold gives the first nodes an admission limit of 100 MiB, clients, and the MiB that each holds.
func hold(all []member, clients float64, held ...float64) {
	for i, mib := range held {
		m := all[i].metrics
		m["nactor_connections"], m["nactor_memory_held_bytes"], m["nactor_memory_admission_limit_bytes"] = clients, mib*(1<<20), 100<<20
		m["nactor_memory_connections_bytes"] = clients * admission.ClientBytes
	}
}

func TestRunChecks(t *testing.T) {
	refused := errors.New("connection refused")
	connections := func(counts ...float64) func([]member) {
		return func(all []member) {
			for i, n := range counts {
				all[i].metrics[connectionsMetric] = n
			}
		}
	}
	for _, tt := range []struct {
		name   string
		count  int
		mutate func(all []member)
		want   string // prefix of the expected finding; empty for none
	}{
		{"a healthy cluster", 3, func([]member) {}, ""},
		{"a standalone server", 1, func([]member) {}, ""},
		{"two nodes", 2, func([]member) {}, "note members there are two nodes"},
		{"a dead node", 3, func(all []member) { all[2].unreachable, all[2].state = refused, "DOWN" }, "wrong members 10.0.0.3:8848 is DOWN"},
		{"a removed node", 3, func(all []member) { all[2].unreachable, all[2].state, all[2].removed = refused, "DOWN", true },
			"wrong members 10.0.0.3:8848 was removed"},
		{"a node behind a firewall", 3, func(all []member) { all[2].unreachable = refused }, "wrong members 10.0.0.3:8848 is up for the other nodes but unreachable"},
		{"a node that is not ready", 3, func(all []member) { all[1].notReady = "it waits for 10.0.0.3" }, "wrong members 10.0.0.2:8848 is not ready: it waits"},
		{"a starting node that reports nothing", 3, func(all []member) {
			all[0].hasState, all[0].Functions = true, "naming"
			all[1] = member{address: all[1].address, listed: true, state: "DOWN", notReady: "it is starting"}
		}, "wrong members 10.0.0.2:8848 is not ready: it is starting"},
		{"a webhook filter that matches nothing", 3, func(all []member) {
			all[0].WebhookWarnings, all[2].WebhookWarnings = []string{"no prod"}, []string{"no prod"}
		}, "note webhooks no prod"},
		{"a full disk", 3, func(all []member) { all[1].problem = "10.0.0.2:8848 rejects persistent writes" }, "wrong members 10.0.0.2:8848 rejects"},
		{"a partition between two nodes", 3, func(all []member) {
			all[1].peerStates = map[string]nodestate.State{"10.0.0.1:8848": "UP", "10.0.0.2:8848": "UP", "10.0.0.3:8848": "DOWN"}
		}, "wrong members 10.0.0.1:8848 sees 10.0.0.3:8848 as up, but 10.0.0.2:8848 does not"},
		{"a node of an incompatible release", 3, func(all []member) {
			all[0].peerStates["10.0.0.3:8848"] = nodestate.Incompatible
			all[2].peerStates = map[string]nodestate.State{"10.0.0.1:8848": nodestate.Incompatible, "10.0.0.2:8848": nodestate.Incompatible}
			all[2].state, all[2].release, all[2].notReady, all[2].problem = nodestate.Incompatible, "0.2.0 (abc)", "no common version", "upgrade through 0.3.0"
		}, "wrong members upgrade through 0.3.0"},
		{"a broken link", 3, func(all []member) { all[1].brokenLinks = []string{"10.0.0.3:9849"} }, "wrong links 10.0.0.2:8848 cannot reach 10.0.0.3:9849"},
		{"gRPC is closed", 3, func(all []member) { all[0].grpcErr = refused }, "wrong ports 2.x clients cannot reach 10.0.0.1:9848: connection refused"},
		{"a 1.x node has no gRPC", 1, func(all []member) { all[0].grpcErr, all[0].version = refused, "1.4.2" }, ""},
		{"a clock that is behind", 3, func(all []member) { all[1].clockOffset = -5 * time.Second }, "note clocks the clock of 10.0.0.1:8848 is 5s ahead of 10.0.0.2:8848"},
		{"a clock that is far ahead", 3, func(all []member) { all[1].clockOffset = time.Hour }, "wrong clocks the clock of 10.0.0.2:8848 is 1h0m0s"},
		{"Nacos reports no clock", 3, func(all []member) { all[1].clockOffset, all[1].noClock = -time.Hour, true }, ""},
		{"an unfinished rolling upgrade", 3, func(all []member) { all[1].release = "1.1 (def)" }, "note release 1.0 (abc) on 10.0.0.1:8848, 10.0.0.3:8848; 1.1 (def) on 10.0.0.2:8848"},
		{"authentication on some nodes only", 3, func(all []member) { all[1].AuthEnabled = "false" }, "wrong settings nacos.core.auth.enabled=false on 10.0.0.2:8848; nacos.core.auth.enabled=true"},
		{"a different token key", 3, func(all []member) { all[0].denied = true }, "wrong settings token accepted on 10.0.0.2:8848, 10.0.0.3:8848; token rejected on 10.0.0.1:8848"},
		{"not logged in", 1, func(all []member) { all[0].denied, all[0].listed = true, false }, "note members listing the members needs a login"},
		{"not a Nacos server", 1, func(all []member) { all[0].listed = false }, "wrong members 10.0.0.1:8848 responds but does not list its members"},
		{"metrics are off", 1, func(all []member) { all[0].metrics, all[0].hasState, all[0].DefaultPassword = nil, true, "false" }, "note metrics 10.0.0.1:8848 does not serve"},
		{"a load balancer", 4, func(all []member) {
			all[3] = member{address: "nacos:8848", serverState: serverState{AuthEnabled: "true", DefaultPassword: "false"}}
		}, ""},
		{"uneven connections", 3, connections(24, 1, 0), "note connections 2.x clients are spread unevenly: 10.0.0.1:8848 has 24, 10.0.0.2:8848 has 1"},
		{"a node without connections", 3, connections(12, 12, 0), "note connections"},
		{"few connections", 3, connections(6, 0, 0), ""},
		{"roughly even connections", 3, connections(1200, 1000, 800), ""},
		{"a low open file limit", 3, func(all []member) {
			all[1].metrics = map[string]float64{"process_max_fds": 1024, "process_open_fds": 10}
		}, "note open files 10.0.0.2:8848 is limited to 1024"},
		{"file descriptors nearly exhausted", 3, func(all []member) {
			all[1].metrics = map[string]float64{"process_max_fds": 1024, "process_open_fds": 1000}
		}, "wrong open files 10.0.0.2:8848 has 1000"},
		{"requests rejected for lack of memory", 3, func(all []member) { all[1].metrics = map[string]float64{"nactor_request_memory_refused_total": 7} }, "note memory 10.0.0.2:8848 has rejected 7 large requests"},
		{"memory for a failover beyond the limit", 3, func(all []member) { hold(all, 1200, 75, 75, 75) }, ""},
		{"memory near the limit", 3, func(all []member) { hold(all, 100, 40, 90, 40) },
			"note memory 10.0.0.2:8848 holds 90 MiB, and rejects new clients from 100 MiB: room for about 1"},
		{"memory at the limit", 1, func(all []member) { hold(all, 100, 110) }, "wrong memory 10.0.0.1:8848 holds 110 MiB"},
		{"memory at the limit beside nodes with room", 3, func(all []member) { hold(all, 100, 110, 40, 40) }, "note memory 10.0.0.1:8848 holds 110 MiB"},
		{"no memory for a failover", 3, func(all []member) { hold(all, 5000, 75, 75, 75); hold(all[1:], 5001, 75) },
			"note failover if 10.0.0.2:8848 fails, the other nodes have room for only about"},
		{"no memory for the subscriptions of a failed node", 3, func(all []member) {
			hold(all, 100, 79, 79, 79)
			all[2].metrics["nactor_memory_connections_bytes"] = 75 << 20
		}, "note failover if 10.0.0.3:8848 fails, the other nodes have room for only about 93 of its 100 connections, limited by memory"},
		{"no file descriptors for a failover", 3, func(all []member) {
			all[2].metrics["nactor_http_connections"], all[2].metrics["nactor_http_connections_limit"] = 10, 10
			all[0].metrics["nactor_http_connections"] = 20_000
			all[1].metrics["process_max_fds"], all[1].metrics["process_open_fds"] = 20_512, 5000
		}, "note failover if 10.0.0.1:8848 fails, the other nodes have room for only about 15000 of its 20000 connections, limited by ulimit -n"},
		{"max-clients allows no failover", 3, func(all []member) {
			hold(all, 70, 10, 10, 10)
			for _, m := range all {
				m.metrics["nactor_connections_limit"] = 100
			}
		}, "note failover if 10.0.0.1:8848 fails, the other nodes have room for only about 60 of its 70 connections, limited by nactor.grpc.max-clients"},
		{"max-clients is reached", 1, func(all []member) { hold(all, 100, 10); all[0].metrics["nactor_connections_limit"] = 100 },
			"note memory 10.0.0.1:8848 holds 10 MiB, and rejects new clients from 100 MiB: room for about 0 more 2.x clients, limited by nactor.grpc.max-clients"},
		{"an overload without rejections", 3, func(all []member) { all[1].Overloads = []overload{{Resource: "cpu"}} },
			"note overload 10.0.0.2:8848 has been overloaded (cpu)"},
		{"an overload behind a load balancer", 4, func(all []member) {
			all[1].Overloads = []overload{{Resource: "memory", Rejected: 1}}
			all[3] = member{address: "nacos:8848", serverState: all[1].serverState}
		}, "wrong overload 10.0.0.2:8848 has been overloaded (memory)"},
		{"database being restored", 3, func(all []member) { all[1].metrics = map[string]float64{"nactor_database_restoring": 1} }, "wrong database 10.0.0.2:8848 serves its local copy"},
		{"configs vanished", 3, func(all []member) { all[1].metrics = map[string]float64{"nactor_database_vanished_rows": 12} }, "wrong database 10.0.0.2:8848 still serves 12 configs"},
		{"database unreachable", 3, func(all []member) { all[1].metrics = map[string]float64{"nactor_database_up": 0} }, "wrong database 10.0.0.2:8848 cannot reach its database"},
		{"authentication off", 1, func(all []member) { all[0].AuthEnabled = "false" }, "note sign-in authentication is off"},
		{"no administrator", 1, func(all []member) { all[0].NeedsAdmin = "true" }, "wrong sign-in there is no administrator"},
		{"nacos/nacos", 3, func(all []member) { all[0].DefaultPassword = "true" }, "wrong sign-in the user nacos has the Nacos default password"},
		{"SecretKey0123", 3, func(all []member) { all[0].DefaultKey = "true" }, "wrong sign-in anyone can forge tokens"},
	} {
		all := healthy(tt.count)
		tt.mutate(all)
		bad := slices.DeleteFunc(runChecks(all), func(f Finding) bool { return f.Level == OK })
		got := ""
		for _, f := range bad {
			got += fmt.Sprintf("%s %s %s\n", f.Level, f.Check, f.Found)
			if f.Advice == "" {
				t.Errorf("%s: the finding has no advice", tt.name)
			}
		}
		if !strings.HasPrefix(got, tt.want) || (tt.want == "") != (got == "") || len(bad) > 1 {
			t.Errorf("%s: got\n%swant %s", tt.name, got, tt.want)
		}
	}
}

func TestParseMetrics(t *testing.T) {
	metrics, release := parseMetrics("# HELP x y\nprocess_max_fds 1e+06\nnactor_info{commit=\"abc\",version=\"1.0\"} 1\nnacos_monitor{name=\"a b\"} 3\n")
	if metrics["process_max_fds"] != 1e6 || release != "1.0 (abc)" {
		t.Error(metrics, release)
	}
}

func TestGRPCAddress(t *testing.T) {
	for address, want := range map[string]string{"10.0.0.1:8848": "10.0.0.1:9848", "[fd00::1]:8848": "[fd00::1]:9848", "nacos.example.com": "nacos.example.com:1080"} {
		if got := grpcAddress(address); got != want {
			t.Errorf("%s: %s, want %s", address, got, want)
		}
	}
}

// The switch alone stops a server without a token key, and locks out applications.
func TestAuthAdviceStartsWithTheKey(t *testing.T) {
	advice := checkAuth([]member{{serverState: serverState{AuthEnabled: "false"}}})[0].Advice
	if !strings.Contains(advice, "token key") || strings.Contains(advice, "enabled=true") {
		t.Errorf("got the advice %q", advice)
	}
}
