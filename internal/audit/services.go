package audit

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

// Routine reports whether a command is part of an application's life cycle, which is not audited.
// A registration is not routine if it changes an instance that is persistent, or is offline
// afterwards. Call Routine before the command is executed.
func Routine(services naming.Reader, key naming.Key, cmd naming.Command) bool {
	switch c := cmd.(type) {
	case naming.Beat:
		return true
	case naming.Deregister:
		return c.Ephemeral
	case naming.Register:
		return RoutineRegistration(services, key, c.Instance)
	}
	return false
}

// RoutineRegistration is [Routine] for the registration of an instance.
func RoutineRegistration(services naming.Reader, key naming.Key, in *naming.Instance) bool {
	if in.Ephemeral && in.Enabled { // the hot path needs no lookup
		return true
	}
	view := services.View(key)
	if view == nil {
		return true
	}
	exists := false
	for _, old := range naming.AtHost(view.Instances, in.IP, in.Port) {
		if old.Ephemeral != in.Ephemeral {
			continue
		}
		exists = true
		same := old.Cluster == in.Cluster && old.SameAttributes(in)
		if same && old.ID == in.ID && (in.Healthy || !old.Healthy) { // clients register as healthy, whatever the health check has found
			return true
		}
	}
	return !exists
}

// Command describes a command to a service.
func Command(key naming.Key, cmd naming.Command) Action {
	service := func(op Op) Action { return onService(op, key) }
	switch c := cmd.(type) {
	case naming.InDataModel:
		return Command(key, c.Command).With("ver", "v"+strconv.Itoa(int(c.DataModel)))
	case naming.Register:
		in := c.Instance
		patch := naming.Patch{Addr: in.Addr(), Enabled: &in.Enabled, Weight: &in.Weight, Healthy: &in.Healthy, Metadata: &in.Metadata}
		return service("instance.register").withInstance(patch).WithBool("ephemeral", in.Ephemeral)
	case naming.Deregister:
		return service("instance.remove").withInstance(naming.Patch{Addr: c.Addr}).WithBool("ephemeral", c.Ephemeral)
	case naming.Update:
		patch := naming.Patch{Addr: c.Addr, Enabled: &c.Override.Enabled, Weight: &c.Override.Weight, Metadata: &c.Override.Metadata}
		return service("instance.update").withInstance(patch).WithBool("ephemeral", c.Ephemeral)
	case naming.Patch:
		return service("instance.update").withInstance(c)
	case naming.Reset:
		return service("instance.reset").withInstance(naming.Patch{Addr: c.Addr}).WithBool("offlineOnly", c.OfflineOnly)
	case naming.SetHealth:
		return service("instance.update").withInstance(naming.Patch{Addr: c.Addr, Healthy: &c.Healthy})
	case naming.EditMetadata:
		a := service("metadata.update").withMetadata(c.Metadata).WithList("instances", addresses(c.Targets))
		if c.Remove {
			a.Op = "metadata.remove"
		}
		return a
	case naming.CreateService:
		return service("service.create").withService(c.Meta)
	case naming.UpdateService:
		return service("service.update").withService(c.Meta)
	case naming.RemoveService:
		return service("service.remove")
	case naming.UpdateCluster:
		checker := c.Cluster.Checker
		checker.Password, checker.Headers = "", "" // a weak secret can be recovered from its checksum
		return service("cluster.update").With("clusterName", c.Cluster.Name).WithInt("checkPort", c.Cluster.CheckPort).
			withMetadata(c.Cluster.Metadata).With("healthCheckerMd5", checksum(checker))
	}
	return service("")
}

// Registrations describes the registration of one instance, or of a batch.
func Registrations(key naming.Key, list []*naming.Instance) Action {
	if len(list) == 1 {
		return Command(key, naming.Register{Instance: list[0]})
	}
	var addrs []naming.Addr
	for _, in := range list[:min(len(list), maxField)] {
		addrs = append(addrs, in.Addr())
	}
	return onService("instance.register", key).WithInt("count", len(list)).WithList("instances", addresses(addrs))
}

func onService(op Op, key naming.Key) Action {
	a := Action{Op: op, Target: auth.Resource{Namespace: key.Namespace, Group: key.Group, Name: key.Name}}
	a.HasEvent = strings.HasPrefix(string(op), "instance.") || strings.HasPrefix(string(op), "metadata.")
	return a.With("namespaceId", key.Namespace).With("groupName", key.Group).With("serviceName", key.Name)
}

// withInstance adds an address, and the properties that are set.
func (a Action) withInstance(p naming.Patch) Action {
	a = a.With("clusterName", p.Cluster).With("ip", p.IP).WithInt("port", p.Port)
	if p.Enabled != nil {
		a = a.WithBool("enabled", *p.Enabled)
	}
	if p.KeptUntil != 0 {
		a = a.With("keptUntil", time.UnixMilli(p.KeptUntil).UTC().Format(time.RFC3339))
	}
	if p.WholeHost {
		a = a.WithBool("wholeHost", true)
	}
	if p.Weight != nil {
		a = a.WithFloat("weight", *p.Weight)
	}
	if p.Healthy != nil {
		a = a.WithBool("healthy", *p.Healthy)
	}
	if p.Metadata != nil {
		a = a.withMetadata(*p.Metadata)
	}
	return a
}

func (a Action) withService(m naming.ServiceMeta) Action {
	return a.WithFloat("protectThreshold", m.ProtectThreshold).withMetadata(m.Metadata)
}

func (a Action) withMetadata(m naming.Metadata) Action {
	return a.With("metadataMd5", checksum(m.Map()))
}

// checksum returns the MD5 of a value's JSON, in which the keys of maps are sorted.
func checksum(v any) string {
	text, _ := json.Marshal(v) // cannot fail for strings and ints
	return configs.MD5(string(text))
}

func addresses(list []naming.Addr) (out []string) {
	for _, a := range list[:min(len(list), maxField)] {
		out = append(out, ipaddr.JoinHostPort(a.IP, a.Port))
	}
	return out
}
