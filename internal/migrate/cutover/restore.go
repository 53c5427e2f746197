package cutover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"nactor/internal/backup"
	"nactor/internal/migrate/copies"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/files"
)

// contents is the naming data of a server.
type contents struct {
	services  map[naming.Key]naming.Saved
	switches  *naming.Switches
	ephemeral map[naming.Key][]*naming.Instance // as registered
	closed    bool                              // no client reaches Java while it gets this
}

// readStores returns what Java had when it was replaced, and what the stopped Nactor server has.
func (r *rollback) readStores(closed bool) (before, after contents, err error) {
	export := path(r.Home, exportDir)
	if err := errors.Join(os.RemoveAll(export), os.Mkdir(export, 0o700)); err != nil {
		return before, after, err
	}
	if err := r.Storage.Export(r.Config, export); err != nil {
		return before, after, fmt.Errorf("read Nactor's store: %w", err)
	}
	var beforeErr, afterErr, instancesErr error
	before.services, before.switches, beforeErr = r.Storage.Read(path(r.Home, storeDir))
	after.services, after.switches, afterErr = r.Storage.Read(export)
	after.closed = closed
	if closed {
		after.ephemeral, instancesErr = r.savedInstances()
	} else if snapshot, err := r.Storage.Snapshot(r.Config); err == nil { // they only complete the overrides
		after.ephemeral, _ = r.Storage.SnapshotInstances(snapshot)
	}
	after.resolveOverrides()
	return before, after, errors.Join(beforeErr, afterErr, instancesErr)
}

// saveInstances keeps the ephemeral instances as they are now, because they time out behind closed ports.
func (r *rollback) saveInstances() error {
	snapshot, err := r.Storage.Snapshot(r.Config)
	if err != nil {
		return fmt.Errorf("read the ephemeral instances: %w", err)
	}
	return files.WriteAtomic(path(r.Home, lastInstancesFile), snapshot, 0o600)
}

// savedInstances returns what saveInstances has kept.
func (r *rollback) savedInstances() (map[naming.Key][]*naming.Instance, error) {
	snapshot, err := os.ReadFile(path(r.Home, lastInstancesFile))
	if err != nil {
		return nil, err
	}
	return r.Storage.SnapshotInstances(snapshot)
}

// keptDrains names the drains that Nactor would keep without their instances.
func (c contents) keptDrains(now time.Time) (names []string) {
	for key, saved := range c.services {
		for addr, o := range saved.Overrides {
			if o.KeptAt(now) != 0 {
				names = append(names, copies.AddressOf(key, &naming.Instance{IP: addr.IP, Port: addr.Port}))
			}
		}
	}
	return names
}

// resolveOverrides gives each one the registration's current values of what it inherits, because Java's set all fields.
func (c contents) resolveOverrides() {
	for key, saved := range c.services {
		for _, in := range slices.Concat(saved.Instances, c.ephemeral[key]) {
			if o := saved.Overrides[in.Addr()]; o != nil {
				resolved := o.YieldTo(in, true).Inherit(in.Weight, in.Enabled)
				saved.Overrides[in.Addr()] = &naming.Override{
					Weight: resolved.Weight, Enabled: resolved.Enabled, Metadata: resolved.Metadata, KeptUntil: o.KeptUntil,
				}
			}
		}
	}
}

// javaCluster is the local Java node, which gets the writes, and all that have started.
type javaCluster struct {
	*nacosclient.SyncAPI
	nodes []*nacosclient.SyncAPI
}

func (r *rollback) javaCluster() (_ javaCluster, closeAll func()) {
	java := javaCluster{SyncAPI: r.java.SyncAPI(r.version)}
	var clients []*nacosclient.Client
	for _, member := range r.startedMembers() {
		client := r.clientOf(member)
		clients = append(clients, client)
		java.nodes = append(java.nodes, client.SyncAPI(r.version))
	}
	return java, func() {
		for _, client := range clients {
			client.Close()
		}
	}
}

// giveBack makes a Java server that has the persistent instances and switches of before equal to
// after. It leaves alone the instances that clients have added since its start.
func giveBack(ctx context.Context, java javaCluster, before, after contents) error {
	jobs := switchJobs(java.SyncAPI, before.switches, after.switches)
	keys := map[naming.Key]naming.Saved{}
	maps.Copy(keys, before.services)
	maps.Copy(keys, after.services)
	return completeJobs(ctx, append(jobs, restoreJobs(ctx, java, maps.Keys(keys), before, after)...))
}

