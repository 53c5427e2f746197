package node

import (
	"context"

	"nactor/actors/upgrade"
	"nactor/internal/migrate/bridge"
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

func (mg *migration) stop(context.Context) error {
	mg.tasks.stop()
	return nil
}
