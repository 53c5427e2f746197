package cutover

import (
	"context"
	"net/http"

	"nactor/internal/nacosclient"
	"nactor/internal/settings"
)

// maxListing limits the response with all instances of a namespace.
const maxListing = 1 << 30

// clientOf returns a client of a member's server. Unlike those of package distro, it does not
// pose as a server, whose writes Java would not forward to the responsible node.
func (c *command) clientOf(member settings.Peer) *nacosclient.Client {
	return nacosclient.New(member.String(), c.clientOptions())
}

func (c *command) clientOptions() nacosclient.Options {
	header := http.Header{}
	if c.Client.IdentityKey != "" {
		header.Set(c.Client.IdentityKey, c.Client.IdentityValue)
	}
	return nacosclient.Options{
		Header: header, Token: func() string { return c.Client.Token }, ContextPath: c.Config.ContextPath, MaxResponse: maxListing,
	}
}

func (c *command) localClient() *nacosclient.Client { return c.clientOf(c.Config.Self()) }

func (c *command) hasServices() bool { return c.Config.Functions != "config" }

func (c *command) hasConfigs() bool { return c.Config.Functions != "naming" }

func (c *command) runsNactor(ctx context.Context, member settings.Peer) bool {
	isNactor, _ := c.Client.Node(member.String()).IsNactor(ctx) // false without a response
	return isNactor
}

func (c *command) runsJava(ctx context.Context, member settings.Peer) bool {
	if isNactor, err := c.Client.Node(member.String()).IsNactor(ctx); isNactor || err != nil {
		return false
	}
	client := c.clientOf(member)
	defer client.Close()
	_, err := client.State(ctx)
	return err == nil
}

// findMember returns the address of a member that runs a server, or "".
func (c *command) findMember(ctx context.Context, runs func(context.Context, settings.Peer) bool) string {
	for _, member := range c.members() {
		probe, cancel := context.WithTimeout(ctx, exchangeTimeout)
		found := runs(probe, member)
		cancel()
		if found {
			return member.String()
		}
	}
	return ""
}
