package timeline

import (
	"testing"
	"time"

	"nactor/cmd/nactor/cli/clitest"
)

func TestMain(m *testing.M) { clitest.Main(m) }

func TestParseTime(t *testing.T) {
	now := time.Date(2030, 1, 31, 9, 0, 0, 0, time.FixedZone("", 8*3600))
	for text, want := range map[string]string{
		"90m": "2030-01-31 07:30:00", "3d": "2030-01-28 09:00:00", " 3:12": "2030-01-31 03:12:00", "23:59:01": "2030-01-30 23:59:01",
		"2030-01-02": "2030-01-02 00:00:00", "2030-01-02 03:12": "2030-01-02 03:12:00", "2030-01-02T00:00:00Z": "2030-01-02 08:00:00",
		"": "", "12": "", "25:00": "", "yesterday": "",
	} {
		got, err := parseTime(text, now)
		if (err != nil) != (want == "") || err == nil && got.In(now.Location()).Format(time.DateTime) != want {
			t.Errorf("%q: %v, %v; want %q", text, got, err, want)
		}
	}
}
