package bridge

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"nactor/internal/migrate/bridge/merge"
)

const (
	conflictsDocument = Document + "/conflicts"
	maxConflicts      = 100
)

// conflictList is the stored list of a bridge's recent conflicts, newest last.
type conflictList struct {
	Bridge    string   `json:"bridge"` // Settings.ID
	Conflicts []string `json:"conflicts"`
}

func readConflicts(documents Documents, settings Settings) ([]string, error) {
	var list conflictList
	data, _, err := documents.Document(conflictsDocument)
	if err == nil && len(data) > 0 {
		err = json.Unmarshal(data, &list)
	}
	if list.Bridge != settings.ID {
		return nil, err
	}
	return list.Conflicts, err
}

// reportConflict logs and stores a conflict, before the local change is overwritten. The history
// keeps only content, so the report has the other values that lose.
func (y *syncer) reportConflict(ctx context.Context, o *object, p merge.Plan) error {
	var details []string
	switch p.Action {
	case merge.DeleteLocal:
		details = append(details, "it was deleted there")
	case merge.CreateLocal:
		details = append(details, "it was deleted here")
	}
	for _, name := range p.Lost {
		if name == fieldContent {
			details = append(details, fmt.Sprintf("the local content, MD5 %s, is in the history", contentMD5(o.Local)))
		} else {
			details = append(details, fmt.Sprintf("%s was %q here", name, o.Local[name]))
		}
	}
	text := fmt.Sprintf("%s: the remote change wins (%s)", o.name, strings.Join(details, "; "))
	y.conflictMu.Lock()
	defer y.conflictMu.Unlock()
	list, err := readConflicts(y.cfg.Documents, y.settings)
	if err != nil || len(list) > 0 && list[len(list)-1] == text { // a retry
		return err
	}
	y.cfg.Logger.Warn("conflict: changed on both sides, the local change is overwritten", "kind", o.kind, "conflict", text)
	list = append(slices.DeleteFunc(list, func(c string) bool { return c == text }), text)
	data, err := json.Marshal(conflictList{y.settings.ID, list[max(0, len(list)-maxConflicts):]})
	if err != nil {
		return err
	}
	return putDocument(ctx, y.cfg.Documents, conflictsDocument, data)
}
