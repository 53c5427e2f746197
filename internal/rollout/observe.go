package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"nactor/internal/auth"
	"nactor/internal/configs/center"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

// Limits on what is watched.
const (
	maxServices = 1024 // by one rollout
	maxChecks   = 256  // health URLs per observation
	maxSurveys  = 8    // by all rollouts at a time
)

// observe collects the signals of a rollout.
func (s *Service) observe(ctx context.Context, r Record, w *Watch) Observation {
	o := s.survey(ctx, &r)
	if !w.searched.IsZero() {
		r.Services, r.Unwatched = w.services, w.unwatched
	}
	if time.Since(w.searched) >= settleTime/2 { // so that a new service is known before its processes can be chosen
		s.findServices(&r, o.Samples, s.ownerMayRead(&r))
		w.services, w.unwatched, w.searched = r.Services, r.Unwatched, time.Now()
	}
	var wg sync.WaitGroup
	wg.Go(func() { o.Query = s.checkQuery(ctx, &r) })
	s.addInstances(&r, o.Samples)
	wg.Wait()
	return o
}

func (s *Service) checkQuery(ctx context.Context, r *Record) *Reason {
	if r.Plan.Query == "" {
		return nil
	}
	return s.cfg.Prometheus.check(ctx, r.Plan.Query, r.IPs)
}

// survey returns the state of the cluster and the listeners, without their instances.
func (s *Service) survey(ctx context.Context, r *Record) Observation {
	s.surveys <- struct{}{}
	all := s.cfg.Cluster.Listeners(ctx, r.Key())
	<-s.surveys
	o := Observation{Exits: all.Exits, Processes: s.cfg.Cluster.Processes(), Revoked: s.revoked(r)}
	byIP := map[string][]center.Process{}
	for _, ip := range r.IPs {
		byIP[ip] = nil
	}
	for _, p := range all.Processes {
		// Clients report their own addresses. Anything else must reach neither the list nor a query.
		if addr, ok := ipaddr.Parse(p.IP); ok && !strings.ContainsAny(addr.Zone(), ",; ") {
			byIP[p.IP] = append(byIP[p.IP], p)
		}
	}
	for _, ip := range slices.Sorted(maps.Keys(byIP)) {
		o.Samples = append(o.Samples, Sample{IP: ip, Processes: byIP[ip]})
	}
	if silent := slices.Sorted(slices.Values(all.Silent)); len(silent) > 0 {
		o.Cluster = Reason{Code: NodeSilent, Nodes: silent}.say("cannot get all listeners of node %s", strings.Join(silent, ", "))
	}
	java := maps.Clone(s.cfg.Cluster.JavaNodes())
	maps.DeleteFunc(java, func(_, version string) bool { return appliesNewList(version) })
	if old := slices.Sorted(maps.Keys(java)); len(old) > 0 {
		o.Cluster = Reason{Code: OldJava, Nodes: old}.say(
			"Java node %s ignores changes to a beta release's list: replace it, or upgrade it to Nacos 1.4.8 or 2.1.2", strings.Join(old, ", "))
	}
	return o
}

// appliesNewList reports whether a Nacos version is known to apply a new list if the content of the
// beta release is unchanged.
func appliesNewList(version string) bool {
	v := make([]int, 3)
	_, _ = fmt.Sscanf(version, "%d.%d.%d", &v[0], &v[1], &v[2]) // what is missing stays 0
	if v[0] == 1 {
		return slices.Compare(v, []int{1, 4, 8}) >= 0
	}
	return slices.Compare(v, []int{2, 1, 2}) >= 0
}

// revoked reports whether the owner has lost the permission in whose name the rollout writes.
func (s *Service) revoked(r *Record) bool {
	if s.cfg.Accounts == nil || r.Owner.ID == "" {
		return false
	}
	accounts, user := s.cfg.Accounts(), r.Owner.Name
	mayWrite := accounts.Admin(user) || accounts.Allows(user, auth.Write, auth.ConfigResource(r.Key()))
	return !mayWrite || !accounts.Current(auth.Identity{User: user, AccountID: r.Owner.ID})
}

// ownerMayRead returns a test for the services that the owner's account may read.
func (s *Service) ownerMayRead(r *Record) func(naming.Key) bool {
	if s.cfg.Accounts == nil || (s.cfg.OpenServices && r.Owner.ID == "") {
		return func(naming.Key) bool { return true }
	}
	accounts, user := s.cfg.Accounts(), r.Owner.Name
	known := r.Owner.ID != "" && !s.revoked(r)
	return func(k naming.Key) bool {
		return known && (accounts.Admin(user) || accounts.Allows(user, auth.Read, auth.Resource{Namespace: k.Namespace, Group: k.Group, Name: k.Name}))
	}
}
