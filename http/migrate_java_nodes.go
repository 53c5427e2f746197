package http

import (
	"bytes"
	"context"
	"net/netip"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/timeouts"
)

// JavaNodes gives access to the listed members of this cluster that run Java Nacos; see package
// internal/migrate/rolling/observer.
type JavaNodes interface {
	// Lead reports whether the Java nodes are authoritative for naming data. It is called for every
	// write.
	Lead() bool
	// StoreConfigs reports whether the Java nodes lead and keep configs in embedded storage, rather
	// than in a database shared with this cluster.
	StoreConfigs() bool
	// StoreAccounts reports the same for users, if authentication is enabled.
	StoreAccounts() bool
	// CanServe reports whether they can serve requests for this node while it starts.
	CanServe() bool
	// Gone reports whether it is certain that none is running.
	Gone() bool
	// Frozen reports whether writes other than heartbeats must wait, because the Java nodes are about to lead.
	Frozen() bool
	// SetLead makes either the Java nodes or this cluster authoritative. It returns a
	// [errdefs.KindInvalid] error if that is not possible.
	SetLead(ctx context.Context, java bool) error
	// SyncServices copies the given services from the Java nodes now. It fails unless those lead.
	SyncServices(context.Context, []naming.Key) error
	// NodesFor returns the addresses of the live Java nodes, starting with the one responsible for a
	// service.
	NodesFor(naming.Key) []string
	// Written records that a Java node has acknowledged a write to a service. The command is nil if
	// this node cannot parse it.
	Written(naming.Key, naming.Command)
	// FresherNodes is like NodesFor, but returns none unless this node knows that its copy of the
	// service, or of any for the zero key, is stale. It may wait a moment for a write to show.
	FresherNodes(naming.Key) []string
	// TokenKeyUnknown reports whether Java nodes that use another token key may still be found.
	TokenKeyUnknown() bool
	// Listed reports whether an address belongs to a listed node that may be a Java node.
	Listed(netip.Addr) bool
	// Registry executes the writes that Java nodes forward because they consider this node
	// responsible.
	naming.Registry
	// Store returns this node's progress in creating the cluster's store.
	Store() string

	// The Distro messages between Java nodes; see package distro. Bodies are passed through
	// unparsed.
	ReceiveDatums(body []byte) error
	ReceiveChecksums(source string, body []byte) error
	ReceiveStatus(body []byte) error
	Datum(body []byte) ([]byte, error) // the instance lists that the body names
	Datums() ([]byte, error)           // all instance lists
	// ReportRejection returns the response to a member report that keeps Java nodes from making this node
	// responsible.
	ReportRejection() (status int, header, value, body string)
}

// While Java nodes lead, this node forwards writes unchanged, as if it were the client. A Java node
// that is not responsible for the service then forwards the request itself.

const (
	forwardDeadline   = timeouts.Request
	forwardTimeout    = 2 * time.Second // as between Java nodes
	forwardRetryDelay = 100 * time.Millisecond
	readAttempts      = 2
	invalidRedirect   = "receive invalid redirect request"
)

// forwardWrite forwards a naming write to a Java node, if those lead, and relays the response. It
// returns false if the write is to be executed locally.
func (r *request) forwardWrite() bool {
	java := r.s.cfg.JavaNodes
	switch {
	case java == nil:
		return false
	case r.forwardedByJava():
		// A Java node still considers this node responsible. It would reject the request if we sent
		// it back.
		r.registry = java
		return false
	case java.Frozen() && !r.op.is(heartbeat) && !r.awaitFailback():
		r.noteForwarded()
		r.fail(errFailback)
		return true
	case !java.Lead():
		return false
	}
	noted := len(r.actions)
	r.noteForwarded() // first, because it compares with the instances before the write
	key := r.key()
	r.err = nil // let the Java node report invalid parameters
	if !r.proxyToJava(key, forwardTimeout) {
		r.actions = r.actions[:noted]
		return false // the last Java node has left, and this cluster has taken over
	}
	if r.acknowledgedWrite() && key != (naming.Key{}) {
		java.Written(key, r.command)
	}
	return true
}

func (r *request) acknowledgedWrite() bool {
	return r.op.access == clientWrite && !r.op.is(heartbeat) && r.Response.StatusCode() == fasthttp.StatusOK
}

