package naming

import (
	"encoding/json"
	"maps"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"nactor/internal/errdefs"
	"nactor/internal/nodestate"
)

// Set returns a copy of the switches with one entry changed (PUT /operator/switches,
// SwitchManager.update in Nacos 2.0.3). As in Nacos, an unknown entry is ignored: Set returns s
// itself.
//
// Errors have kind [errdefs.KindInvalid], with Nacos's message where it has one. Set also rejects values
// that Nacos accepts and later fails on: non-positive heartbeat intervals, unknown server states
// and infinite numbers.
func (s *Switches) Set(entry, value string) (*Switches, error) {
	set := switchEntries[entry]
	if set == nil {
		return s, nil
	}
	if !utf8.ValidString(value) {
		return nil, errdefs.Invalid("the value of switch %s is not valid UTF-8", entry)
	}
	c := s.clone()
	if err := set(c, value); err != nil {
		return nil, err
	}
	return c, nil
}

// KnownSwitch reports whether [Switches.Set] knows an entry.
func KnownSwitch(entry string) bool { return switchEntries[entry] != nil }

// listedEntries has the entries of the switches that the list of switches shows under another name,
// each with the prefix of its value.
var listedEntries = map[string]struct{ entry, prefix string }{
	"healthCheckEnabled":     {entry: "check"},
	"distroEnabled":          {entry: "distro"},
	"checkTimes":             {entry: "healthCheckTimes"},
	"defaultPushCacheMillis": {entry: "pushCacheMillis"},
	"pushJavaVersion":        {"pushVersion", "java:"},
	"pushPythonVersion":      {"pushVersion", "python:"},
	"pushCVersion":           {"pushVersion", "c:"},
	"pushGoVersion":          {"pushVersion", "go:"},
	"pushCSharpVersion":      {"pushVersion", "csharp:"},
}

// fixedSwitches are in the list of switches, but no entry sets them.
var fixedSwitches = []string{
	"adWeightMap", "incrementalList", "healthCheckWhiteList", "enableAuthentication", "name", "checksum",
}

// SwitchEntry returns the arguments of [Switches.Set] for a request, which may name a switch as the
// list of switches does. It returns an error for a listed name that cannot be set.
func SwitchEntry(name, value string) (entry, entryValue string, err error) {
	if slices.Contains(fixedSwitches, name) {
		return "", "", errdefs.Invalid("%s is listed with the switches, but cannot be set as an entry", name)
	}
	if listed, ok := listedEntries[name]; ok {
		return listed.entry, listed.prefix + value, nil
	}
	return name, value, nil
}

// Masks reports whether setting entry would overwrite a field that differs between the old switches
// s and the current switches now.
func (s *Switches) Masks(now *Switches, entry, value string) (bool, error) {
	if s == nil || s == now {
		return false, nil
	}
	oldWithEntry, err := s.Set(entry, value)
	if err != nil {
		return false, err
	}
	nowWithEntry, err := now.Set(entry, value)
	if err != nil {
		return false, err
	}
	oldFields, nowFields := reflect.ValueOf(s).Elem(), reflect.ValueOf(now).Elem()
	oldResult, nowResult := reflect.ValueOf(oldWithEntry).Elem(), reflect.ValueOf(nowWithEntry).Elem()
	same := func(a, b reflect.Value) bool { return reflect.DeepEqual(a.Interface(), b.Interface()) }
	for i := range oldFields.NumField() {
		if !same(oldFields.Field(i), nowFields.Field(i)) && same(oldResult.Field(i), nowResult.Field(i)) {
			return true, nil
		}
	}
	return false, nil
}

func (s *Switches) clone() *Switches {
	c := *s
	c.Masters = slices.Clone(s.Masters)
	c.IncrementalList = slices.Clone(s.IncrementalList)
	c.HealthCheckWhiteList = slices.Clone(s.HealthCheckWhiteList)
	c.AdWeightMap, c.LimitedURLMap = maps.Clone(s.AdWeightMap), maps.Clone(s.LimitedURLMap)
	if s.OverriddenServerStatus != nil {
		c.OverriddenServerStatus = new(*s.OverriddenServerStatus)
	}
	if s.Checksum != nil {
		c.Checksum = new(*s.Checksum)
	}
	return &c
}

