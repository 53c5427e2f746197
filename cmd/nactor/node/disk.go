package node

import (
	"fmt"

	"nactor/internal/settings"
	"nactor/internal/sys/files"
	"nactor/persistence/quorum"
)

// CatchUpWarning says that a node's disk may be too full to catch up after an outage, or is "".
func CatchUpWarning(cfg *settings.Config) string {
	need := quorum.CatchUpSpace(cfg.DataDir())
	free, err := files.Free(cfg.DataDir())
	if need == 0 || err != nil || free >= need+cfg.StoreMinFree {
		return ""
	}
	return fmt.Sprintf("to catch up after an outage, the node needs up to %d MiB of free disk space, and has less: "+
		"free up space, or enlarge the volume", (need+cfg.StoreMinFree)>>20+1)
}
