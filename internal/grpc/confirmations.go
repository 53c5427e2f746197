package grpc

import (
	"strconv"
	"strings"
	"time"

	"nactor/internal/errdefs"
)

// A listen response confirms the configs of its batch that it does not report as changed. The Java
// client first fetches the changed ones and runs the application's listeners. Only then does it mark
// the confirmed ones as listened to, even if it has switched to another connection meanwhile. That
// connection then has no listener for them until the client's next full sync.
//
// So the end of a connection revokes its last confirmation. A change notification does that, whether
// it arrives before or after the mark: the client calls no listener, and puts the config into its next
// batch. The notifications precede a redirect or a stop, and follow the client to its next connection
// (revocations.go).

// How long a client may take to mark the confirmed configs.
const (
	markTimeout         = 30 * time.Second
	markAfterAppTimeout = 5 * time.Minute // if listeners run first; by then a full sync is due
)

// confirmation is what the last listen response of a connection has confirmed.
type confirmation struct {
	configs    []configName // immutable
	hadChanges bool         // the client sends another batch once it has applied them
	expires    time.Time
	revoked    bool // the connection confirms nothing more
}

var errReconnecting = errdefs.Unavailable("this connection is about to end: listen again after the reconnect")

// confirmsLate reports whether the client's SDK has that race.
func (c *client) confirmsLate() bool { return strings.HasPrefix(c.version, javaSDK) }

// confirm records the unchanged configs of a batch, or returns why its response must not confirm them.
// A client sends a batch only when it has finished the previous one.
func (c *client) confirm(unchanged []configName, hasChanges bool) error {
	if !c.confirmsLate() {
		return nil
	}
	timeout := markTimeout
	if hasChanges {
		timeout = markAfterAppTimeout
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.inherited) > 0 { // they may have waited for the account of this request
		c.wake()
	}
	if c.confirmed.revoked {
		return errReconnecting
	}
	c.confirmed = confirmation{configs: unchanged, hadChanges: hasChanges, expires: time.Now().Add(timeout)}
	return nil
}

// endConfirmations returns the confirmation that the client may not have marked yet, and prevents more.
func (c *client) endConfirmations() confirmation {
	c.mu.Lock()
	defer c.mu.Unlock()
	last := c.confirmed
	c.confirmed.revoked = true
	if time.Now().After(last.expires) {
		last.configs = nil
	}
	return last
}

// revokeConfirmations returns the notifications that must reach the client before it is sent away.
func (c *client) revokeConfirmations() (notifications []*message) {
	if last := c.endConfirmations(); !last.revoked {
		for _, name := range last.configs {
			notifications = append(notifications, c.server.revocationOf(name))
		}
	}
	return notifications
}

func (s *Server) revocationOf(name configName) *message {
	return name.notification(strconv.FormatUint(s.lastRequestID.Add(1), 10))
}

func (c *client) readsRevocations() bool { return c.revoking.Load() }
