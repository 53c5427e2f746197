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
	"nactor/internal/naming/wire"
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

// listTargets lists the instances of the services that the caller may read, optionally filtered by
// namespace and by service name (in any group).
func (r *request) listTargets() error {
	ns, name := r.stringOr("namespaceId", ""), r.stringOr("service", "")
	if r.err != nil {
		return r.err
	}
	matched, readable := 0, 0
	var views []*naming.View
	for key := range r.s.cfg.Reader.Services(ns) {
		if name != "" && name != key.Name {
			continue
		}
		if matched++; !r.canRead(key) {
			continue
		}
		readable++
		if v := r.s.cfg.Reader.View(key); v != nil {
			views = append(views, v)
		}
	}
	if matched > 0 && readable == 0 { // on an error, Prometheus keeps its current targets
		requested := auth.Resource{Namespace: cmp.Or(ns, "*"), Group: "*", Name: cmp.Or(name, "*")}
		r.deny(&auth.MissingPermission{Action: auth.Read, Resource: requested})
		return nil
	}
	r.stream(func(b []byte, flush wire.Flush) []byte {
		b, separator := append(b, '['), ""
		for _, v := range views {
			for _, in := range v.Instances {
				b, separator = flush(appendTarget(append(b, separator...), v.Key, in)), ","
			}
		}
		return append(b, ']')
	})
	return nil
}

// appendTarget appends an instance as a target group.
func appendTarget(b []byte, key naming.Key, in *naming.Instance) []byte {
	labels := make([]naming.Pair, 0, 32) // usually on the stack
	for key, value := range in.Metadata.All() {
		labels = append(labels, naming.Pair{Key: labelOf(key), Value: value})
	}
	labels = append(labels, []naming.Pair{
		{Key: "__meta_clusterName", Value: in.Cluster},
		{Key: "__meta_nacos_enabled", Value: strconv.FormatBool(in.Enabled)},
		{Key: "__meta_nacos_group", Value: key.Group},
		{Key: "__meta_nacos_healthy", Value: strconv.FormatBool(in.Healthy)},
		{Key: "__meta_nacos_namespace", Value: key.Namespace},
		{Key: "__meta_nacos_service", Value: key.Name},
	}...)
	// Of the labels with one name the last wins, so no metadata key replaces a __meta_ label.
	distinct := naming.NewMetadata(labels...)
	b = wire.AppendString(append(b, `{"targets":[`...), ipaddr.JoinHostPort(in.IP, in.Port))
	return append(wire.AppendMetadata(append(b, `],"labels":`...), distinct), '}')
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
