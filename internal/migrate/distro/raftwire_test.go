package distro

import (
	"encoding/hex"
	"testing"
)

// What a node of Nacos 1.4.2 was asked by another one, and has answered.
func TestRaftLeaderAsRecorded(t *testing.T) {
	const asked, answered = "0a0c6e61636f735f636f6e666967", "0a0f3132372e302e302e313a3237383538"
	if got := hex.EncodeToString(message([]string{ConfigGroup})); got != asked {
		t.Errorf("the request is %s, want %s", got, asked)
	}
	b, err := hex.DecodeString(answered)
	if err != nil {
		t.Fatal(err)
	}
	if answer, err := parseAnswer(b); err != nil || len(answer) != 1 || string(answer[0].bytes) != "127.0.0.1:27858" {
		t.Errorf("the answer is read as %v, %v", answer, err)
	}
}
