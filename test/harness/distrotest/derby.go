package distrotest

import (
	"cmp"
	"io"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"nactor/internal/auth"
)

// derby is the embedded storage of a group. No pause of a node covers it.
type derby struct {
	mu       sync.Mutex
	tables   map[string][]row
	writes   int // also the last row ID
	accounts auth.Tables
	secured  int64 // the time of the history entry that an upload has inserted

	aggregated []string // patterns of the data IDs that cannot be published
}

// The tables.
const (
	configTable    = "config_info"
	betaTable      = "config_info_beta"
	tagTable       = "config_info_tag"
	historyTable   = "his_config_info"
	namespaceTable = "tenant_info"
)

type rowKey struct {
	Tenant string `json:"TENANT_ID"`
	Group  string `json:"GROUP_ID"`
	DataID string `json:"DATA_ID"`
	Tag    string `json:"TAG_ID,omitempty"`
}

// row has the columns of all tables.
type row struct {
	rowKey
	ID, NID       int
	Content, Type string
	BetaIPs       string `json:"BETA_IPS,omitempty"`
	Name          string `json:"TENANT_NAME,omitempty"`
	Description   string `json:"TENANT_DESC,omitempty"`
	Op            string `json:"OP_TYPE,omitempty"`
	Source        string `json:"SRC_IP"`
	Modified      int64  `json:"GMT_MODIFIED"`
}

func (d *derby) routes(handle func(pattern string, h http.HandlerFunc)) {
	for pattern, respond := range map[string]func(*http.Request) any{
		"GET /cs/configs":            d.getConfig,
		"POST /cs/configs":           d.writeConfig,
		"DELETE /cs/configs":         d.writeConfig,
		"GET /cs/ops/derby":          d.query,
		"GET /console/namespaces":    d.getNamespaces,
		"POST /console/namespaces":   d.writeNamespace,
		"PUT /console/namespaces":    d.writeNamespace,
		"DELETE /console/namespaces": d.writeNamespace,
		"POST /auth/users":           d.writeUser,
		"PUT /auth/users":            d.writeUser,
		"DELETE /auth/users":         d.writeUser,
	} {
		handle(pattern, func(w http.ResponseWriter, r *http.Request) {
			if r.ParseForm() != nil {
				w.WriteHeader(http.StatusBadRequest)
				return
			}
			d.mu.Lock()
			response := respond(r)
			d.mu.Unlock()
			switch response := response.(type) {
			case nil:
				http.Error(w, "config data not exist", http.StatusNotFound)
			case int:
				w.WriteHeader(response)
			case string:
				io.WriteString(w, response)
			default:
				writeJSON(w, response)
			}
		})
	}
}

func (d *derby) find(table string, key rowKey) int {
	return slices.IndexFunc(d.tables[table], func(r row) bool { return r.rowKey == key })
}

// write stores or deletes a row. Deleting one that does not exist leaves no trace.
func (d *derby) write(table string, r row, deletes bool) {
	if d.tables == nil {
		d.tables = map[string][]row{}
	}
	rows, i := d.tables[table], d.find(table, r.rowKey)
	if deletes && i < 0 {
		return
	}
	d.writes++
	r.ID, r.NID = d.writes, d.writes
	entry := r
	switch {
	case deletes:
		entry.Op, entry.Content = "D         ", rows[i].Content
		d.tables[table] = slices.Delete(rows, i, i+1)
	case i >= 0:
		entry.Op, entry.Content = "U         ", rows[i].Content
		r.ID = rows[i].ID
		rows[i] = r
	default:
		entry.Op = "I         "
		d.tables[table] = append(rows, r)
	}
	if table == configTable {
		d.tables[historyTable] = append(d.tables[historyTable], entry)
	}
}

func configOf(r *http.Request) (table string, key rowKey) {
	key = rowKey{r.FormValue("tenant"), r.FormValue("group"), r.FormValue("dataId"), r.FormValue("tag")}
	switch {
	case r.Header.Get("betaIps") != "", r.FormValue("beta") == "true":
		return betaTable, key
	case key.Tag != "":
		return tagTable, key
	}
	return configTable, key
}

func (d *derby) writeConfig(r *http.Request) any {
	table, key := configOf(r)
	if r.Method == http.MethodPost {
		if slices.ContainsFunc(d.aggregated, func(p string) bool { matches, _ := path.Match(p, key.DataID); return matches }) {
			return http.StatusInternalServerError
		}
		if key.DataID == "com.alibaba.nacos.metadata.aggrIDs" {
			d.aggregated = strings.Fields(r.FormValue("content"))
		}
	}
	d.write(table, row{
		rowKey: key, Content: r.FormValue("content"), Type: cmp.Or(r.FormValue("type"), "text"), BetaIPs: r.Header.Get("betaIps"),
		Source: cmp.Or(r.Header.Get("X-Forwarded-For"), r.RemoteAddr), Modified: time.Now().UnixMilli(),
	}, r.Method == http.MethodDelete)
	return true
}

