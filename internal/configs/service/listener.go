package service

import (
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// Listener is a client that is told when a configuration that it listens to changes for it. Its
// methods are safe for concurrent use.
type Listener struct {
	service *Service
	caller  configs.Caller
	changed func(configs.Key)
	topics  map[*topic]struct{} // guarded by the service's mu
}

// topic is a configuration that somebody listens to; it need not exist.
type topic struct {
	key   configs.Key
	known map[*Listener]string // the checksum of what each has; guarded by the service's mu
}

// unknown is the checksum of who has something else than this node. None looks like it.
const unknown = "?"

// news is a change that a listener has to be told of.
type news struct {
	to  *Listener
	key configs.Key
}

func send(all []news) {
	for _, n := range all {
		n.to.changed(n.key)
	}
}

// changed returns the listeners whose text is another one now.
func (t *topic) changed(k configs.Key, e *configs.Entry) (tell []news) {
	if t == nil {
		return nil
	}
	for l, md5 := range t.known {
		if e.MD5(l.caller) != md5 {
			tell = append(tell, news{l, k})
		}
	}
	return tell
}

// Listen returns a listener that listens to nothing yet. changed is called with each configuration
// that is another one than the listener has, again with each change until the listener has it; it
// must return at once. It may be called once more after Close.
func (s *Service) Listen(c configs.Caller, changed func(configs.Key)) *Listener {
	return &Listener{service: s, caller: c, changed: changed, topics: map[*topic]struct{}{}}
}

// Add begins to listen to a configuration, of which the client has a checksum, "" for none. It
// reports whether it differs already: then the client has to read it, and to say again what it
// has. Error: kind [naming.KindUnavailable] when this node has too many listeners.
func (l *Listener) Add(k configs.Key, md5 string) (differs bool, err error) {
	s := l.service
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.topics[k]
	if t == nil {
		t = &topic{key: k, known: map[*Listener]string{}}
	}
	now := s.entries[k].MD5(l.caller)
	if differs = now != md5; differs {
		now = unknown
	}
	if _, here := t.known[l]; !here {
		if s.listened >= s.cfg.MaxListened {
			return differs, naming.Unavailable("this server has as many listeners as it can have: ask another one, or try again later")
		}
		s.listened++
		s.topics[k] = t
		l.topics[t] = struct{}{}
	}
	t.known[l] = now // the service's own text: what a client sends is not kept
	return differs, nil
}

// Behind reports whether the client has not said yet that it has what it would be given now.
func (l *Listener) Behind(k configs.Key) bool {
	s := l.service
	s.mu.RLock()
	defer s.mu.RUnlock()
	t := s.topics[k]
	if t == nil {
		return false
	}
	md5, listens := t.known[l]
	return listens && md5 != s.entries[k].MD5(l.caller)
}

// Remove ends listening to a configuration.
func (l *Listener) Remove(k configs.Key) {
	l.service.mu.Lock()
	defer l.service.mu.Unlock()
	if t := l.service.topics[k]; t != nil {
		l.leave(t)
	}
}

// Close ends listening.
func (l *Listener) Close() {
	l.service.mu.Lock()
	defer l.service.mu.Unlock()
	for t := range l.topics {
		l.leave(t)
	}
}

func (l *Listener) leave(t *topic) {
	if _, here := t.known[l]; !here {
		return
	}
	delete(t.known, l)
	delete(l.topics, t)
	l.service.listened--
	if len(t.known) == 0 {
		delete(l.service.topics, t.key)
	}
}

// Listened returns how many configurations all listeners listen to, counted for each of them.
func (s *Service) Listened() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.listened
}

// Listeners returns who listens to a configuration on this node: the checksum of what each has, by
// address. One that has something else than this node is left out until it says what.
func (s *Service) Listeners(k configs.Key) map[string]string {
	out := map[string]string{}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if t := s.topics[k]; t != nil {
		for l, md5 := range t.known {
			if md5 != unknown {
				out[l.caller.IP] = md5
			}
		}
	}
	return out
}

// ListenedBy returns what the clients at an address listen to on this node, with the checksum of what
// they have.
func (s *Service) ListenedBy(ip string) map[configs.Key]string {
	out := map[configs.Key]string{}
	s.mu.RLock()
	defer s.mu.RUnlock()
	for k, t := range s.topics {
		for l, md5 := range t.known {
			if l.caller.IP == ip && md5 != unknown {
				out[k] = md5
			}
		}
	}
	return out
}
