package clienttest

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"nactor/test/harness/proctest"
)

// Host is an instance as a client reports it.
type Host struct {
	IP       string            `json:"ip"`
	Port     int               `json:"port"`
	Cluster  string            `json:"cluster"`
	Weight   float64           `json:"weight"`
	Healthy  bool              `json:"healthy"`
	Enabled  bool              `json:"enabled"`
	Metadata map[string]string `json:"metadata"`
}

// request is one line of input to a runner.
type request struct {
	ID     int    `json:"id"`
	Op     string `json:"op"`
	Client string `json:"client"`
	Args   Args   `json:"args"`
}

// Group is the default group.
const Group = "DEFAULT_GROUP"

// Args are an operation and its arguments.
type Args struct {
	Op        string            `json:"-"`
	Servers   string            `json:"servers,omitempty"`
	Namespace string            `json:"namespace,omitempty"`
	Dir       string            `json:"dir,omitempty"`
	User      string            `json:"user,omitempty"`
	Password  string            `json:"password,omitempty"`
	CA        string            `json:"ca,omitempty"`   // CA file in PEM; enables TLS
	Cert      string            `json:"cert,omitempty"` // client certificate in PEM; Key is its key
	Key       string            `json:"key,omitempty"`
	Service   string            `json:"service"`
	Group     string            `json:"group"`
	IP        string            `json:"ip,omitempty"`
	Port      int               `json:"port,omitempty"`
	Cluster   string            `json:"cluster"`
	Weight    float64           `json:"weight"`
	Metadata  map[string]string `json:"metadata,omitempty"`
	Ephemeral bool              `json:"ephemeral"`
	Enabled   bool              `json:"enabled"`
	Healthy   bool              `json:"healthy"` // for select: healthy instances only
	Clusters  []string          `json:"clusters,omitempty"`
	IPs       []string          `json:"ips,omitempty"`   // for batch registration
	Batch     []Host            `json:"batch,omitempty"` // like IPs, with a port and metadata each; Go SDK only
	Content   string            `json:"text,omitempty"`  // config content; the data ID is in Service
}

// Result is a runner's response to a successful operation.
type Result struct {
	SDK      string   `json:"sdk"`
	Hosts    []Host   `json:"hosts"`
	Services []string `json:"services"`
	Serves   bool     `json:"serves"`
	Methods  []string `json:"methods"`
	Content  string   `json:"text"`
}

// Push is a change that the SDK delivered to its listener.
type Push struct {
	Service string    `json:"service"`
	Hosts   []Host    `json:"hosts"`
	Raw     string    `json:"raw"`  // the server's JSON, if a Java client 1.x still has it
	Content string    `json:"text"` // config content
	At      time.Time `json:"-"`
}

// line is what a runner writes: a reply, or an event.
type line struct {
	ID    int     `json:"id"`
	OK    *Result `json:"ok"`
	Error string  `json:"error"`
	Event string  `json:"event"`
	At    int64   `json:"at"` // Unix milliseconds
	Push
}

// Client is an official client running in its own process.
type Client struct {
	SDK    SDK
	Pushes chan Push // listener events; dropped when full

	t   testing.TB
	cmd *exec.Cmd
	in  io.WriteCloser
	err *os.File

	mu      sync.Mutex
	next    int
	waiting map[int]chan line
	exited  chan struct{}
}

// clientName is what the runner calls its only client.
const clientName = "c"

// Start runs a client against servers until the test ends.
func (s SDK) Start(t testing.TB, addrs []string, namespace string) *Client {
	t.Helper()
	c := s.Run(t)
	c.Must(Args{Op: "create", Servers: strings.Join(addrs, ","), Namespace: namespace, Dir: t.TempDir(), User: s.User, Password: s.Password})
	return c
}