// restoreJobs leaves out the persistent instances that have not changed, and that all nodes list.
func restoreJobs(ctx context.Context, java javaCluster, keys iter.Seq[naming.Key], before, after contents) (jobs []*job) {
	listings := map[string][]nacosclient.Lists{} // by namespace, for each node
	for key := range keys {
		s := serviceJob{job: job{name: "service " + key.String()}, java: java.SyncAPI, key: key}
		old := before.services[key].Instances
		if len(old) > 0 && listings[key.Namespace] == nil {
			for _, node := range java.nodes {
				lists, _ := node.NamespaceLists(ctx, key.Namespace) // without them, all instances are written
				listings[key.Namespace] = append(listings[key.Namespace], lists)
			}
		}
		present := slices.Clone(old)
		for _, lists := range listings[key.Namespace] {
			listed := indexOf(lists[key].Instances)
			present = slices.DeleteFunc(present, func(in *naming.Instance) bool { return !listed.has(in) })
		}
		if len(old) > 0 && !isPersistent(key, before, after) {
			s.removeService(java.nodes, old)
			old = nil
		}
		s.restore(after.services[key], old, indexOf(present))
		jobs = append(jobs, &s.job)
	}
	return jobs
}

// index finds instances by their address.
type index map[naming.Addr]*naming.Instance

func indexOf(instances []*naming.Instance) index {
	all := index{}
	for _, in := range instances {
		all[in.Addr()] = in
	}
	return all
}

// has reports whether an instance is there with the same values. Health counts, because the checks may be off.
func (x index) has(in *naming.Instance) bool {
	found := x[in.Addr()]
	return found != nil && found.SameAttributes(in) && found.Healthy == in.Healthy
}

func switchJobs(java *nacosclient.SyncAPI, before, after *naming.Switches) (jobs []*job) {
	changed := map[string]string{}
	for _, sw := range slices.Concat(backup.SwitchesOf(before), backup.SwitchesOf(after)) {
		old, _ := backup.SwitchValue(before, sw.Entry)
		if value, _ := backup.SwitchValue(after, sw.Entry); value != old {
			changed[sw.Entry] = value
		}
	}
	if len(changed) == 0 {
		return nil
	}
	j := &job{name: "the switches"} // one at a time, because Java writes them as a whole
	for entry, value := range changed {
		values := []string{value}
		if entry == "pushVersion" { // Java takes one language at a time
			values = strings.Split(value, ",")
		}
		for _, value := range values {
			j.add(func(ctx context.Context) error { return java.SetSwitch(ctx, entry, value) })
		}
	}
	return []*job{j}
}

type serviceJob struct {
	job
	java *nacosclient.SyncAPI
	key  naming.Key
}

// write adds a step that writes some instances at the same time.
func (s *serviceJob) write(method string, instances ...*naming.Instance) {
	var step []request
	for _, in := range instances {
		step = append(step, func(ctx context.Context) error { return s.java.WriteInstance(ctx, method, s.key, in) })
	}
	s.add(step...)
}

// placeholder creates an ephemeral service, which the v1 API cannot do otherwise. It is offline.
var placeholder = placeholderAt(1)

func placeholderAt(port int) *naming.Instance {
	return &naming.Instance{IP: ownSource.String(), Port: port, Cluster: naming.DefaultCluster, Weight: 1, Ephemeral: true}
}

func isPlaceholder(in *naming.Instance) bool { return in.IP == ownSource.String() }

// registrations returns the persistent instances as Java must have them. It keeps only the last one at an
// ip:port. Overrides come later, so an offline instance is registered as offline.
func registrations(saved naming.Saved) []*naming.Instance {
	byHost := map[naming.Addr]*naming.Instance{}
	for _, in := range saved.Instances {
		own := *in
		own.Enabled = in.Enabled && saved.Overrides[in.Addr()].Apply(in).Enabled
		byHost[hostOf(in)] = &own
	}
	return slices.SortedFunc(maps.Values(byHost), (*naming.Instance).Compare)
}

func hostOf(in *naming.Instance) naming.Addr { return naming.Addr{IP: in.IP, Port: in.Port} }

