package http

import (
	"iter"
	"slices"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/naming"
	"nactor/internal/outage"
	"nactor/internal/sys/ipaddr"
)

// outages are the current outages. The lists of Nacos's API pass nil, and so know none.
type outages map[naming.Key]*outage.Outage

func (s *Server) outages() outages {
	if all := s.cfg.Outages.Status().Outages; all != nil {
		return all
	}
	return outages{}
}

// consume returns the view for a client's query, and notes the client if it has no available instance.
func (r *request) consume(key naming.Key) *naming.View {
	v := r.s.cfg.Reader.View(key)
	if v == nil || v.Unavailable {
		r.noteConsumer(key)
	}
	return v
}

func (r *request) noteConsumer(key naming.Key) {
	ip := string(r.optional("clientIP"))
	if _, ok := ipaddr.Parse(ip); !ok || len(ip) > maxAddress {
		ip = r.clientIP()
	}
	app := r.optional("app")
	if len(app) == 0 {
		app = r.Request.Header.Peek("app")
	}
	r.s.cfg.Outages.Asked(key, outage.Consumer{IP: ip, App: echo(app)}, "")
}

// maxAddress bounds the text of an IP address, whose zone can have any length.
const maxAddress = 64

// endOutage handles the removal of a service that is already gone for being empty, but still has an
// outage. It returns false for any other service.
func (r *request) endOutage(key naming.Key) bool {
	if r.err != nil || r.forwarded || r.s.outages()[key] == nil || r.s.cfg.Reader.View(key) != nil {
		return false
	}
	r.noteCommand(key, naming.RemoveService{})
	r.s.cfg.Outages.Deleted(key)
	r.text("ok")
	return true
}

// viewOrLost returns the view of a service. One in lost has an empty view after it has been removed for
// being empty.
func (s *Server) viewOrLost(key naming.Key, lost outages) *naming.View {
	v := s.cfg.Reader.View(key)
	if v == nil && lost[key] != nil {
		return &naming.View{Key: key}
	}
	return v
}

// countUnlisted counts the services in lost that [naming.Reader.ServicePage] omits from a namespace.
func (s *Server) countUnlisted(namespace string, lost outages, nonEmpty bool) (n int) {
	for k := range lost {
		if v := s.cfg.Reader.View(k); k.Namespace == namespace && (v == nil || (nonEmpty && len(v.Instances) == 0)) {
			n++
		}
	}
	return n
}

// servicesAndLost yields the services of a namespace in order, with those in lost.
func (s *Server) servicesAndLost(namespace string, lost outages) iter.Seq[naming.Key] {
	return func(yield func(naming.Key) bool) {
		var rest []naming.Key
		for k := range lost {
			if k.Namespace == namespace {
				rest = append(rest, k)
			}
		}
		slices.SortFunc(rest, naming.Key.Compare)
		for k := range s.cfg.Reader.Services(namespace) {
			for ; len(rest) > 0 && rest[0].Compare(k) <= 0; rest = rest[1:] {
				if rest[0] != k && !yield(rest[0]) {
					return
				}
			}
			if !yield(k) {
				return
			}
		}
		slices.Values(rest)(yield)
	}
}

// outageResponse is an outage, as far as the caller may read it.
type outageResponse struct {
	outage.Outage
	Consumers []consumerResponse `json:"consumers"`
}

// consumerResponse names the services at a consumer's address too, because most clients send no
// application name.
type consumerResponse struct {
	outage.Consumer
	Services []serviceRef `json:"services,omitempty"`
}

func (r *request) outageResponseOf(o *outage.Outage) *outageResponse {
	out := &outageResponse{Outage: *o}
	out.Configs = slices.DeleteFunc(slices.Clone(o.Configs), func(c outage.ConfigChange) bool {
		return !r.allowsConfig(auth.Read, configs.Key{Namespace: configs.Namespace(c.Namespace), Group: c.Group, DataID: c.DataID})
	})
	hosted := r.s.hosted.get(unhealthyTTL, r.s.servicesOfConsumers)
	for _, c := range o.Consumers {
		consumer := consumerResponse{Consumer: c}
		for k := range r.readable(slices.Values(hosted[c.IP])) {
			if len(consumer.Services) < maxServicesNamed {
				consumer.Services = append(consumer.Services, serviceRefOf(k))
			}
		}
		out.Consumers = append(out.Consumers, consumer)
	}
	return out
}

// Limits on the services at one consumer's address.
const (
	maxServicesFound = 20
	maxServicesNamed = 3
)

// servicesOfConsumers returns the services that have an available instance at a consumer's address.
func (s *Server) servicesOfConsumers() map[string][]naming.Key {
	byIP := map[string][]naming.Key{}
	for _, o := range s.outages() {
		for _, c := range o.Consumers {
			byIP[c.IP] = nil
		}
	}
	for key := range s.cfg.Reader.Services("") {
		v := s.cfg.Reader.View(key)
		if v == nil {
			continue
		}
		for _, in := range v.Instances {
			ip := ipaddr.Canonical(in.IP)
			if found, asks := byIP[ip]; asks && in.Available() && len(found) < maxServicesFound && !slices.Contains(found, key) {
				byIP[ip] = append(found, key)
			}
		}
	}
	return byIP
}
