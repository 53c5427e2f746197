package grpc

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"nactor/internal/naming"
	"nactor/internal/nodestate"
)

// Readiness says which requests the node can serve.
type Readiness uint8

// The values of Readiness.
const (
	Ready Readiness = iota
	// NamingOnly is a node that serves discovery, but may lack configs that other nodes have.
	NamingOnly
	// Forwarding is an unready node that still reaches the others. It accepts only registrations of
	// ephemeral instances, for the sake of clients that know no other node.
	Forwarding
	// Isolated is Forwarding on a node that may lack changes. The node's users may have been
	// deleted, so with authentication they can keep instances registered, but add none.
	Isolated
	Starting // it serves nothing
)

const startingMessage = "Server is starting,please try later."

// redirectInterval is how long a client that has come back is left alone.
const redirectInterval = 15 * time.Second

// canForward reports whether an unready node accepts a request.
func (s *Server) canForward(readiness Readiness, kind string, r *request) bool {
	if readiness == NamingOnly {
		return !handlers[kind].isConfig
	}
	if kind != typeInstance && kind != typeBatch {
		return false
	}
	if readiness != Isolated || !s.cfg.Access.Required() || r.Type == opDeregister {
		return true
	}
	key, _ := r.key() // an invalid one has no view
	view := s.cfg.Reader.View(key)
	unknown := func(requested instance) bool {
		in, err := requested.toInstance(true)
		return err != nil || view == nil || !slices.ContainsFunc(naming.AtHost(view.All(), in.IP, in.Port), func(o *naming.Instance) bool {
			in.Client = o.Client
			return o.Base().Same(in)
		})
	}
	return !slices.ContainsFunc(r.Instances, unknown) && (r.Instance == nil || !unknown(*r.Instance))
}

// redirect responds to a request that a forwarding node cannot serve. codeUnregistered makes an SDK
// retry it on its next server. A client that knows no other would reconnect in a loop, so it then
// gets a failed response, and the monitor resets it later. That is no ErrorResponse, after a few of
// which the Go SDK would skip its registrations too. Nor does it have codeStarting, which in a
// config response means "not found".
func (c *client) redirect(h handler, r *request, now time.Time) *message {
	if c.server.redirects.first(c.application(), now) || c.resetAt.Load() != 0 {
		c.resetAt.CompareAndSwap(0, now.UnixNano())
		c.sendControl(c.revokeConfirmations()...)
		return errorReply("", codeUnregistered, "This server is not ready. Use another one.")
	}
	c.rejected.Store(true)
	return reply(h.responseType, response{
		ErrorCode: codeServerError, Message: "This server is not ready, and accepts only registrations. Use another one, or try later.",
		RequestID: r.RequestID,
	})
}

// mustReconnect reports whether a connection's health check has to fail. It must not do so with a
// 3xx code, which the Go SDK takes for success: it would stay, without its instances.
func (t *transport) mustReconnect(ctx context.Context) bool {
	c := t.awaitClient(ctx)
	return c == nil || c.resetAt.Load() != 0
}

// redirects remembers the applications that were recently sent to another server.
type redirects struct {
	mu sync.Mutex
	at map[string]time.Time
}

const maxRedirects = 100_000

// first records a redirect, and reports whether it is the first that is remembered.
func (r *redirects) first(application string, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, recent := r.at[application]; recent || len(r.at) >= maxRedirects {
		return false
	}
	if r.at == nil {
		r.at = map[string]time.Time{}
	}
	r.at[application] = now
	return true
}

func (r *redirects) has(application string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, ok := r.at[application]
	return ok
}

func (r *redirects) prune(now time.Time, maxAge time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.at, func(_ string, at time.Time) bool { return now.Sub(at) > maxAge })
}

// ReadinessOf returns the readiness of a node with a status.
func ReadinessOf(s nodestate.Status) Readiness {
	switch {
	case s.State == nodestate.Up && s.Isolated, s.Discovery:
		return NamingOnly
	case s.State == nodestate.Up:
		return Ready
	case s.State != nodestate.WriteOnly:
		return Starting
	case s.Isolated:
		return Isolated
	}
	return Forwarding
}
