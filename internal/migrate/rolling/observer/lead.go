package observer

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"syscall"
	"time"

	"nactor/internal/errdefs"
	"nactor/internal/migrate/rolling/javanodes"
	"nactor/internal/mixed"
	"nactor/internal/sys/errno"
)

// leadDocument is the store document that holds the [mixed.Lead].
const leadDocument = "lead"

// freezeDocument is non-empty while the lead is being handed to the Java nodes. It holds the
// version of the [mixed.Lead] that is still in effect.
const freezeDocument = "freeze"

// setFrozen blocks or unblocks writes on all nodes.
func (o *Observer) setFrozen(ctx context.Context, on bool) error {
	ctx, cancel := context.WithTimeout(ctx, decideTimeout)
	defer cancel()
	_, version, err := o.Store.Document(freezeDocument)
	if err != nil {
		return err
	}
	var value []byte
	if on {
		value = strconv.AppendUint(nil, o.Lead().Version, 10)
	}
	if _, err := o.Store.PutDocument(ctx, freezeDocument, version, value); err != nil {
		return fmt.Errorf("freeze writes while the Java nodes take over: %w", err)
	}
	return nil
}

// applyLead applies a new value of the lead document.
func (o *Observer) applyLead(value []byte, version uint64) error {
	next, err := mixed.DecodeLead(value, version)
	if err != nil {
		return err
	}
	if old := o.Lead(); old.Java && version > old.Version && len(next.Last) > 0 && o.ActiveSyncer() != nil {
		o.failback.SetBase(new(javanodes.ServicesOf(o.Reader)))
	}
	if !o.UpdateLead(next) || !next.Decided() {
		return nil
	}
	if len(next.Last) == 0 {
		o.failback.SetBase(nil)
	}
	o.OnLeadChange(next)
	o.StateChanged()
	return nil
}

func (o *Observer) putLead(ctx context.Context, old, next mixed.Lead) error {
	next.DecidedAt = time.Now().UTC().Truncate(time.Millisecond)
	value, err := json.Marshal(next)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, decideTimeout)
	defer cancel()
	_, err = o.Store.PutDocument(ctx, leadDocument, old.Version, value)
	if err != nil {
		return fmt.Errorf("save the lead: %w", err)
	}
	o.Logger.Info("lead changed", "java", next.Java, "cause", next.Cause)
	return nil
}

// SetLead gives the lead to the Java nodes or to Nactor at an operator's request. It returns when
// the other side is equal to the leading one, also if the Java nodes lead already. The error has
// kind [errdefs.KindInvalid] if there is no Java node to give the lead to.
func (o *Observer) SetLead(ctx context.Context, java bool) error {
	lead := o.Lead()
	switch mixed.DecideRequest(lead, java) {
	case mixed.Sync:
		if err := o.SyncAll(ctx, true); err != nil {
			return errdefs.Unavailable("sync from the Java nodes: %w", err)
		}
	case mixed.Merge:
		return o.failback.MergeEmbedded(ctx)
	case mixed.GiveBackLead:
		return o.failback.Request(ctx)
	case mixed.TakeLead:
		return o.takeLead(ctx, lead)
	}
	return nil
}

// takeLeadTimeout is short because clients are waiting for the change of lead.
const takeLeadTimeout = 3 * time.Second

// takeLead gives Nactor the lead at an operator's request.
func (o *Observer) takeLead(ctx context.Context, lead mixed.Lead) error {
	sync, cancel := context.WithTimeout(ctx, takeLeadTimeout)
	defer cancel()
	if err := o.SyncAll(sync, false); err != nil && !errno.Is(err, syscall.ECONNREFUSED) { // continue anyway: the Java nodes may be broken
		o.Logger.Warn("Nactor takes the lead but may lack the latest writes to the Java nodes", "err", err)
	}
	err := o.putLead(ctx, lead, mixed.TakenAtRequest())
	if err != nil && o.Lead().Version > lead.Version { // a concurrent decision won, such as "no Java node is left"
		return o.SetLead(ctx, false)
	}
	return err
}
