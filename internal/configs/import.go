package configs

import (
	"nactor/internal/errdefs"
)

// Policy says what an import does with configs that already exist.
type Policy string

// The policies.
const (
	Abort     Policy = "ABORT" // nothing is imported
	Skip      Policy = "SKIP"  // existing configs are kept
	Overwrite Policy = "OVERWRITE"
)

// ParsePolicy reads a policy; "" is [Abort].
func ParsePolicy(s string) (Policy, bool) {
	switch p := Policy(s); p {
	case "":
		return Abort, true
	case Abort, Skip, Overwrite:
		return p, true
	}
	return "", false
}

// ImportResult is the outcome of an import.
type ImportResult struct {
	Imported  int
	Unchanged []Key // those of Imported that were as requested already
	Failed    []Key // the existing config that aborted the import
	Skipped   []Key
}

// maxImportBytes limits what one import writes: the new contents, plus the replaced ones for the
// history. An import is a single write, so that it is atomic.
const maxImportBytes = 5 << 20

// PlanImport returns the store changes for importing list at time at. current[i] is the existing
// config with the name of list[i], or nil.
func PlanImport(list []*Publish, current []*Config, policy Policy, at int64) (c Changes, result ImportResult, err error) {
	size, attributes := 0, 0
	for i, p := range list {
		if current[i] != nil && policy != Overwrite {
			if policy == Abort {
				result = ImportResult{Failed: []Key{p.Key}}
				for j, other := range list {
					if j != i {
						result.Skipped = append(result.Skipped, other.Key)
					}
				}
				return Changes{}, result, nil
			}
			result.Skipped = append(result.Skipped, p.Key)
			continue
		}
		one, err := p.Apply(current[i], at)
		if err != nil {
			return Changes{}, ImportResult{}, err
		}
		for _, w := range one.Write {
			size += len(w.Content)
		}
		for _, h := range one.History {
			if h.Op != Inserted { // an insert repeats the new content
				size += h.Size()
			} else {
				attributes += len(h.ExtInfo)
			}
		}
		if attributes > maxImportBytes {
			const message = "the attributes of the new configs exceed %d bytes: nothing was imported, split it"
			return Changes{}, ImportResult{}, errdefs.Rejected(message, maxImportBytes)
		}
		c.Write, c.History = append(c.Write, one.Write...), append(c.History, one.History...)
		c.Repeated = append(c.Repeated, one.Repeated...)
		result.Imported++
		if one.Empty() {
			result.Unchanged = append(result.Unchanged, p.Key)
		}
	}
	if size > maxImportBytes && len(c.Write) > 1 { // a single config is written as usual
		const message = "the import would write %d bytes, at most %d can be written at once: nothing was imported, split it"
		return Changes{}, ImportResult{}, errdefs.Rejected(message, size, maxImportBytes)
	}
	return c, result, nil
}

// KeyOfContent returns the data key that Content needs: none, once that is decrypted.
func (c *Config) KeyOfContent() string {
	if c.Decrypted {
		return ""
	}
	return c.EncryptedDataKey
}

// Copy returns a request to publish c under another name.
func (c *Config) Copy(namespace, group, dataID string) *Publish {
	return &Publish{
		Name: Name{Key: NewKey(namespace, group, dataID)}, Content: c.Content, EncryptedDataKey: c.KeyOfContent(),
		Type: &c.Type, AppName: &c.AppName, Desc: &c.Desc, Use: &c.Use, Effect: &c.Effect, Schema: &c.Schema, Tags: &c.Tags,
	}
}
