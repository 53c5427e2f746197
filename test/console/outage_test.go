//go:build ci || full

package console

import (
	"crypto/md5"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// lasting is the metadata of an instance that needs no heartbeats.
const lasting = "&metadata=preserved.heart.beat.timeout%%3D3600000,preserved.ip.delete.timeout%%3D3600000"

// awaitChange is a long poll for a config of prod, by the 1.x client at ip.
func (a account) awaitChange(ip, dataID, content string) error {
	form := url.Values{"Listening-Configs": {fmt.Sprintf("%s\x02SHOP\x02%x\x02prod\x01", dataID, md5.Sum([]byte(content)))}}
	req, err := http.NewRequestWithContext(a.t.Context(), "POST",
		"http://"+a.addr+"/nacos/v1/cs/configs/listener?accessToken="+a.token, strings.NewReader(form.Encode()))
	if err != nil {
		return err
	}
	req.Header = http.Header{
		"Content-Type": {"application/x-www-form-urlencoded"}, "Long-Pulling-Timeout": {"120000"}, "X-Forwarded-For": {ip},
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// A config kills all instances of a service. A reader sees that on the overview of any node, with the
// consumers and the diff, also after the loss of a node. The time is logged, because machines differ.
func TestOutage(t *testing.T) {
	t.Parallel()
	size, services := 3, 2000
	if !tier.IsFull {
		size, services = 1, 0
	}
	b := startBrowser(t)
	var nodes []*proctest.Server
	if size == 1 {
		nodes = append(nodes, proctest.Start(t, t.TempDir(), withAuth...))
	} else {
		specs := proctest.Cluster(t, size)
		for i := range specs {
			specs[i].Args = append(specs[i].Args, withAuth...)
		}
		nodes = proctest.StartAll(t, specs)
	}
	admin := logIn(t, nodes[0].Addr, "nacos")
	on := func(i int) account { return account{t, nodes[i%size].Addr, admin.token} }
	admin.send("POST", "/v1/console/namespaces?customNamespaceId=prod&namespaceName=Production")
	admin.createUser("oncall", "r")
	const instance, config = "/v1/ns/instance?namespaceId=prod&groupName=SHOP&port=8080&serviceName=%s&ip=%s", "/v1/cs/configs?tenant=prod&group=SHOP&dataId=db.yaml"
	for i := range services {
		on(i).send("POST", instance+lasting, fmt.Sprintf("service-%04d", i), fmt.Sprintf("127.1.%d.%d", i/250, i%250+1))
	}
	admin.send("POST", instance+lasting, "checkout", "127.0.2.1")
	admin.send("POST", config+"&content=pool:+20")
	var providers sync.WaitGroup
	hosts := []string{"127.0.1.1", "127.0.1.2", "127.0.1.3"}
	for i, ip := range hosts {
		on(i).send("POST", instance+lasting, "orders", ip)
		providers.Go(func() {
			if err := on(i).awaitChange(ip, "db.yaml", "pool: 20"); err != nil {
				t.Error(err)
			}
		})
	}
	p := b.open(nodes[0].Addr, "#/")
	p.logIn("oncall")
	p.waitForText("All nodes are up and all instances are healthy.")
	proctest.Eventually(t, proctest.Timeout, "the instances listen", func() bool {
		return strings.Count(admin.send("GET", "/v1/cs/configs/listener?tenant=prod&group=SHOP&dataId=db.yaml"), "127.0.1.") == len(hosts)
	})

	on(1).send("POST", config+"&content=pool:+0")
	providers.Wait()
	for i, ip := range hosts {
		on(i).send("DELETE", instance, "orders", ip)
	}
	removed := time.Now()
	const query = "/v1/ns/instance/list?namespaceId=prod&serviceName=SHOP@@orders&clientIP=%s&app=%s"
	proctest.Eventually(t, proctest.Timeout, "consumers get no instance", func() bool {
		return !strings.Contains(on(1).send("GET", query, "127.0.2.1", "unknown")+on(2).send("GET", query, "127.0.3.1", "billing"), "127.0.1.")
	})
	showsOutage := func(p *page) {
		t.Helper()
		p.waitUntil("the outage is complete", `['orders has no available instance', 'was removed', 'checkout 127.0.2.1', 'billing 127.0.3.1', 'db.yaml']
			.every(text => document.querySelector('.outage')?.innerText.includes(text))`)
	}
	showsOutage(p)
	t.Logf("the overview showed the outage %v after the last removal", time.Since(removed))
	admin.send("POST", "/v1/cs/rollouts/propose?comment=why&tenant=prod&group=SHOP&dataId=db.yaml&content=pool:+10")
	p.click("Show diff")
	p.waitForDiff("pool: 20", "pool: 0")
	p.waitForNoText("Roll back…")
	p.checkFits("outage-diff")
	p.click("Close")
	p.waitForText("Proposals that wait for a review: 1")
	p.checkFits("outage")
	p.click("Services")
	p.waitUntil("the outage is first", `/orders[^]*outage/.test(document.querySelector('tbody tr')?.innerText)`)
	p.checkFits("outage-list")
	p.click("orders")
	showsOutage(p)
	p.checkFits("outage-service")

	if size > 1 {
		p.eval("location.hash = '#/'")
		p.click("中文")
		p.waitForText("orders 没有可用实例")
		p.checkFits("outage-zh")
		p.click("时间线")
		p.waitForText("db.yaml")
		p.setViewport(viewports["phone"][0], viewports["phone"][1], false)
		p.waitForNoText("暂停更新")
		p.checkFits("outage-timeline-zh")
		p.close()
		nodes[0].Kill()
		p = b.open(nodes[2].Addr, "#/")
		p.logIn("oncall")
		p.waitForText(nodes[0].Addr + " is unavailable")
		showsOutage(p)
		p.checkFits("outage-node-lost")
	}
	on(2).send("POST", instance+lasting, "orders", hosts[0])
	p.waitForNoText("orders has no available instance")
}

// A writer undoes the change before an outage, but nothing that has happened to the config since.
func TestUndo(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	const config, instance = "/v1/cs/configs?group=SHOP&dataId=orders.yaml", "/v1/ns/instance?serviceName=SHOP@@orders&ip=127.0.1.1&port=80"
	mustSend(t, s.Addr, "POST", config+"&content=pool:+20")
	mustSend(t, s.Addr, "POST", instance+lasting)
	mustSend(t, s.Addr, "POST", config+"&content=pool:+0")
	mustSend(t, s.Addr, "DELETE", instance)
	mustSend(t, s.Addr, "GET", "/v1/ns/instance/list?serviceName=SHOP@@orders")
	p := b.open(s.Addr, "#/")
	p.click("Roll back…")
	p.waitForText("After the rollback")
	p.waitForDiff("pool: 0", "pool: 20")
	mustSend(t, s.Addr, "POST", config+"&content=pool:+5&tag=green") // no obstacle
	mustSend(t, s.Addr, "POST", config+"&content=pool:+0&desc=edited")
	p.click("Roll back")
	p.waitForText("Someone else changed this configuration")
	p.click("Cancel")
	p.click("Roll back…")
	p.waitForText("has changed again since")
	p.click("Close")

	mustSend(t, s.Addr, "POST", instance+lasting)
	p.waitForNoText("orders has no available instance")
	mustSend(t, s.Addr, "POST", config+"&content=pool:+-1")
	mustSend(t, s.Addr, "DELETE", instance)
	mustSend(t, s.Addr, "GET", "/v1/ns/instance/list?serviceName=SHOP@@orders")
	p.click("Roll back…")
	p.click("Roll back")
	p.waitForText("orders.yaml was rolled back")
	if got := mustSend(t, s.Addr, "GET", config); got != "pool: 0" {
		t.Errorf("the content is %q", got)
	}
}
