package http

import (
	"bytes"
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
)

var (
	opCreateService = op(namingArea, clientWrite, (*request).createService).with(sdkAdmin)
	opRemoveService = op(namingArea, clientWrite, (*request).removeService).with(sdkAdmin)
	opUpdateService = op(namingArea, clientWrite, (*request).updateService).with(sdkAdmin)
	opShowService   = op(namingArea, clientRead, (*request).showService).with(mirrored | sdkAdmin)
	opListServices  = op(namingArea, clientList, (*request).listServices).with(mirrored | clientAPI)
	opSelectorTypes = op(namingArea, authenticated, (*request).selectorTypes)
	opServiceNames  = op(namingArea, clientList, (*request).serviceNames).with(listsAll)
)

func serviceRows() []row {
	return []row{
		{post, "/v1/ns/service", opCreateService},
		{deleteAny, "/v1/ns/service", opRemoveService},
		{put, "/v1/ns/service", opUpdateService},
		{get, "/v1/ns/service", opShowService},
		{get, "/v1/ns/service/list", opListServices},
		{get, "/v1/ns/service/names", opServiceNames},
		{get, "/v1/ns/service/selector/types", opSelectorTypes.with(absentIn142)},
	}
}

func (r *request) createService() error {
	key, meta := r.springKey(), r.serviceMeta()
	if r.err != nil {
		return r.err
	}
	return r.doOK(key, naming.CreateService{Meta: meta})
}

