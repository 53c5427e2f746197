package database

import (
	"context"
	"reflect"
	"slices"
	"strings"

	"nactor/internal/configs"
)

// Note names rows that are not served as Nacos would serve them, with what to do about it.
type Note struct {
	Found, Advice string
	Names         []string
	AsInNacos     bool // Nacos does the same, so applications notice nothing
}

const modeSetting = "nacos.config.namespace.compatible.mode"

var doubtNotes = [...]Note{
	undecided: {
		Found: "configs differ between their rows under tenant_id '' and 'public', and nothing says which is current",
		Advice: "if Nacos 3 used this database, set " + modeSetting + "=false on all nodes to serve 'public'; " +
			"otherwise check them and publish them again, which overwrites both rows",
	},
	shadowed: {
		Found:  "configs have other content under tenant_id 'public', which is not served",
		Advice: "Nacos gave it to clients whose namespace is set to public: move it to another namespace, or publish the content that all should get",
	},
	unpaired: {
		Found:  "configs are served from rows under tenant_id '', where Nacos 3.3 does not find them",
		Advice: "publish those that you need again, and delete those that Nacos 3 had deleted",
	},
	hidden: {
		Found:  "configs are hidden, because only their old rows under tenant_id '' are left after Nacos 3 deleted them",
		Advice: "Nacos 3 does not serve them either; their rows are kept, so publish the content of any that you need",
	},
}

var managedMCP = Note{
	Found:  "Nacos 3.3 manages MCP servers in the table " + aiTable + ", so they are served, but releasing, changing and deleting any gets error 501",
	Advice: "keep a Nacos 3.3 for such changes, or see docs/mcp.md",
}

// ManagesMCP reports whether the latest full comparison found MCP servers in Nacos 3.3's table.
func (s *Store) ManagesMCP() bool {
	return slices.ContainsFunc(s.Notes(), func(n Note) bool { return n.Found == managedMCP.Found })
}

// notes returns the notes about the given rows, and about the AI registry unless that is unread.
func (m *primary) notes(ctx context.Context, doubts map[configs.Name]rowSummary) (_ []Note, unread error) {
	all := append(slices.Clone(doubtNotes[:]), managedMCP, Note{
		Found:  "the prompts, skills and other entries of the AI registry in the table " + aiTable + " are kept, but their API is not served",
		Advice: "keep a Nacos for the applications that use them",
	})
	all[hidden].AsInNacos = m.publicOnly // otherwise a Nacos 2 may be serving them after a rollback
	if m.migrated && !m.publicOnly {
		all[unpaired].Advice += ", or hide them with " + modeSetting + "=false on all nodes"
	}
	for n, r := range doubts {
		name := n.Key.String()
		if n.Variant != configs.Main {
			name += " " + n.Variant.GrayName()
		}
		all[r.doubt].Names = append(all[r.doubt].Names, name)
	}
	if name := "id"; m.since32() {
		if m.columns.has(aiTable, "type", "name") {
			name = "CONCAT(type, ' ', name)"
		}
		unread = m.run(ctx, longTimeout, func(q session) error { // a user who may not read this table can still run a server
			return q.each(func(rows cursor) error {
				entry, note := "", &all[len(all)-1]
				err := rows.Scan(&entry)
				if server, ok := strings.CutPrefix(entry, "mcp "); ok {
					entry, note = server, &all[len(all)-2]
				}
				note.Names = append(note.Names, entry)
				return err
			}, "SELECT "+name+" FROM "+aiTable)
		})
	}
	for _, n := range all {
		slices.Sort(n.Names)
	}
	return slices.DeleteFunc(all, func(n Note) bool { return len(n.Names) == 0 }), unread
}

// Notes returns the notes of the latest full comparison.
func (s *Store) Notes() []Note { return *s.notes.Load() }

const maxLoggedNames = 1000

// updateNotes logs the notes that have changed.
func (s *Store) updateNotes(notes []Note) {
	previous := *s.notes.Swap(&notes)
	for _, n := range notes {
		if !slices.ContainsFunc(previous, func(old Note) bool { return reflect.DeepEqual(old, n) }) {
			s.opt.Logger.Warn(n.Found+": "+n.Advice, "count", len(n.Names), "names", strings.Join(n.Names[:min(len(n.Names), maxLoggedNames)], ", "))
		}
	}
}

// Inspect returns the notes that a store would have about a database. It changes nothing.
func Inspect(ctx context.Context, o Options) ([]Note, error) {
	o.setDefaults()
	s := &Store{opt: o}
	s.watch.feed.created = map[configs.Key]int64{}
	if err := s.openServers(); err != nil {
		return nil, err
	}
	defer s.closeServers()
	server, err := s.chooseServer(ctx)
	if err != nil {
		return nil, err
	}
	m := &primary{server: server}
	if err := m.run(ctx, longTimeout, func(q session) (err error) {
		if m.columns, err = q.readColumns(); err != nil || !m.columns.has(mainTable.name) {
			return err
		}
		if err := m.detectFeatures(q); err != nil {
			return err
		}
		return s.inspectRows(q)
	}); err != nil {
		return nil, err
	}
	doubts := map[configs.Name]rowSummary{}
	for _, t := range m.configTables {
		for page, err := range m.servedRows(ctx, t) {
			if err != nil {
				return nil, err
			}
			for _, r := range page {
				if r.doubt != certain {
					doubts[r.name] = r
				}
			}
		}
	}
	notes, _ := m.notes(ctx, doubts)
	return notes, nil
}
