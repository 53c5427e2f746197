package node

import (
	"context"
	"errors"

	"nactor/actors/upgrade"
	"nactor/internal/migrate/bridge"
	"nactor/internal/migrate/distro"
	"nactor/internal/settings"
)

// migration covers the 1.x to 2.0 upgrade (upgrade.go), the replacement of Java nodes (java.go) and
// the bridge to another registry (bridge.go).
type migration struct {
	*env
	storage    *storage
	platform   *platform
	membership *membership
	registry   *registry
	readiness  *readiness
	tasks      *tasks

	upgrade *upgrade.Upgrade
	java    *javaNodes // nil if standalone
	bridge  *bridge.Bridge
}

// open must run before the services start, because their rules depend on whether Java nodes lead.
func (mg *migration) open(context.Context) error {
	mg.openBridge()
	if !clustered(mg.cfg) {
		return nil
	}
	return mg.openJavaNodes()
}

func (mg *migration) start(context.Context) error {
	mg.tasks.run(mg.bridge.Run)
	if clustered(mg.cfg) {
		mg.configureUpgrade()
		mg.tasks.run(mg.upgrade.Run)
		mg.runJavaNodes(mg.tasks.ctx)
	}
	return nil
}

// prepareDowngrade lets a Java node start in this home in place of the stopping server, as in the
// downgrade steps of the Nacos manual. The files let it serve at once, even if no other node is left.
func (mg *migration) prepareDowngrade(ctx context.Context) {
	if mg.java == nil || !mg.java.Observer.Lead().Decided() || mg.upgrade.Stored().Closed() {
		return // this cluster did not replace Java nodes, or cannot be downgraded
	}
	err := mg.java.PrepareForJava(ctx)
	if distro.HasStore(mg.cfg.Home) {
		mg.logs.Naming.Info("writing the persistent services to the files of the Java node, for a downgrade")
		skipped, writeErr := distro.WriteStore(mg.cfg.Home, mg.registry.views, mg.storage.settings.Switches())
		if writeErr == nil && mg.java.Lead() {
			writeErr = distro.PrepareJoin(mg.cfg.Home)
		}
		if writeErr == nil && mg.cfg.Storage == settings.Embedded && !mg.java.Lead() && len(mg.platform.configs.Names()) > 0 {
			writeErr = distro.ExpectConfigs(mg.cfg.Home)
		}
		err = errors.Join(err, writeErr)
		if len(skipped) > 0 {
			mg.logs.Naming.Warn("a Java node could not store these services, because of their names", "services", skipped)
		}
	}
	if err != nil {
		mg.logs.Naming.Warn("cannot prepare for a manual downgrade; to downgrade, use nactor upgrade return", "err", err)
	}
}

func (mg *migration) stop(context.Context) error {
	mg.tasks.stop()
	return nil
}
