package http

import (
	"bytes"
	"encoding/base64"
	"net"
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/naming"
)

// Prometheus finds out here what to scrape (http_sd): each instance is a target.

const targetsPath = "/prometheus"

func targets() []route {
	const get, ofNamespace = fasthttp.MethodGet, targetsPath + "/namespaceId/{namespaceId}"
	return []route{
		{get, targetsPath, signedIn, (*request).listTargets},
		{get, ofNamespace, signedIn, (*request).listTargets},
		{get, ofNamespace + "/service/{service}", signedIn, (*request).listTargets},
	}
}

// target is a target of Prometheus.
type target struct {
	Addresses []string          `json:"targets"`
	Labels    map[string]string `json:"labels"`
}

// listTargets lists the instances of all services that the caller may read, of those of a namespace, or of those
// that have a name, in any group.
func (r *request) listTargets() error {
	ns, name := r.springOr("namespaceId", ""), r.springOr("service", "")
	if r.err != nil {
		return r.err
	}
	meant, readable := 0, 0
	out := []target{}
	for key := range r.s.cfg.Reader.Services(ns) {
		if name != "" && name != key.Name {
			continue
		}
		if meant++; !r.reads(key) {
			continue
		}
		readable++
		if v := r.s.cfg.Reader.View(key); v != nil {
			for _, in := range v.Instances {
				out = append(out, targetOf(in))
			}
		}
	}
	if meant > 0 && readable == 0 { // after an error Prometheus keeps the targets that it has
		r.deny(auth.ErrNotAllowed)
		return nil
	}
	return r.marshal(out)
}

func targetOf(in *naming.Instance) target {
	t := target{[]string{net.JoinHostPort(in.IP, itoa(in.Port))}, map[string]string{}}
	for _, p := range in.Metadata {
		t.Labels[labelOf(p.Key)] = p.Value
	}
	t.Labels["__meta_clusterName"] = in.Cluster
	return t
}

// labelOf makes a label of a key of metadata: Prometheus refuses all targets for one with another character.
func labelOf(key string) string {
	label := strings.Map(func(c rune) rune {
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' {
			return c
		}
		return '_'
	}, key)
	if label == "" || label[0] <= '9' {
		label = "_" + label
	}
	return label
}

// basic returns the name and password that Prometheus has for its targets. Elsewhere this header may be one for a
// proxy before this server.
func (r *request) basic() (c access.Credentials, ok bool) {
	if !bytes.HasPrefix(r.Path(), []byte(contextPath+targetsPath)) {
		return c, false
	}
	text, ok := bytes.CutPrefix(r.Request.Header.Peek(fasthttp.HeaderAuthorization), []byte("Basic "))
	if !ok {
		return c, false
	}
	plain, err := base64.StdEncoding.DecodeString(string(text))
	user, password, ok := strings.Cut(string(plain), ":")
	return access.Credentials{From: r.from(), User: user, Password: password}, ok && err == nil
}
