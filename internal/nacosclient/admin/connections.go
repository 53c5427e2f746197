package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/url"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// SendClientsAway makes all clients of a Nactor node reconnect.
func (c *Client) SendClientsAway(ctx context.Context) error {
	_, err := c.get(ctx, "/v2/core/loader/reloadCurrent", url.Values{"count": {"0"}, "closeHttp": {"true"}})
	return err
}

// ConnectionAgents returns the client version of each of a node's gRPC connections, by ID.
func (c *Client) ConnectionAgents(ctx context.Context) (map[string]string, error) {
	var connections map[string]struct{ MetaInfo struct{ Version string } }
	err := c.getJSON(ctx, "/v2/core/loader/current", nil, &connections)
	agents := map[string]string{}
	for id, connection := range connections {
		agents[id] = connection.MetaInfo.Version
	}
	return agents, err
}

// WarmUp writes a config and an offline instance over gRPC, and deletes them. A new Java process can take
// longer for the first such requests than an SDK waits.
func (c *Client) WarmUp(ctx context.Context) error {
	conn, err := c.Dial(ctx, nacosclient.DialOptions{ClientVersion: "Nactor"})
	if err != nil {
		return fmt.Errorf("warm up %s: %w", c.Address, err)
	}
	defer conn.Close()
	const name, group, registrations = "warm-up", "NACTOR", 50
	config := map[string]any{"dataId": name, "group": group, "tenant": ""}
	instance := func(operation string) map[string]any {
		return map[string]any{"namespace": naming.DefaultNamespace, "groupName": group, "serviceName": name, "type": operation,
			"instance": map[string]any{"ip": "127.0.0.1", "port": 1, "enabled": false, "ephemeral": true}}
	}
	err = conn.Request("ConfigPublishRequest", map[string]any{"dataId": name, "group": group, "tenant": "", "content": name}, nil)
	_ = conn.Request("ConfigQueryRequest", config, nil) // it may not be cached yet
	err = cmp.Or(err, conn.Request("ConfigBatchListenRequest", map[string]any{"listen": true, "configListenContexts": []any{config}}, nil),
		conn.Request("ConfigRemoveRequest", config, nil))
	for i := 0; i < registrations && err == nil; i++ {
		err = conn.Request("InstanceRequest", instance("registerInstance"), nil)
	}
	if err = cmp.Or(err, conn.Request("InstanceRequest", instance("deregisterInstance"), nil)); err != nil {
		return fmt.Errorf("warm up %s: %w", c.Address, err)
	}
	return nil
}
