package configs

// Op is what was done to a configuration, in one letter.
type Op string

// The operations.
const (
	Inserted Op = "I"
	Updated  Op = "U"
	Deleted  Op = "D"
)

// Past is an entry of a configuration's history: a text, and what was done to it. An insertion
// has the new text, the others have the one before.
type Past struct {
	ID       int64 // the later, the greater; the store gives it, and may keep that of a restored entry
	ConfigID int64
	Key
	Op      Op
	AppName string
	MD5     string
	Type    string
	Content string
	// EncryptedDataKey is that of the text.
	EncryptedDataKey string
	Modified         int64 // when that was done, Unix ms
	By               Author
}

func newPast(c *Config, op Op, at int64, by Author) *Past {
	return &Past{ConfigID: c.ID, Key: c.Key, Op: op, AppName: c.AppName, MD5: c.MD5, Type: c.Type, Content: c.Content, EncryptedDataKey: c.EncryptedDataKey, Modified: at, By: by}
}
