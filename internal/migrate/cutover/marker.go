package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"nactor/internal/backup"
	"nactor/internal/configs"
)

// The coordinator may run again days later, when no other command is left to ask and Java's data is newer.
// So a machine that gives Java the services in the coordinator's place leaves a marker, which is a config.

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
	if r.found.known.has(markerFound) {
		_ = r.java.SyncAPI(r.version).RemoveConfig(ctx, configs.Name{Key: r.marker()}) // a leftover does no harm
	}
}

// An open port alone may be that of a machine that has rebooted. So a machine that misses the opening of the
// ports needs a second marker.

func (r *rollback) completionMarker() configs.Key {
	key := r.marker()
	key.DataID += "-complete"
	return key
}

func (r *rollback) leaveCompletionMarker(ctx context.Context) {
	content := &backup.Config{Type: configs.DefaultType, Content: "Run nactor upgrade return on the machines with closed ports. The last one removes this config."}
	_ = r.java.SyncAPI(r.version).PutConfig(ctx, r.completionMarker(), content, "") // without it, they need --force
}

func (r *rollback) findCompletionMarker(ctx context.Context) bool {
	found, _ := r.java.SyncAPI(r.version).HasConfig(ctx, r.completionMarker()) // the caller asks again
	return found
}

// removeCompletionMarker does so once the ports of all other machines are open.
func (r *rollback) removeCompletionMarker(ctx context.Context) {
	if !slices.ContainsFunc(r.peers.others(), func(i int) bool { return !r.servesClients(ctx, r.peers.members[i]) }) {
		_ = r.java.SyncAPI(r.version).RemoveConfig(ctx, configs.Name{Key: r.completionMarker()}) // a leftover does no harm
	}
}
