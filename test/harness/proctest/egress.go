package proctest

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// egressLog is the file in which servers note the addresses of other machines that they were asked
// to contact, and did not. See package egress.
type egressLog string

func newEgressLog() (egressLog, error) {
	f, err := os.CreateTemp("", "nactor-egress-")
	if err != nil {
		return "", err
	}
	return egressLog(f.Name()), f.Close()
}

// close removes the log, and returns an error if it has any address.
func (l egressLog) close() error {
	defer os.Remove(string(l))
	text, err := os.ReadFile(string(l))
	if err != nil || len(text) == 0 {
		return err
	}
	addresses := slices.Compact(slices.Sorted(strings.FieldsSeq(string(text))))
	return fmt.Errorf("tried to contact other machines (addresses: %d), such as %s: use loopback addresses, or turn health checks off",
		len(addresses), strings.Join(addresses[:min(len(addresses), 5)], ", "))
}
