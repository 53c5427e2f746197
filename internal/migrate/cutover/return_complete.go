package cutover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/progress"
	"nactor/internal/settings"
	"nactor/internal/sys/wake"
)

// expectation is what Java must list in a service before clients may see it.
type expectation struct {
	listed []*naming.Instance // with their overrides
	gone   []*naming.Instance // persistent instances that Java has started with
}

// expect returns what Java must list, and the copies that it needs for that.
func expect(before, after contents) (want map[naming.Key]expectation, copies map[naming.Key][]*naming.Instance) {
	want, copies = map[naming.Key]expectation{}, map[naming.Key][]*naming.Instance{}
	for _, key := range slices.Concat(slices.Collect(maps.Keys(before.services)), slices.Collect(maps.Keys(after.services)), slices.Collect(maps.Keys(after.ephemeral))) {
		if _, done := want[key]; done {
			continue
		}
		saved, old := after.services[key], before.services[key].Instances
		e := expectation{gone: removed(old, saved.Instances)}
		for _, in := range saved.Instances {
			e.listed = append(removed(e.listed, []*naming.Instance{in}), saved.Overrides[in.Addr()].Apply(in)) // Java keeps one per ip:port
		}
		isEphemeral := !isPersistent(key, before, after)
		for _, in := range after.ephemeral[key] {
			if listed := saved.Overrides[in.Addr()].Apply(in); isEphemeral && in.Healthy {
				copies[key] = append(copies[key], listed)
				if listed.Enabled {
					e.listed = append(e.listed, listed)
				}
			}
		}
		e.gone = removed(e.gone, e.listed)
		want[key] = e
	}
	return want, copies
}

// check returns the first difference from a list.
func (e expectation) check(list nacosclient.List) error {
	have := map[naming.Addr][]*naming.Instance{}
	for _, in := range list.Instances {
		have[in.Addr()] = append(have[in.Addr()], in)
	}
	for _, in := range e.listed {
		if !slices.ContainsFunc(have[in.Addr()], func(l *naming.Instance) bool { return l.Enabled == in.Enabled && l.Weight == in.Weight }) {
			return fmt.Errorf("%s:%d is missing, or has another weight or state", in.IP, in.Port)
		}
	}
	for _, in := range e.gone {
		if slices.ContainsFunc(have[in.Addr()], func(l *naming.Instance) bool { return l.Enabled }) {
			return fmt.Errorf("%s:%d is still listed", in.IP, in.Port)
		}
	}
	return nil
}

// probePort is that of an offline placeholder, whose override is written last. A node that shows it has
// all overrides. The copies cannot show that, because they have the same values.
const probePort = 2

func (r *rollback) addProbe(ctx context.Context, before, after contents, want map[naming.Key]expectation, copies map[naming.Key][]*naming.Instance) error {
	for key, saved := range after.services {
		if len(saved.Overrides) == 0 || isPersistent(key, before, after) {
			continue
		}
		overridden := placeholderAt(probePort)
		overridden.Weight++
		copies[key] = append(copies[key], placeholderAt(probePort))
		want[key] = expectation{listed: append(want[key].listed, overridden)}
		s := serviceJob{job{name: "service " + key.String()}, r.java.SyncAPI(r.version), key}
		s.write(http.MethodPost, placeholder)
		s.write(http.MethodPut, overridden)
		s.write(http.MethodDelete, placeholder)
		return completeJobs(ctx, []*job{&s.job})
	}
	return nil
}

// compareInterval is the pause between two comparisons of Java's nodes.
const compareInterval = time.Second

// repairInterval is how long Java may take to list a write before that is repeated.
const repairInterval = 8 * time.Second

