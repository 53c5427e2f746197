package configdir

import (
	"fmt"
	"maps"
	"regexp"
	"slices"

	"nactor/internal/mcp"
)

// dubboMetadata matches the data IDs of Dubbo's service definitions: interface:version:group:side:application.
// Its rules and properties, which people write, name no side.
var dubboMetadata = regexp.MustCompile(`:(provider|consumer):`)

// generated reports whether running applications publish a config. A directory is always behind on those.
func (n Name) generated() bool {
	return mcp.IsGroup(n.Group) || n.Group == "mapping" || (n.Group == "dubbo" && dubboMetadata.MatchString(n.DataID))
}

// sparedNotes says for each group how many generated configs --prune leaves.
func sparedNotes(spared map[Name]bool) (notes []string) {
	counts := map[string]int{}
	for n := range spared {
		counts[n.Group]++
	}
	for _, group := range slices.Sorted(maps.Keys(counts)) {
		notes = append(notes, fmt.Sprintf("--prune leaves %d of the configs in the group %s, because applications publish them; "+
			"with --group %[2]s it deletes them", counts[group], group))
	}
	return notes
}