// serviceMeta reads the settings of a service, with defaults for absent parameters.
func (r *request) serviceMeta() naming.ServiceMeta {
	var threshold float64
	if s := r.stringOr("protectThreshold", "0"); r.err == nil {
		f, err := parseDouble(strings.TrimSpace(s))
		if err != nil {
			r.setErr(errdefs.Rejected("Failed to convert value of type 'java.lang.String' to required type 'float'; "+
				"nested exception is java.lang.NumberFormatException: %s;caused: %s", err, err))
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
	if r.endOutage(key) {
		return nil
	}
	if !r.usesV1Model() && !r.selectsDataModel() {
		if err := r.requireService(key); err != nil {
			return err
		}
	}
	err := r.doOK(key, naming.RemoveService{})
	if err == nil && r.s.cfg.Reader.View(key) == nil { // with ver=, the serving data model may keep it
		r.s.cfg.Outages.Deleted(key)
	}
	return err
}

// requireService rejects the removal of an unknown service. The v2 data model does not, because
// the command may be a retry of one that succeeded.
func (r *request) requireService(key naming.Key) error {
	if r.s.cfg.Reader.View(key) != nil {
		return nil
	}
	if err := awaitSync(r.s.cfg.SyncStore); err != nil { // another node may have just created it
		return err
	}
	if r.s.cfg.Reader.View(key) == nil {
		return errdefs.Rejected("service %s not found!", key.Grouped())
	}
	return nil
}

func (r *request) updateService() error {
	key := r.key()
	threshold, _ := parseDouble(string(r.required("protectThreshold"))) // an invalid number is 0
	meta := naming.ServiceMeta{ProtectThreshold: clampThreshold(threshold), Metadata: r.metadata(), Selector: r.selector()}
	if r.err != nil {
		return r.err
	}
	return r.doOK(key, naming.UpdateService{Meta: meta})
}

// clampThreshold clamps f to the range 0 to 1. NaN becomes 0.
func clampThreshold(f float64) float64 {
	if !(f > 0) {
		return 0
	}
	return min(f, 1)
}

// selector reads the selector, which clients escape twice.
func (r *request) selector() naming.Selector {
	s := r.optionalText("selector")
	if s == "" || r.err != nil {
		return naming.Selector{Type: "none"}
	}
	if un, err := url.QueryUnescape(s); err == nil {
		s = un
	}
	sel, err := wire.ParseSelector(s)
	r.setErrIf(withCode(codeSelectorError, err))
	if r.err == nil {
		r.setErrIf(naming.CheckName("selector", sel.Expression))
	}
	return sel
}

func (r *request) selectorTypes() error { return r.result([]string{"label", "none"}) }

func (r *request) showService() error {
	key := r.springKey()
	if r.err != nil {
		return r.err
	}
	v, err := r.viewOrNotFound(key, errdefs.NotFound("service %s is not found!", key.Grouped()))
	if err != nil {
		return err
	}
	if v == nil && !r.selectsDataModel() { // Nacos 2.0.3 alone makes up a service
		return r.serviceNotFound(key, nil)
	}
	r.json(wire.AppendService(r.begin(), key, v, r.usesV1Model()))
	return nil
}

func (r *request) listServices() error {
	no, size := r.requiredLenientInt("pageNo"), r.requiredLenientInt("pageSize")
	ns := r.name("namespaceId", naming.DefaultNamespace)
	group := r.name("groupName", naming.DefaultGroup)
	keep := r.serviceFilter()
	if r.err != nil {
		return r.err
	}
	nameOf := func(k naming.Key) string { return k.Name }
	if group == "*" && r.emulates142() {
		group, nameOf = "", naming.Key.Grouped
	}
	keys, total, err := r.servicePage(ns, group, keep, no, size)
	if err != nil {
		return err
	}
	names := make([]string, len(keys))
	for i, k := range keys {
		names[i] = nameOf(k)
	}
	r.stream(func(b []byte, flush wire.Flush) []byte { return wire.AppendServiceList(b, flush, names, total) })
	return nil
}

// servicePage returns one page of the services of a group, or of all groups if group is "", and
// their total count. If keep is not nil, it filters the services.
func (r *request) servicePage(ns, group string, keep func(*naming.View) bool, no, size int) ([]naming.Key, int, error) {
	if keep == nil && !r.selectsDataModel() && r.canReadGroup(ns, cmp.Or(group, "*")) {
		keys, total := r.s.cfg.Reader.ServicePage(ns, group, false, no, size)
		return keys, total, nil
	}
	list, err := r.services(ns)
	if err != nil {
		return nil, 0, err
	}
	keys, total := naming.PageOf(filterSeq(list, func(k naming.Key) bool {
		if group != "" && k.Group != group {
			return false
		}
		if keep == nil {
			return true
		}
		v := r.s.cfg.Reader.View(k)
		return v != nil && keep(v)
	}), no, size)
	return keys, total, nil
}

// serviceFilter parses the selector of a service list, or returns nil for no filter. Nacos 2.0
// ignores the selector. So do the upgrade operations, where it would cost a remote call per
// service.
func (r *request) serviceFilter() func(*naming.View) bool {
	if !r.usesV1Model() || r.selectsDataModel() {
		return nil
	}
	s := r.optionalText("selector")
	if s == "" || r.err != nil {
		return nil
	}
	keep, err := wire.ParseFilter(s)
	r.setErrIf(err)
	return keep
}

func (r *request) serviceNames() error {
	ns, expr := strings.TrimSpace(r.stringOr("namespaceId", "")), r.stringOr("expr", "")
	ownedOnly := r.springBool("responsibleOnly", false) && r.usesV1Model() // 2.0 ignores it
	match := r.namePattern("expr", expr)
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
		if match(k) && (!ownedOnly || r.s.cfg.Owner(k) == r.s.cfg.Members.Self().Address()) {
			list = append(list, r.searchResultName(k))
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
	if r.emulates142() {
		count = len(names) // of namespaces
	}
	b = strconv.AppendInt(append(b, `},"count":`...), int64(count), 10)
	r.json(append(b, '}'))
	return nil
}

// namePattern returns a filter for grouped names that contain the parts of expr in order. Nacos
// treats expr as a regular expression; only the wildcards ".*" and "*" are supported here.
func (r *request) namePattern(param, expr string) func(naming.Key) bool {
	if len(expr) > naming.MaxName {
		r.setErr(errdefs.Invalid("parameter %s is longer than %d bytes", param, naming.MaxName))
	}
	pieces := bytes.Split([]byte(strings.ReplaceAll(expr, ".*", "*")), []byte("*"))
	var name []byte // reused, since there may be a million services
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

// searchResultName returns a service's name for the results of a name search. For the v1 data model
// Nacos omits the group.
func (r *request) searchResultName(k naming.Key) string {
	if r.usesV1Model() {
		return k.Name
	}
	return k.Grouped()
}
