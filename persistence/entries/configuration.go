package entries

import (
	"fmt"

	"github.com/hashicorp/raft"
)

const maxConfiguration = 1 << 20 // bytes

// DecodeConfiguration is like [raft.DecodeConfiguration], but safe for untrusted input.
func DecodeConfiguration(b []byte) (c raft.Configuration, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("malformed raft configuration: %v", p)
		}
	}()
	if len(b) > maxConfiguration {
		return c, fmt.Errorf("raft configuration is too large: %d bytes", len(b))
	}
	return raft.DecodeConfiguration(b), nil
}
