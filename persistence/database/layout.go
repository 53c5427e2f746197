package database

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"nactor/internal/configs"
)

// layout describes how a database stores configs, which depends on the Nacos version that uses it.
type layout struct {
	// configTables are the tables that configs are read from, config_info first.
	configTables []*configTable
	// legacyTables are the gray release tables of earlier versions. They are written too, so that
	// nodes of those versions see gray releases.
	legacyTables []*configTable
	// tableZone is the time zone of the timestamps in the tables.
	tableZone *time.Location
	// dbClock is set if config timestamps are in the database's time zone instead of the configured
	// one.
	dbClock bool
	// formalFilter is the SQL condition that selects the history entries of configs, not of gray
	// releases.
	formalFilter string
	tenancy
}

// detectLayout infers a database's Nacos version from its tables and columns.
func (q session) detectLayout(all columns) (layout, error) {
	l := layout{configTables: []*configTable{mainTable, betaTable, tagTable}, formalFilter: noFilter, tableZone: q.zone}
	if all[column{mainTable.name, "gmt_modified"}].name == "timestamp with time zone" {
		l.tableZone = time.UTC // the session's zone
	}
	var err error
	l.dbClock, err = q.usesDBClock(all)
	if err != nil || !all.has(grayTable.name) { // before 2.5
		return l, err
	}
	l.configTables = []*configTable{mainTable, grayTable}
	for _, t := range []*configTable{betaTable, tagTable} {
		if all.has(t.name) {
			l.legacyTables = append(l.legacyTables, t)
		}
	}
	if all.has(historyTable, "publish_type") {
		l.formalFilter = "(publish_type IS NULL OR publish_type <> 'gray')"
	}
	return l, nil
}

const noFilter = "1 = 1"

const (
	historyTable  = "his_config_info"
	aiTable       = "ai_resource"        // since 3.2
	dataKeyColumn = "encrypted_data_key" // since 2.1; for tag releases since 2.5
)

// configTable is a table that holds config content.
type configTable struct {
	name   string
	stores func(configs.Variant) bool
	// The columns for the name of a gray release, for its rule, and for the metadata that only
	// config_info has. Each is an empty SQL string literal if the table has no such column.
	grayColumn, ruleColumn, extraColumns string
}

var (
	mainTable = &configTable{
		name: "config_info", stores: func(v configs.Variant) bool { return v == configs.Main },
		grayColumn: "''", ruleColumn: "''", extraColumns: "type, c_desc, c_use, effect, c_schema",
	}
	betaTable = &configTable{
		name: "config_info_beta", stores: func(v configs.Variant) bool { return v == configs.Beta },
		grayColumn: "''", ruleColumn: "beta_ips", extraColumns: noExtraColumns,
	}
	tagTable = &configTable{
		name: "config_info_tag", stores: func(v configs.Variant) bool { return v.Tag() != "" },
		grayColumn: "tag_id", ruleColumn: "''", extraColumns: noExtraColumns,
	}
	grayTable = &configTable{
		name: "config_info_gray", stores: func(v configs.Variant) bool { return v != configs.Main },
		grayColumn: "gray_name", ruleColumn: "gray_rule", extraColumns: noExtraColumns,
	}
)

const noExtraColumns = "'', '', '', '', ''"

// tables returns all tables that store a variant, starting with the one that it is read from.
func (l *layout) tables(v configs.Variant) (all []*configTable) {
	for _, t := range slices.Concat(l.configTables, l.legacyTables) {
		if t.stores(v) {
			all = append(all, t)
		}
	}
	return all
}

// grayNameOf returns the value that identifies a variant in this table. variantOf is its inverse,
// and returns false for an unknown kind of gray release.
func (t *configTable) grayNameOf(v configs.Variant) string {
	if t == grayTable {
		return v.GrayName()
	}
	return v.Tag()
}

func (t *configTable) variantOf(grayName string) (v configs.Variant, known bool) {
	switch t {
	case mainTable:
		return configs.Main, true
	case betaTable:
		return configs.Beta, true
	case tagTable:
		return configs.TagVariant(grayName), grayName != "" && !strings.ContainsRune(grayName, 0)
	}
	return configs.ParseGrayName(grayName)
}

// ruleOf returns a gray release's rule in this table's format.
func (t *configTable) ruleOf(c *configs.Config) string {
	if t == grayTable {
		return c.GrayRule().String()
	}
	return strings.Join(c.IPs, ",")
}

// betaIPs parses the addresses of a beta release.
func (t *configTable) betaIPs(v configs.Variant, rule string) []string {
	if v != configs.Beta {
		return nil
	}
	if t == grayTable {
		var r configs.GrayRule
		if json.Unmarshal([]byte(rule), &r) != nil {
			return nil // an invalid rule matches no client, as in Nacos
		}
		rule = r.Expr
	}
	return configs.SplitList(rule)
}
