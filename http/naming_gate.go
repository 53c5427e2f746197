package http

import (
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/internal/naming"
	"nactor/internal/nodestate"
)

// gate is Nacos's traffic filter for the naming API. It checks the URLs that an operator has
// blocked, then the server status, and reports whether the request may proceed. The switches
// endpoint is exempt from blocked URLs and from a status override, so that operators cannot lock
// themselves out.
func (r *request) gate() bool {
	sw, exempt := r.s.cfg.Settings.Switches(), r.op.is(neverBlocked)
	if len(sw.LimitedURLMap) > 0 && !exempt {
		target := string(r.URI().PathOriginal()) + "?null"
		if q := r.URI().QueryString(); len(q) > 0 {
			target = string(r.Request.Header.RequestURI())
		}
		longest, custom := "", r.s.underCustomPath(target)
		for prefix := range sw.LimitedURLMap {
			if len(prefix) > len(longest) && (strings.HasPrefix(target, prefix) || strings.HasPrefix(custom, prefix)) {
				longest = prefix // Nacos picks an arbitrary match
			}
		}
		if longest != "" {
			r.SetStatusCode(sw.LimitedURLMap[longest])
			return false
		}
	}
	st := r.s.status()
	if st.ServesDiscovery() || (exempt && overridden(sw)) {
		return true
	}
	switch {
	case r.fromServerAgent() && !(st.State == nodestate.Starting && r.op.is(listsAll)):
		return true // as in Nacos
	case st.State == nodestate.WriteOnly && !r.IsGet(), st.State == nodestate.ReadOnly && r.IsGet():
		return true
	case st.State == nodestate.Starting && r.forwardWhileStarting():
		return false
	}
	text := "server is " + string(st.State) + "now, please try again later!"
	if st.Reason != "" {
		text = "server is " + string(st.State) + "now, detailed error message: Optional[" + st.Reason + "]"
	}
	r.SetStatusCode(fasthttp.StatusServiceUnavailable)
	r.SetContentType("") // Nacos sends none
	r.SetBodyString(text)
	return false
}

// status returns the server status, or the operator's override if there is one.
func (s *Server) status() nodestate.Status {
	if sw := s.cfg.Settings.Switches(); overridden(sw) {
		return nodestate.Status{State: nodestate.State(*sw.OverriddenServerStatus)}
	}
	return s.cfg.Members.Status()
}

// overridden reports whether an operator has overridden the server status.
func overridden(sw *naming.Switches) bool {
	return sw.OverriddenServerStatus != nil && strings.TrimSpace(*sw.OverriddenServerStatus) != ""
}
