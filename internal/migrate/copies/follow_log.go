package copies

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

var (
	registrationLine = regexp.MustCompile(strings.Replace(removalLine.String(), "remove", "change", 1))
	disconnectLine   = regexp.MustCompile(`Client connection (\S+) disconnect`)
)

const (
	// updateTime is how long an application may take to register again, if that is how it updates an instance.
	updateTime = 500 * time.Millisecond
	// deregisterTimeout bounds the attempts at one deregistration.
	deregisterTimeout = 5 * time.Second
)

// FollowLog passes on what 2.x clients deregister at a Nacos whose lists are frozen, until ctx is done. The log
// names only the client. If registered, which is from Nacos, is nil, its IP address must be that of exactly one of the
// service's listed instances. So the log must have no deregistration from before listed was read.
func FollowLog(ctx context.Context, log <-chan string, registered, listed nacosclient.Registered,
	deregister func(context.Context, naming.Key, *naming.Instance) error, warn func(error),
) {
	writes := NewWriter(warn)
	defer writes.Wait()
	ticker := time.NewTicker(updateTime / 5)
	defer ticker.Stop()
	due := map[registrant]time.Time{}
	gone := map[registrant]bool{} // every node logs a deregistration
	closed := map[string]bool{}   // by client ID
	for {
		select {
		case <-ctx.Done():
			return
		case line := <-log:
			if d, found := ParseDeregistration(line, 0); found && !nacosclient.SendsHeartbeats(d.Client) {
				due[registrant{d.Service, d.Client}] = time.Now().Add(updateTime)
			} else if m := registrationLine.FindStringSubmatch(line); m != nil {
				r := registrant{naming.Key{Namespace: m[1], Group: m[2], Name: m[3]}, m[4]}
				delete(due, r)
				delete(gone, r)
			} else if m := disconnectLine.FindStringSubmatch(line); m != nil {
				closed[m[1]] = true
			}
		case now := <-ticker.C:
			for r, at := range due {
				if now.Before(at) {
					continue
				}
				delete(due, r)
				if gone[r] {
					continue
				}
				gone[r] = true
				for _, addr := range endedWith(r, gone, closed, registered, listed) {
					in := &naming.Instance{IP: addr.IP, Port: addr.Port, Cluster: addr.Cluster, Ephemeral: true}
					writes.Start(r.service, in, func() error {
						ctx, cancel := context.WithTimeout(ctx, deregisterTimeout)
						defer cancel()
						return wake.Retry(ctx, pollInterval, func() error { return deregister(ctx, r.service, in) })
					})
				}
			}
		}
	}
}

// endedWith returns the addresses that no client has once r is gone. An unknown client is taken to have
// replaced the closed connections from its IP address. If it has replaced none, the instance there is a neighbor's.
func endedWith(r registrant, gone map[registrant]bool, closed map[string]bool, registered, listed nacosclient.Registered) (ended []naming.Addr) {
	service, known := registered[r.service], false
	for addr, clients := range service {
		if !slices.Contains(clients, r.client) {
			continue
		}
		known = true
		if addr != (naming.Addr{}) {
			ended = append(ended, addr)
		}
	}
	reconnected := func(client string) bool { return !known && closed[client] && sourceOf(client) == sourceOf(r.client) }
	if ended == nil {
		for addr := range listed[r.service] {
			if canonicalIP(addr.IP) == sourceOf(r.client) {
				ended = append(ended, addr)
			}
		}
		if len(ended) != 1 || slices.ContainsFunc(listed[r.service][ended[0]], nacosclient.SendsHeartbeats) { // a 1.x client that has moved
			return nil
		}
		if registered != nil && !known && !slices.ContainsFunc(service[ended[0]], reconnected) {
			return nil
		}
	}
	remains := func(client string) bool { return !reconnected(client) && !gone[registrant{r.service, client}] }
	return slices.DeleteFunc(ended, func(addr naming.Addr) bool {
		for other, clients := range service {
			if other.IP == addr.IP && other.Port == addr.Port && slices.ContainsFunc(clients, remains) { // a deregistration ends all clusters
				return true
			}
		}
		return false
	})
}
