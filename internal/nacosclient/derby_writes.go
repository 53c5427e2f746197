package nacosclient

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// These queries tell what has been written to the embedded storage of Nacos 1.4, when, and by whom.

// copySource is the source address that Nacos records for the writes of [Client.ForCopies].
const copySource = "nactor"

// ForCopies returns a client whose writes of configs can be told from those of applications.
func (c *Client) ForCopies() *Client { return c.WithHeader("X-Forwarded-For", copySource) }

// derbyTime is a timestamp column, or a number of milliseconds.
type derbyTime struct{ time.Time }

// UnmarshalJSON leaves the zero time if the format is unknown, because most readers need no time.
func (t *derbyTime) UnmarshalJSON(b []byte) error {
	var millis int64
	if json.Unmarshal(b, &millis) == nil && millis != 0 {
		t.Time = time.UnixMilli(millis)
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05Z0700"} { // by the version of Jackson
		if parsed, err := time.Parse(layout, strings.Trim(string(b), `"`)); err == nil {
			t.Time = parsed
		}
	}
	return nil
}

// securedMarker is the data ID of the history entry that dates the end of the default password. No
// config can have this name.
const securedMarker = "default password replaced"

// Clock returns the server's time, and from when [Client.ReplaceAccounts] has secured it, if it has.
func (c *Client) Clock(ctx context.Context) (now, secured time.Time, err error) {
	rows, err := query[[]struct{ Clock, Secured derbyTime }](ctx, c, "SELECT CURRENT_TIMESTAMP AS clock,"+
		" (SELECT MIN(gmt_modified) FROM his_config_info WHERE data_id = "+quote(securedMarker)+") AS secured FROM sysibm.sysdummy1")
	if len(rows) == 0 || rows[0].Clock.IsZero() {
		return now, secured, cmp.Or(err, fmt.Errorf("the server at %s reports no valid time: remove its spring.jackson settings", c.name))
	}
	return rows[0].Clock.Time, rows[0].Secured.Time, nil
}

// Origin says who has written something, and when by the server's clock.
type Origin struct {
	Copied bool // by [Client.ForCopies]; never set for a namespace
	At     time.Time
}

func (r *row) origin() Origin { return Origin{r.SourceIP == copySource, r.Modified.Time} }

// ConfigWrite is an entry in the history of all configs.
type ConfigWrite struct {
	Origin
	Seq     int64
	Key     configs.Key
	Deleted bool
}

// ConfigWrites returns the writes after a sequence number, in order. It omits the namespace named
// "public", from which Nacos 1.4 serves nothing.
func (c *Client) ConfigWrites(ctx context.Context, after int64) (writes []ConfigWrite, err error) {
	const size = 1000
	for {
		rows, err := query[[]*row](ctx, c, fmt.Sprintf("SELECT nid, data_id, group_id, tenant_id, src_ip, op_type, gmt_modified"+
			" FROM his_config_info WHERE nid > %d ORDER BY nid OFFSET 0 ROWS FETCH NEXT %d ROWS ONLY", after, size))
		if err != nil {
			return nil, fmt.Errorf("read the history of configs: %w", err)
		}
		for _, r := range rows {
			after = r.NID
			if r.DataID != securedMarker && r.Tenant != naming.DefaultNamespace {
				writes = append(writes, ConfigWrite{r.origin(), r.NID, r.name().key(), strings.TrimSpace(r.Op) == "D"})
			}
		}
		if len(rows) < size {
			return writes, nil
		}
	}
}

// ContentBefore returns the content that an update or a deletion has replaced.
func (c *Client) ContentBefore(ctx context.Context, w ConfigWrite) (string, error) {
	rows, err := query[[]*row](ctx, c, fmt.Sprintf("SELECT content FROM his_config_info WHERE nid = %d", w.Seq))
	if len(rows) == 0 {
		return "", cmp.Or(err, fmt.Errorf("the history of config %s has lost an entry", w.Key))
	}
	return rows[0].Content, nil
}

// StoredConfig returns a config as it is in the database, or nil if it does not exist.
func (c *Client) StoredConfig(ctx context.Context, k configs.Key) (*backup.Object, error) {
	r, err := c.mainConfig(ctx, nameOf(k))
	if r == nil || err != nil {
		return nil, err
	}
	return &backup.Object{Config: &backup.Config{
		Namespace: k.Namespace,
		Group:     k.Group,
		DataID:    k.DataID,
		Type:      r.Type,
		AppName:   r.AppName,
		Desc:      r.Desc,
		Use:       r.Use,
		Effect:    r.Effect,
		Schema:    r.Schema,
		Tags:      configs.SplitList(r.ConfigTags),
		Content:   r.Content,
	}}, nil
}

// ConfigModified returns when a config last changed, or the zero time if it does not exist. It works
// with any storage.
func (c *Client) ConfigModified(ctx context.Context, k configs.Key) (time.Time, error) {
	var config struct{ ModifyTime derbyTime }
	body, err := c.Get(ctx, configsPath, nameOf(k).query("show", "all"))
	if err == nil && len(body) > 0 {
		err = c.decode(configsPath, body, &config)
	}
	return config.ModifyTime.Time, err
}

// Written is an object with its last write.
type Written struct {
	*backup.Object
	Origin
}

// WithoutHistory returns the objects that the history does not cover: namespaces and gray releases.
func (c *Client) WithoutHistory(ctx context.Context) (all []Written, err error) {
	for r, err := range c.rows(ctx, "tenant_info", byNamespace) {
		if err != nil {
			return nil, err
		}
		namespace := &backup.Namespace{ID: r.Tenant, Name: r.TenantName, Description: r.TenantDesc}
		all = append(all, Written{&backup.Object{Namespace: namespace}, r.origin()})
	}
	for _, table := range []string{"config_info_beta", "config_info_tag"} {
		for r, err := range c.rows(ctx, table, byNamespace) {
			if err != nil {
				return nil, err
			}
			if o, err := r.grayRelease(); err == nil && r.Tenant != naming.DefaultNamespace {
				all = append(all, Written{o, r.origin()})
			}
		}
	}
	return all, nil
}
