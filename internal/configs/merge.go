package configs

import "nactor/internal/naming"

// Policy says what becomes of configurations that are there already when others are imported.
type Policy string

// The policies.
const (
	Abort     Policy = "ABORT" // nothing is imported
	Skip      Policy = "SKIP"  // they stay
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

// Merged tells what became of an import.
type Merged struct {
	Done    int
	Failed  []Key // what was there and ended the import
	Skipped []Key
}

// maxMerge bounds what one import writes: texts, and for the history those that they replace. All
// is written at once, so that an import is never half done.
const maxMerge = 5 << 20

// Merge returns what the store has to do when configurations are imported at a time. now has what is
// published under the name of each.
func Merge(list []*Publish, now []*Config, policy Policy, at int64) (c Changes, m Merged, err error) {
	size := 0
	for i, p := range list {
		if now[i] != nil && policy != Overwrite {
			if policy == Abort {
				m = Merged{Failed: []Key{p.Key}}
				for j, other := range list {
					if j != i {
						m.Skipped = append(m.Skipped, other.Key)
					}
				}
				return Changes{}, m, nil
			}
			m.Skipped = append(m.Skipped, p.Key)
			continue
		}
		one, err := p.Apply(now[i], at)
		if err != nil {
			return Changes{}, Merged{}, err
		}
		for _, w := range one.Write {
			size += len(w.Content)
		}
		for _, h := range one.Past {
			if h.Op != Inserted { // that is the new text again
				size += len(h.Content)
			}
		}
		c.Write, c.Past = append(c.Write, one.Write...), append(c.Past, one.Past...)
		m.Done++
	}
	if size > maxMerge {
		return Changes{}, Merged{}, naming.Rejected("the import would write %d bytes, at most %d can be written at once: nothing was imported, split it", size, maxMerge)
	}
	return c, m, nil
}

// Copy returns a request to publish the same under another name.
func (c *Config) Copy(namespace, group, dataID string) *Publish {
	return &Publish{
		Name: Name{Key: NewKey(namespace, group, dataID)}, Content: c.Content, EncryptedDataKey: c.EncryptedDataKey, Type: &c.Type, AppName: &c.AppName, Desc: &c.Desc,
		Use: &c.Use, Effect: &c.Effect, Schema: &c.Schema, Tags: &c.Tags,
	}
}
