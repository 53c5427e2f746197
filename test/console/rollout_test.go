//go:build ci || full

package console

import (
	"context"
	"crypto/md5"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

const (
	prodOrders     = ordersConfig + "&tenant=prod"
	prodOrdersPage = "#/config?ns=prod&group=SHOP&name=orders.yaml"
	crashing       = "pool: 0"
)

// fleet is a set of 1.x clients that listen to prodOrders, and exit on the content crashing.
type fleet struct {
	as      account
	mu      sync.Mutex
	holding map[string]string // content by IP address
}

func startFleet(as account, size int) *fleet {
	f := &fleet{as: as, holding: map[string]string{}}
	var clients sync.WaitGroup
	as.t.Cleanup(clients.Wait)
	for i := range size {
		clients.Go(func() { f.listen(as.t.Context(), fmt.Sprint("127.0.1.", i+1)) })
	}
	proctest.Eventually(as.t, proctest.Timeout, "all clients listen", func() bool {
		return strings.Count(as.send("GET", "/v1/cs/configs/listener?group=SHOP&dataId=orders.yaml&tenant=prod"), "127.0.1.") == size
	})
	return f
}

func (f *fleet) listen(ctx context.Context, ip string) {
	for {
		content, err := f.request(ctx, ip, "GET", prodOrders)
		if err != nil {
			return
		}
		f.mu.Lock()
		f.holding[ip] = content
		f.mu.Unlock()
		if content == crashing {
			return
		}
		held := fmt.Sprintf("orders.yaml\x02SHOP\x02%x\x02prod\x01", md5.Sum([]byte(content)))
		if _, err := f.request(ctx, ip, "POST", "/v1/cs/configs/listener?Listening-Configs="+url.QueryEscape(held)); err != nil {
			return
		}
	}
}

func (f *fleet) request(ctx context.Context, ip, method, target string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+f.as.addr+"/nacos"+target+"&accessToken="+f.as.token, nil)
	if err != nil {
		return "", err
	}
	req.Header.Set("X-Real-IP", ip)
	req.Header.Set("Long-Pulling-Timeout", "30000")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("status %d: %s", resp.StatusCode, body)
	}
	return string(body), err
}

// await waits until exactly n clients have content.
func (f *fleet) await(n int, content string) {
	f.as.t.Helper()
	proctest.Eventually(f.as.t, proctest.Timeout, fmt.Sprint(n, " clients have ", content), func() bool {
		f.mu.Lock()
		defer f.mu.Unlock()
		found := 0
		for _, held := range f.holding {
			if held == content {
				found++
			}
		}
		return found == n
	})
}

// startTeam returns the config's page as the reader ann and the writer bob see it, and its ten clients.
func startTeam(t *testing.T) (reader, writer *page, clients *fleet) {
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), withAuth...)
	admin := logIn(t, s.Addr, "nacos")
	admin.send("POST", "/v1/console/namespaces?customNamespaceId=prod&namespaceName=Production")
	admin.send("POST", prodOrders+"&type=yaml&content=pool:+10")
	clients = startFleet(admin.createUser("ann", "r"), 10)
	admin.createUser("bob", "rw")
	reader, writer = b.open(s.Addr, prodOrdersPage), b.open(s.Addr, prodOrdersPage)
	reader.logIn("ann")
	writer.logIn("bob")
	return reader, writer, clients
}

func (p *page) propose(content, reason string) {
	p.t.Helper()
	p.setEditor(content)
	p.click("Propose…")
	p.fill("Reason", reason)
	p.checkFits("propose")
	p.click("Propose")
	p.waitForNoDialog()
}

// waitForUpdate is waitForText without the wait for the page's next poll.
func (p *page) waitForUpdate(text string) {
	p.t.Helper()
	p.eval("dispatchEvent(new Event('refresh'))")
	p.waitForText(text)
}

// checkBothLanguages is checkFits for a page without a dialog, in English and in Chinese.
func (p *page) checkBothLanguages(name, english, chinese string) {
	p.t.Helper()
	p.waitForText(english)
	p.checkFits(name)
	p.click("中文")
	p.waitForText(chinese)
	p.checkFits(name + "-chinese")
	p.click("English")
	p.waitForText(english)
}

// A reader proposes a change, and a writer rolls it out: to one client, and then to all.
func TestRollout(t *testing.T) {
	t.Parallel()
	reader, writer, clients := startTeam(t)
	reader.propose("pool: 20\nttl: 5", "For the sale")
	writer.waitForUpdate("For the sale")
	writer.click("Review…")
	writer.waitForDiff("pool: 10", "pool: 20\nttl: 5")
	writer.choose("Method", "steps")
	writer.fill("Steps", "1，50 %") // as a Chinese keyboard types it
	writer.checkFits("rollout-plan")
	writer.click("Preview")
	writer.waitForText("50% of the clients: 5")
	writer.waitForText("Processes: 5")
	writer.waitForText("only a disconnect rolls the change back")
	writer.waitForText("The change adds ttl")
	writer.checkFits("rollout-preview")
	writer.click("Start rollout")
	clients.await(1, "pool: 20\nttl: 5")
	reader.waitForUpdate("rolling out")
	if reader.eval("/Pause|Abort|Publish…/.test(document.querySelector('.rollout').innerText)") == true {
		t.Error("a reader is offered commands")
	}
	writer.click("Finish…")
	writer.click("Publish")
	clients.await(10, "pool: 20\nttl: 5")
	writer.waitForHistory("Rollout published", "created")
	writer.waitForText("Published. Clients that have it: 10 of 10.")
	writer.waitUntil("the listeners are sorted by number", "document.querySelector('[aria-label=Listeners] tr:last-child a').innerText === '127.0.1.10'")
}

