package backup

import (
	"fmt"

	"nactor/internal/configs"
)

// History is a sequence of consecutive entries from one config's history, oldest first. The config
// itself may have been deleted.
type History struct {
	Namespace string          `json:"namespace,omitempty"` // empty for the public namespace
	Group     string          `json:"group"`
	DataID    string          `json:"dataId"`
	Entries   []*HistoryEntry `json:"entries"`
	// GrayEntries are the changes to gray releases. An object has only one of the two lists.
	GrayEntries []*HistoryEntry `json:"grayEntries,omitempty"`
}

// HistoryEntry is one change in a config's history.
type HistoryEntry struct {
	ID       int64  `json:"id"`
	Op       string `json:"op"`
	Modified int64  `json:"modified"` // Unix ms
	User     string `json:"user,omitempty"`
	IP       string `json:"ip,omitempty"`
	Type     string `json:"type,omitempty"`
	AppName  string `json:"appName,omitempty"`
	// GrayRelease is "beta" or "tag/<tag>" in [History].GrayEntries.
	GrayRelease string `json:"release,omitempty"`
	// ExtInfo is the JSON of a [configs.ExtInfo], if the server has recorded one.
	ExtInfo string `json:"extInfo,omitempty"`
	// Current is set if the entry belongs to the existing config, not to a deleted one of the same
	// name.
	Current          bool   `json:"current,omitempty"`
	Content          string `json:"content"`
	EncryptedDataKey string `json:"encryptedDataKey,omitempty"`
}

// Key returns the config's key.
func (h *History) Key() configs.Key { return configs.NewKey(h.Namespace, h.Group, h.DataID) }

// HistoryID returns the [Object.ID] of a History that ends with the given entry. IDs sort in entry
// order.
func HistoryID(k configs.Key, entry int64) string { return fmt.Sprintf("%s/%019d", k, entry) }

// GrayHistoryID is like [HistoryID] for gray entries. It sorts before HistoryID(k, 0).
func GrayHistoryID(k configs.Key, entry int64) string { return fmt.Sprintf("%s/-%019d", k, entry) }

func (h *History) id() string {
	if n := len(h.GrayEntries); n > 0 && h.GrayEntries[n-1] != nil {
		return GrayHistoryID(h.Key(), h.GrayEntries[n-1].ID)
	}
	if n := len(h.Entries); n > 0 && h.Entries[n-1] != nil {
		return HistoryID(h.Key(), h.Entries[n-1].ID)
	}
	return HistoryID(h.Key(), 0)
}
