package nacosclient

import (
	"cmp"
	"context"
	"strings"

	"nactor/internal/backup"
	"nactor/internal/configs"
)

// aggregatedIDs is a config from which Nacos loads patterns of data IDs that clients may not publish. It does
// so in any group, and keeps the patterns in memory when the config is deleted.
var aggregatedIDs = configs.NewKey("", "nactor-upgrade", "com.alibaba.nacos.metadata.aggrIDs")

// RejectConfigs makes Nacos respond with 500 when a config is published, until [Client.AcceptConfigs] or its
// restart. It still accepts deletions, imports, and the few data IDs that resemble that of the patterns.
func (c *Client) RejectConfigs(ctx context.Context) error {
	// A pattern has no negation, and none may match that ID, or they could not be replaced.
	length := len(aggregatedIDs.DataID)
	patterns := []string{"*" + strings.Repeat("?", length+1)}
	for n := 1; n < length; n++ {
		patterns = append(patterns, strings.Repeat("?", n))
	}
	for _, char := range "abcdefghijklmnopqrstuvwxyz0123456789-_:" {
		if !strings.ContainsRune(aggregatedIDs.DataID, char) {
			patterns = append(patterns, "*"+string(char)+"*")
		}
	}
	return c.loadAggregatedIDs(ctx, strings.Join(patterns, "\n"))
}

// AcceptConfigs undoes [Client.RejectConfigs].
func (c *Client) AcceptConfigs(ctx context.Context) error {
	return c.loadAggregatedIDs(ctx, "/") // no data ID has this character, and Nacos ignores an empty list
}

func (c *Client) loadAggregatedIDs(ctx context.Context, patterns string) error {
	v1 := c.SyncAPI("1.4.0")
	putErr := v1.PutConfig(ctx, aggregatedIDs, &backup.Config{Content: patterns}, "")
	return cmp.Or(putErr, v1.RemoveConfig(ctx, configs.Name{Key: aggregatedIDs}))
}