// waitForHistory waits until the history's rows describe these changes.
func (p *page) waitForHistory(changes ...string) {
	p.t.Helper()
	p.eval("dispatchEvent(new Event('refresh'))")
	p.waitUntil("the history has "+strings.Join(changes, "; "), `[...document.querySelectorAll('[aria-label=History] tbody tr')]
		.map(row => row.cells[1].innerText.replace(/\s+/g, ' ').replace(/^Change /, '').trim()).join('; ') === `+quoted(strings.Join(changes, "; ")))
}

// A rollout that was withdrawn is one row of the history, with its diff against the config at that time.
func TestRolloutInHistory(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir(), withAuth...)
	admin := logIn(t, s.Addr, "nacos")
	admin.send("POST", "/v1/console/namespaces?customNamespaceId=prod&namespaceName=Production")
	admin.send("POST", prodOrders+"&content=pool:+10")
	clients := startFleet(admin, 2)
	const route, key = "/v1/cs/rollouts", "?group=SHOP&dataId=orders.yaml&tenant=prod"
	var started struct{ Data struct{ ID string } }
	if err := json.Unmarshal([]byte(admin.send("POST", route+key+"&content=pool:+20")), &started); err != nil {
		t.Fatal(err)
	}
	clients.await(1, "pool: 20")
	admin.send("POST", route+"/abort"+key+"&id=%s", started.Data.ID)
	clients.await(2, "pool: 10")
	p := b.open(s.Addr, prodOrdersPage)
	p.logIn("nacos")
	p.waitForText("Last rollout")
	admin.send("POST", prodOrders+"&content=pool:+30")
	p.waitForHistory("updated", "Rollout aborted Requested by nacos.", "created")
	p.waitForNoText("Last rollout")
	p.eval("document.querySelectorAll('[aria-label=History] tbody tr')[1].querySelector('button').click()")
	p.waitForDiff("pool: 10", "pool: 20")
	p.checkFits("rollout-diff")
}

// A change that crashes its canary is rolled back, and a good one reaches everyone, step by step.
func TestRolloutRollsBack(t *testing.T) {
	tier.Full(t)
	t.Parallel()
	reader, writer, clients := startTeam(t)
	reader.propose(crashing, "Save connections")
	writer.click("Review…")
	writer.choose("Method", "steps")
	writer.click("Preview")
	writer.click("Start rollout")
	reader.waitForText("The rollout of orders.yaml was rolled back automatically. 2 of 2 canaries disconnected")
	reader.checkBothLanguages("rolled-back", "It ended at step 1 of 4.", "个断开连接")
	clients.await(8, "pool: 10")

	reader.propose("pool: 15", "A little more")
	writer.setEditor("pool: 20")
	writer.click("Publish…")
	writer.choose("Method", "steps")
	writer.fill("Steps", "1:manual, 50%")
	writer.fill("Bake time", "1s")
	writer.click("Preview")
	writer.click("Start rollout")
	writer.checkBothLanguages("rollout-paused", "Step 1 waits for a person to continue", "第 1 批等待人工确认")
	clients.await(1, "pool: 20")
	writer.click("Rollouts")
	writer.checkBothLanguages("rollouts-open", "Under way", "进行中")
	writer.click("Continue")
	clients.await(8, "pool: 20")
	reader.waitForText("The rollout of orders.yaml finished.")

	writer.click("Review…")
	writer.waitForText("The configuration has changed since this was proposed.")
	writer.checkFits("proposal-outdated")
	writer.click("Cancel")
	writer.click("Reject…")
	writer.fill("Reason", "It is 20 now")
	writer.click("Reject")
	reader.waitForText("Requested by bob. It is 20 now")

	reader.propose("pool: 30", "More again")
	writer.click("Review…")
	writer.choose("Method", "steps")
	writer.fill("Bake time", "1h")
	writer.fill("Steps", "2")
	writer.click("Preview")
	writer.click("Start rollout")
	clients.await(2, "pool: 30")
	reader.checkBothLanguages("rollout-running", "2 of 2 canaries have the change.", "已收到变更")
	writer.click("Pause")
	writer.waitForText("paused")
	writer.click("orders.yaml")
	writer.click("Edit details")
	writer.waitForText("Saving stops the rollout")
	writer.click("Cancel")
	writer.click("Abort…")
	writer.click("Abort rollout")
	clients.await(8, "pool: 20")
	writer.eval("document.querySelector('[aria-label=History]')?.scrollIntoView()")
	writer.checkFits("rollout-history")
	reader.click("Timeline")
	reader.checkBothLanguages("rollout-timeline", "The rollout of orders.yaml was aborted.", "的分批发布已终止")
}
