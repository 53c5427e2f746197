package naming_test

import (
	"testing"
	"time"

	"nactor/internal/naming"
)

// Every executed command has a receipt or is at or below the floor, and the receipts stay bounded.
func TestReceipts(t *testing.T) {
	key := naming.Key{Namespace: "n", Group: "g", Name: "s"}
	at := func(d time.Duration) naming.Version { return naming.Version{Time: uint64(time.Hour + d)} }
	var r *naming.Revision
	const commands = 1000
	for i := range time.Duration(commands) {
		r = r.Next(key, at(commands), []naming.Receipt{{Command: at(i ^ 1), OK: true}}) // slightly out of order
	}
	for i := range time.Duration(commands) {
		if _, found := r.Receipt(at(i)); found == r.MayHaveDropped(at(i)) {
			t.Fatalf("command %d: receipt %v, dropped %v", i, found, r.MayHaveDropped(at(i)))
		}
	}
	if n := len(r.Receipts); n == 0 || n > commands/4 || r.MayHaveDropped(at(commands)) {
		t.Errorf("%d receipts, floor %d", n, r.Floor)
	}
	if r = r.Next(key, at(time.Minute), nil); len(r.Receipts) > 0 || !r.MayHaveDropped(at(commands-1)) {
		t.Errorf("a minute later: %d receipts, floor %d", len(r.Receipts), r.Floor)
	}
}
