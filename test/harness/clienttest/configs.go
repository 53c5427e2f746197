package clienttest

import (
	"fmt"
	"time"

	"nactor/test/harness/proctest"
)

// Config returns the arguments of a config operation.
func Config(op, id, content string) Args { return Args{Op: op, Service: id, Content: content} }

// AwaitConfig waits until the client reads the given content; "" means no config.
func (c *Client) AwaitConfig(id, content string) {
	c.t.Helper()
	proctest.Eventually(c.t, proctest.Timeout, fmt.Sprintf("%s reads %q", c.SDK.Name, content), func() error {
		r, err := c.Do(Config("getConfig", id, ""))
		if err == nil && r.Content != content {
			err = fmt.Errorf("it reads %q", r.Content)
		}
		return err
	})
}

// Receives reports whether the client's listener receives the content in time.
func (c *Client) Receives(content string, timeout time.Duration) bool {
	for deadline := time.After(timeout); ; {
		select {
		case p := <-c.Pushes:
			if p.Content == content {
				return true
			}
		case <-deadline:
			return false
		}
	}
}

// ListenConfig adds a config listener and has publisher change the config until the listener fires.
// Some SDKs start listening after a delay and treat the content at that time as already seen.
func (c *Client) ListenConfig(id string, publisher *Client) {
	c.t.Helper()
	c.Must(Config("listenConfig", id, ""))
	for i := range 20 {
		content := fmt.Sprintf("change %d", i)
		publisher.PublishConfig(id, content)
		if c.Receives(content, 3*time.Second) {
			return
		}
	}
	c.t.Fatalf("%s received no notification", c.SDK.Name)
}

// MustReceive fails the test unless the client's listener receives the content in time.
func (c *Client) MustReceive(content string, timeout time.Duration) {
	c.t.Helper()
	if !c.Receives(content, timeout) {
		c.t.Fatalf("%s did not receive %q within %v", c.SDK.Name, content, timeout)
	}
}

// PublishConfig publishes content, retrying as an application would.
func (c *Client) PublishConfig(id, content string) {
	c.t.Helper()
	proctest.Eventually(c.t, proctest.Timeout, c.SDK.Name+" publishes", func() error {
		_, err := c.Do(Config("publishConfig", id, content))
		return err
	})
}
