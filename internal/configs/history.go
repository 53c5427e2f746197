package configs

// Op is the one-letter code of an operation in a config's history.
type Op string

// The operations.
const (
	Inserted Op = "I"
	Updated  Op = "U"
	Deleted  Op = "D"
)

// HistoryEntry records one operation on a config. An insert has the new content; an update or
// delete has the previous content.
type HistoryEntry struct {
	ID       int64 // increasing; assigned by the store, which may keep a restored entry's ID
	ConfigID int64
	Key
	Op      Op
	AppName string
	MD5     string
	Type    string
	Content string
	// EncryptedDataKey belongs to Content.
	EncryptedDataKey string
	Modified         int64 // time of the operation, Unix ms
	By               Author
}

func newHistoryEntry(c *Config, op Op, at int64, by Author) *HistoryEntry {
	return &HistoryEntry{ConfigID: c.ID, Key: c.Key, Op: op, AppName: c.AppName, MD5: c.MD5, Type: c.Type, Content: c.Content, EncryptedDataKey: c.EncryptedDataKey, Modified: at, By: by}
}
