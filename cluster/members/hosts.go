package members

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net"
	"net/netip"
	"time"

	"nactor/cluster"
	"nactor/internal/settings"
	"nactor/internal/sys/files"
	"nactor/internal/sys/wake"
)

const saveHostsInterval = time.Second

// SaveHosts keeps the file of [settings.KnownHosts] current until ctx is done.
func (d *Directory) SaveHosts(ctx context.Context) {
	cfg := d.List.cfg
	saved, failing := cfg.KnownHosts(), false
	save := func() {
		next := settings.KnownHosts{Self: cfg.IP, IPs: hostIPs(d.Members().All(), d.Seeds(), saved.IPs)}
		next.Joining = !d.Raft.EverHadLeader()
		next.Routed = cfg.RoutedIP
		if !saved.Joining { // that address may be missing for just one start
			next.Routed = cmp.Or(saved.Routed, cfg.RoutedIP)
		}
		sameNames := maps.Equal(next.IPs, saved.IPs) && (next.Self == saved.Self || len(next.IPs) == 0)
		if sameNames && next.Routed == saved.Routed && next.Joining == saved.Joining {
			return
		}
		err := writeHosts(cfg, next)
		if err == nil {
			saved = next
		} else if !failing {
			d.Logger.Warn("cannot save the members' IP addresses; the next start needs DNS", "err", err)
		}
		failing = err != nil
	}
	save()
	wake.Every(ctx, saveHostsInterval, save)
}

// Move makes a stopped member advertise another address of its machine, from now on.
func Move(cfg *settings.Config, to netip.Addr) error {
	cfg.MoveTo(to)
	return writeHosts(cfg, settings.KnownHosts{Self: cfg.IP, IPs: cfg.KnownHosts().IPs, Routed: to})
}

func writeHosts(cfg *settings.Config, known settings.KnownHosts) error {
	text, err := json.Marshal(known)
	if err != nil {
		return err
	}
	return files.WriteAtomic(cfg.KnownHostsFile(), text, 0o600)
}

// hostIPs returns the addresses of the named members that are up, and the last ones of other seeds.
func hostIPs(all []*cluster.Member, seeds []cluster.Seed, last map[string]netip.Addr) map[string]netip.Addr {
	ips := map[string]netip.Addr{}
	for _, seed := range seeds {
		if host, _, _ := net.SplitHostPort(seed[0]); last[host].IsValid() {
			ips[host] = last[host]
		}
	}
	for _, m := range all {
		if m.Up() && !isIP(m.Host) {
			ips[m.Host] = m.IP
		}
	}
	return ips
}
