package observer

import (
	"context"
	"fmt"
	"strconv"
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