// Run starts a runner without creating its client.
func (s SDK) Run(t testing.TB) *Client {
	t.Helper()
	command, err := s.Prepare()
	proctest.Require(t, err)
	c := &Client{t: t, SDK: s, Pushes: make(chan Push, 1000), waiting: map[int]chan line{}, exited: make(chan struct{})}
	c.cmd = exec.Command(command[0], command[1:]...)
	if c.in, err = c.cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	out, err := c.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if c.err, err = os.Create(filepath.Join(t.TempDir(), "stderr")); err != nil {
		t.Fatal(err)
	}
	c.cmd.Stderr = c.err
	if err := proctest.StartChild(c.cmd); err != nil {
		t.Fatal(err)
	}
	go c.read(out)
	t.Cleanup(func() {
		c.Kill()
		if t.Failed() {
			text, _ := os.ReadFile(c.err.Name())
			t.Logf("stderr of %s:\n%.4000s", s.Name, text)
		}
		c.err.Close()
	})
	return c
}

// Other returns a client that can register another instance in the same service. A 2.x client holds
// only one, so it starts a new client for those.
func (c *Client) Other(addrs []string, namespace string) *Client {
	c.t.Helper()
	if c.SDK.GRPC {
		return c.SDK.Start(c.t, addrs, namespace)
	}
	return c
}

func (c *Client) read(out io.Reader) {
	lines := bufio.NewScanner(out)
	lines.Buffer(nil, 4<<20)
	for lines.Scan() {
		var l line
		if json.Unmarshal(lines.Bytes(), &l) != nil || l.ID == 0 && l.Event == "" {
			continue // stray output of the SDK
		}
		if l.Event != "" {
			l.Push.At = time.UnixMilli(l.At)
			select {
			case c.Pushes <- l.Push:
			default: // drop the event rather than block replies
			}
			continue
		}
		c.mu.Lock()
		if w := c.waiting[l.ID]; w != nil {
			w <- l
			delete(c.waiting, l.ID)
		}
		c.mu.Unlock()
	}
	c.cmd.Wait()
	close(c.exited)
}

// Kill kills the client. Its heartbeats stop, and nothing is deregistered.
func (c *Client) Kill() {
	c.cmd.Process.Kill()
	<-c.exited
}

// Pause suspends the client with SIGSTOP until Resume is called.
func (c *Client) Pause() { c.signal(proctest.SIGSTOP) }

// Resume continues a paused client.
func (c *Client) Resume() { c.signal(proctest.SIGCONT) }

func (c *Client) signal(sig syscall.Signal) {
	c.t.Helper()
	if err := c.cmd.Process.Signal(sig); err != nil {
		c.t.Fatalf("%v for %s: %v", sig, c.SDK.Name, err)
	}
}

// Do executes an operation and returns the client's result or error.
func (c *Client) Do(a Args) (Result, error) {
	if a.Group == "" {
		a.Group = Group
	}
	reply := make(chan line, 1)
	c.mu.Lock()
	c.next++
	r := request{ID: c.next, Op: a.Op, Client: clientName, Args: a}
	c.waiting[r.ID] = reply
	c.mu.Unlock()
	text, err := json.Marshal(r)
	if err != nil {
		c.t.Fatal(err)
	}
	if _, err := c.in.Write(append(text, '\n')); err != nil {
		return Result{}, err
	}
	select {
	case l := <-reply:
		switch {
		case l.Error != "":
			return Result{}, errors.New(l.Error)
		case l.OK == nil:
			return Result{}, fmt.Errorf("neither ok nor error in the response to %s", text)
		case l.OK.SDK != c.SDK.Version:
			return Result{}, fmt.Errorf("%s runs version %s", c.SDK.Name, l.OK.SDK)
		}
		return *l.OK, nil
	case <-c.exited:
		return Result{}, errors.New("the client has exited")
	case <-time.After(60 * time.Second):
		return Result{}, fmt.Errorf("no response to %s", text)
	}
}

// Must is like Do, but fails the test on error.
func (c *Client) Must(a Args) Result {
	c.t.Helper()
	r, err := c.Do(a)
	if err != nil {
		c.t.Fatalf("%s of %s: %v", a.Op, a.Service, err)
	}
	return r
}