// complete registers the copies, and waits until the members that it returns list everything.
func (r *rollback) complete(ctx context.Context, java javaCluster, before, after contents) (checked []settings.Peer, err error) {
	want, copies := expect(before, after)
	checked = r.startedMembers()
	if err := r.addProbe(ctx, before, after, want, copies); err != nil {
		return checked, err
	}
	ctx, cancel := progress.WithTimeout(ctx, restoreStall)
	defer cancel()
	if err := r.startCopies(ctx, copies); err != nil {
		return checked, fmt.Errorf("register the ephemeral instances: %w", err)
	}
	repaired, best := time.Now(), 0
	err = wake.Retry(ctx, compareInterval, func() error {
		checked = r.startedMembers()
		wrong, err := r.compare(ctx, checked, want)
		if err != nil || len(wrong) == 0 {
			return err
		}
		if right := len(want) - len(wrong); right > best {
			repaired, best = time.Now(), right
			progress.Report(ctx, "services that all Java nodes list", right, len(want))
		}
		if time.Since(repaired) > repairInterval {
			r.repair(java, before, after, wrong)
			repaired = time.Now()
		}
		examples := slices.Collect(maps.Values(wrong))[:min(len(wrong), maxReported)]
		return fmt.Errorf("%d services are incomplete in Java:\n%w", len(wrong), errors.Join(append(examples, r.copies.problem())...))
	})
	return checked, err
}

func (r *rollback) startCopies(ctx context.Context, copies map[naming.Key][]*naming.Instance) error {
	options := r.clientOptions()
	options.DialGRPC = dialAsOwn
	java := nacos.Of(nacosclient.New(r.Config.Self().String(), options))
	defer java.Close()
	if len(copies) > 0 {
		if err := wake.Retry(ctx, restoreRetry, func() error { return java.Handshake(ctx) }); err != nil {
			return err
		}
	}
	r.copies = publishCopies(ctx, java, copies)
	return nil
}

// compare returns the services that any of the members lists wrongly.
func (r *rollback) compare(ctx context.Context, members []settings.Peer, want map[naming.Key]expectation) (map[naming.Key]error, error) {
	wrong := map[naming.Key]error{}
	for _, member := range members {
		client := r.clientOf(member)
		defer client.Close()
		byNamespace := map[string]nacosclient.Lists{}
		for key, e := range want {
			if byNamespace[key.Namespace] == nil {
				lists, err := client.SyncAPI(r.version).NamespaceLists(ctx, key.Namespace)
				if err != nil {
					return nil, err
				}
				byNamespace[key.Namespace] = lists
			}
			if err := e.check(byNamespace[key.Namespace][key]); err != nil {
				wrong[key] = cmp.Or(wrong[key], fmt.Errorf("service %s on %s: %w", key, member, err))
			}
		}
	}
	return wrong, nil
}

// repair writes services again. Java does not repeat the replication of a batch that a node has missed.
func (r *rollback) repair(java javaCluster, before, after contents, wrong map[naming.Key]error) {
	for key := range wrong {
		if held := r.copies.Instances[key]; held != nil {
			r.copies.Keep(key, held)
		}
	}
	// Not in the step's context, because repeated writes are no progress. The next comparison shows a failure.
	quiet, cancel := context.WithTimeout(r.Decided, repairInterval)
	defer cancel()
	_ = completeJobs(quiet, restoreJobs(quiet, java, maps.Keys(wrong), before, after))
}

// mixedServices returns those whose ephemeral instances Java cannot hold.
func mixedServices(before, after contents) (names []string) {
	for key := range after.ephemeral {
		if isPersistent(key, before, after) {
			names = append(names, key.String())
		}
	}
	return names
}

// isPersistent reports the kind of a service in Java, which has only one kind of instances in each.
func isPersistent(key naming.Key, before, after contents) bool {
	turnsEphemeral := after.closed && len(after.ephemeral[key]) > 0
	wasPersistent := len(before.services[key].Instances) > 0
	return len(after.services[key].Instances) > 0 || (wasPersistent && !turnsEphemeral)
}

// someOf lists the first names.
func someOf(names []string) string {
	slices.Sort(names)
	if more := len(names) - maxReported; more > 0 {
		return fmt.Sprintf("%s, and %d more", strings.Join(names[:maxReported], ", "), more)
	}
	return strings.Join(names, ", ")
}
