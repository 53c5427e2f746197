package inspect

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"sync"
	"time"

	"nactor/cmd/nactor/cli"
	"nactor/cmd/nactor/doctor"
	"nactor/cmd/nactor/homedir"
	"nactor/cmd/nactor/server"
	"nactor/internal/debuginfo"
	api "nactor/internal/nacosclient"
	"nactor/internal/nacosclient/admin"
	"nactor/internal/settings"
)

// debugTimeout limits each request, in addition to the time of a CPU profile.
const debugTimeout = 15 * time.Second

// debugCollector fills the archive of nactor debug.
type debugCollector struct {
	ctx      context.Context
	version  string // as nactor version prints it
	cpu      time.Duration
	redactor *debuginfo.Redactor
	archive  debuginfo.Archive
}

// collect fails only if there is neither a home nor a server that responds.
func (d *debugCollector) collect(server, home string) error {
	d.addText("version.txt", d.version+"\n"+time.Now().Format(time.RFC3339)+"\n")
	if server != "" {
		d.addFindings(checkCluster(d.ctx, server))
		return d.addCluster(server, false)
	}
	dir, err := homedir.Find(home)
	if err != nil {
		return err
	}
	if _, err := os.Stat(dir); err != nil {
		return fmt.Errorf("%w; specify a home directory with --home, or a server with --server", err)
	}
	report := d.readHome(dir)
	if findings, err := checkHome(d.ctx, dir); err != nil {
		d.miss("doctor.txt", err)
	} else {
		d.addFindings(findings)
	}
	server, err = homedir.ServerAddress(homedir.DataDir(dir))
	if home == "" && homedir.DeniedPackageHome(dir, err) {
		server, err = cli.DefaultServer, nil
	}
	if err == nil {
		err = d.addCluster(server, true)
	}
	if err != nil {
		d.miss("nodes", err)
		report.AddEvents(dir, d.redactor)
	}
	d.archive.AddReport("home", report)
	return nil
}

// readHome reads the settings and logs of a home, and learns its secrets.
func (d *debugCollector) readHome(home string) debuginfo.Report {
	pid, _, _ := homedir.RunningServer(homedir.DataDir(home)) // the caller reports the error
	o, _ := server.ProcessOptions(pid)
	o.Home = home
	properties, err := settings.LoadProperties(o)
	if err != nil {
		d.miss("home/settings.txt", err)
		return debuginfo.Collect(home, "", d.redactor)
	}
	text, secrets := properties.Describe()
	d.redactor = debuginfo.NewRedactor(secrets)
	return debuginfo.Collect(home, text, d.redactor)
}

func (d *debugCollector) addFindings(findings []doctor.Finding) {
	var text bytes.Buffer
	_ = cli.PrintFindings(&text, findings) // cannot fail for a buffer
	d.addText("doctor.txt", text.String())
}

// addCluster adds what a server knows of its cluster, and the files of each node.
func (d *debugCollector) addCluster(server string, local bool) error {
	entry := cli.NewClientWith(server, api.Options{Timeout: debugTimeout})
	defer entry.Close()
	if err := d.reach(entry); err != nil {
		return err
	}
	d.textFile("upgrade.json")(entry.UpgradeStatus(d.ctx, nil))
	d.textFile("events.json")(entry.EventsJSON(d.ctx, 1000))
	token := cli.ServerEnv.Tokens(entry.Address) // valid on all nodes
	var wg sync.WaitGroup
	for name, address := range d.nodes(entry, local) {
		wg.Go(func() {
			if address != entry.Address && !strings.HasPrefix(address, "https://") {
				address = api.NodeURL(d.ctx, address)
			}
			c := cli.NewClientWith(address, api.Options{Timeout: debugTimeout + d.cpu, Token: token})
			defer c.Close()
			d.addNode(c, "nodes/"+name)
		})
	}
	wg.Wait()
	return nil
}

// nodes returns where to reach each node, by its name.
func (d *debugCollector) nodes(entry *admin.Client, local bool) map[string]string {
	list, err := entry.MemberList(d.ctx)
	d.textFile("members.json")(list, err)
	members, _ := list.Decode() // empty if it failed
	if len(members) <= 1 {
		return map[string]string{strings.ReplaceAll(entry.Name(), "/", "_"): entry.Address}
	}
	scheme := ""
	if strings.HasPrefix(entry.Address, "https://") {
		scheme = "https://"
	}
	nodes := map[string]string{}
	for _, n := range members {
		nodes[n.Address] = scheme + n.Address
	}
	// With authentication off, a node trusts this machine only at the loopback address.
	if address, _ := netip.ParseAddrPort(cli.CanonicalServer(entry.Name())); local || address.Addr().IsLoopback() {
		if self, err := entry.Self(d.ctx); err == nil && nodes[self.Address] != "" {
			nodes[self.Address] = entry.Address
		}
	}
	return nodes
}

// reach fails if a server does not respond at all.
func (d *debugCollector) reach(c *admin.Client) error {
	ctx, cancel := context.WithTimeout(d.ctx, debugTimeout)
	defer cancel()
	err := c.Live(ctx)
	if _, unreachable := errors.AsType[*api.TransportError](err); unreachable {
		return err
	}
	return nil
}

func (d *debugCollector) addNode(c *admin.Client, dir string) {
	if err := d.reach(c); err != nil {
		d.miss(dir, err)
		return
	}
	d.textFile(dir + "/state.json")(c.StateJSON(d.ctx))
	d.textFile(dir + "/store.json")(c.StoreJSON(d.ctx))
	d.textFile(dir + "/metrics.txt")(c.Metrics(d.ctx))
	// The profiles come first, so that they do not show the redaction of the logs.
	d.file(dir + "/goroutine.txt")(c.Goroutines(d.ctx))
	d.file(dir + "/heap.pprof")(c.HeapProfile(d.ctx))
	if d.cpu > 0 {
		d.file(dir + "/cpu.pprof")(c.CPUProfile(d.ctx, d.cpu))
	}
	report, err := c.DebugReport(d.ctx)
	if err != nil {
		d.miss(dir+"/settings.txt and logs", err)
		return
	}
	for name, text := range report.Files { // the node may run a release that masks less
		report.Files[name] = d.redactor.Redact(text)
	}
	d.archive.AddReport(dir, report)
}

// file returns a function that adds a response as a file, or notes why it is missing.
func (d *debugCollector) file(name string) func([]byte, error) {
	return func(body []byte, err error) {
		if err != nil {
			d.miss(name, err)
			return
		}
		d.archive.Add(name, body)
	}
}

// textFile is like file, and redacts the response.
func (d *debugCollector) textFile(name string) func([]byte, error) {
	return func(body []byte, err error) { d.file(name)([]byte(d.redactor.Redact(string(body))), err) }
}

func (d *debugCollector) addText(name, text string) {
	d.archive.Add(name, []byte(d.redactor.Redact(text)))
}

func (d *debugCollector) miss(name string, err error) {
	why := err.Error()
	if api.NoSuchAPI(err) {
		why = "not served by this node's release or settings"
	}
	d.archive.Miss(name, d.redactor.Redact(why))
}
