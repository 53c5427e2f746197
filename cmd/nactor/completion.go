package main

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"nactor/internal/adminapi"
	"nactor/internal/events"
)

// completeFlagValues makes shells offer the values of flags that have a fixed set, instead of file names.
func completeFlagValues(root *cobra.Command) {
	storages := []string{"embedded", "external"}
	for name, values := range map[string][]string{
		"server --mode":             {"standalone", "cluster"},
		"server --storage":          storages,
		"upgrade replace --storage": storages,
		"upgrade return --storage":  storages,
		"upgrade status --wait":     {"v1", "v2"},
		"actors --kind":             adminapi.ActorKinds(),
		"actors --sort":             adminapi.ActorSorts(),
		"actors --state":            {adminapi.ActorActive, adminapi.ActorPassivated},
		"events --kind":             eventKinds(),
	} {
		path, flag, _ := strings.Cut(name, " --")
		if c, _, err := root.Find(strings.Fields(path)); err == nil {
			_ = c.RegisterFlagCompletionFunc(flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)) // Windows lacks some
		}
	}
}

// eventKinds returns the kinds of events, and their families.
func eventKinds() (names []string) {
	for _, kind := range events.Kinds() {
		names = append(names, string(kind.Family()), string(kind))
	}
	slices.Sort(names)
	return slices.Compact(names)
}
