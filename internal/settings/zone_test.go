package settings

import (
	"cmp"
	"testing"
	"time"
)

// Every zone name that Connector/J accepts is supported.
func TestZones(t *testing.T) {
	local := time.Local.String() // depends on TZ
	for name, want := range map[string]string{
		"": local, "LOCAL": local, "SERVER": local, "UTC": "UTC", "GMT": "UTC", "Z": "UTC", "GMT+0": "UTC", "Asia/Shanghai": "Asia/Shanghai", "'Asia/Tokyo'": "Asia/Tokyo",
		"CTT": "Asia/Shanghai", "JST": "Asia/Tokyo", "PRC": "PRC", "GMT+8": "Etc/GMT-8", "GMT+08:00": "Etc/GMT-8", "+08:00": "Etc/GMT-8", "UTC-3": "Etc/GMT+3", "GMT+5:30": "+05:30", "-0330": "-03:30",
	} {
		z, problem := parseZone(name)
		if got := z.offset; problem != "" || z.Location != nil && z.String() != want || z.Location == nil && got != want {
			t.Errorf("%q: %s, %s %s", name, cmp.Or(got, "no offset"), z, problem)
		}
	}
	for _, name := range []string{"CCT", "GMT+", "GMT+25", "Nowhere/Town"} {
		if z, problem := parseZone(name); problem == "" {
			t.Errorf("%q: %s", name, z)
		}
	}
}
