//go:build ci || full

package console

import (
	"fmt"
	"sync"
	"testing"

	"nactor/test/harness/proctest"
	"nactor/test/harness/tier"
)

// Measures page load times with 10,000 services of 10 instances each and 10,000 configs. The times
// are logged, not asserted, because machines differ.
func TestManyServices(t *testing.T) {
	t.Parallel()
	tier.Full(t)
	const services = 10_000
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	mustSend(t, s.Addr, "PUT", "/v1/ns/operator/switches?entry=check&value=false") // the test sends no heartbeats
	var workers sync.WaitGroup
	failed := make(chan error, 16)
	for w := range cap(failed) {
		workers.Go(func() {
			for i := w; i < services; i += cap(failed) {
				a, err := proctest.Send(s.Addr, "", "POST", fmt.Sprintf("/nacos/v1/cs/configs?dataId=config-%05d.yaml&group=G&type=yaml&content=number:+%d", i, i), "")
				if err := proctest.OK(a, err); err != nil {
					failed <- err
					return
				}
				for n := range 10 {
					a, err := proctest.Send(s.Addr, "", "POST", fmt.Sprintf("/nacos/v1/ns/instance?serviceName=service-%05d&ip=10.%d.%d.%d&port=8080", i, i>>8, i&255, n), "")
					if err := proctest.OK(a, err); err != nil {
						failed <- err
						return
					}
				}
			}
		})
	}
	workers.Wait()
	select {
	case err := <-failed:
		t.Fatal(err)
	default:
	}
	last := fmt.Sprintf("service-%05d", services-1)
	p := b.open(s.Addr, "#/sign-in")
	p.waitForText("Password")
	for _, tc := range []struct{ name, at, text string }{
		{"overview", "#/", "Heartbeats per second"},
		{"services", "#/services", "service-00019"},
		{"search", "#/services?q=" + last, last},
		{"last page", fmt.Sprint("#/services?page=", services/20), fmt.Sprintf("service-%05d", services-20)},
		{"service", "#/service?group=DEFAULT_GROUP&name=" + last, ".9:8080"},
		{"by name", "#/services?sort=name", "service-00019"},
		{"configs", "#/configs", "config-00019"},
		{"by author", "#/configs?sort=author", "config-00019"},
		{"text", fmt.Sprint("#/configs?text=", services-1), fmt.Sprintf("config-%05d", services-1)},
		{"config", "#/config?group=G&name=config-00001.yaml", "created"},
		{"clients", "#/clients", "10.0.0.1"},
		{"client", "#/client?name=10.0.0.1", "service-00000"},
		{"upgrade", "#/upgrade", "Nothing to upgrade"},
		{"nodes", "#/nodes", "Last seen"},
		{"actors", "#/actors", "service-00019"},
	} {
		took := p.eval(`new Promise(done => {
			const begin = performance.now()
			const look = () => document.querySelector('main').innerText.includes(` + quoted(tc.text) + `) ? done(performance.now() - begin) : setTimeout(look, 5)
			location.hash = ` + quoted(tc.at) + `
			setTimeout(look, 0)
		})`).(float64)
		t.Logf("%-10s %4.0f ms", tc.name, took)
	}
}
