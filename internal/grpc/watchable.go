package grpc

import (
	"slices"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// pattern selects the names of a fuzzy watch. Clients spell it namespace>>group>>name.
type pattern struct{ namespace, group, name string }

// maxWatchText bounds the length of a pattern.
const maxWatchText = 2048

func parsePattern(s string) (pattern, error) {
	parts := strings.SplitN(s, ">>", 4)
	if len(s) > maxWatchText || len(parts) != 3 || slices.Contains(parts, "") {
		return pattern{}, errdefs.Invalid("groupKeyPattern must have the form namespace>>group>>name, and at most %d bytes", maxWatchText)
	}
	return pattern{parts[0], parts[1], parts[2]}, nil
}

func (p pattern) String() string { return p.namespace + ">>" + p.group + ">>" + p.name }

func (p pattern) matches(r auth.Resource) bool {
	return p.namespace == r.Namespace && matchPart(p.group, r.Group) && matchPart(p.name, r.Name)
}

// matchPart matches a group or name; * is a wildcard only at either end. The rules must be exactly
// those of the clients, which match each pushed change against their patterns again.
func matchPart(pattern, s string) bool {
	anyStart, anyEnd := strings.HasPrefix(pattern, "*"), strings.HasSuffix(pattern, "*")
	literal := strings.ReplaceAll(strings.Trim(pattern, "*"), "*", "")
	switch {
	case anyStart && anyEnd:
		return strings.Contains(s, literal)
	case anyStart:
		return strings.HasSuffix(s, literal)
	case anyEnd:
		return strings.HasPrefix(s, literal)
	}
	return pattern == literal && s == literal
}

// watchable describes configs or services to a fuzzy watch.
type watchable struct {
	kind    auth.Kind
	find    func(*Config, pattern) []auth.Resource // the matching names; they need not exist
	exists  func(*Config, auth.Resource) bool
	deleted func(*Config, auth.Resource) bool // whether a missing name may be reported as removed
	key     func(auth.Resource) string        // the name as clients spell it
	parse   func(key string) (r auth.Resource, valid bool)

	// The vocabulary of the pushes.
	module, listType, changeType string
	keyField, changeField        string
	listed, added, removed       string
	batchSize                    int
}

var watchableConfigs = &watchable{
	kind: auth.Config,
	find: func(cfg *Config, p pattern) (out []auth.Resource) {
		keys := cfg.Configs.Keys(func(k configs.Key) bool { return p.matches(auth.ConfigResource(k)) })
		slices.SortFunc(keys, configs.Key.Compare)
		for _, k := range keys {
			out = append(out, auth.ConfigResource(k))
		}
		return out
	},
	exists: func(cfg *Config, r auth.Resource) bool {
		e := cfg.Configs.Entry(configs.NewKey(r.Namespace, r.Group, r.Name))
		return e != nil && e.Main != nil
	},
	deleted: func(cfg *Config, r auth.Resource) bool {
		return cfg.Configs.AnnouncesAbsence(configs.NewKey(r.Namespace, r.Group, r.Name))
	},
	key: func(r auth.Resource) string {
		return groupKeyEscaper.Replace(r.Name) + "+" + groupKeyEscaper.Replace(r.Group) + "+" + groupKeyEscaper.Replace(r.Namespace)
	},
	parse: func(key string) (auth.Resource, bool) { // valid names need no escapes
		name, group, namespace := splitKey(key, "+")
		k := configs.NewKey(namespace, group, name)
		return auth.Resource{Namespace: namespace, Group: group, Name: name, Kind: auth.Config}, k.Check() == nil
	},
	module: "config", listType: "ConfigFuzzyWatchSyncRequest", changeType: "ConfigFuzzyWatchChangeNotifyRequest",
	keyField: "groupKey", changeField: "changeType",
	listed: "ADD_CONFIG", added: "CONFIG_CHANGED", removed: "DELETE_CONFIG",
	batchSize: 20,
}

var groupKeyEscaper = strings.NewReplacer("+", "%2B", "%", "%25")

// To a fuzzy watch, a service exists while it has instances.
var watchableServices = &watchable{
	kind: auth.Service,
	find: func(cfg *Config, p pattern) (out []auth.Resource) {
		for k := range cfg.Reader.Services(p.namespace) {
			if p.matches(resource(k)) {
				out = append(out, resource(k))
			}
		}
		return out
	},
	exists: func(cfg *Config, r auth.Resource) bool {
		v := cfg.Reader.View(serviceKey(r))
		return v != nil && len(v.Instances) > 0
	},
	deleted: func(*Config, auth.Resource) bool { return true },
	key:     func(r auth.Resource) string { return serviceKey(r).String() },
	parse: func(key string) (auth.Resource, bool) {
		namespace, group, name := splitKey(key, "@@")
		k := naming.Key{Namespace: namespace, Group: group, Name: name}
		return resource(k), name != "" && k.Check() == nil
	},
	module: "naming", listType: "NamingFuzzyWatchSyncRequest", changeType: "NamingFuzzyWatchChangeNotifyRequest",
	keyField: "serviceKey", changeField: "changedType",
	listed: "ADD_SERVICE", added: "ADD_SERVICE", removed: "DELETE_SERVICE",
	batchSize: 10,
}

func splitKey(key, separator string) (first, second, rest string) {
	first, rest, _ = strings.Cut(key, separator)
	second, rest, _ = strings.Cut(rest, separator)
	return first, second, rest
}

func serviceKey(r auth.Resource) naming.Key {
	return naming.Key{Namespace: r.Namespace, Group: r.Group, Name: r.Name}
}

// Values of the syncType field.
const (
	syncInitial  = "FUZZY_WATCH_INIT_NOTIFY"
	syncFinished = "FINISH_FUZZY_WATCH_INIT_NOTIFY"
	syncDiff     = "FUZZY_WATCH_DIFF_SYNC_NOTIFY"
	syncChange   = "FUZZY_WATCH_RESOURCE_CHANGED"
)

// watchPush is a push of a fuzzy watch, without its request ID.
type watchPush struct {
	kind   string
	fields map[string]any
}

// change returns the push for one added or removed key.
func (of *watchable) change(key, what string) watchPush {
	return watchPush{of.changeType, map[string]any{"module": of.module, "syncType": syncChange, of.keyField: key, of.changeField: what}}
}

// list returns the pushes for a list of added keys. An initial list ends with a marker, which the
// application waits for.
func (of *watchable) list(p pattern, keys []string, initial bool) (out []watchPush) {
	push := func(syncType string, current, total int, keys []string) {
		contexts := make([]map[string]string, len(keys))
		for i, key := range keys {
			contexts[i] = map[string]string{of.keyField: key, "changedType": of.listed}
		}
		out = append(out, watchPush{of.listType, map[string]any{
			"module": of.module, "syncType": syncType, "groupKeyPattern": p.String(), "currentBatch": current,
			"totalBatch": total, "contexts": contexts,
		}})
	}
	syncType := syncDiff
	if initial {
		syncType = syncInitial
	}
	batches := slices.Collect(slices.Chunk(keys, of.batchSize))
	for i, batch := range batches {
		push(syncType, i+1, len(batches), batch)
	}
	if initial {
		push(syncFinished, 0, 0, nil)
	}
	return out
}
