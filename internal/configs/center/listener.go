package center

import (
	"strings"
	"time"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

// Listener is a client that is notified when the content it would get for a config changes. Its
// methods are safe for concurrent use.
type Listener struct {
	service *Service
	caller  configs.Caller
	changed func(configs.Key)
	topics  map[*topic]struct{} // guarded by the service's mu
	kind    uint64              // see [Process]; likewise
}

// topic is a config that has listeners. The config need not exist.
type topic struct {
	key    configs.Key
	hash   uint64                   // of the key
	copies map[*Listener]clientCopy // guarded by the service's mu
}

// clientCopy is what a listener has of a config.
type clientCopy struct {
	md5 string
	tag string // the client's gray tag for this config
}

// callerWith returns the listener's client with a gray tag.
func (l *Listener) callerWith(tag string) configs.Caller {
	return configs.Caller{IP: l.caller.IP, ClientTag: tag}
}

// UnknownMD5 marks a listener whose copy differs from this node's. It never equals a real MD5.
const UnknownMD5 = "?"

// notification is a pending callback to a listener.
type notification struct {
	to  *Listener
	key configs.Key
}

func notify(all []notification) {
	for _, n := range all {
		n.to.changed(n.key)
	}
}

// notifications returns a notification for each listener whose copy differs from e.
func (s *Service) notifications(k configs.Key, e *configs.Entry) (out []notification) {
	t := s.topics[k]
	if t == nil {
		return nil
	}
	for l, has := range t.copies {
		if s.outdates(k, e, l.callerWith(has.tag), has.md5) {
			out = append(out, notification{l, k})
		}
	}
	return out
}

// Listen returns a listener with no configs. changed is called for a config that differs from the
// listener's copy, and again on every change until the listener catches up. It must not block, and
// may be called once more after Close.
func (s *Service) Listen(c configs.Caller, changed func(configs.Key)) *Listener {
	return &Listener{service: s, caller: c, changed: changed, topics: map[*topic]struct{}{}}
}

// Add starts listening to a config. md5 is the checksum of the client's copy, or "" if it has none.
// If the copy already differs, the client must fetch the config and call Add again. Add fails with
// [errdefs.KindUnavailable] if this node has too many listeners.
func (l *Listener) Add(k configs.Key, md5 string) (differs bool, err error) {
	return l.AddTagged(k, md5, l.caller.ClientTag)
}

// AddTagged is like [Listener.Add], for a client that names its gray tag with each request.
func (l *Listener) AddTagged(k configs.Key, md5, tag string) (differs bool, err error) {
	s := l.service
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.topics[k]
	if t == nil {
		t = &topic{key: k, hash: naming.Mix(naming.Hash(k.String())), copies: map[*Listener]clientCopy{}}
	}
	entry, caller := s.entries[k], l.callerWith(tag)
	differs = s.outdates(k, entry, caller, md5)
	current := entry.MD5(caller)
	switch {
	case current == md5:
	case !differs && current == "": // so that a restore of its copy is no change
		current = strings.Clone(md5)
	default:
		current = UnknownMD5
	}
	if _, listening := t.copies[l]; !listening {
		if s.listens >= s.cfg.MaxListens {
			return differs, errdefs.Unavailable("this server has reached its limit of config listeners: " +
				"use another server, or try again later")
		}
		s.listens++
		s.topics[k] = t
		if len(l.topics) == 0 {
			l.enroll()
		}
		l.topics[t] = struct{}{}
		l.kind += t.hash
	}
	t.copies[l] = clientCopy{current, tag} // store our own string, so that the client's request buffer is not retained
	if !differs {
		l.Delivered(k)
	}
	return differs, nil
}

// Delivered records that the client has heard of the current state of a config. Add does that too.
func (l *Listener) Delivered(k configs.Key) {
	l.service.cfg.Events.Confirm(resourceOf(k), l, time.Now())
}

// String returns the client's address.
func (l *Listener) String() string { return ipaddr.Canonical(l.caller.IP) }

// Stale reports whether the client has yet to confirm that it has the current content.
func (l *Listener) Stale(k configs.Key) bool {
	s := l.service
	s.mu.RLock()
	defer s.mu.RUnlock()
	t := s.topics[k]
	if t == nil {
		return false
	}
	has, listens := t.copies[l]
	return listens && s.outdates(k, s.entries[k], l.callerWith(has.tag), has.md5)
}

// Remove stops listening to a config.
func (l *Listener) Remove(k configs.Key) {
	l.service.mu.Lock()
	defer l.service.mu.Unlock()
	if t := l.service.topics[k]; t != nil {
		l.unsubscribe(t)
	}
}

// Close stops listening to all configs.
func (l *Listener) Close() {
	l.service.mu.Lock()
	defer l.service.mu.Unlock()
	for t := range l.topics {
		l.unsubscribe(t)
	}
}

func (l *Listener) unsubscribe(t *topic) {
	if _, listening := t.copies[l]; !listening {
		return
	}
	delete(t.copies, l)
	delete(l.topics, t)
	l.kind -= t.hash
	l.service.listens--
	if len(t.copies) == 0 {
		delete(l.service.topics, t.key)
	}
	if len(l.topics) == 0 {
		l.disenroll()
	}
}

// enroll adds the listener to those of its address.
func (l *Listener) enroll() {
	all, ip := l.service.listenersAt, l.String()
	if all[ip] == nil {
		all[ip] = map[*Listener]struct{}{}
	}
	all[ip][l] = struct{}{}
}

func (l *Listener) disenroll() {
	all, ip := l.service.listenersAt, l.String()
	delete(all[ip], l)
	if len(all[ip]) == 0 {
		delete(all, ip)
	}
}

// ListenCount returns the number of (listener, config) pairs.
func (s *Service) ListenCount() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.listens
}

// Listeners returns the MD5 of each local listener's copy of a config, by IP address. A listener
// whose copy differed is omitted until it listens again.
func (s *Service) Listeners(k configs.Key) map[string]string {
	out := map[string]string{}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if t := s.topics[k]; t != nil {
		for l, has := range t.copies {
			if has.md5 != UnknownMD5 {
				out[l.caller.IP] = has.md5
			}
		}
	}
	return out
}

// ListenedBy returns the configs that clients at an IP address listen to on this node, with the MD5
// of their copies.
func (s *Service) ListenedBy(ip string) map[configs.Key]string {
	ip = ipaddr.Canonical(strings.TrimSpace(ip))
	out := map[configs.Key]string{}
	s.mu.RLock()
	defer s.mu.RUnlock()
	for l := range s.listenersAt[ip] {
		for t := range l.topics {
			if md5 := t.copies[l].md5; md5 != UnknownMD5 {
				out[t.key] = md5
			}
		}
	}
	return out
}
