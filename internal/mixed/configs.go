package mixed

import (
	"context"
	"slices"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
)

// GuardConfigs wraps the embedded config store, to reject writes that Java nodes would miss. That is
// the case while the last Java node is down and may return with its old configs, and while the Java
// nodes are about to take the lead.
func (v *View) GuardConfigs(store configs.Store) configs.Store { return guardedConfigs{store, v} }

type guardedConfigs struct {
	configs.Store
	java *View
}

// Change implements [configs.Store].
func (s guardedConfigs) Change(
	ctx context.Context, names []configs.Name, change func([]*configs.Config) (configs.Changes, error),
) error {
	if address := s.java.awaitedNode(); address != "" {
		return errdefs.Unavailable("the Java node %s is down and may come back with its old configs, "+
			"so configs are read-only: start it, or run nactor upgrade replace on its machine, "+
			"or confirm as an administrator that it will not come back: "+
			"curl -X PUT 'localhost:%d/nacos/v1/ns/upgrade/ops/lead?by=nactor'. "+
			"With authentication on, add &accessToken= with the token from POST /nacos/v1/auth/login", address, s.java.Settings.Port)
	}
	javaLed := s.java.Lead()
	if s.java.Observed.Frozen() {
		return errdefs.Unavailable("the Java nodes are about to take the lead and would miss this change; try again in a second")
	}
	err := s.Store.Change(ctx, names, change)
	overtaken := s.java.Observed.Frozen() || (s.java.Lead() && !javaLed) // a slow write may be too late for the last copy
	if err == nil && overtaken {
		return overtakenError{errdefs.Unavailable("the Java nodes are taking the lead and may miss this change; try again in a second")}
	}
	return err
}

// overtakenError fails a request whose change is stored.
type overtakenError struct{ error }

func (e overtakenError) Unwrap() error { return e.error }

// Committed tells the config service to serve and record the change regardless.
func (overtakenError) Committed() {}

// awaitedNode returns the address of a Java node that went down without being replaced and may come
// back, or "" if there is none.
func (v *View) awaitedNode() string {
	for _, address := range v.Observed.Lead().Awaited {
		if !v.HadNactor(address) && slices.Contains(v.MemberAddresses(), address) {
			return address
		}
	}
	return ""
}
