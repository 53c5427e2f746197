//go:build ci || full

package console

import (
	"testing"

	"nactor/test/harness/proctest"
)

func TestActorsOpenOnTheBusiest(t *testing.T) {
	t.Parallel()
	b := startBrowser(t)
	s := proctest.Start(t, t.TempDir())
	mustSend(t, s.Addr, "POST", "/v1/ns/instance?serviceName=A@@idle&ip=127.0.1.1&port=80"+lasting)
	keepBusy(t, s.Addr)
	p := b.open(s.Addr, "#/actors")
	p.waitUntil("the node has two grains and a rate", `/Grains\s+2\s[^]*per second\s+[1-9]/.test(document.querySelector('.actor-nodes')?.innerText)`)
	const firstRow = "document.querySelector('tbody tr')?.innerText"
	p.waitUntil("the busy service is first", firstRow+".includes('carts')")
	p.choose("Sort by", "name")
	p.waitUntil("the idle service is first", firstRow+".includes('idle')")
}
