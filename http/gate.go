package http

import (
	"bytes"
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/internal/naming"
)

// gate is Nacos's traffic filter on the naming API: URLs that an operator closed, then the
// state of the server. It reports whether the request may pass. What an operator closed must not
// close the way to open it again: the switches are not limited, nor subject to a state that a
// switch has set.
func (r *request) gate(switches bool) bool {
	sw := r.s.cfg.Settings.Switches()
	if len(sw.LimitedURLMap) > 0 && !switches {
		target := string(r.URI().PathOriginal()) + "?null"
		if q := r.URI().QueryString(); len(q) > 0 {
			target = string(r.Request.Header.RequestURI())
		}
		longest := ""
		for prefix := range sw.LimitedURLMap {
			if len(prefix) > len(longest) && strings.HasPrefix(target, prefix) {
				longest = prefix // Nacos takes any
			}
		}
		if longest != "" {
			r.SetStatusCode(sw.LimitedURLMap[longest])
			return false
		}
	}
	st := r.s.status()
	if st.State == "UP" || switches && overridden(sw) {
		return true
	}
	get := r.IsGet()
	switch {
	case bytes.HasPrefix(r.agent(), []byte("Nacos-Server")) && !(st.State == "STARTING" && get && listsServices(r.Path())):
		return true // as in Nacos
	case st.State == "WRITE_ONLY" && !get, st.State == "READ_ONLY" && get:
		return true
	case st.State == "STARTING" && r.substituted():
		return false
	}
	text := "server is " + st.State + "now, please try again later!"
	if st.Reason != "" {
		text = "server is " + st.State + "now, detailed error message: Optional[" + st.Reason + "]"
	}
	r.SetStatusCode(fasthttp.StatusServiceUnavailable)
	r.SetContentType("") // Nacos sends none
	r.SetBodyString(text)
	return false
}

// listsServices reports whether a query is about all services. Another node that copies them would take it for
// the end of all that a node does not list which has just started at the address of another one.
func listsServices(path []byte) bool {
	return bytes.HasPrefix(path, []byte(contextPath+"/v1/ns/catalog/")) || string(path) == contextPath+"/v1/ns/service/names"
}

// status is the state of the server: the operator's word if there is one.
func (s *Server) status() Status {
	if sw := s.cfg.Settings.Switches(); overridden(sw) {
		return Status{State: *sw.OverriddenServerStatus}
	}
	return s.cfg.Members.Status()
}

// overridden reports whether an operator has set the state of the server.
func overridden(sw *naming.Switches) bool {
	return sw.OverriddenServerStatus != nil && strings.TrimSpace(*sw.OverriddenServerStatus) != ""
}
