package rollout

import (
	"encoding/json"
	"testing"
)

func TestEncryptedRecordOfLastRelease(t *testing.T) {
	for data, want := range map[string]string{
		`{"baseMd5":"encrypted:base","dataKey":"key"}`: "base",
		`{"baseMd5":"base","dataKey":"key"}`:           "base",
		`{"baseMd5":"encrypted:base"}`:                 "encrypted:base", // without its key it must not be promoted
	} {
		var r Record
		if err := json.Unmarshal([]byte(data), &r); err != nil || r.BaseMD5 != want {
			t.Errorf("%s has the base %q, want %q: %v", data, r.BaseMD5, want, err)
		}
	}
}
