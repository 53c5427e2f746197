package distro

import (
	"encoding/hex"
	"testing"
)

// The request and response were recorded between two Nacos 1.4.2 nodes.
func TestRaftLeaderAsRecorded(t *testing.T) {
	const request, response = "0a0c6e61636f735f636f6e666967", "0a0f3132372e302e302e313a3237383538"
	if got := hex.EncodeToString(encodeStrings([]string{ConfigGroup})); got != request {
		t.Errorf("the request is %s, want %s", got, request)
	}
	b, err := hex.DecodeString(response)
	if err != nil {
		t.Fatal(err)
	}
	if resp, err := parseResponse(b); err != nil || len(resp) != 1 || string(resp[0].bytes) != "127.0.0.1:27858" {
		t.Errorf("the response parsed as %v, %v", resp, err)
	}
}