func (d *derby) getConfig(r *http.Request) any {
	table, key := configOf(r)
	switch i, details := d.find(table, key), r.FormValue("show") == "all"; {
	case details && i < 0:
		return ""
	case details:
		return d.tables[table][i]
	case i >= 0:
		return d.tables[table][i].Content
	}
	return nil
}

func (d *derby) writeNamespace(r *http.Request) any {
	key := rowKey{Tenant: cmp.Or(r.FormValue("customNamespaceId"), r.FormValue("namespace"), r.FormValue("namespaceId"))}
	switch exists := d.find(namespaceTable, key) >= 0; {
	case exists && r.Method == http.MethodPost:
		return false
	case exists, r.Method == http.MethodPost:
		name := cmp.Or(r.FormValue("namespaceName"), r.FormValue("namespaceShowName"))
		d.write(namespaceTable, row{rowKey: key, Name: name, Description: r.FormValue("namespaceDesc"), Modified: time.Now().UnixMilli()},
			r.Method == http.MethodDelete)
	}
	return true
}

func (d *derby) getNamespaces(r *http.Request) any {
	list := []any{map[string]any{"namespace": "", "type": 0}}
	for _, ns := range d.tables[namespaceTable] {
		shown := map[string]any{"namespace": ns.Tenant, "namespaceShowName": ns.Name, "namespaceDesc": ns.Description, "type": 2}
		if r.FormValue("show") == "all" && r.FormValue("namespaceId") == ns.Tenant {
			return shown
		}
		list = append(list, shown)
	}
	return envelope(list)
}

func (d *derby) writeUser(r *http.Request) any {
	user := auth.User{Name: r.FormValue("username"), Hash: "hash of " + r.FormValue("password") + r.FormValue("newPassword")}
	d.accounts.Users = slices.DeleteFunc(slices.Clone(d.accounts.Users), func(u auth.User) bool { return u.Name == user.Name })
	if r.Method != http.MethodDelete {
		d.accounts.Users = append(d.accounts.Users, user)
	}
	return envelope(nil)
}

func (d *derby) accountTables() auth.Tables {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.accounts
}

// execute applies the statements that replace the accounts.
func (d *derby) execute(statements []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	a := &d.accounts
	for _, s := range statements {
		switch v := strings.Split(s, "'"); strings.Join(strings.Fields(s)[:3], " ") {
		case "delete from users":
			*a = auth.Tables{}
		case "insert into users":
			a.Users = append(a.Users, auth.User{Name: v[1], Hash: v[3]})
		case "insert into roles":
			a.Roles = append(a.Roles, auth.Role{User: v[1], Name: v[3]})
		case "insert into permissions":
			a.Permissions = append(a.Permissions, auth.Permission{Role: v[1], Resource: v[3], Action: v[5]})
		case "insert into " + historyTable:
			lag, _ := time.ParseDuration(addedSeconds.FindStringSubmatch(s)[1] + "s")
			d.secured = cmp.Or(d.secured, time.Now().Add(lag).UnixMilli())
		}
	}
}

var (
	addedSeconds = regexp.MustCompile(`SQL_TSI_SECOND, (\d+)`)
	fromClause   = regexp.MustCompile(`FROM (\w+)`)
	afterTenant  = regexp.MustCompile(`tenant_id > '(.*?)'`)
	afterID      = regexp.MustCompile(` n?id > (\d+)`)
	equalID      = regexp.MustCompile(` nid = (\d+)`)
	offsetClause = regexp.MustCompile(`OFFSET (\d+)`)
	limitClause  = regexp.MustCompile(`NEXT (\d+)`)
)

// query responds to the SQL queries that Nactor sends.
func (d *derby) query(r *http.Request) any {
	sql := r.FormValue("sql")
	switch {
	case strings.Contains(sql, "MAX(nid)"):
		return envelope([]any{map[string]any{"HISTORY": d.writes}})
	case strings.Contains(sql, "CURRENT_TIMESTAMP"):
		return envelope([]any{map[string]any{"CLOCK": time.Now().Format("2006-01-02T15:04:05.000-0700"), "SECURED": d.secured}})
	}
	text := func(clause *regexp.Regexp) string { return append(clause.FindStringSubmatch(sql), "", "")[1] }
	number := func(clause *regexp.Regexp) int { n, _ := strconv.Atoi(text(clause)); return n }
	table, only := text(fromClause), number(equalID)
	compare := func(a, b row) int {
		if table != historyTable && a.Tenant != b.Tenant {
			return strings.Compare(a.Tenant, b.Tenant)
		}
		return a.ID - b.ID
	}
	last := row{rowKey: rowKey{Tenant: text(afterTenant)}, ID: number(afterID)}
	rows := []row{}
	for _, r := range d.tables[table] {
		if compare(r, last) > 0 && (only == 0 || r.NID == only) {
			rows = append(rows, r)
		}
	}
	slices.SortFunc(rows, compare)
	rows = rows[min(len(rows), number(offsetClause)):]
	return envelope(rows[:min(len(rows), cmp.Or(number(limitClause), 1000))])
}
