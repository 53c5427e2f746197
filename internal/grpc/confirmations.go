package grpc

import (
	"strconv"
	"strings"
	"time"

	"nactor/internal/configs"
)

// A listen response confirms the configs of its batch that it does not report as changed. The Java
// client first fetches the changed ones and runs the application's listeners, which can take
// seconds. Only then does it mark the confirmed ones as listened to, even if it has switched to
// another connection meanwhile. That connection then has no listener for them until the client's
// next full sync, 3 to 5 minutes later.
//
// So a confirmation next to a change is unsafe around a reconnect. The server withholds it when a
// reconnect is likely, and revokes it when it causes one. Both report an unchanged config as
// changed: the client fetches it, calls no listener, and puts it into its next batch.
//
// Without a change the race lasts only a moment, but a starved client that reconnects twice can hit
// it. So a stopping node redirects a listening client only if that saves calls from failing.

// callWindow is how long after a call a client is expected to make more.
const callWindow = 30 * time.Second

// confirmsLate reports whether the client's SDK has that race.
func (c *client) confirmsLate() bool { return strings.HasPrefix(c.version, javaSDK) }

// justConnected reports whether the client may reconnect at once. One that was redirected, and lost its
// connection before it found another, does so twice in a row.
func (c *client) justConnected() bool { return time.Since(c.connectedAt) < reconnectTimeout }

// noteCall records a request that would fail without a connection.
func (c *client) noteCall() { c.lastCall.Store(time.Now().UnixNano()) }

// noteQuery records a query as a call, unless the SDK makes it for a listener. It marks those only after
// a listener's first, which mostly follows the connection.
func (c *client) noteQuery(r *request, key configs.Key) {
	c.mu.Lock()
	listens := c.configs[key] != nil
	c.mu.Unlock()
	forListener := r.header("notify") == "true" || (listens && c.justConnected())
	if !forListener {
		c.noteCall()
	}
}

// onlyListens reports whether a redirect could cost the client more than it gains.
func (c *client) onlyListens() bool {
	calls := time.Since(time.Unix(0, c.lastCall.Load())) < callWindow
	if !c.confirmsLate() || calls || c.publishes() {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.configs) > 0
}

// withholdConfirmations returns the unchanged configs of a batch that its response must report as
// changed too. It keeps the others for [client.revokeConfirmations].
func (c *client) withholdConfirmations(changed, unchanged []configName) (withheld []configName) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.confirmed = nil // a client sends a batch only when it has finished the previous one
	if len(changed) == 0 || !c.confirmsLate() {
		return nil
	}
	if c.sentAway() {
		return unchanged
	}
	for _, name := range unchanged {
		// Only once: each batch of an application that adds its listeners one by one has a change.
		if sub := c.configs[name.key()]; sub != nil && !sub.withheld && c.justConnected() {
			sub.withheld = true
			withheld = append(withheld, name)
		} else {
			c.confirmed = append(c.confirmed, name)
		}
	}
	return withheld
}

// revokeConfirmations returns change notifications for the confirmed configs that the client may
// not have marked yet. They must reach it before it reconnects.
func (c *client) revokeConfirmations() []*message {
	c.mu.Lock()
	defer c.mu.Unlock()
	var notifications []*message
	for _, name := range c.confirmed {
		notifications = append(notifications, name.notification(strconv.FormatUint(c.server.lastRequestID.Add(1), 10)))
	}
	c.confirmed = nil
	return notifications
}
