package bridge

import (
	"context"
	"slices"
	"time"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/migrate/bridge/services"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// parkedDocument records when copies were last parked: registered so that they outlive the session.
// That happens when a standalone node restarts and when the settings change.
const (
	parkedDocument = Document + "/parked"
	parkTimeout    = 5 * time.Second
	// unparkTime is how long a session may take for its first publication.
	unparkTime = 5 * time.Second
)

// park keeps the copies registered on the remote for a short time after this session stops.
func (s *session) park() nacos.Parked {
	s.mu.Lock()
	publisher := s.publisher
	s.mu.Unlock()
	if publisher == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), parkTimeout)
	defer cancel()
	if err := putTimed(ctx, s.cfg.Documents, parkedDocument, ""); err != nil {
		_, writtenByAnotherNode := readTimed(s.cfg.Documents, parkedDocument, parkTimeout)
		if !writtenByAnotherNode {
			s.cfg.Logger.Warn("cannot park instances; migrated instances will briefly be missing on the remote server", "err", err)
			return nil
		}
	}
	return publisher.Park(ctx)
}

// unparkEnded deletes the parked copies whose instances end before this session has published them. The
// publisher deletes the others.
func (s *session) unparkEnded(ctx context.Context) {
	for end := time.Now().Add(unparkTime); len(s.parked) > 0 && time.Now().Before(end); {
		for key, parked := range s.parked {
			registered := map[naming.Addr]bool{}
			for _, in := range services.Copies(s.cfg.Views.View(key)) {
				registered[in.Addr()] = true
			}
			s.parked[key] = slices.DeleteFunc(parked, func(in *naming.Instance) bool {
				if s.server.Unparked(key, in) { // a record at its address is now an application's
					return true
				}
				return !registered[in.Addr()] && s.server.Unpark(failIfHeld(ctx), key, in) == nil
			})
		}
		if wake.Sleep(ctx, pollInterval) != nil {
			return
		}
	}
}