// restore writes a service of which Java has started with old, and certainly has present.
func (s *serviceJob) restore(saved naming.Saved, old []*naming.Instance, present index) {
	ephemeral := len(saved.Instances)+len(old) == 0
	if ephemeral && (saved.Meta != nil || len(saved.Overrides) > 0) {
		s.addExpiring(func(ctx context.Context) error { return s.java.WriteInstance(ctx, http.MethodPost, s.key, placeholder) })
		defer s.write(http.MethodDelete, placeholder)
	}
	all := registrations(saved)
	s.write(http.MethodPost, slices.DeleteFunc(slices.Clone(all), present.has)...)
	gone := indexOf(s.remove(old, saved.Instances))
	var overrides []*naming.Instance
	for addr, o := range saved.Overrides {
		if gone[addr] != nil {
			continue // it would keep the instance online when a rerun removes it
		}
		overrides = append(overrides, &naming.Instance{
			IP: addr.IP, Port: addr.Port, Cluster: addr.Cluster, Healthy: true, Ephemeral: ephemeral,
			Weight: o.Weight, Enabled: o.Enabled, Metadata: o.Metadata,
		})
	}
	s.write(http.MethodPut, overrides...)
	if saved.Meta != nil {
		s.add(func(ctx context.Context) error { return s.java.UpdateService(ctx, s.key, *saved.Meta) })
	}
	// Java starts without the settings, so its default check may have changed the health of these.
	s.write(http.MethodPost, slices.DeleteFunc(all, func(in *naming.Instance) bool { return !saved.Meta.Unchecked(in.Cluster) })...)
}

// removeService deletes a persistent service that has turned ephemeral, because Java never changes
// the kind of a service. It skips one that an earlier attempt has filled again.
func (s *serviceJob) removeService(nodes []*nacosclient.SyncAPI, old []*naming.Instance) {
	var refilled bool
	s.add(func(ctx context.Context) error {
		_ = s.java.RemoveService(ctx, s.key) // an empty one may be of the new kind, which would reject the removal below
		listed, err := s.java.Service(ctx, s.key)
		refilled = listed != nil && listed.Ephemeral > 0
		return err
	})
	removal := serviceJob{java: s.java, key: s.key}
	// The deletion is in another raft group. A node that applied it first would create the service again.
	gone := removal.takeOffline(old)
	removal.awaitLists(nodes, func(l []*naming.Instance) error { return checkOffline(l, gone) })
	removal.write(http.MethodDelete, gone...)
	removal.awaitLists(nodes, func(l []*naming.Instance) error {
		if len(l) > 0 {
			return fmt.Errorf("%s:%d is still listed", l[0].IP, l[0].Port)
		}
		return nil
	})
	removal.add(func(ctx context.Context) error { return s.java.RemoveService(ctx, s.key) })
	for _, step := range removal.steps {
		for i, send := range step {
			step[i] = func(ctx context.Context) error {
				if refilled {
					return nil
				}
				return send(ctx)
			}
		}
		s.add(step...)
	}
}

// removed returns the instances of before whose ip:port after lacks.
func removed(before, after []*naming.Instance) []*naming.Instance {
	return slices.DeleteFunc(slices.Clone(before), func(in *naming.Instance) bool {
		return slices.ContainsFunc(after, func(kept *naming.Instance) bool { return kept.CompareHost(in) == 0 })
	})
}

// remove deregisters the instances that are gone. Java ignores that until it has loaded them, so they
// are first registered as offline, and removed once that shows.
func (s *serviceJob) remove(before, after []*naming.Instance) (gone []*naming.Instance) {
	gone = s.takeOffline(removed(before, after))
	if len(gone) > 0 {
		s.awaitLists([]*nacosclient.SyncAPI{s.java}, func(l []*naming.Instance) error { return checkOffline(l, gone) })
	}
	s.write(http.MethodDelete, gone...)
	return gone
}

func (s *serviceJob) takeOffline(instances []*naming.Instance) (offline []*naming.Instance) {
	for _, in := range instances {
		in := *in
		in.Enabled = false
		offline = append(offline, &in)
	}
	s.write(http.MethodPost, offline...)
	return offline
}

// awaitLists holds the job until the service's instances pass a check on each node.
func (s *serviceJob) awaitLists(nodes []*nacosclient.SyncAPI, check func([]*naming.Instance) error) {
	for _, node := range nodes {
		s.add(func(ctx context.Context) error {
			listed, err := node.Service(ctx, s.key)
			if listed == nil {
				return cmp.Or(err, check(nil))
			}
			return check(listed.List().Instances)
		})
	}
}

func checkOffline(listed, want []*naming.Instance) error {
	for _, in := range want {
		if !slices.ContainsFunc(listed, func(l *naming.Instance) bool { return l.Addr() == in.Addr() && !l.Enabled }) {
			return fmt.Errorf("%s:%d is not listed as offline", in.IP, in.Port)
		}
	}
	return nil
}
