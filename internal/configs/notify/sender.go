package notify

import (
	"context"
	"net/url"
	"strconv"
	"time"

	"nactor/internal/configs"
	"nactor/internal/nacosclient"
)

// change is a notification. Java ignores one that is older than the last, so it has the time of the
// write: that of a retry could make Java ignore a write of its own.
type change struct {
	configs.Name
	at time.Time
}

// sender asks one node to reload configs from the database. It is not safe for concurrent use.
type sender struct {
	java *nacosclient.Client
	conn *nacosclient.Conn // to a Nacos after 2.2.0, which lacks the HTTP API
}

func (n *Notifier) newSender(address string) *sender {
	o := nacosclient.Options{Header: n.cfg.Header, HTTP: &n.client, ContextPath: n.cfg.ContextPath, Timeout: requestTimeout}
	return &sender{java: nacosclient.New(address, o)}
}

// send may open a connection that lasts until ctx is done or the sender is closed.
func (s *sender) send(ctx context.Context, c change) (err error) {
	if s.conn == nil {
		if err = s.overHTTP(ctx, c); !nacosclient.NoSuchAPI(err) {
			return err
		}
		if s.conn, err = s.java.DialMember(ctx); err != nil {
			return err
		}
	}
	// Without the gray name, Nacos 2.5 would copy the release from the tables of older versions.
	err = s.conn.Request("ConfigChangeClusterSyncRequest", map[string]any{
		"dataId": c.DataID, "group": c.Group, "tenant": c.Namespace, "lastModified": c.at.UnixMilli(),
		"beta": c.Variant == configs.Beta, "tag": c.Variant.Tag(), "grayName": c.Variant.GrayName(),
	}, nil)
	if err != nil {
		s.close()
	}
	return err
}

func (s *sender) overHTTP(ctx context.Context, c change) error {
	q := url.Values{"dataId": {c.DataID}, "group": {c.Group}}
	if c.Namespace != "" {
		q.Set("tenant", c.Namespace)
	}
	if tag := c.Variant.Tag(); tag != "" {
		q.Set("tag", tag)
	}
	java := s.java.WithHeader("lastModified", strconv.FormatInt(c.at.UnixMilli(), 10))
	if c.Variant == configs.Beta {
		java = java.WithHeader("isBeta", "true")
	}
	_, err := java.Get(ctx, "/v1/cs/communication/dataChange", q)
	return err
}

func (s *sender) close() {
	if s.conn != nil {
		s.conn.Close()
		s.conn = nil
	}
}
