package nacosclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/url"
	"slices"
	"strings"

	"nactor/internal/backup"
	"nactor/internal/configs"
)

// A Nacos that has a database of its own shows its tables to administrators.

const tablesPath = "/v1/cs/ops/derby"

// row is one of the tables of configurations, which have most columns in common.
type row struct {
	ID      int64
	DataID  string `json:"DATA_ID"`
	Group   string `json:"GROUP_ID"`
	Tenant  string `json:"TENANT_ID"`
	AppName string `json:"APP_NAME"`
	Content string

	Type, Effect string
	Desc         string `json:"C_DESC"`
	Use          string `json:"C_USE"`
	Schema       string `json:"C_SCHEMA"`

	BetaIPs string `json:"BETA_IPS"`
	Tag     string `json:"TAG_ID"`
	Label   string `json:"TAG_NAME"`
}

func (r *row) name() configName { return configName{r.Tenant, r.Group, r.DataID} }

func (r *row) config(release configs.Variant) *backup.Config {
	key := r.name().key()
	return &backup.Config{Namespace: key.Namespace, Group: key.Group, DataID: key.DataID, Release: string(release), BetaIPs: configs.SplitList(r.BetaIPs),
		Type: r.Type, AppName: r.AppName, Desc: r.Desc, Use: r.Use, Effect: r.Effect, Schema: r.Schema, Content: r.Content}
}

// query returns the rows that SQL selects.
func query[Rows any](ctx context.Context, c *Client, sql string) (rows Rows, err error) {
	var answer struct {
		Code    int
		Message string
		Data    Rows
	}
	if err := c.ask(ctx, tablesPath, url.Values{"sql": {sql}}, &answer); err != nil {
		return rows, err
	}
	if answer.Code != 200 {
		return rows, &Refusal{Server: c.name, Path: tablesPath, Status: answer.Code, Reason: answer.Message}
	}
	return answer.Data, nil
}

// revision has what a change of namespaces or configurations changes. The history has a row for each change of a
// configuration, but not of its releases.
const revision = "SELECT (SELECT MAX(nid) FROM his_config_info) AS history," +
	" (SELECT COUNT(*) FROM config_info) AS configs," +
	" (SELECT COUNT(*) FROM config_info_beta) AS betas, (SELECT MAX(gmt_modified) FROM config_info_beta) AS beta," +
	" (SELECT COUNT(*) FROM config_info_tag) AS tags, (SELECT MAX(gmt_modified) FROM config_info_tag) AS tag," +
	" (SELECT COUNT(*) FROM tenant_info) AS tenants, (SELECT MAX(gmt_modified) FROM tenant_info) AS tenant" +
	" FROM sysibm.sysdummy1"

// Revision returns what differs whenever a namespace or configuration has changed in a Nacos that has a database of
// its own.
func (c *Client) Revision(ctx context.Context) (string, error) {
	rows, err := query[json.RawMessage](ctx, c, revision)
	return string(rows), err
}

// hidesTables reports whether a server does not show its tables, and why.
func (c *Client) hidesTables(ctx context.Context) (why string, hidden bool) {
	_, err := query[[]*row](ctx, c, "SELECT id FROM config_info ORDER BY id OFFSET 0 ROWS FETCH NEXT 1 ROWS ONLY")
	if refusal, ok := errors.AsType[*Refusal](err); ok {
		return strings.TrimSpace(refusal.Reason), true
	}
	return "", false // another error comes again, where it is told
}

// byNamespace is an order of rows with those of the public namespace first.
const byNamespace = "tenant_id, id"

// rows yields the rows of a table. No two may be equal in their order, else pages overlap.
func (c *Client) rows(ctx context.Context, table, order string) iter.Seq2[*row, error] {
	return func(yield func(*row, error) bool) {
		size := 200
		for skip := 0; ; {
			list, err := query[[]*row](ctx, c, fmt.Sprintf("SELECT * FROM %s ORDER BY %s OFFSET %d ROWS FETCH NEXT %d ROWS ONLY", table, order, skip, size))
			if errors.Is(err, errTooLarge) && size > 10 {
				size = 10 // of the largest texts so many fit
				continue
			}
			if err != nil {
				yield(nil, fmt.Errorf("read table %s: %w", table, err))
				return
			}
			for _, r := range list {
				if !yield(r, nil) {
					return
				}
			}
			if len(list) < size {
				return
			}
			skip += size
		}
	}
}

// tables yields the configurations of some namespaces, then their releases. Nacos keeps the rows of
// namespaces and the releases of configurations that were removed; they are left out.
func (c *Client) tables(ctx context.Context, tenants []string, known tenantOf, yield func(*backup.Object, error) bool) {
	labels := map[int64][]string{}
	for r, err := range c.rows(ctx, "config_tags_relation", "nid") {
		if err != nil {
			yield(nil, err)
			return
		}
		labels[r.ID] = append(labels[r.ID], r.Label)
	}
	types := map[configs.Key]string{}
	for r, err := range c.rows(ctx, "config_info", byNamespace) {
		if err != nil {
			yield(nil, err)
			return
		}
		if !slices.Contains(tenants, r.Tenant) {
			continue
		}
		if err := known.take(r.name()); err != nil {
			if !yield(nil, err) {
				return
			}
			continue
		}
		config := r.config(configs.Main)
		config.Tags = labels[r.ID]
		types[r.name().key()] = r.Type
		if !yield(&backup.Object{Config: config}, nil) {
			return
		}
	}
	for _, table := range []string{"config_info_beta", "config_info_tag"} {
		for r, err := range c.rows(ctx, table, byNamespace) {
			if err != nil {
				yield(nil, err)
				return
			}
			if tenant, ok := known[r.name().key()]; !ok || tenant != r.Tenant {
				continue
			}
			release := configs.Beta
			if r.Tag != "" {
				release = configs.TagRelease(r.Tag)
			}
			r.Type = types[r.name().key()]
			if !yield(&backup.Object{Config: r.config(release)}, nil) {
				return
			}
		}
	}
}
