package http

import (
	"encoding/json"

	"nactor/internal/admission"
)

// appendOverloads appends the field of the server's state that lists its current overloads, if there are any.
func appendOverloads(b []byte, episodes []admission.Episode, nameClients bool) []byte {
	if len(episodes) == 0 {
		return b
	}
	if !nameClients {
		for i := range episodes {
			episodes[i].Heaviest = nil
		}
	}
	list, _ := json.Marshal(episodes) // cannot fail for strings, numbers and current times
	return append(append(b, `,"overloads":`...), list...)
}
