package nacosclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/url"
	"strings"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// derbyPath lets administrators query the tables of a Nacos that uses embedded storage (Derby).

const derbyPath = "/v1/cs/ops/derby"

// row is a row of any of the config tables, which share most columns.
type row struct {
	ID      int64
	DataID  string `json:"DATA_ID"`
	Group   string `json:"GROUP_ID"`
	Tenant  string `json:"TENANT_ID"`
	AppName string `json:"APP_NAME"`
	Content string
	DataKey string `json:"ENCRYPTED_DATA_KEY"`

	Type, Effect string
	Desc         string `json:"C_DESC"`
	Use          string `json:"C_USE"`
	Schema       string `json:"C_SCHEMA"`

	BetaIPs string `json:"BETA_IPS"`
	Tag     string `json:"TAG_ID"`
	TagName string `json:"TAG_NAME"`

	GrayName string `json:"GRAY_NAME"`
	GrayRule string `json:"GRAY_RULE"`

	NID      int64
	Op       string    `json:"OP_TYPE"`
	SourceIP string    `json:"SRC_IP"`
	Modified derbyTime `json:"GMT_MODIFIED"`

	TenantName string `json:"TENANT_NAME"`
	TenantDesc string `json:"TENANT_DESC"`
}

func (r *row) name() configName { return configName{r.Tenant, r.Group, r.DataID} }

func (r *row) config(variant configs.Variant) *backup.Config {
	key := r.name().key()
	return &backup.Config{
		Namespace:        key.Namespace,
		Group:            key.Group,
		DataID:           key.DataID,
		GrayRelease:      string(variant),
		BetaIPs:          configs.SplitList(r.BetaIPs),
		Type:             r.Type,
		AppName:          r.AppName,
		Desc:             r.Desc,
		Use:              r.Use,
		Effect:           r.Effect,
		Schema:           r.Schema,
		Content:          r.Content,
		EncryptedDataKey: r.DataKey,
	}
}

// grayRelease converts a row of one of the [Client.grayTables].
func (r *row) grayRelease() (*backup.Object, error) {
	variant := configs.Beta
	if r.Tag != "" {
		variant = configs.TagVariant(r.Tag)
	}
	if r.GrayName != "" {
		var rule struct{ Expr string }
		var ok bool
		if variant, ok = variantOf(r.GrayName); !ok || json.Unmarshal([]byte(r.GrayRule), &rule) != nil {
			return nil, &backup.OmittedError{
				What: fmt.Sprintf("the gray release %s of config %s: %v", r.GrayName, r.name().key(), errGrayRule),
			}
		}
		if variant == configs.Beta {
			r.BetaIPs = rule.Expr
		}
	}
	return &backup.Object{Config: r.config(variant)}, nil
}

// grayTables returns the tables that hold the gray releases.
func (c *Client) grayTables(ctx context.Context) []string {
	if state, err := c.State(ctx); err == nil && hasGrayHistory(naming.ParseNacosVersion(state.Version)) {
		return []string{"config_info_gray"}
	}
	return []string{"config_info_beta", "config_info_tag"}
}

// query runs a SQL query and returns its rows.
func query[Rows any](ctx context.Context, c *Client, sql string) (rows Rows, err error) {
	var resp struct {
		Code    int
		Message string
		Data    Rows
	}
	if err := c.getJSON(ctx, derbyPath, url.Values{"sql": {sql}}, &resp); err != nil {
		return rows, err
	}
	if resp.Code != 200 {
		return rows, &StatusError{Server: c.name, Path: derbyPath, Status: resp.Code, Reason: resp.Message}
	}
	return resp.Data, nil
}

// revisionSQL selects values that change with every write to a namespace or config. The history has
// a row for each change of a config, but not of its gray releases.
const revisionSQL = "SELECT (SELECT MAX(nid) FROM his_config_info) AS history," +
	" (SELECT COUNT(*) FROM config_info) AS configs," +
	" (SELECT COUNT(*) FROM config_info_beta) AS betas, (SELECT MAX(gmt_modified) FROM config_info_beta) AS beta," +
	" (SELECT COUNT(*) FROM config_info_tag) AS tags, (SELECT MAX(gmt_modified) FROM config_info_tag) AS tag," +
	" (SELECT COUNT(*) FROM tenant_info) AS tenants, (SELECT MAX(gmt_modified) FROM tenant_info) AS tenant" +
	" FROM sysibm.sysdummy1"

