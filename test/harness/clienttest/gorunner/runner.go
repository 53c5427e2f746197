// Package gorunner implements the protocol of package clienttest for the Go SDKs: it executes
// JSON requests from stdin and responds on stdout.
package gorunner

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"time"
)

// Request is one line of input from the test.
type Request struct {
	ID     int    `json:"id"`
	Op     string `json:"op"`
	Client string `json:"client"`
	Args   Args   `json:"args"`
}

// Args are the arguments of an operation.
type Args struct {
	Servers   string            `json:"servers"` // host:port, joined by commas
	Namespace string            `json:"namespace"`
	Dir       string            `json:"dir"`
	User      string            `json:"user"`
	Password  string            `json:"password"`
	CA        string            `json:"ca"` // CA file; empty disables TLS
	Service   string            `json:"service"`
	Group     string            `json:"group"`
	IP        string            `json:"ip"`
	Port      uint64            `json:"port"`
	Cluster   string            `json:"cluster"`
	Weight    float64           `json:"weight"`
	Metadata  map[string]string `json:"metadata"`
	Ephemeral bool              `json:"ephemeral"`
	Enabled   bool              `json:"enabled"`
	Healthy   bool              `json:"healthy"`
	Clusters  []string          `json:"clusters"`
	IPs       []string          `json:"ips"`   // for batch registration
	Batch     []Host            `json:"batch"` // like IPs, with a port and metadata each
	Content   string            `json:"text"`  // config content; the data ID is in Service
}

// Result is the response to a successful operation.
type Result struct {
	SDK      string   `json:"sdk,omitempty"`
	Hosts    []Host   `json:"hosts,omitempty"`
	Services []string `json:"services,omitempty"`
	Serves   bool     `json:"serves,omitempty"` // the server is healthy, or the service valid
	Methods  []string `json:"methods,omitempty"`
	Content  string   `json:"text,omitempty"`
}

// Host is an instance.
type Host struct {
	IP          string            `json:"ip"`
	Port        uint64            `json:"port"`
	Cluster     string            `json:"cluster"`
	Weight      float64           `json:"weight"`
	Healthy     bool              `json:"healthy"`
	Enabled     bool              `json:"enabled"`
	Ephemeral   bool              `json:"ephemeral"`
	InstanceID  string            `json:"instanceId"`
	ServiceName string            `json:"serviceName"`
	Metadata    map[string]string `json:"metadata"`
}

var (
	stdout sync.Mutex
	lines  = json.NewEncoder(os.Stdout)
)

func emit(v any) {
	stdout.Lock()
	defer stdout.Unlock()
	if err := lines.Encode(v); err != nil {
		os.Exit(1) // the test has closed the pipe
	}
}

// Push reports an event of a service listener.
func Push(client string, a Args, hosts []Host) {
	if hosts == nil {
		hosts = []Host{}
	}
	emit(struct {
		Event   string `json:"event"`
		Client  string `json:"client"`
		Service string `json:"service"`
		Group   string `json:"group"`
		Hosts   []Host `json:"hosts"`
		At      int64  `json:"at"` // Unix milliseconds
	}{"push", client, a.Service, a.Group, hosts, time.Now().UnixMilli()})
}

// ConfigChanged reports an event of a config listener.
func ConfigChanged(client string, a Args, content string) {
	emit(struct {
		Event   string `json:"event"`
		Client  string `json:"client"`
		Service string `json:"service"`
		Group   string `json:"group"`
		Content string `json:"text"`
		At      int64  `json:"at"` // Unix milliseconds
	}{"config", client, a.Service, a.Group, content, time.Now().UnixMilli()})
}

// Serve calls do for each request until stdin is closed. sdk is the version of the SDK.
func Serve(sdk string, do func(Request) (Result, error)) {
	type reply struct {
		ID    int     `json:"id"`
		OK    *Result `json:"ok,omitempty"`
		Error string  `json:"error,omitempty"`
	}
	in := bufio.NewScanner(os.Stdin)
	in.Buffer(nil, 1<<20)
	for in.Scan() {
		var r Request
		if err := json.Unmarshal(in.Bytes(), &r); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		// A slow call must not block others.
		go func() {
			res, err := do(r)
			if err != nil {
				emit(reply{ID: r.ID, Error: err.Error()})
				return
			}
			res.SDK = sdk
			emit(reply{ID: r.ID, OK: &res})
		}()
	}
}
