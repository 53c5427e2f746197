package http

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"nactor/internal/admission"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

const largeInstances = 100

// largeListRig returns a server with the service "s", whose list takes about 400 KiB.
func largeListRig(t *testing.T) (*rig, *admission.Controller) {
	memory := admission.New(admission.Options{Memory: 2 * smallRequest, Disabled: true})
	r := start(t, func(c *Config) { c.Admission = memory })
	for i := range largeInstances {
		r.registerLarge(i + 1)
	}
	return r, memory
}

func (r *rig) registerLarge(port int) {
	r.t.Helper()
	if a := r.send(post, inst, fmt.Sprintf(`serviceName=s&ip=127.0.0.1&port=%d&metadata={"k":"%s"}`, port, strings.Repeat("v", 4000))); a.code != 200 {
		r.t.Fatal(a)
	}
}

// unread returns a request whose response its client has not begun to read.
func (r *rig) unread(target string) *fasthttp.RequestCtx {
	var ctx fasthttp.RequestCtx
	ctx.Request.SetRequestURI(contextPath + target)
	r.server.fast.Handler(&ctx)
	return &ctx
}

// Lists of instances are not kept in memory for their readers, so they need nothing from the budget.
func TestLargeListsAreStreamed(t *testing.T) {
	r, memory := largeListRig(t)
	memory.TryAcquire(memory.Budget())
	for _, path := range []string{
		"/prometheus?", "/v1/ns/instance/list?", "/v2/ns/instance/list?", "/v3/client/ns/instance/list?",
		"/v1/ns/catalog/instances?clusterName=DEFAULT", "/v2/ns/catalog/instances?", "/v1/ns/upgrade/ops/instance/list?",
		"/v3/admin/ns/instance/list?", "/v3/console/ns/instance/list?",
		"/v1/ns/catalog/services?withInstances=true", "/v3/admin/ns/service/list?withInstances=true",
	} {
		target := path + "&serviceName=s&pageNo=1&pageSize=1000"
		a := r.send(get, target, "")
		if n := strings.Count(a.body, `"k":`); a.code != 200 || n != largeInstances || !json.Valid([]byte(a.body)) {
			t.Errorf("%s: %d instances in %.200v", path, n, a)
		}
		ctx := r.unread(target)
		if !ctx.Response.IsBodyStream() {
			t.Errorf("%s: the response has %d bytes of its own", path, len(ctx.Response.Body()))
		}
		ctx.Response.Reset()
	}
}

// Slow readers of a changing service hold a bounded number of renderings, and all get their lists.
func TestSlowReadersOfChangingService(t *testing.T) {
	r, memory := largeListRig(t)
	const target, readers = "/v2/ns/instance/list?serviceName=s", 6
	refTime := regexp.MustCompile(`"lastRefTime":\d+`)
	var stalled []*fasthttp.RequestCtx
	var want []string
	for i := range readers {
		r.registerLarge(largeInstances + 1 + i)
		v := r.View(naming.Key{Namespace: "public", Group: "DEFAULT_GROUP", Name: "s"})
		stalled, want = append(stalled, r.unread(target)), append(want, string(wire.AppendHosts(nil, v, wire.Query{})))
	}
	if held := &r.server.sharedLists; held.size > memory.Budget()/sharedListsShare || len(held.readers) != 2 {
		t.Errorf("%d renderings of %d bytes are held, want the two that fit", len(held.readers), held.size)
	}
	var first string
	for i, ctx := range stalled {
		size, body := ctx.Response.Header.ContentLength(), string(ctx.Response.Body())
		around := refTime.ReplaceAllString(strings.Replace(body, want[i], "", 1), "")
		if first = cmp.Or(first, around); size != len(body) || around != first || len(around) > 1000 {
			t.Errorf("reader %d: got %d of %d bytes, with %.300s around its hosts", i, len(body), size, around)
		}
	}
	if held := r.server.sharedLists.size; held != 0 {
		t.Errorf("%d bytes are still held", held)
	}
}

// Any other large response is paid from the budget until it is read.
func TestOtherLargeResponsesAreReserved(t *testing.T) {
	r, memory := largeListRig(t)
	const target = "/v1/ns/catalog/instances?serviceName=s&clusterName=&pageNo=1&pageSize=1000&withOverrides=true"
	if a := r.send(get, target, ""); a.code != 200 {
		t.Errorf("with a free budget: %.200v", a)
	}
	awaitReserved(t, memory, false)
	memory.TryAcquire(memory.Budget())
	if a := r.send(get, target, ""); a.code != 503 {
		t.Errorf("with an exhausted budget: %.200v", a)
	}
}
