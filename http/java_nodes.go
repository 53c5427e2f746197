package http

import (
	"bytes"
	"context"
	"net/netip"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

// JavaNodes are the listed members of this cluster that are Java's; see package distro/observer.
type JavaNodes interface {
	// Lead reports whether they decide about naming data. It is asked for each write.
	Lead() bool
	// KeepConfigurations reports whether they lead, and keep configurations in themselves and not in a
	// database that this cluster shares.
	KeepConfigurations() bool
	// KeepAccounts reports the same of users, where clients have to sign in.
	KeepAccounts() bool
	// Substitute reports whether they can answer for this node while it starts.
	Substitute() bool
	// SetLead has them lead, or this cluster. Kind [naming.KindInvalid] when that cannot be.
	SetLead(ctx context.Context, java bool) error
	// For returns the addresses of those that live, the one first that is responsible for a service.
	For(naming.Key) []string
	// Written tells that one of them has carried out a write about a service, or has removed it.
	Written(key naming.Key, removed bool)
	// Listed reports whether a listed node is at an address that can be one of Java.
	Listed(netip.Addr) bool
	// Registry carries out what they send here because they take this node for responsible.
	naming.Registry
	// Store tells how far this node is with making the cluster's store.
	Store() string

	// What Java nodes send each other, see package distro. Bodies are as they come and go.
	TakeDatums(body []byte) error
	TakeChecksums(source string, body []byte) error
	TakeStatus(body []byte) error
	Datum(body []byte) ([]byte, error) // the lists that the body names
	Datums() ([]byte, error)           // all
	// Refusal is the answer to their reports that keeps this node from being responsible.
	Refusal() (status int, header, value, body string)
}

// Where Java nodes lead, this node sends on what clients and operators write, in the words of the
// client: a Java node that is not responsible sends it on itself.

const (
	sendOnTime  = naming.MaxRequestTime
	askTime     = 2 * time.Second // as Java nodes ask each other
	sendOnPause = 100 * time.Millisecond
	redirected  = "receive invalid redirect request"
)

// sendOn has a write of naming data carried out by a Java node, where those lead, and answers what that
// one says. False: it is to be carried out here.
func (r *request) sendOn() bool {
	java := r.s.cfg.JavaNodes
	switch {
	case java == nil:
		return false
	case r.betweenNodes():
		// A Java node still takes this node for responsible. To send it back would be an error there.
		r.registry = java
		return false
	case !java.Lead():
		return false
	}
	key := r.key()
	r.err = nil // what is wrong with a request, Java says
	if !r.askJava(key, askTime) {
		return false // the last one has gone, and this cluster has taken over
	}
	if r.Response.StatusCode() == fasthttp.StatusOK && key != (naming.Key{}) && !strings.HasSuffix(string(r.Path()), "/beat") {
		java.Written(key, r.IsDelete() && strings.HasSuffix(string(r.Path()), "/v1/ns/service"))
	}
	return true
}

// keptByJava returns what tells whether Java nodes keep in themselves what a route is about; nil: they
// never do.
func keptByJava(path string) func(JavaNodes) bool {
	switch {
	case inConfigs(contextPath + path), strings.HasPrefix(path, "/v1/console/namespaces"), strings.HasPrefix(path, "/v2/console/namespace"):
		return JavaNodes.KeepConfigurations
	case strings.HasPrefix(path, "/v1/auth/") && path != firstAdminPath:
		return JavaNodes.KeepAccounts
	}
	return nil
}

// passOn has a Java node answer a request about something that those keep in themselves. False: it is to
// be answered here.
func (r *request) passOn(kept func(JavaNodes) bool) bool {
	java := r.s.cfg.JavaNodes
	if java == nil || kept == nil || !kept(java) || r.betweenNodes() {
		return false
	}
	return r.askJava(naming.Key{}, heldTime)
}

// substituted has a Java node answer while this node starts and has not copied everything from them.
func (r *request) substituted() bool {
	java := r.s.cfg.JavaNodes
	return java != nil && java.Substitute() && r.askJava(naming.Key{}, askTime)
}

// heldTime is longer than a Java node holds a request that waits for a change.
const heldTime = 40 * time.Second

// askJava has a Java node answer a request, the one first that is responsible for key. False: they do
// not lead any more.
func (r *request) askJava(key naming.Key, each time.Duration) bool {
	if r.v2 {
		r.fail(naming.Unavailable("Java nodes lead this cluster, and theirs is the API v1 alone: ask below /nacos/v1"))
		return true
	}
	java := r.s.cfg.JavaNodes
	req, res := fasthttp.AcquireRequest(), fasthttp.AcquireResponse()
	defer fasthttp.ReleaseRequest(req)
	defer fasthttp.ReleaseResponse(res)
	target := string(r.Request.Header.RequestURI())
	r.Request.CopyTo(req)
	for _, h := range []string{fasthttp.HeaderConnection, fasthttp.HeaderAcceptEncoding, fasthttp.HeaderExpect} {
		req.Header.Del(h)
	}
	pause := time.NewTicker(sendOnPause)
	defer pause.Stop()
	for end := r.Time().Add(sendOnTime); time.Now().Before(end); <-pause.C {
		for _, address := range java.For(key) {
			req.SetRequestURI("http://" + address + target)
			if err := r.s.upstream.DoTimeout(req, res, each); err != nil || !final(res) {
				continue
			}
			r.SetStatusCode(res.StatusCode())
			for _, h := range []string{"Content-MD5", "Last-Modified", "Config-Type"} { // of a configuration
				if v := res.Header.Peek(h); len(v) > 0 {
					r.Response.Header.SetBytesV(h, v)
				}
			}
			r.Response.Header.SetContentTypeBytes(res.Header.ContentType())
			r.Response.SetBody(res.Body())
			return true
		}
		if !java.Lead() && !java.Substitute() {
			return false
		}
	}
	r.fail(naming.Unavailable("no Java node has answered in time, and those lead this cluster; try again"))
	return true
}

// final reports whether a Java node's answer is the client's. Another one may have a better answer
// while this one starts, or while they differ on who is responsible.
func final(res *fasthttp.Response) bool {
	switch status, body := res.StatusCode(), res.Body(); {
	case bytes.Contains(body, []byte(redirected)):
		return false
	case status == fasthttp.StatusInternalServerError:
		return bytes.HasPrefix(body, []byte("caused:")) // else it is stopping
	default:
		return status < fasthttp.StatusInternalServerError
	}
}

// fromNode reports whether a request comes from the machine of a listed node, and not through a proxy
// there: that one may speak for anybody.
func (r *request) fromNode() bool { return !r.proxied() && r.fromListed() }

func (r *request) fromListed() bool {
	return r.s.cfg.JavaNodes != nil && r.s.cfg.JavaNodes.Listed(r.from())
}

// betweenNodes reports whether a Java node has sent on a client's request, with the client's headers: they
// may name a proxy.
func (r *request) betweenNodes() bool {
	return r.s.cfg.JavaNodes != nil && bytes.HasPrefix(r.agent(), []byte("Nacos-Server")) && r.fromListed()
}

// admittedByJava reports whether a Java node has sent on the request of a client, whom it has let in itself.
// Where the servers have an identity, it shows that.
func (r *request) admittedByJava() bool {
	return r.betweenNodes() && len(r.s.cfg.JavaNodes.For(naming.Key{})) > 0 && r.s.cfg.JavaNodes.Substitute() && (r.s.cfg.Identity.Value == "" || r.identified())
}

// nodeRoutes are what Java nodes ask of each other. All others are told that there is nothing for them.
func nodeRoutes() []route {
	const get, post, put = fasthttp.MethodGet, fasthttp.MethodPost, fasthttp.MethodPut
	for1x := func(method, path string, handle, refuse func(*request) error) route {
		return route{method, path, refused, func(r *request) error {
			if r.fromNode() {
				return handle(r)
			}
			return refuse(r)
		}}
	}
	status := func(r *request) error { r.text("ok"); return nil }
	return []route{
		for1x(put, datumPath, (*request).takeDatums, (*request).otherMake),
		for1x(get, datumPath, (*request).giveDatum, (*request).otherMake),
		for1x(get, "/v1/ns/distro/datums", (*request).giveDatums, (*request).otherMake),
		for1x(put, "/v1/ns/distro/checksum", (*request).takeChecksums, (*request).otherMake),
		for1x(post, "/v1/ns/service/status", (*request).takeStatus, (*request).otherMake),
		for1x(get, "/v1/ns/operator/server/status", status, (*request).otherMake),
		for1x(get, "/v1/ns/ops/server/status", status, (*request).otherMake),
		{post, "/v1/core/cluster/report", refused, (*request).report},
	}
}

const datumPath = "/v1/ns/distro/datum"

func (r *request) takeDatums() error {
	return r.taken(r.s.cfg.JavaNodes.TakeDatums(r.Request.Body()))
}

func (r *request) takeChecksums() error {
	return r.taken(r.s.cfg.JavaNodes.TakeChecksums(string(r.QueryArgs().Peek("source")), r.Request.Body()))
}

func (r *request) takeStatus() error {
	return r.taken(r.s.cfg.JavaNodes.TakeStatus(r.Request.Body()))
}

func (r *request) taken(err error) error {
	if err != nil {
		return naming.Invalid("%w", err)
	}
	r.text("ok")
	return nil
}

func (r *request) giveDatum() error {
	return r.give(func() ([]byte, error) { return r.s.cfg.JavaNodes.Datum(r.Request.Body()) })
}

func (r *request) giveDatums() error { return r.give(r.s.cfg.JavaNodes.Datums) }

// give answers with lists. A node that starts has none yet, and whoever asks would take that for the end of all
// instances.
func (r *request) give(lists func() ([]byte, error)) error {
	if state := r.s.status().State; state == "STARTING" {
		return naming.Unavailable("this node is %s; ask another one", state)
	}
	b, err := lists()
	if err != nil {
		return naming.Invalid("%w", err)
	}
	r.json(b)
	return nil
}

// report keeps this node out of the ring of Java nodes, from wherever they say that they are here: any
// other answer makes it responsible for services.
func (r *request) report() error {
	if r.s.cfg.JavaNodes == nil {
		return r.unknownMember()
	}
	status, header, value, body := r.s.cfg.JavaNodes.Refusal()
	r.Response.Header.Set(header, value)
	r.SetStatusCode(status)
	r.SetContentType(plainText)
	r.SetBodyString(body)
	return nil
}

// storeState tells another node of ours how far this one is with the store.
func (r *request) storeState() error {
	state := "made"
	if java := r.s.cfg.JavaNodes; java != nil {
		state = java.Store()
	}
	r.json(append(wire.AppendString(append(r.begin(), `{"code":200,"message":null,"data":{"store":`...), state), "}}"...))
	return nil
}

// leadTime is how long it may take until those who are to lead have everything.
const leadTime = 30 * time.Second

// setLead has the Java nodes lead, or this cluster.
func (r *request) setLead() error {
	by := r.spring("by")
	if r.err != nil {
		return r.err
	}
	if by != "java" && by != "nactor" {
		return naming.Invalid("by is %q, want java or nactor", echo([]byte(by)))
	}
	java := r.s.cfg.JavaNodes
	switch {
	case java == nil && by == "java":
		return naming.Invalid("a server on its own has no Java nodes beside it")
	case java == nil:
		r.text("ok")
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), leadTime)
	defer cancel()
	if err := java.SetLead(ctx, by == "java"); err != nil {
		return err
	}
	r.text("ok")
	return nil
}
