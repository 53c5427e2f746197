package http

import (
	"bytes"
	"cmp"
	"iter"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

func (r *request) createService() error {
	key, meta := r.springKey(), r.serviceMeta()
	if r.err != nil {
		return r.err
	}
	return r.doOK(key, naming.CreateService{Meta: meta})
}

// serviceMeta reads what is said of a service; what is not has its default.
func (r *request) serviceMeta() naming.ServiceMeta {
	var threshold float64
	if s := r.springOr("protectThreshold", "0"); r.err == nil {
		f, err := parseDouble(strings.TrimSpace(s))
		if err != nil {
			r.fault(naming.Rejected("Failed to convert value of type 'java.lang.String' to required type 'float'; nested exception is java.lang.NumberFormatException: %s;caused: %s", err, err))
		}
		threshold = f
	}
	meta := naming.ServiceMeta{ProtectThreshold: clampThreshold(threshold), Selector: r.selector()}
	meta.Metadata = r.metadata()
	return meta
}

func (r *request) removeService() error {
	key := r.springKey()
	if r.err != nil {
		return r.err
	}
	return r.doOK(key, naming.RemoveService{})
}

func (r *request) updateService() error {
	key := r.key()
	threshold, _ := parseDouble(string(r.required("protectThreshold"))) // what is no number is 0
	meta := naming.ServiceMeta{ProtectThreshold: clampThreshold(threshold), Metadata: r.metadata(), Selector: r.selector()}
	if r.err != nil {
		return r.err
	}
	return r.doOK(key, naming.UpdateService{Meta: meta})
}

// clampThreshold makes a number of what may be none; outside 0 to 1 it means what the
// nearer end means.
func clampThreshold(f float64) float64 {
	if !(f > 0) {
		return 0
	}
	return min(f, 1)
}

// selector reads the selector, which clients escape twice.
func (r *request) selector() naming.Selector {
	s := r.textOf("selector")
	if s == "" || r.err != nil {
		return naming.Selector{Type: "none"}
	}
	if un, err := url.QueryUnescape(s); err == nil {
		s = un
	}
	sel, err := wire.ParseSelector(s)
	r.faultIf(withCode(selectorError, err))
	if r.err == nil {
		r.faultIf(naming.CheckName("selector", sel.Expression))
	}
	return sel
}

func (r *request) showService() error {
	key := r.springKey()
	if r.err != nil {
		return r.err
	}
	v, err := r.detail(key, naming.NotFound("service %s is not found!", key.Grouped()))
	if err != nil {
		return err
	}
	r.json(wire.AppendService(r.begin(), key, v, r.by1X()))
	return nil
}

func (r *request) listServices() error {
	no, size := r.requiredLenient("pageNo"), r.requiredLenient("pageSize")
	ns := r.name("namespaceId", naming.DefaultNamespace)
	group := r.name("groupName", naming.DefaultGroup)
	pass := r.filter()
	if r.err != nil {
		return r.err
	}
	shown := func(k naming.Key) string { return k.Name }
	if group == "*" && r.is142() {
		group, shown = "", naming.Key.Grouped
	}
	keys, total, err := r.servicePage(ns, group, pass, no, size)
	if err != nil {
		return err
	}
	names := make([]string, len(keys))
	for i, k := range keys {
		names[i] = shown(k)
	}
	r.json(wire.AppendServiceList(r.begin(), names, total))
	return nil
}

// servicePage returns page no of the services of a group that pass, or of all groups if group is "", and how many they
// are. nil: all pass.
func (r *request) servicePage(ns, group string, pass func(*naming.View) bool, no, size int) ([]naming.Key, int, error) {
	if pass == nil && r.structure == 0 && r.readsGroup(ns, cmp.Or(group, "*")) {
		keys, total := r.s.cfg.Reader.ServicePage(ns, group, false, no, size)
		return keys, total, nil
	}
	list, err := r.services(ns)
	if err != nil {
		return nil, 0, err
	}
	keys, total := naming.PageOf(only(list, func(k naming.Key) bool {
		if group != "" && k.Group != group {
			return false
		}
		if pass == nil {
			return true
		}
		v := r.s.cfg.Reader.View(k)
		return v != nil && pass(v)
	}), no, size)
	return keys, total, nil
}

// only yields what passes.
func only[T any](list iter.Seq[T], pass func(T) bool) iter.Seq[T] {
	return func(yield func(T) bool) {
		for x := range list {
			if pass(x) && !yield(x) {
				return
			}
		}
	}
}

// filter reads which services a list is to show; nil: all. 2.0 passes over it, and so do the
// operations of the upgrade: each service would be a question to another node.
func (r *request) filter() func(*naming.View) bool {
	if !r.by1X() || r.structure != 0 {
		return nil
	}
	s := r.textOf("selector")
	if s == "" || r.err != nil {
		return nil
	}
	pass, err := wire.ParseFilter(s)
	r.faultIf(err)
	return pass
}

// pageOf returns page no (from 1) of list.
func pageOf[T any](list []T, no, size int) []T {
	begin, end := naming.PageBounds(len(list), no, size)
	return list[begin:end]
}

func (r *request) serviceNames() error {
	ns, expr := strings.TrimSpace(r.springOr("namespaceId", "")), r.springOr("expr", "")
	own := r.springBool("responsibleOnly", false) && r.by1X() // 2.0 passes over it
	match := r.pattern("expr", expr)
	if r.err != nil {
		return r.err
	}
	keys, err := r.services(ns)
	if err != nil {
		return err
	}
	names := map[string][]string{}
	if ns != "" {
		names[ns] = nil
	}
	for k := range keys {
		list := names[k.Namespace]
		if match(k) && (!own || r.s.cfg.Owner(k) == r.s.cfg.Members.Self().Address()) {
			list = append(list, r.searched(k))
		}
		names[k.Namespace] = list
	}
	count := 0
	b := append(r.begin(), `{"services":{`...)
	for i, ns := range slices.Sorted(maps.Keys(names)) {
		slices.Sort(names[ns])
		names[ns] = slices.Compact(names[ns])
		count += len(names[ns])
		if i > 0 {
			b = append(b, ',')
		}
		b = wire.AppendStrings(append(wire.AppendString(b, ns), ':'), names[ns])
	}
	if r.is142() {
		count = len(names) // of namespaces
	}
	b = strconv.AppendInt(append(b, `},"count":`...), int64(count), 10)
	r.json(append(b, '}'))
	return nil
}

// pattern returns a filter by grouped names: they must contain the pieces of expr in this
// order. Nacos takes expr for a regular expression; of those only ".*", or "*", is left.
func (r *request) pattern(param, expr string) func(naming.Key) bool {
	if len(expr) > naming.MaxName {
		r.fault(naming.Invalid("parameter %s is longer than %d bytes", param, naming.MaxName))
	}
	pieces := bytes.Split([]byte(strings.ReplaceAll(expr, ".*", "*")), []byte("*"))
	var name []byte // the same memory for all: there may be a million
	return func(k naming.Key) bool {
		name = k.AppendGrouped(name[:0])
		rest := name
		for _, p := range pieces {
			i := bytes.Index(rest, p)
			if i < 0 {
				return false
			}
			rest = rest[i+len(p):]
		}
		return true
	}
}
