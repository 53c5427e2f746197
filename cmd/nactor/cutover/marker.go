package cutover

import (
	"context"
	"errors"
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
	if !r.hasConfigs() {
		return errors.New("this Nacos serves no configs, which could record that")
	}
	content := fmt.Sprintf("The services are restored. Run nactor upgrade return on %s, which removes this config.", r.peers.members[coordinator])
	return r.java.SyncAPI(r.version).PutConfig(ctx, r.marker(), &backup.Config{Type: configs.DefaultType, Content: content}, "")
}

func (r *rollback) findMarker(ctx context.Context) (bool, error) {
	if !r.hasConfigs() {
		return false, nil
	}
	found, err := r.java.SyncAPI(r.version).HasConfig(ctx, r.marker())
	if err != nil && !r.Force {
		return false, fmt.Errorf("check whether another machine has given Java the services: %w; add --force to write them anyway", err)
	}
	return found, nil
}

// removeMarker must wait until no rerun can follow.
func (r *rollback) removeMarker(ctx context.Context) {
	if r.marked {
		_ = r.java.SyncAPI(r.version).RemoveConfig(ctx, configs.Name{Key: r.marker()}) // a leftover does no harm
	}
}
