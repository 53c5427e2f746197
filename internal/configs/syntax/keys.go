package syntax

import (
	"encoding/json"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/BurntSushi/toml"

	"nactor/internal/errdefs"
)

// TypeByName returns the config type that a data ID's extension suggests. It may be no known type.
func TypeByName(dataID string) string {
	return strings.Replace(strings.TrimPrefix(path.Ext(strings.ToLower(dataID)), "."), "yml", "yaml", 1)
}

// maxKeysContent limits the content whose keys are listed: parsing takes up to 100 times its size.
const maxKeysContent = 256 << 10

// listing lets one call list keys at a time. No request's size tells how much memory that takes: the
// old content is not part of it, and aliases expand.
var listing sync.Mutex

// AddedKeys returns the sorted keys that only the new content has, with dots between levels. It finds
// none in content that is invalid, very large, or of a type without keys.
func AddedKeys(kind, old, next string) []string {
	if max(len(old), len(next)) > maxKeysContent {
		return nil
	}
	listing.Lock()
	defer listing.Unlock()
	before, added := keysOf(kind, old), keysOf(kind, next)
	if before == nil {
		return nil
	}
	maps.DeleteFunc(added, func(key string, _ bool) bool { return before[key] })
	return slices.Sorted(maps.Keys(added))
}

// propertyKey matches the key of an entry, once continuation lines are joined.
var propertyKey = regexp.MustCompile(`(?m)^[ \t\f]*((?:[^\s=:#!\\]|\\.)(?:[^\s=:\\]|\\.)*)`)

func keysOf(kind, text string) map[string]bool {
	if Check("", kind, text) != nil {
		return nil
	}
	text = strings.TrimPrefix(text, "\ufeff")
	keys := map[string]bool{}
	var tree map[string]any
	switch kind {
	case "properties":
		joined := strings.NewReplacer(`\\`, `\\`, "\\\r\n", "", "\\\n", "").Replace(text)
		for _, match := range propertyKey.FindAllStringSubmatch(joined, -1) {
			keys[errdefs.Excerpt(match[1])] = true
		}
	case "yaml":
		for documents := NewYAMLDecoder(text, maxKeysContent*MemoryPerByte); documents.Decode(&tree) == nil; tree = nil {
			addKeys(keys, "", tree)
		}
	case "json":
		_ = json.Unmarshal([]byte(withoutComments(text)), &tree) // only an object has keys
	case "toml":
		_, _ = toml.Decode(text, &tree) // checked above
	}
	addKeys(keys, "", tree)
	return keys
}

func addKeys(keys map[string]bool, prefix string, tree map[string]any) {
	for name, value := range tree {
		key := errdefs.Excerpt(prefix + name)
		if branch, ok := value.(map[string]any); ok {
			addKeys(keys, key+".", branch)
		} else {
			keys[key] = true
		}
	}
}
