package distrotest

import (
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
)

// DataChanges returns the query strings of the config change notifications that the node has
// received.
func (n *Node) DataChanges() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.dataChanges)
}

func (n *Node) handleDataChange(w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.dataChanges = append(n.dataChanges, r.URL.RawQuery)
	writeJSON(w, true)
}

// Statements returns the SQL statements that the node has received.
func (n *Node) Statements() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.statements)
}

// handleStatements drops the first upload, as real nodes occasionally do.
func (n *Node) handleStatements(w http.ResponseWriter, r *http.Request) {
	file, _, err := r.FormFile("file")
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	script, _ := io.ReadAll(file) // cannot fail: the file is in memory
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.droppedUpload {
		n.droppedUpload = true
		writeJSON(w, map[string]any{"code": 500, "message": "File '/tmp/file1.tmp' does not exist", "data": nil})
		return
	}
	statements := strings.Split(string(script), "\n")
	n.statements = append(n.statements, statements...)
	n.Raft.derby.execute(statements)
	writeJSON(w, envelope(nil))
}

// Publish replaces all configs of the group, as if long ago. contents is keyed by data ID.
func (g *Raft) Publish(contents map[string]string) {
	d := &g.derby
	d.mu.Lock()
	defer d.mu.Unlock()
	d.writes++
	delete(d.tables, configTable)
	for _, name := range slices.Sorted(maps.Keys(contents)) {
		d.write(configTable, row{rowKey: rowKey{Group: "DEFAULT_GROUP", DataID: name}, Content: contents[name], Modified: 1}, false)
	}
}

// Configs returns the contents of all configs by data ID.
func (g *Raft) Configs() map[string]string {
	g.derby.mu.Lock()
	defer g.derby.mu.Unlock()
	contents := map[string]string{}
	for _, r := range g.derby.tables[configTable] {
		contents[r.DataID] = r.Content
	}
	return contents
}
