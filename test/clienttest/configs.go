package clienttest

import (
	"fmt"
	"time"

	"nactor/test/proctest"
)

// Config is an operation on a configuration.
func Config(op, id, text string) Args { return Args{Op: op, Service: id, Text: text} }

// Gets waits until a client reads a text, "" for none.
func (c *Client) Gets(id, text string) {
	c.t.Helper()
	proctest.Eventually(c.t, proctest.Timeout, fmt.Sprintf("%s reads %q", c.SDK.Name, text), func() error {
		r, err := c.Do(Config("getConfig", id, ""))
		if err == nil && r.Text != text {
			err = fmt.Errorf("it reads %q", r.Text)
		}
		return err
	})
}

// Hears reports whether a client's listener is told of a text in time.
func (c *Client) Hears(text string, within time.Duration) bool {
	for deadline := time.After(within); ; {
		select {
		case p := <-c.Pushes:
			if p.Text == text {
				return true
			}
		case <-deadline:
			return false
		}
	}
}

// Listens has a client listen to a configuration, which another one changes until the first is told:
// some SDKs take what there is when they begin for known, and begin a moment later.
func (c *Client) Listens(id string, publisher *Client) {
	c.t.Helper()
	c.Must(Config("listenConfig", id, ""))
	for i := range 20 {
		text := fmt.Sprintf("change %d", i)
		publisher.Publishes(id, text)
		if c.Hears(text, 3*time.Second) {
			return
		}
	}
	c.t.Fatalf("%s is told of nothing", c.SDK.Name)
}

// Told waits until a client's listener has a text.
func (c *Client) Told(text string, within time.Duration) {
	c.t.Helper()
	if !c.Hears(text, within) {
		c.t.Fatalf("%s was not told of %q within %v", c.SDK.Name, text, within)
	}
}

// Publishes publishes a text as an application does, which tries again.
func (c *Client) Publishes(id, text string) {
	c.t.Helper()
	proctest.Eventually(c.t, proctest.Timeout, c.SDK.Name+" publishes", func() error {
		_, err := c.Do(Config("publishConfig", id, text))
		return err
	})
}