var switchEntries = map[string]func(*Switches, string) error{
	"batch":           setBatch,
	"distroThreshold": setDistroThreshold,
	"clientBeatInterval": func(s *Switches, v string) error {
		return setInt(&s.ClientBeatInterval, v, 1, "clientBeatInterval must be positive")
	},
	"pushVersion":       setPushVersion,
	"httpHealthParams":  healthParams(func(s *Switches) *HealthParams { return &s.HTTPHealthParams }),
	"mysqlHealthParams": healthParams(func(s *Switches) *HealthParams { return &s.MySQLHealthParams }),
	"tcpHealthParams":   healthParams(func(s *Switches) *HealthParams { return &s.TCPHealthParams }),
	"pushCacheMillis": func(s *Switches, v string) error {
		return setInt(&s.DefaultPushCacheMillis, v, 10000, "min cache time for http or tcp is too small(<10000)")
	},
	"defaultCacheMillis": func(s *Switches, v string) error {
		return setInt(&s.DefaultCacheMillis, v, 1000, "min default cache time  is too small(<1000)")
	},
	"masters": func(s *Switches, v string) error {
		s.Masters = javaSplit(v, ",")
		return nil
	},
	"distro":      boolSwitch(func(s *Switches) *bool { return &s.DistroEnabled }),
	"check":       boolSwitch(func(s *Switches) *bool { return &s.HealthCheckEnabled }),
	"pushEnabled": boolSwitch(func(s *Switches) *bool { return &s.PushEnabled }),
	"serviceStatusSynchronizationPeriodMillis": func(s *Switches, v string) error {
		return setInt(&s.ServiceStatusSynchronizationPeriodMillis, v, 5000, "serviceStatusSynchronizationPeriodMillis is too small(<5000)")
	},
	// Nacos's message says 15000, but it checks for 1000.
	"serverStatusSynchronizationPeriodMillis": func(s *Switches, v string) error {
		return setInt(&s.ServerStatusSynchronizationPeriodMillis, v, 1000, "serverStatusSynchronizationPeriodMillis is too small(<15000)")
	},
	"healthCheckTimes": func(s *Switches, v string) error {
		n, err := strconv.ParseInt(v, 10, 32)
		if err != nil {
			return notNumber(v)
		}
		s.CheckTimes = int(n)
		return nil
	},
	"disableAddIP":             boolSwitch(func(s *Switches) *bool { return &s.DisableAddIP }),
	"sendBeatOnly":             boolSwitch(func(s *Switches) *bool { return &s.SendBeatOnly }),
	"limitedUrlMap":            setLimitedURLs,
	"enableStandalone":         boolSwitch(func(s *Switches) *bool { return &s.EnableStandalone }),
	"overriddenServerStatus":   setServerStatus,
	"defaultInstanceEphemeral": boolSwitch(func(s *Switches) *bool { return &s.DefaultInstanceEphemeral }),
	"distroServerExpiredMillis": func(s *Switches, v string) error {
		return setInt(&s.DistroServerExpiredMillis, v, -1<<63, "")
	},
	"lightBeatEnabled":             lenientBoolSwitch(func(s *Switches) *bool { return &s.LightBeatEnabled }),
	"autoChangeHealthCheckEnabled": lenientBoolSwitch(func(s *Switches) *bool { return &s.AutoChangeHealthCheckEnabled }),
	"doubleWriteEnabled":           lenientBoolSwitch(func(s *Switches) *bool { return &s.DoubleWriteEnabled }),
}

// boolSwitch parses a boolean: "true" in any letter case is true, anything else is false.
func boolSwitch(field func(*Switches) *bool) func(*Switches, string) error {
	return func(s *Switches, v string) error {
		*field(s) = strings.EqualFold(v, "true")
		return nil
	}
}

// lenientBoolSwitch is like boolSwitch, but also accepts y, yes, on and t.
func lenientBoolSwitch(field func(*Switches) *bool) func(*Switches, string) error {
	return func(s *Switches, v string) error {
		*field(s) = slices.Contains([]string{"y", "yes", "on", "true", "t"}, strings.ToLower(v))
		return nil
	}
}

// healthParams parses a JSON object. Omitted fields keep their values.
func healthParams(field func(*Switches) *HealthParams) func(*Switches, string) error {
	return func(s *Switches, v string) error {
		if err := json.Unmarshal([]byte(v), field(s)); err != nil {
			return errdefs.Invalid(`health check parameters must be like {"max":5000,"min":500,"factor":0.85}: %w`, err)
		}
		return s.checkBatch()
	}
}

