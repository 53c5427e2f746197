package database

import (
	"encoding/json"
	"math"
	"slices"
	"strings"

	"nactor/internal/configs"
)

// generation is how the version of Nacos that a database belongs to keeps configurations in it.
type generation struct {
	// texts are the tables that texts are read from, that of the configurations themselves first.
	texts []*textTable
	// older are tables of versions before, which this one writes too, so that their nodes find releases.
	older []*textTable
	// clock: the times of texts are those of the database's clock; else they are in the zone that the settings name.
	clock bool
	// formal is the condition that an entry of the history is about a configuration itself and not about a release.
	formal string
	// public is what the public namespace is called in the history.
	public string
}

// generationOf finds out by its tables and columns to which versions of Nacos a database belongs.
func (q session) generationOf(all columns) (generation, error) {
	g := generation{texts: []*textTable{mainTable, betaTable, tagTable}, formal: everyPast}
	var err error
	if g.clock, err = q.datedByClock(all); err != nil || !all.has(grayTable.name) { // before 2.5
		return g, err
	}
	g.texts = []*textTable{mainTable, grayTable}
	for _, t := range []*textTable{betaTable, tagTable} {
		if all.has(t.name) {
			g.older = append(g.older, t)
		}
	}
	if _, told := all[column{historyTable, "publish_type"}]; told {
		g.formal = "(publish_type IS NULL OR publish_type <> 'gray')"
	}
	twice, err := q.number("SELECT COUNT(*) FROM (SELECT id FROM config_info WHERE src_user = ? LIMIT 1) AS copies", copiedBy)
	if twice > 0 { // 3.x
		g.public = "public"
	}
	return g, err
}

const everyPast = "1 = 1"

// copiedBy is the user in one of the two rows that Nacos 3.x has of everything in the public namespace: in
// namespace "public" and in "", whoever of its clients says which.
const copiedBy = "nacos_namespace_migrate"

const (
	historyTable  = "his_config_info"
	dataKeyColumn = "encrypted_data_key" // since 2.1; for releases of a tag since 2.5
)

// textTable is a table with texts that clients are given.
type textTable struct {
	name string
	has  func(configs.Variant) bool
	// Columns, or '' where there is none: what tells the releases of a configuration apart, who is given them, and the
	// rest of what is known of a configuration itself.
	release, rule, more string
}

var (
	mainTable = &textTable{"config_info", func(v configs.Variant) bool { return v == configs.Main }, "''", "''", "type, c_desc, c_use, effect, c_schema"}
	betaTable = &textTable{"config_info_beta", func(v configs.Variant) bool { return v == configs.Beta }, "''", "beta_ips", nothingMore}
	tagTable  = &textTable{"config_info_tag", func(v configs.Variant) bool { return v.Tag() != "" }, "tag_id", "''", nothingMore}
	grayTable = &textTable{"config_info_gray", func(v configs.Variant) bool { return v != configs.Main }, "gray_name", "gray_rule", nothingMore}
)

const nothingMore = "'', '', '', '', ''"

// tables returns all tables that have a variant, that which it is read from first.
func (g *generation) tables(v configs.Variant) (all []*textTable) {
	for _, t := range slices.Concat(g.texts, g.older) {
		if t.has(v) {
			all = append(all, t)
		}
	}
	return all
}

const grayTag = "tag_" // begins the names of releases for a tag

// releaseOf returns what tells a variant from others in a table, and variantOf the reverse. known: there may be kinds of
// releases of which we have not heard.
func (t *textTable) releaseOf(v configs.Variant) string {
	switch {
	case t != grayTable:
		return v.Tag()
	case v == configs.Beta:
		return string(configs.Beta)
	}
	return grayTag + v.Tag()
}

func (t *textTable) variantOf(release string) (v configs.Variant, known bool) {
	tag, isTag := strings.CutPrefix(release, grayTag)
	switch {
	case t == mainTable:
		return configs.Main, true
	case t == betaTable, t == grayTable && release == string(configs.Beta):
		return configs.Beta, true
	case t == tagTable:
		return configs.TagRelease(release), true
	}
	return configs.TagRelease(tag), isTag && tag != ""
}

// grayRule is who is given a release, in the words of Nacos 2.5.
type grayRule struct {
	Type     string `json:"type"`
	Version  string `json:"version"`
	Expr     string `json:"expr"` // addresses with commas between them, or a tag
	Priority int    `json:"priority"`
}

// ruleOf returns who is given a text as a table has it.
func (t *textTable) ruleOf(c *configs.Config) string {
	ips := strings.Join(c.IPs, ",")
	if t != grayTable {
		return ips
	}
	r := grayRule{"beta", "1.0.0", ips, math.MaxInt32}
	if tag := c.Variant.Tag(); tag != "" {
		r = grayRule{"tag", "1.0.0", tag, math.MaxInt32 - 1}
	}
	text, err := json.Marshal(r)
	if err != nil {
		panic(err) // texts and a number
	}
	return string(text)
}

// ips reads the addresses of a beta release.
func (t *textTable) ips(v configs.Variant, rule string) []string {
	if v != configs.Beta {
		return nil
	}
	if t == grayTable {
		var r grayRule
		if json.Unmarshal([]byte(rule), &r) != nil {
			return nil // it is for nobody, as in Nacos
		}
		rule = r.Expr
	}
	return configs.SplitList(rule)
}
