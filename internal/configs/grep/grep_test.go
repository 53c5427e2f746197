package grep

import (
	"context"
	"strings"
	"testing"

	"nactor/internal/configs"
)

func TestMatchingLine(t *testing.T) {
	long := strings.Repeat("缓", 40)
	for content, want := range map[string]Match{
		"redis-01": {Line: 1, Lines: 1, Text: "redis-01"},
		"# İ\r\n  host: REDIS-01 \r\nredis-01,redis-01": {Line: 2, Lines: 2, Text: "host: REDIS-01"},
		long + "redis-01" + long:                        {Line: 1, Lines: 1, Text: "…" + long[:78] + "redis-01" + long[:78] + "…"},
		"redis-\n01":                                    {},
	} {
		m := matcher{text: fold(nil, "Redis-01")}
		got, _ := m.find(&configs.Config{Content: content})
		got.Namespace = ""
		if got != want {
			t.Errorf("%q: got %+v, want %+v", content, got, want)
		}
	}
}

func TestSearchSaysWhatItLeftOut(t *testing.T) {
	var names []configs.Name
	for _, id := range []string{"z", "a", "broken", "cipher-kms-db", "deleted", "keyed"} {
		names = append(names, configs.Name{Key: configs.NewKey("", "G", id)})
	}
	search := func(limit int, timeoutAt string) Result {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		return Search(ctx, names, func(n configs.Name) (*configs.Config, error) {
			c := &configs.Config{Name: n, Content: "x"}
			switch n.DataID {
			case timeoutAt:
				cancel()
			case "broken":
				return nil, configs.ErrUnreadable
			case "cipher-kms-db":
				t.Error("an encrypted config was read")
			case "deleted":
				return nil, nil
			case "keyed":
				c.EncryptedDataKey = "k"
			}
			return c, nil
		}, "x", limit)
	}
	if r := search(2, ""); len(r.Matches) != 2 || r.Stopped != "" || r.Total != 5 || r.Searched != 2 || r.Encrypted != 2 || r.Unreadable != 1 {
		t.Errorf("got %+v, want a complete search: 2 matches, 2 encrypted and 1 unreadable of 5", r)
	}
	for reason, r := range map[string]Result{AtLimit: search(1, ""), TimedOut: search(2, "a")} {
		if len(r.Matches) != 1 || r.Matches[0].DataID != "a" || r.Stopped != reason {
			t.Errorf("got %+v, want the first match, and a stop for %q", r, reason)
		}
	}
}
