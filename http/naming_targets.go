package http

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth"
	"nactor/internal/auth/access"
	"nactor/internal/naming"
	"nactor/internal/sys/ipaddr"
)

// targetsPath serves Prometheus's HTTP service discovery (http_sd). Each instance is a target.
const targetsPath = "/prometheus"

var opListTargets = op(namingArea, authenticated, (*request).listTargets).with(basicAuth | clientAPI)

func targetRows() []row {
	const ofNamespace = targetsPath + "/namespaceId/{namespaceId}"
	return []row{
		{get, targetsPath, opListTargets},
		{get, ofNamespace, opListTargets},
		{get, ofNamespace + "/service/{service}", opListTargets},
	}
}

// target is a Prometheus target group.
type target struct {
	Addresses []string          `json:"targets"`
	Labels    map[string]string `json:"labels"`
}

// listTargets lists the instances of the services that the caller may read, optionally filtered by
// namespace and by service name (in any group).
func (r *request) listTargets() error {
	ns, name := r.stringOr("namespaceId", ""), r.stringOr("service", "")
	if r.err != nil {
		return r.err
	}
	matched, readable := 0, 0
	out := []target{}
	for key := range r.s.cfg.Reader.Services(ns) {
		if name != "" && name != key.Name {
			continue
		}
		if matched++; !r.canRead(key) {
			continue
		}
		readable++
		if v := r.s.cfg.Reader.View(key); v != nil {
			for _, in := range v.Instances {
				out = append(out, targetOf(key, in))
			}
		}
	}
	if matched > 0 && readable == 0 { // on an error, Prometheus keeps its current targets
		requested := auth.Resource{Namespace: cmp.Or(ns, "*"), Group: "*", Name: cmp.Or(name, "*")}
		r.deny(&auth.MissingPermission{Action: auth.Read, Resource: requested})
		return nil
	}
	return r.marshal(out)
}

// targetOf sets the __meta_ labels last, so that no metadata key replaces them.
func targetOf(key naming.Key, in *naming.Instance) target {
	t := target{[]string{ipaddr.JoinHostPort(in.IP, in.Port)}, map[string]string{}}
	for _, p := range in.Metadata {
		t.Labels[labelOf(p.Key)] = p.Value
	}
	t.Labels["__meta_clusterName"] = in.Cluster
	t.Labels["__meta_nacos_namespace"] = key.Namespace
	t.Labels["__meta_nacos_group"] = key.Group
	t.Labels["__meta_nacos_service"] = key.Name
	t.Labels["__meta_nacos_healthy"] = strconv.FormatBool(in.Healthy)
	t.Labels["__meta_nacos_enabled"] = strconv.FormatBool(in.Enabled)
	return t
}

// labelOf converts a metadata key to a label name. One invalid name would make Prometheus reject
// all targets.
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

// basicAuth returns Basic credentials, for the Prometheus routes only. On other routes the header
// may be meant for a proxy in front of this server.
func (r *request) basicAuth() (c access.Credentials, ok bool) {
	if !r.op.is(basicAuth) {
		return c, false
	}
	text, ok := bytes.CutPrefix(r.Request.Header.Peek(fasthttp.HeaderAuthorization), []byte("Basic "))
	if !ok {
		return c, false
	}
	plain, err := base64.StdEncoding.DecodeString(string(text))
	user, password, ok := strings.Cut(string(plain), ":")
	return access.Credentials{From: r.remoteIP(), User: user, Password: password}, ok && err == nil
}
