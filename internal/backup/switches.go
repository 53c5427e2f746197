package backup

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/naming"
)

// Switch is one of the naming service's runtime switches, in the form that PUT
// /v1/ns/operator/switches accepts.
type Switch struct {
	Entry string `json:"entry"`
	Value string `json:"value"`
}

// switches has a getter for each switch that is backed up. Switches about a cluster's own nodes or
// an upgrade in progress are excluded, because elsewhere they are meaningless or harmful.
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

// SwitchValue returns the value of a switch. It returns false if the switch is unknown or is not
// backed up.
func SwitchValue(s *naming.Switches, entry string) (string, bool) {
	value := switches[entry]
	if value == nil {
		return "", false
	}
	return value(s), true
}

// SwitchesOf returns the switches that differ from their defaults, sorted by name.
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