// fresherNodes returns the Java nodes that should serve a read instead of this node, if any.
func (r *request) fresherNodes() []string {
	java := r.s.cfg.JavaNodes
	if !r.op.is(mirrored) || java == nil || !java.Lead() || r.fromServerAgent() { // the upgrade commands want this node's copy
		return nil
	}
	var key naming.Key
	if r.op.access != clientList {
		key = r.key()
		r.err = nil // the handler reports it
	}
	nodes := java.FresherNodes(key)
	// Java nodes lack the v2 API and what the console needs, and do not filter lists by permission.
	if r.sinceV2() || r.fromConsole() || r.op.access == clientList && !r.canReadAll() {
		return nil
	}
	return nodes
}

// forwardRead replaces the response with that of a Java node. If none serves the read, the client is
// better off with a stale response than with an error: it would keep an even older one.
func (r *request) forwardRead(nodes []string) {
	r.tryJava(nodes[:min(len(nodes), readAttempts)], forwardTimeout, func(res *fasthttp.Response) bool {
		return isFinalResponse(res) && res.StatusCode() != fasthttp.StatusForbidden // this node has authorized it
	})
}

// writesEmbedded reports whether a request may change data that Java nodes keep in embedded storage.
func (r *request) writesEmbedded() bool {
	a := r.op.area
	return !r.IsGet() && r.op.access != clientRead && (a == configArea || a == namespaceArea || a == accountArea)
}

var errFailback = errdefs.Unavailable("the Java nodes are about to take the lead and would miss this change; try again in a second")

// failbackWait is how long a write waits for a failback. The rest of its deadline is for forwarding.
const failbackWait = 3 * time.Second

// awaitFailback waits until the freeze ends, and reports whether it has.
func (r *request) awaitFailback() bool {
	t := time.NewTicker(forwardRetryDelay / 5)
	defer t.Stop()
	for end := r.Time().Add(failbackWait); time.Now().Before(end); <-t.C {
		if !r.s.cfg.JavaNodes.Frozen() {
			return true
		}
	}
	return false
}

// storedByJava reports whether Java nodes keep the data of an area in embedded storage.
func storedByJava(java JavaNodes, a area) bool {
	return (a == configArea || a == namespaceArea) && java.StoreConfigs() || a == accountArea && java.StoreAccounts()
}

// forwardIfStoredByJava forwards a request for data that is in the Java nodes' embedded storage. It
// returns false if the request is to be handled locally.
func (r *request) forwardIfStoredByJava() bool {
	java := r.s.cfg.JavaNodes
	if java != nil && java.Frozen() && r.writesEmbedded() && !r.awaitFailback() {
		r.fail(errFailback)
		return true
	}
	if java == nil || !storedByJava(java, r.op.area) || r.forwardedByJava() {
		return false
	}
	if r.op.is(unknownToJava) && r.op.area == configArea {
		r.fail(errdefs.Rejected("not possible while Java nodes store the configs: use a beta release"))
		return true
	}
	if r.op.is(unknownToJava) {
		r.fail(errdefs.Rejected("not possible while Java nodes store the users: change users, roles and permissions one by one"))
		return true
	}
	return r.proxyToJava(naming.Key{}, forwardLongPollTimeout)
}

// hiddenByJava reports whether the request is for the v3 API while Java nodes lead. Only a part of it
// could work then, and programs fall back to the v1 API only if they get 404.
func (r *request) hiddenByJava() bool {
	return r.api.version >= 3 && !r.op.is(probe) && r.s.cfg.JavaNodes != nil && r.s.cfg.JavaNodes.Lead()
}

// forwardWhileStarting forwards a request to a Java node while this node starts and has not
// finished syncing. It returns false if the request is to be handled locally.
func (r *request) forwardWhileStarting() bool {
	java := r.s.cfg.JavaNodes
	if java == nil || !java.CanServe() {
		return false
	}
	if r.op.area != namingArea && (r.sinceV2() || r.op.is(unknownToJava|nactorOnly) || r.forwardedByJava()) {
		return false
	}
	timeout := forwardTimeout
	if r.op.area == configArea && !r.IsGet() {
		timeout = forwardLongPollTimeout
	}
	if !r.proxyToJava(naming.Key{}, timeout) {
		return false
	}
	if r.acknowledgedWrite() && r.parse() == nil { // this node may be ready for the next read
		r.noteForwarded()
		if key := r.key(); r.err == nil {
			java.Written(key, r.command)
		}
	}
	return true
}

// forwardLongPollTimeout is longer than a Java node holds a long poll.
const forwardLongPollTimeout = 40 * time.Second

