package http

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// dataDependent matches the name of a request and the path of a key that the replay has no data for.
var dataDependent = regexp.MustCompile(strings.Join([]string{
	`\.(metadata|metaDataMap|lisentersGroupkeyStatus)\.`, `^loader.current`, // the keys of maps
	`^catalog.instances: name alone .*instanceIdGenerator$`,                                               // the page has other instances
	`^(cluster.list|node.list|console.nodes).*\.(abilities|lastRefreshTime|raftMetaData|readyToUpgrade)$`, // of a 1.x member
}, "|"))

// expectKeys checks that a response has the recorded keys, even if its values differ on purpose.
func expectKeys(t *testing.T, name string, got response, status int, recorded string) {
	t.Helper()
	missing := slices.DeleteFunc(missingKeys(got.body, recorded), func(path string) bool { return dataDependent.MatchString(name + " " + path) })
	if got.code == status && len(missing) > 0 {
		t.Errorf("%q: the %d response lacks the recorded keys %v", name, status, missing)
	}
}

// missingKeys returns the paths of the keys in a recorded body that a response lacks. Null is a value.
func missingKeys(body, recorded string) []string {
	var have, want any
	if json.Unmarshal([]byte(body), &have) != nil || json.Unmarshal([]byte(recorded), &want) != nil {
		return nil
	}
	return slices.Compact(slices.Sorted(slices.Values(missingBelow("", have, want))))
}

func missingBelow(path string, have, want any) (paths []string) {
	switch have := have.(type) {
	case map[string]any:
		recorded, _ := want.(map[string]any)
		for name, value := range recorded {
			if field, ok := have[name]; ok {
				paths = append(paths, missingBelow(path+"."+name, field, value)...)
			} else if name != "contextType" { // see docs/compatibility.md
				paths = append(paths, path+"."+name)
			}
		}
	case []any:
		recorded, _ := want.([]any)
		for _, item := range recorded { // in any order, so the closest counts
			var fewest []string
			for i, candidate := range have {
				if missing := missingBelow(path, candidate, item); i == 0 || len(missing) < len(fewest) {
					fewest = missing
				}
			}
			paths = append(paths, fewest...)
		}
	}
	return paths
}
