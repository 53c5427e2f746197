package outage

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
	"nactor/internal/timeouts"
)

// record is what nodes tell each other about a loss. Its consumers are those of the sender.
type record struct {
	Service naming.Key `json:"service"`
	Outage
	Hosts   []string `json:"hosts,omitempty"`   // of the lost instances, sorted
	Deleted bool     `json:"deleted,omitempty"` // the service was deleted at Since
}

func (r *record) explained() bool { return r.Kind != "" || r.Deleted }

// equal accepts nil. It may take equal times for different, which only repeats a record.
func (r *record) equal(o *record) bool { return reflect.DeepEqual(r, o) }

// supersedes orders records, so that all nodes end up with the same. A node sees a loss later than
// the owner, so its own time counts only until it has the owner's.
func (r *record) supersedes(o *record) bool {
	if r.explained() != o.explained() {
		return r.explained()
	}
	return r.Since.After(o.Since)
}

// loss is a service that has lost its last available instance. It is an outage while it has
// consumers. The slices of its record are immutable.
type loss struct {
	record // with the consumers of all nodes

	seen    time.Time // when it began, by this node's clock
	touched time.Time // when it last changed or had a consumer

	firstHand bool // this node has found its cause or a config change, or has had it as an outage

	publishers []string // the connections of the lost instances

	local     []Consumer // of this node
	moreLocal bool
	rank      rank // as of its last update
}

// reported says whether the loss belongs in this node's report. Without consumers it is not passed on,
// so that a mass departure costs one record for each service, and not one from every node.
func (l *loss) reported(now time.Time) bool {
	return len(l.Consumers) > 0 || (l.firstHand && now.Sub(l.touched) < spreadTime)
}

// merge takes over another node's facts.
func (l *loss) merge(r *record, now time.Time) {
	if r.supersedes(&l.record) {
		hosts, configs := l.Hosts, l.Configs
		l.record, l.touched = *r, now
		l.Hosts, l.Configs = hosts, configs
	}
	l.addHosts(r.Hosts)
	l.addConfigs(r.Configs)
}

// explain takes the cause from the event of the last available instance, unless the event belongs to
// another loss.
func (l *loss) explain(e *events.Event, hosts []string, now time.Time) {
	near := events.MergeWindow // the event may be from another node
	if l.explained() {
		near = timeouts.Request // from the event of a durable change to its commit
	}
	if l.Deleted || e.Time.Sub(l.Since).Abs() > near {
		return
	}
	l.Since, l.Kind, l.IP, l.Port, l.Reason, l.touched = e.Time, e.Kind, e.IP, e.Port, e.Reason, now
	l.Origin = events.Origin{Cause: e.Cause, User: e.Username(), Source: e.Source}
	l.firstHand = true
	l.addHosts(hosts)
}

// end marks the service as deleted. The record stays, so that no other node brings the loss back.
func (l *loss) end(at, now time.Time) {
	if !at.After(l.Since) { // the clocks differ
		at = l.Since.Add(time.Microsecond)
	}
	l.record, l.touched = record{Service: l.Service, Outage: Outage{Since: at}, Deleted: true}, now
	l.firstHand = true
}

func (l *loss) addHosts(hosts []string) {
	if len(hosts) == 0 || slices.Equal(hosts, l.Hosts) {
		return
	}
	all := slices.Concat(l.Hosts, hosts)
	slices.Sort(all)
	l.Hosts = slices.Clone(first(slices.Compact(all), maxHosts))
}

func (l *loss) addConfigs(changes []ConfigChange) {
	if len(changes) == 0 || slices.Equal(changes, l.Configs) {
		return
	}
	all := slices.Concat(l.Configs, changes)
	foreign := func(c ConfigChange) int { // it may be of another application on the same host
		if c.Namespace == l.Service.Namespace {
			return 0
		}
		return 1
	}
	slices.SortFunc(all, func(a, b ConfigChange) int {
		return cmp.Or(foreign(a)-foreign(b), b.Time.Compare(a.Time), cmp.Compare(a.DataID, b.DataID))
	})
	oldest := l.Since.Add(-changeWindow - events.MergeWindow)
	l.Configs = nil
	for _, c := range all {
		isCopy := func(o ConfigChange) bool { o.Time = c.Time; return o == c } // each node has its own time
		if len(l.Configs) < maxConfigs && c.Time.After(oldest) && !slices.ContainsFunc(l.Configs, isCopy) {
			l.Configs = append(l.Configs, c)
		}
	}
}

// consumersAmong returns the subscribers that are not the lost instances themselves. A UDP
// subscription outlives its process, so one from their hosts counts only by its next query.
func (l *loss) consumersAmong(subscribers []naming.Subscriber) (list []Consumer) {
	for _, s := range subscribers {
		ip := s.Listed().Addr.Addr().Unmap().WithZone("").String()
		c := client{Consumer{IP: ip, App: appName(s.App)}, s.Connection}
		if !l.isProvider(c) && (s.Connection != "" || !slices.Contains(l.Hosts, ip)) {
			list = append(list, c.Consumer)
		}
	}
	return list
}

// isProvider reports whether a client is one of the lost instances. Spring applications subscribe to
// their own service, and the SDK then queries it too.
func (l *loss) isProvider(c client) bool {
	return slices.Contains(l.publishers, c.connection) || c.App == l.Service.Name && slices.Contains(l.Hosts, c.IP)
}

// addInstances notes the hosts and connections of the instances in a view.
func (l *loss) addInstances(v *naming.View) {
	var hosts []string
	for _, in := range first(v.Instances, maxHosts) {
		hosts = append(hosts, ipaddr.Canonical(in.IP))
		if in.Client != nil && !slices.Contains(l.publishers, in.Client.ID) {
			l.publishers = append(l.publishers, in.Client.ID)
		}
	}
	l.publishers = l.publishers[max(0, len(l.publishers)-maxHosts):]
	l.addHosts(hosts)
}

func first[T any](list []T, n int) []T { return list[:min(len(list), n)] }
