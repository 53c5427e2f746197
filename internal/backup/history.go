package backup

import (
	"fmt"

	"nactor/internal/configs"
)

// History is a run of entries in the history of one config, the oldest first. The config itself may
// have been deleted.
type History struct {
	Namespace string          `json:"namespace,omitempty"` // "" is the public one
	Group     string          `json:"group"`
	DataID    string          `json:"dataId"`
	Entries   []*HistoryEntry `json:"entries"`
}

// HistoryEntry is a [configs.Past].
type HistoryEntry struct {
	ID       int64  `json:"id"`
	Op       string `json:"op"`
	Modified int64  `json:"modified"` // Unix ms
	User     string `json:"user,omitempty"`
	IP       string `json:"ip,omitempty"`
	Type     string `json:"type,omitempty"`
	AppName  string `json:"appName,omitempty"`
	// Current: it is about the config that exists now, not a deleted one of the same name.
	Current          bool   `json:"current,omitempty"`
	Content          string `json:"content"`
	EncryptedDataKey string `json:"encryptedDataKey,omitempty"`
}

// Key names the config.
func (h *History) Key() configs.Key { return configs.NewKey(h.Namespace, h.Group, h.DataID) }

// HistoryID is [Object.ID] of a history that ends with an entry. Ids sort as the entries do.
func HistoryID(k configs.Key, entry int64) string { return fmt.Sprintf("%s/%019d", k, entry) }

func (h *History) id() string {
	if n := len(h.Entries); n > 0 && h.Entries[n-1] != nil {
		return HistoryID(h.Key(), h.Entries[n-1].ID)
	}
	return HistoryID(h.Key(), 0)
}
