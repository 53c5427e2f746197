package cutover

import (
	"context"
	"fmt"

	"nactor/internal/backup"
	"nactor/internal/configs"
)

// A machine that gives Java the services in the coordinator's place leaves a marker, which is a config.
// The coordinator may run again days later, when no other command is left to ask and Java's data is newer.

func (r *rollback) marker() configs.Key {
	return configs.Key{Group: "NACTOR", DataID: fmt.Sprint("rollback-", r.plan.Began.UnixMilli())}
}

func (r *rollback) leaveMarker(ctx context.Context) error {
	content := fmt.Sprintf("The services are restored. Run nactor upgrade return on %s, which removes this config.", r.peers.members[coordinator])
	return r.java.SyncAPI(r.version).PutConfig(ctx, r.marker(), &backup.Config{Type: configs.DefaultType, Content: content}, "")
}

// takeMarker removes the marker, and reports whether there was one.
func (r *rollback) takeMarker(ctx context.Context) (bool, error) {
	if r.cfg.Functions == "naming" {
		return false, nil
	}
	java := r.java.SyncAPI(r.version)
	found, err := java.HasConfig(ctx, r.marker())
	if found {
		err = java.RemoveConfig(ctx, configs.Name{Key: r.marker()})
	}
	if err != nil && !r.Force {
		return false, fmt.Errorf("check whether another machine has given Java the services: %w; add --force to write them anyway", err)
	}
	return found, nil
}
