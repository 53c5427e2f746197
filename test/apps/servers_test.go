//go:build full && linux

package apps

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"nactor/internal/migrate/machine"
	"nactor/test/harness/javatest"
	"nactor/test/harness/proctest"
)

// namespace is not the default one, in which the 3.x client misses config changes of Nacos 2.x.
const namespace = "nactor-apps"

// The administrator of servers with authentication.
const (
	user     = "nacos"
	password = "only-for-tests"
)

// servers is what the applications connect to.
type servers struct {
	addrs  []string
	nodes  []node // empty unless the test has started them
	binary string // empty unless they are Nactor nodes
	token  string // empty without authentication
}

// node is a server process that can be started again.
type node interface {
	launch(args ...string)
	awaitReady(*testing.T)
	pid(*testing.T) int
	awaitExit(*testing.T)
}

// foreign reports whether the flags name a server that is only measured, without limits.
func foreign() bool { return *serverFlag != "" || *nacosFlag != "" }

// startServers starts the servers that the flags select. args are for the first start of Nactor nodes.
func startServers(t *testing.T, args ...string) *servers {
	s := &servers{}
	switch {
	case *serverFlag != "":
		s.addrs = strings.Split(*serverFlag, ",")
	case *nacosFlag != "":
		t.Setenv(javatest.Nacos2, *nacosFlag)
		n := javatest.Cluster(t, javatest.Nacos2)[0]
		s.addrs = []string{n.Addr}
		s.nodes = []node{nacosNode{n}}
	default:
		s.binary = testedBinary(t)
		for _, spec := range proctest.Cluster(t, 3) {
			spec.Binary = s.binary
			s.addrs = append(s.addrs, spec.Addr)
			s.nodes = append(s.nodes, &nactorNode{owner: t, spec: spec})
		}
	}
	start(t, s.nodes, args...)
	return s
}

func testedBinary(t *testing.T) string {
	if *binaryFlag != "" {
		return *binaryFlag
	}
	return proctest.Binary(t)
}

func start(t *testing.T, nodes []node, args ...string) {
	for _, n := range nodes {
		n.launch(args...)
	}
	for _, n := range nodes {
		n.awaitReady(t)
	}
}

func stop(t *testing.T, nodes []node, signal syscall.Signal) {
	for _, n := range nodes {
		must(t, proctest.Signal(n.pid(t), signal))
	}
	for _, n := range nodes {
		n.awaitExit(t)
	}
}

func (s *servers) list() string { return strings.Join(s.addrs, ",") }

func (s *servers) registryURL() string {
	registry := "nacos://" + s.addrs[0] + "?namespace=" + namespace
	if len(s.addrs) > 1 {
		registry += "&backup=" + strings.Join(s.addrs[1:], ",")
	}
	if s.token != "" {
		registry += "&username=" + user + "&password=" + password
	}
	return registry
}

// nactor runs a command against the nodes.
func (s *servers) nactor(args ...string) error {
	return run(s.binary, append(args, "--server", s.list())...)
}

// request returns the body of the first successful response of a node.
func (s *servers) request(method, path string, params url.Values) (string, error) {
	params.Set("namespaceId", namespace)
	params.Set("tenant", namespace)
	var errs []error
	for _, addr := range s.addrs {
		body, err := s.requestAt(addr, method, path, params)
		if err == nil {
			return body, nil
		}
		errs = append(errs, err)
	}
	return "", errors.Join(errs...)
}

func (s *servers) requestAt(addr, method, path string, params url.Values) (string, error) {
	if s.token != "" {
		params.Set("accessToken", s.token)
	}
	return send(method, "http://"+addr+"/nacos/v1"+path+"?"+params.Encode())
}

// httpClient gives up on a paused node as soon as the SDKs do.
var httpClient = http.Client{Timeout: 3 * time.Second}

func send(method, target string) (string, error) {
	req, err := http.NewRequest(method, target, nil)
	if err != nil {
		return "", err
	}
	resp, err := httpClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return string(body), proctest.OK(proctest.Response{Code: resp.StatusCode, Body: string(body)}, err)
}

func (s *servers) publish(group, dataID, content string) error {
	_, err := s.request("POST", "/cs/configs", url.Values{"group": {group}, "dataId": {dataID}, "content": {content}})
	return err
}

// drain runs the command drain or undrain. Other servers get what Nacos's console sends for each service.
func (s *servers) drain(command, ip string, port int, services []string) error {
	if s.binary != "" {
		return s.nactor("instance", command, fmt.Sprint(ip, ":", port), "--yes")
	}
	for _, service := range services {
		params := url.Values{"serviceName": {service}, "ip": {ip}, "port": {fmt.Sprint(port)}, "enabled": {fmt.Sprint(command == "undrain")}}
		if _, err := s.request("PUT", "/ns/instance", params); err != nil {
			return err
		}
	}
	return nil
}

type nactorNode struct {
	owner  *testing.T
	spec   proctest.Spec
	server *proctest.Server
}

func (n *nactorNode) launch(args ...string) {
	spec := n.spec
	spec.Args = slices.Concat(spec.Args, args)
	n.server = spec.Launch(n.owner)
}

func (n *nactorNode) awaitReady(t *testing.T) { must(t, n.server.Ready(startTimeout)) }
func (n *nactorNode) pid(*testing.T) int      { return n.server.Pid() }
func (n *nactorNode) awaitExit(t *testing.T)  { awaitExit(t, n.server.Ended()) }

type nacosNode struct{ *javatest.Node }

func (n nacosNode) launch(...string) { n.Launch("-Dnacos.standalone=true", "-Duser.home="+n.Home) }

func (n nacosNode) awaitReady(t *testing.T) {
	proctest.Eventually(t, startTimeout, "Nacos is ready", func() error {
		_, err := send("GET", "http://"+n.Addr+"/nacos/v1/console/health/readiness")
		return err
	})
}

func (n nacosNode) pid(t *testing.T) int {
	java, err := machine.FindJava(n.Home)
	if java == nil {
		t.Fatalf("Nacos is not running: %v", err)
	}
	return java.PID
}

func (n nacosNode) awaitExit(t *testing.T) {
	proctest.Eventually(t, startTimeout, "Nacos exits", func() bool {
		java, err := machine.FindJava(n.Home)
		return java == nil && err == nil
	})
}

func awaitExit(t *testing.T, exited <-chan struct{}) {
	t.Helper()
	select {
	case <-exited:
	case <-time.After(proctest.Timeout):
		t.Fatal("the process does not exit")
	}
}
