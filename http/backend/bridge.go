package backend

import (
	"context"

	"nactor/cluster/members"
	"nactor/internal/errdefs"
	"nactor/internal/migrate/bridge"
)

// Bridge implements [http.Bridge].
type Bridge struct {
	Bridge    *bridge.Bridge
	Directory *members.Directory
}

// BridgeID implements [http.Bridge].
func (b Bridge) BridgeID() string {
	current, _ := b.Bridge.Settings() // on error the ID is empty; the next request retries
	return current.ID
}

// BridgeStatus implements [http.Bridge].
func (b Bridge) BridgeStatus() (any, error) {
	leader := ""
	if ids := b.Directory.Owners(); len(ids) > 0 && ids[0] != b.Directory.ID {
		leader = b.Directory.AddrOf(ids[0])
	}
	return b.Bridge.Status(leader)
}

// SetBridge implements [http.Bridge].
func (b Bridge) SetBridge(ctx context.Context, settings []byte) error {
	if b.Directory.Java.Lead() {
		return errdefs.Invalid("Java nodes lead this cluster: replace them first")
	}
	return b.Bridge.Set(ctx, settings)
}

// PreviewBridge implements [http.Bridge].
func (b Bridge) PreviewBridge(ctx context.Context, settings []byte) (any, error) {
	return b.Bridge.Preview(ctx, settings)
}

// VerifyBridge implements [http.Bridge].
func (b Bridge) VerifyBridge(ctx context.Context, request []byte) (any, error) {
	return b.Bridge.Verify(ctx, request)
}

// StopBridge implements [http.Bridge].
func (b Bridge) StopBridge(ctx context.Context, force bool, namespaces []string) (result any, refusal, err error) {
	stop, err := b.Bridge.Stop(ctx, force, namespaces)
	return stop, stop.Refusal(), err
}
