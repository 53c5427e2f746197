package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"nactor/internal/document"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/naming/switchover"
	"nactor/internal/sys/wake"
)

// The switch to 2.0 hides all but one of the instances at an ip:port (see [naming.Twins]), so it
// waits for consent to that. Each node checks the whole registry, not only the services that it
// owns: an owner may have no vote, or run a release that does not check.

// ConsentDocument is the name of the [switchover.Consent] in the store.
const ConsentDocument = "upgrade-consent"

// consent returns this node's copy of the consent. One that cannot be read allows nothing.
func (u *Upgrade) consent() (switchover.Consent, uint64, error) {
	value, version, err := u.Store.Document(ConsentDocument)
	if err != nil {
		return switchover.Consent{}, 0, err
	}
	c, err := switchover.DecodeConsent(value)
	if err != nil {
		u.Logger.Warn("ignoring a damaged document", "document", ConsentDocument, "err", err)
	}
	c.Never1X = c.Never1X && !u.saw1X.Load() // the store may not know yet
	return c, version, nil
}

// Loss returns the instances that 2.0 hides, or will hide. Once double write is closed, nothing can
// list them again, and it returns none.
func (u *Upgrade) Loss() switchover.Loss {
	state := u.Applied()
	if state.Closed() {
		return switchover.LossOf(nil, nil)
	}
	c, _, _ := u.consent()
	return switchover.LossOf(u.Services.Twins(), func(t naming.Twins) bool {
		return state.Mode == switchover.V1 && c.Covers(state.Epoch, t) == switchover.NoBasis
	})
}

// lossReason returns why a loss keeps this node from being ready, or "". It names no service,
// because anyone may read it.
func lossReason(loss switchover.Loss) string {
	if loss.Blocking == 0 {
		return ""
	}
	return fmt.Sprintf("2.0 would hide %d of the instances whose ip:port is in several clusters; see nactor upgrade status", loss.Blocking)
}

// AcceptLoss lets the next switch hide the twins that exist now, and returns them. Twins that appear
// later block it again, unless all is set.
func (u *Upgrade) AcceptLoss(ctx context.Context, all bool, by events.Origin) (switchover.Loss, error) {
	if u.applied.Load() == nil {
		return switchover.Loss{}, errdefs.Unavailable("this node has not loaded the registry yet; try again, or use another node")
	}
	state := u.Stored()
	if state.Mode != switchover.V1 {
		return switchover.Loss{}, errdefs.Invalid("there is no loss to accept: the cluster has already switched to 2.0")
	}
	twins := u.Services.Twins()
	loss := switchover.LossOf(twins, func(naming.Twins) bool { return false })
	if len(twins) == 0 && !all {
		return loss, nil
	}
	for {
		c, version, err := u.consent()
		if c = c.Accept(state.Epoch, twins, all); len(c.Accepted) > switchover.MaxAccepted {
			return switchover.Loss{}, errdefs.Invalid("%d instances are too many to accept one by one; use --all", loss.Instances)
		}
		if err == nil {
			_, err = u.Store.PutDocument(ctx, ConsentDocument, version, c.Encode())
		}
		if err == nil {
			break
		}
		if !errors.Is(err, document.ErrConflict) || ctx.Err() != nil {
			return switchover.Loss{}, fmt.Errorf("accept the loss of %d instances: %w", loss.Instances, err)
		}
	}
	u.Logger.Warn("an operator accepted that the switch to 2.0 hides instances", "instances", loss.Instances, "all", all, "user", by.User)
	details := &events.Details{Count: loss.Instances}
	if all {
		details.Reason = "also those that are registered later"
	}
	u.Events.Record(events.Event{Kind: events.LossAccepted, Origin: by, Details: details})
	return loss, nil
}

// never1X returns [switchover.Consent].Never1X or, in a cluster that has yet to store it, what this
// node would store.
func (u *Upgrade) never1X() bool {
	select {
	case <-u.started:
	default:
		return false
	}
	c, version, _ := u.consent() // a store that cannot be read has no version
	if version == 0 && u.Stored().Epoch == 0 {
		return u.startedEmpty && !u.saw1X.Load()
	}
	return c.Never1X
}

// observe1X notes whether the cluster has a 1.x node.
func (u *Upgrade) observe1X(t *Topology) {
	if switchover.Is1X(u.Version) || t.HadJava || slices.ContainsFunc(t.Members, func(m Member) bool { return switchover.Is1X(m.Version) }) {
		u.saw1X.Store(true)
	}
}

// recordNever1X keeps [switchover.Consent].Never1X true to what this node has seen, until the first
// switch. Only a node that started with an empty registry may set it; any node may clear it.
func (u *Upgrade) recordNever1X(ctx context.Context) {
	for u.Stored().Epoch == 0 {
		value, version, err := u.Store.Document(ConsentDocument)
		c, _ := switchover.DecodeConsent(value)
		saw1X := u.saw1X.Load()
		if err == nil && (version == 0 && (saw1X || u.startedEmpty) || c.Never1X && saw1X) {
			c.Never1X = !saw1X
			write, cancel := context.WithTimeout(ctx, commitTimeout)
			if _, err := u.Store.PutDocument(write, ConsentDocument, version, c.Encode()); err != nil {
				u.Logger.Debug("cannot record whether the cluster has had a 1.x node; retrying", "err", err)
			}
			cancel()
		}
		if wake.Sleep(ctx, tickEvery) != nil {
			return
		}
	}
}
