//go:build ci || full

package console

import (
	"fmt"
	"net"
	"net/url"
	"strings"
	"testing"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

const ordersConfig = "/v1/cs/configs?group=SHOP&dataId=orders.yaml"

// ordersYAML returns 300 lines with a pool size in line 181.
func ordersYAML(pool int) string {
	var b strings.Builder
	for line := 1; line <= 300; line++ {
		switch {
		case line == 181:
			fmt.Fprintf(&b, "  pool: %d\n", pool)
		case line%50 == 1:
			fmt.Fprintf(&b, "section%d:\n", line)
		default:
			fmt.Fprintf(&b, "  key%d: \"value %d\"\n", line, line)
		}
	}
	return b.String()
}

func publishAs(t *testing.T, addr, user, content string) {
	t.Helper()
	if err := proctest.OK(proctest.Send(addr, "", "POST", "/nacos"+ordersConfig, url.Values{"type": {"yaml"}, "username": {user}, "content": {content}}.Encode())); err != nil {
		t.Fatal(err)
	}
}

func awaitContent(t *testing.T, addr, want string) {
	t.Helper()
	proctest.Eventually(t, proctest.Timeout, "clients read the new content", func() bool {
		a, err := proctest.Send(addr, "", "GET", "/nacos"+ordersConfig, "")
		return err == nil && a.Body == want
	})
}

// An operator finds a bad change that was made on another node, and rolls it back. A fix that is
// published while the dialog is open is not overwritten unseen.
func TestIncident(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	nodes := proctest.StartAll(t, proctest.Cluster(t, 2))
	addr := nodes[0].Addr
	for pool := 10; pool <= 20; pool++ {
		publishAs(t, addr, "ann", ordersYAML(pool))
	}
	publishAs(t, nodes[1].Addr, "bob", ordersYAML(2))
	awaitContent(t, addr, ordersYAML(2))

	p := b.open(addr, "#/timeline")
	p.waitForText(nodes[1].Addr)
	p.waitForText("Configuration orders.yaml was published.")
	p.click("orders.yaml")
	p.waitForText("bob, 127.0.0.1")
	p.waitForText("+1 −1")
	p.click("Next")
	p.waitForText("+300 −0")
	p.click("Previous")
	p.waitForText("bob, 127.0.0.1")
	p.click("Show diff")
	p.waitForDiff("pool: 20", "pool: 2")
	p.checkFits("incident-diff")
	p.click("Close")

	p.click("Roll back…")
	p.waitForDiff("pool: 2", "pool: 20")
	publishAs(t, addr, "eve", ordersYAML(25))
	p.click("Roll back")
	p.waitForText("eve published another version")
	p.waitForDiff("pool: 2", "pool: 25")
	p.waitForDiff("pool: 25", "pool: 20")
	p.checkFits("incident-conflict")
	awaitContent(t, addr, ordersYAML(25))
	p.click("Overwrite")
	awaitContent(t, addr, ordersYAML(20))
	p.waitForText("Configuration orders.yaml was rolled back.")
	p.waitUntil("the history names the rollback", `[...document.querySelectorAll('td[data-head=Change]')]
		.slice(0, 2).map(cell => cell.innerText).join() === 'rolled back,updated'`)
	p.waitUntil("the confirmation is in view", "document.querySelector('.published p')?.getBoundingClientRect().bottom < innerHeight")

	mustSend(t, addr, "POST", "/v1/console/namespaces?customNamespaceId=prod&namespaceName=Production")
	mustSend(t, addr, "POST", ordersConfig+"&tenant=prod&content=%s", url.QueryEscape(ordersYAML(99)))
	p.waitForNoDialog()
	p.click("Compare versions or namespaces")
	p.waitForDiff("pool: 25", "pool: 20")
	p.choose("Right", "in:prod")
	p.waitForDiff("pool: 25", "pool: 99")

	p.click("Back to the configuration")
	p.click("Delete")
	p.waitForText("Delete orders.yaml?")
	p.click("Delete")
	p.click("Deleted configurations")
	p.waitForText("Open a configuration to restore it")
	p.click("orders.yaml")
	p.click("Restore…")
	p.click("Restore")
	awaitContent(t, addr, ordersYAML(20))
	p.waitForNoDialog()

	p.click("Upgrade")
	p.waitForText("Nothing to upgrade")
}

// Two users edit one config. Edits survive a reload, and line endings survive the editor.
func TestEditor(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	crlf := func(text string) string { return strings.ReplaceAll(text, "\n", "\r\n") }
	publishAs(t, s.Addr, "ann", crlf(ordersYAML(20)))
	const page = "#/config?group=SHOP&name=orders.yaml"
	p := b.open(s.Addr, page)
	p.waitForText("section1:")
	p.setEditor(strings.Replace(ordersYAML(20), "pool: 20", "pool: 1: 2", 1))
	p.click("Go to line 181")
	p.checkFits("editor-error")
	p.insert("  pool: 30")
	p.waitUntil("the error is gone", "!document.body.innerText.includes('Invalid YAML')")
	p.click("Services")
	p.eval("location.hash = " + quoted(page))
	p.reload()
	p.waitForText("unpublished changes")

	other := b.open(s.Addr, page)
	other.waitForText("section1:")
	other.click("Find and replace")
	other.waitForText("replace all")
	other.checkFits("editor-search")
	other.eval(`(() => {
		const field = name => document.querySelector('.editor').shadowRoot.querySelector('[name=' + name + ']')
		field('search').value = 'pool: 20'
		field('replace').value = 'pool: 40'
		field('replace').dispatchEvent(new Event('change'))
		field('replaceAll').click()
	})()`)
	other.click("Publish…")
	other.click("Publish")
	awaitContent(t, s.Addr, crlf(ordersYAML(40)))

	p.click("Publish…")
	p.waitForDiff("pool: 20", "pool: 40")
	p.waitForDiff("pool: 40", "pool: 30")
	p.click("Cancel")
	p.click("Discard changes")
	p.waitUntil("the draft is gone", "sessionStorage.length === 0")

	// The editor has the published version as soon as the dialog closes, however slowly the page loads.
	p.setEditor("pool: 30")
	p.click("Publish…")
	p.eval(`window.realFetch = fetch, window.fetch = async (url, options) => {
		if (url.includes('server/state')) await new Promise(resolve => setTimeout(resolve, 300))
		return realFetch(url, options)
	}, true`)
	p.waitForText("Method")
	p.eval("document.querySelector('dialog form').requestSubmit()")
	p.setEditor("pool: 45")
	p.click("Publish…")
	p.waitForDiff("pool: 30", "pool: 45")
	p.waitForNoText("published another version")
}

// An unhealthy instance shows its last check, also on a node that does not own the service.
func TestUnhealthyReason(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	b := startBrowser(t)
	specs := proctest.Cluster(t, 2)
	for i := range specs {
		specs[i].Args = append(specs[i].Args, "--set", "nactor.check.this-host=true")
	}
	nodes := proctest.StartAll(t, specs)
	host, port, _ := net.SplitHostPort(nodes[0].Addr)
	mustSend(t, nodes[0].Addr, "POST", "/v1/ns/instance?serviceName=orders&ip=%s&port=%s&ephemeral=false", host, port)
	mustSend(t, nodes[0].Addr, "PUT", "/v1/ns/cluster?serviceName=orders&clusterName=DEFAULT&checkPort=80&useInstancePort4Check=true&healthChecker=%s",
		url.QueryEscape(`{"type":"HTTP","path":"/missing"}`))
	mustSend(t, nodes[0].Addr, "PUT", "/v1/ns/operator/switches?entry=healthCheckTimes&value=1")
	for _, n := range nodes {
		p := b.open(n.Addr, "#/service?group=DEFAULT_GROUP&name=orders")
		p.waitForText("http:404")
		p.waitForText("since ")
		p.checkFits("unhealthy")
		p.close()
	}
}

// The history marks a gray release, restores it for its clients only, and restores a description.
func TestGrayHistory(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	mustSend(t, s.Addr, "POST", ordersConfig+"&content=one&desc=first-description")
	mustSend(t, s.Addr, "POST", ordersConfig+"&content=two&desc=second-description&config_tags=late")
	mustSend(t, s.Addr, "POST", ordersConfig+"&content=trial&tag=blue")
	mustSend(t, s.Addr, "DELETE", ordersConfig+"&tag=blue")

	p := b.open(s.Addr, "#/config?group=SHOP&name=orders.yaml")
	p.waitForText("gray release tag_blue stopped")
	p.click("Restore…")
	p.waitForDiff("two", "trial")
	p.click("Restore")
	p.waitForNoDialog()
	if got := mustSend(t, s.Addr, "GET", ordersConfig+"&tag=blue"); got != "trial" {
		t.Errorf("the gray release is %q", got)
	}
	awaitContent(t, s.Addr, "two")

	p.click("Roll back…")
	p.waitForDiff("two", "one")
	p.waitUntil("the details that change are listed", `/late\s+–[^]*second-description\s+first-description/.test(document.querySelector('dialog table')?.innerText)`)
	p.checkFits("rollback-details")
	mustSend(t, s.Addr, "POST", ordersConfig+"&content=two&desc=third-description")
	p.click("Roll back")
	p.waitUntil("the new detail is reviewed first", "document.querySelector('dialog table')?.innerText.includes('third-description')")
	p.click("Roll back")
	p.waitForNoDialog()
	p.waitForText("first-description")
	if got := mustSend(t, s.Addr, "GET", ordersConfig+"&show=all"); !strings.Contains(got, `"configTags":null`) {
		t.Errorf("the tags were not restored: %s", got)
	}
}