// Revision returns an opaque value that changes whenever a namespace or config changes. It requires
// a Nacos that uses embedded storage.
func (c *Client) Revision(ctx context.Context) (string, error) {
	rows, err := query[json.RawMessage](ctx, c, revisionSQL)
	return string(rows), err
}

// tablesUnavailable reports whether the server rejects SQL queries, and why.
func (c *Client) tablesUnavailable(ctx context.Context) (reason string, unavailable bool) {
	_, err := query[[]*row](ctx, c, "SELECT id FROM config_info ORDER BY id OFFSET 0 ROWS FETCH NEXT 1 ROWS ONLY")
	if statusErr, ok := errors.AsType[*StatusError](err); ok {
		return strings.TrimSpace(statusErr.Reason), true
	}
	return "", false // any other error recurs in the next query and is reported there
}

// rowOrder is a total order of the rows of a table.
type rowOrder struct {
	columns string
	after   func(*row) string // the condition for the rows that follow one
}

var (
	// byNamespace has the public namespace first.
	byNamespace = rowOrder{"tenant_id, id", func(r *row) string {
		return fmt.Sprintf("tenant_id > %s OR (tenant_id = %[1]s AND id > %d)", quote(r.Tenant), r.ID)
	}}
	byNID = rowOrder{"nid", func(r *row) string { return fmt.Sprintf("nid > %d", r.NID) }}
)

// rows yields the rows of a table. A page begins after the last row, and not at an offset, so that
// concurrent writes make it skip no other row.
func (c *Client) rows(ctx context.Context, table string, order rowOrder) iter.Seq2[*row, error] {
	return func(yield func(*row, error) bool) {
		size := 200
		for where := ""; ; {
			list, err := query[[]*row](ctx, c, fmt.Sprintf("SELECT * FROM %s%s ORDER BY %s OFFSET 0 ROWS FETCH NEXT %d ROWS ONLY",
				table, where, order.columns, size))
			if errors.Is(err, errTooLarge) && size > 10 {
				size = 10 // 10 configs of the maximum size fit in a response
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
			where = " WHERE " + order.after(list[len(list)-1])
		}
	}
}

// yieldFromTables yields all configs, then their gray releases. It skips the gray releases of
// deleted configs, which Nacos leaves behind.
func (c *Client) yieldFromTables(ctx context.Context, yield func(*backup.Object, error) bool) {
	known := tenantIndex{}
	tags := map[int64][]string{}
	for r, err := range c.rows(ctx, "config_tags_relation", byNID) {
		if err != nil {
			yield(nil, err)
			return
		}
		tags[r.ID] = append(tags[r.ID], r.TagName)
	}
	types, encrypted := map[configs.Key]string{}, map[configs.Key]bool{}
	for r, err := range c.rows(ctx, "config_info", byNamespace) {
		if err != nil {
			yield(nil, err)
			return
		}
		if r.name().key() == aggregatedIDs { // a copy would make the next Nacos reject configs
			continue
		}
		if err := known.add(r.name()); err != nil {
			if !yield(nil, err) {
				return
			}
			continue
		}
		config := r.config(configs.Main)
		config.Tags = tags[r.ID]
		types[r.name().key()], encrypted[r.name().key()] = r.Type, r.DataKey != ""
		if !yield(&backup.Object{Config: config}, nil) {
			return
		}
	}
	for _, table := range c.grayTables(ctx) {
		for r, err := range c.rows(ctx, table, byNamespace) {
			if err != nil {
				yield(nil, err)
				return
			}
			if tenant, ok := known[r.name().key()]; !ok || tenant != r.Tenant {
				continue
			}
			r.Type = types[r.name().key()]
			o, err := r.grayRelease()
			if !yield(o, err) {
				return
			}
			if err == nil && encrypted[r.name().key()] && r.DataKey == "" &&
				!yield(nil, &backup.OmittedError{
					What: "the data key of config " + o.ID() + ": Nacos has not stored it, so clients cannot decrypt it; publish it again",
				}) {
				return
			}
		}
	}
}
