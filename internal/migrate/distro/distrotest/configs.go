package distrotest

import (
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// Reread returns which configurations other nodes have had it read again, as the queries of their requests.
func (n *Node) Reread() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.reread)
}

func (n *Node) rereadConfig(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.reread = append(n.reread, r.URL.RawQuery)
	answer(w, true)
}

// Statements returns the SQL that the node has been given.
func (n *Node) Statements() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.statements)
}

// takeStatements loses what it is sent the first time. Real nodes do so now and then.
func (n *Node) takeStatements(w http.ResponseWriter, r *http.Request) {
	file, _, err := r.FormFile("file")
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	text, _ := io.ReadAll(file) // it is in memory
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.lost {
		n.lost = true
		answer(w, map[string]any{"code": 500, "message": "File '/tmp/file1.tmp' does not exist", "data": nil})
		return
	}
	n.statements = append(n.statements, strings.Split(string(text), "\n")...)
	answer(w, wrapped(nil))
}

// Publish has the group hold exactly these configurations.
func (g *Raft) Publish(texts map[string]string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.configs = maps.Clone(texts)
	g.changed++
}

// query answers the SQL of whoever reads all configurations.
func (g *Raft) query(w http.ResponseWriter, r *http.Request) {
	g.mu.Lock()
	defer g.mu.Unlock()
	rows := []any{}
	switch sql := r.FormValue("sql"); {
	case strings.Contains(sql, "MAX(nid)"):
		rows = append(rows, map[string]any{"HISTORY": g.changed})
	case strings.Contains(sql, "FROM config_info ") && strings.Contains(sql, "OFFSET 0 "):
		for _, name := range slices.Sorted(maps.Keys(g.configs)) {
			rows = append(rows, map[string]any{"ID": len(rows) + 1, "DATA_ID": name, "GROUP_ID": "DEFAULT_GROUP", "TENANT_ID": "", "CONTENT": g.configs[name]})
		}
	}
	answer(w, wrapped(rows))
}