// notNumber returns the message of Java's NumberFormatException.
func notNumber(v string) error {
	return errdefs.Invalid("For input string: %q", errdefs.Truncate(v, maxEcho))
}

// setInt parses v into field. A value below minimum fails with the message tooSmall.
func setInt(field *int64, v string, minimum int64, tooSmall string) error {
	n, err := strconv.ParseInt(v, 10, 64)
	if err != nil {
		return notNumber(v)
	}
	if n < minimum {
		return errdefs.Invalid("%s", tooSmall)
	}
	*field = n
	return nil
}

func setDistroThreshold(s *Switches, v string) error {
	if v == "" {
		return errdefs.Invalid("empty String") // Java's message differs for floats
	}
	f, err := strconv.ParseFloat(v, 32)
	if err != nil || math.IsInf(f, 0) || math.IsNaN(f) {
		return notNumber(v)
	}
	if f <= 0 {
		text := strconv.FormatFloat(f, 'f', -1, 32)
		if !strings.Contains(text, ".") {
			text += ".0" // as Java prints it
		}
		return errdefs.Invalid("distroThreshold can not be zero or negative: %s", text)
	}
	s.DistroThreshold, _ = strconv.ParseFloat(v, 64) // 0.6, not the nearest float32, 0.6000000238
	return nil
}

var versionPattern = regexp.MustCompile(`^[0-9]+\.[0-9]+\.[0-9]+$`)

// setPushVersion accepts one version, as Nacos does, or a comma-separated list.
func setPushVersion(s *Switches, v string) error {
	for one := range strings.SplitSeq(v, ",") {
		if err := setOnePushVersion(s, one); err != nil {
			return err
		}
	}
	return nil
}

func setOnePushVersion(s *Switches, v string) error {
	kind, version, _ := strings.Cut(v, ":")
	if !versionPattern.MatchString(version) {
		return errdefs.Invalid(`illegal version, must match: [0-9]+\.[0-9]+\.[0-9]+`)
	}
	switch kind {
	case "java":
		s.PushJavaVersion = version
	case "python":
		s.PushPythonVersion = version
	case "c":
		s.PushCVersion = version
	case "go":
		s.PushGoVersion = version
	case "csharp":
		s.PushCSharpVersion = version
	default:
		return errdefs.Invalid("unsupported client type: %s", errdefs.Truncate(kind, maxEcho))
	}
	return nil
}

func setLimitedURLs(s *Switches, v string) error {
	limits := map[string]int{}
	if v == "" { // Nacos ignores an empty value, so its last limit cannot be removed
		s.LimitedURLMap = limits
		return nil
	}
	for _, entry := range javaSplit(v, ",") {
		parts := javaSplit(entry, ":")
		if len(parts) < 2 {
			return errdefs.Invalid("invalid input for limited urls")
		}
		prefix, status := parts[0], parts[1]
		if prefix == "" {
			return errdefs.Invalid("url can not be empty, url: %s", prefix)
		}
		n, err := strconv.ParseInt(status, 10, 32)
		if err != nil {
			return notNumber(status)
		}
		// Nacos also accepts values above 999, which are not valid HTTP status codes.
		if n <= 0 || n > 999 {
			return errdefs.Invalid("illegal normal status code: %d", n)
		}
		limits[prefix] = int(n)
	}
	s.LimitedURLMap = limits
	return nil
}

// serverStates are the valid values of overriddenServerStatus. Nacos accepts any string and fails
// at the next refresh.
var serverStates = []nodestate.State{
	nodestate.Up, nodestate.Down, nodestate.Starting, nodestate.Paused, nodestate.WriteOnly, nodestate.ReadOnly,
}

func setServerStatus(s *Switches, v string) error {
	if v == "" || v == "null" {
		s.OverriddenServerStatus = nil
		return nil
	}
	if !slices.Contains(serverStates, nodestate.State(v)) {
		return errdefs.Invalid("overriddenServerStatus must be one of " +
			"UP, DOWN, STARTING, PAUSED, WRITE_ONLY, READ_ONLY, or null to clear it")
	}
	s.OverriddenServerStatus = &v
	return nil
}
