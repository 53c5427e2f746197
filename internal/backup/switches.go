package backup

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/naming"
)

// Switch is one setting of the naming service that operators change while it runs, as
// PUT /v1/ns/operator/switches takes it.
type Switch struct {
	Entry string `json:"entry"`
	Value string `json:"value"`
}

// switches returns the value of each switch that is kept. Those about the nodes of one cluster,
// and about an upgrade that is under way, are not: they mean nothing elsewhere, or do harm.
var switches = map[string]func(*naming.Switches) string{
	"clientBeatInterval": func(s *naming.Switches) string { return strconv.FormatInt(s.ClientBeatInterval, 10) },
	"pushCacheMillis":    func(s *naming.Switches) string { return strconv.FormatInt(s.DefaultPushCacheMillis, 10) },
	"defaultCacheMillis": func(s *naming.Switches) string { return strconv.FormatInt(s.DefaultCacheMillis, 10) },
	"distroThreshold":    func(s *naming.Switches) string { return strconv.FormatFloat(s.DistroThreshold, 'f', -1, 64) },
	"healthCheckTimes":   func(s *naming.Switches) string { return strconv.Itoa(s.CheckTimes) },
	"pushVersion": func(s *naming.Switches) string {
		return "c:" + s.PushCVersion + ",go:" + s.PushGoVersion + ",java:" + s.PushJavaVersion + ",python:" + s.PushPythonVersion
	},
	"httpHealthParams":  func(s *naming.Switches) string { return s.HTTPHealthParams.String() },
	"mysqlHealthParams": func(s *naming.Switches) string { return s.MySQLHealthParams.String() },
	"tcpHealthParams":   func(s *naming.Switches) string { return s.TCPHealthParams.String() },
	"limitedUrlMap": func(s *naming.Switches) string {
		var out []string
		for _, url := range slices.Sorted(maps.Keys(s.LimitedURLMap)) {
			out = append(out, fmt.Sprintf("%s:%d", url, s.LimitedURLMap[url]))
		}
		return strings.Join(out, ",")
	},
	"check":                        func(s *naming.Switches) string { return strconv.FormatBool(s.HealthCheckEnabled) },
	"pushEnabled":                  func(s *naming.Switches) string { return strconv.FormatBool(s.PushEnabled) },
	"disableAddIP":                 func(s *naming.Switches) string { return strconv.FormatBool(s.DisableAddIP) },
	"sendBeatOnly":                 func(s *naming.Switches) string { return strconv.FormatBool(s.SendBeatOnly) },
	"lightBeatEnabled":             func(s *naming.Switches) string { return strconv.FormatBool(s.LightBeatEnabled) },
	"defaultInstanceEphemeral":     func(s *naming.Switches) string { return strconv.FormatBool(s.DefaultInstanceEphemeral) },
	"autoChangeHealthCheckEnabled": func(s *naming.Switches) string { return strconv.FormatBool(s.AutoChangeHealthCheckEnabled) },
}

// SwitchValue returns the value of a switch that is kept; false: there is none of that name.
func SwitchValue(s *naming.Switches, entry string) (string, bool) {
	value := switches[entry]
	if value == nil {
		return "", false
	}
	return value(s), true
}

// SwitchesOf returns the switches that somebody has set, sorted.
func SwitchesOf(s *naming.Switches) []*Switch {
	var out []*Switch
	defaults := naming.DefaultSwitches()
	for _, entry := range slices.Sorted(maps.Keys(switches)) {
		if v := switches[entry](s); v != switches[entry](defaults) {
			out = append(out, &Switch{entry, v})
		}
	}
	return out
}