// proxyToJava proxies the request to a Java node, trying the one responsible for key first. timeout
// applies to each attempt. It returns false if Java nodes no longer lead.
func (r *request) proxyToJava(key naming.Key, timeout time.Duration) bool {
	if r.sinceV2() {
		r.fail(errdefs.Unavailable("Java nodes lead this cluster, and they support only the v1 API: use /nacos/v1"))
		return true
	}
	if r.op.area == configArea && r.springBool("preview", false) { // Java would write
		r.fail(errdefs.Rejected("no preview while Java nodes write the configs: import or clone without one"))
		return true
	}
	java := r.s.cfg.JavaNodes
	retry := time.NewTicker(forwardRetryDelay)
	defer retry.Stop()
	for end := r.Time().Add(forwardDeadline); time.Now().Before(end); <-retry.C {
		nodes, denials := java.NodesFor(key), 0
		if r.tryJava(nodes, timeout, func(res *fasthttp.Response) bool {
			// A Java node knows no roles in its first seconds, so it takes two to deny a permission.
			if res.StatusCode() == fasthttp.StatusForbidden && bytes.Contains(res.Body(), []byte(auth.ErrNotAllowed.Error())) {
				denials++
				return denials >= min(len(nodes), 2) || time.Until(end) < forwardTimeout
			}
			return isFinalResponse(res)
		}) {
			return true
		}
		if !java.Lead() && !java.CanServe() || r.op.is(heartbeat) && java.Gone() { // a heartbeat need not wait for the change of lead
			return false
		}
	}
	r.fail(errdefs.Unavailable("Java nodes lead this cluster, and none responded in time; try again"))
	return true
}

// tryJava sends the request to one Java node after another, and relays the first response that it
// accepts. It reports whether there was one.
func (r *request) tryJava(nodes []string, timeout time.Duration, accept func(*fasthttp.Response) bool) bool {
	req, res := fasthttp.AcquireRequest(), fasthttp.AcquireResponse()
	defer fasthttp.ReleaseRequest(req)
	defer fasthttp.ReleaseResponse(res)
	target := r.s.underCustomPath(string(r.Request.Header.RequestURI()))
	r.Request.CopyTo(req)
	for _, h := range []string{fasthttp.HeaderConnection, fasthttp.HeaderAcceptEncoding, fasthttp.HeaderExpect} {
		req.Header.Del(h)
	}
	if r.op.area == configArea { // the client's address selects a beta release
		req.Header.Set(forwardedHeader, r.clientIP())
	}
	for _, address := range nodes {
		req.SetRequestURI("http://" + address + target)
		if err := r.s.upstream.DoTimeout(req, res, timeout); err != nil || !accept(res) {
			continue
		}
		r.SetStatusCode(res.StatusCode())
		for _, h := range []string{configMD5Header, fasthttp.HeaderLastModified, configTypeHeader, isBetaHeader} {
			if v := res.Header.Peek(h); len(v) > 0 {
				r.Response.Header.SetBytesV(h, v)
			}
		}
		r.Response.Header.SetContentTypeBytes(res.Header.ContentType())
		r.Response.Header.Del(fasthttp.HeaderContentEncoding) // of the local response that this replaces
		r.Response.SetBody(res.Body())
		return true
	}
	return false
}

// isFinalResponse reports whether a Java node's response should be relayed to the client. If that
// node is starting, or the nodes disagree on which is responsible, another one is tried.
func isFinalResponse(res *fasthttp.Response) bool {
	switch status, body := res.StatusCode(), res.Body(); {
	case bytes.Contains(body, []byte(invalidRedirect)):
		return false
	case status == fasthttp.StatusInternalServerError:
		return bytes.HasPrefix(body, []byte("caused:")) // otherwise the node is shutting down
	default:
		return status < fasthttp.StatusInternalServerError
	}
}

// fromNode reports whether a request comes from the host of a listed node, and not through a proxy
// on that host, which could relay anyone's request.
func (r *request) fromNode() bool { return !r.proxied() && r.fromListed() }

func (r *request) fromListed() bool {
	return r.s.cfg.JavaNodes != nil && r.s.cfg.JavaNodes.Listed(r.remoteIP())
}

// forwardedByJava reports whether a Java node has forwarded a client's request. Such a request
// keeps the client's headers, which may include proxy headers.
func (r *request) forwardedByJava() bool {
	return r.s.cfg.JavaNodes != nil && r.fromServerAgent() && r.fromListed()
}

func (r *request) fromServerAgent() bool { return bytes.HasPrefix(r.agent(), []byte("Nacos-Server")) }

// authorizedByJava reports whether a Java node has forwarded a client's request that it has
// authorized itself. If a server identity is configured, the request must carry it.
func (r *request) authorizedByJava() bool {
	return r.forwardedByJava() && len(r.s.cfg.JavaNodes.NodesFor(naming.Key{})) > 0 && r.s.cfg.JavaNodes.CanServe() && (r.s.cfg.Identity.Value == "" || r.hasServerIdentity())
}
