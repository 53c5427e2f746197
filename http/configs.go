package http

import (
	"bytes"
	"context"
	"net/url"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

const (
	configsPath  = "/v1/cs/configs"
	listenerPath = configsPath + "/listener"
	checkPath    = configsPath + "/check"
	historyPath  = "/v1/cs/history"
	capacityPath = "/v1/cs/capacity"
)

// configurations returns the routes of the configuration API.
func configurations() []route {
	const get, post, remove = fasthttp.MethodGet, fasthttp.MethodPost, fasthttp.MethodDelete
	return []route{
		byForm(get, configsPath, (*request).getConfig),
		byForm(post, configsPath, (*request).publishConfig),
		byForm(remove, configsPath, (*request).removeConfig),
		{get, configsPath + "/catalog", configRead, (*request).describeConfig},
		{post, checkPath, signedIn, (*request).checkConfig},
		{get, configsPath + "/releases", configRead, (*request).listReleases},
		{post, listenerPath, configRead, (*request).listenToConfigs},
		{get, listenerPath, configRead, (*request).configListeners},
		{get, "/v1/cs/listener", signedIn, (*request).listenedConfigs},
		byForm(get, historyPath, (*request).showPast),
		{get, historyPath + "/previous", configRead, (*request).showPrevious},
		{get, capacityPath, signedIn, (*request).showCapacity},
		{post, capacityPath, admin, (*request).setCapacity},
		{get, "/v1/cs/health", public, (*request).configHealth},
		{get, "/v1/cs/communication/dataChange", clusterOnly, (*request).configChanged},
	}
}

// inConfigs reports whether a path is in the configuration API.
func inConfigs(path string) bool {
	return strings.HasPrefix(path, contextPath+"/v1/cs/") || strings.HasPrefix(path, contextPath+"/v2/cs/")
}

// checkConfigs refuses requests for configurations while this node may not have all of them: a
// client that is told that there is none forgets what it has.
func (r *request) checkConfigs() error {
	switch st := r.s.cfg.Members.Status(); st.State {
	case "STARTING":
		return naming.Unavailable("this server is starting, ask another one or try again: %s", st.Reason)
	case "WRITE_ONLY", "DOWN": // DOWN: it is about to exit, for instance as a removed member
		return naming.Unavailable("this server may lack changes, ask another one: %s", st.Reason)
	}
	return nil
}

// Headers of the configuration API, as Nacos writes them.
const (
	configTypeHeader  = "Config-Type"
	configMD5Header   = "Content-MD5"
	isBetaHeader      = "isBeta"
	tagHeader         = "Vipserver-Tag"
	longPollHeader    = "Long-Pulling-Timeout"
	noHangupHeader    = "Long-Pulling-Timeout-No-Hangup"
	changedHeader     = "Probe-Modify-Response"
	changedNewHeader  = "Probe-Modify-Response-New"
	realIPHeader      = "X-Real-IP"
	forwardedHeader   = "X-Forwarded-For"
	betaIPsHeader     = "betaIps"
	casHeader         = "casMd5"
	dataKeyHeader     = "Encrypted-Data-Key"
	missingConfigText = "config data not exist\n"
)

// configKey returns the configuration that a request names.
func (r *request) configKey() configs.Key {
	k := configs.NewKey(r.springOr("tenant", ""), "", r.spring("dataId"))
	k.Group = r.spring("group")
	if r.err == nil {
		r.faultIf(k.Check())
	}
	return k
}

// clientIP returns where a request comes from, as proxies say: who is given a beta release, and what
// the history shows. Nothing that needs a right depends on it.
func (r *request) clientIP() string {
	ip, _, _ := bytes.Cut(r.Request.Header.Peek(forwardedHeader), []byte(","))
	if ip = bytes.TrimSpace(ip); len(ip) == 0 {
		ip = bytes.TrimSpace(r.Request.Header.Peek(realIPHeader))
	}
	if len(ip) == 0 || naming.CheckName("ip", ip) != nil {
		return r.from().String()
	}
	const most = 50 // as Nacos's tables
	return strings.ToValidUTF8(string(ip[:min(len(ip), most)]), "")
}

// reader is the caller as it chooses among the releases of a configuration.
func (r *request) reader() configs.Caller {
	return configs.Caller{IP: r.clientIP(), Label: string(r.Request.Header.Peek(tagHeader))}
}

// author is the caller as the history names it.
func (r *request) author() configs.Author {
	a := configs.Author{User: r.caller.Name, IP: r.clientIP()}
	if a.User == "" {
		a.User = r.name("username", r.name("srcUser", ""))
	}
	return a
}

// mayConfig reports whether the caller may do something with a configuration.
func (r *request) mayConfig(do auth.Action, k configs.Key) bool {
	return !r.s.cfg.Access.Required() || r.caller.Allows(do, configResource(k))
}

func configResource(k configs.Key) auth.Resource {
	ns := k.Namespace
	if ns == "" {
		ns = naming.DefaultNamespace
	}
	return auth.Resource{Namespace: ns, Group: k.Group, Name: k.DataID, Kind: auth.Config}
}

// permittedConfig decides about a request of the configuration API by what the handler will read or
// change.
func (r *request) permittedConfig(do auth.Action, rt *route) error {
	var keys []configs.Key
	if rt.path == listenerPath && rt.method == fasthttp.MethodPost {
		for _, p := range r.probes() {
			keys = append(keys, p.Key())
		}
	} else if f := r.formOf(rt.method, rt.path); f != nil {
		keys = f.objects(r)
	} else {
		keys = []configs.Key{r.configKey()}
	}
	if r.err != nil {
		return r.err
	}
	for _, k := range keys {
		if !r.mayConfig(do, k) {
			return auth.ErrNotAllowed
		}
	}
	return nil
}

// getConfig answers with the text that the caller is given.
func (r *request) getConfig() error {
	key, who := r.configKey(), configs.Caller{}
	if r.s.cfg.Configs.Entry(key).Released() { // else all are given the same
		who = r.reader()
	}
	if who.Tag = r.springOr("tag", ""); r.err == nil {
		r.faultIf(configs.CheckTag(who.Tag))
	}
	if r.err != nil {
		return r.err
	}
	c, err := r.s.cfg.Configs.Get(key, who)
	if err != nil {
		return err
	}
	if c == nil && r.v2 {
		return naming.NotFound("config data not exist")
	}
	if c == nil {
		r.SetStatusCode(fasthttp.StatusNotFound)
		r.SetContentType(plainText)
		r.SetBodyString(missingConfigText)
		return nil
	}
	r.header(configTypeHeader, c.Type)
	r.header(configMD5Header, c.MD5)
	if c.EncryptedDataKey != "" {
		r.header(dataKeyHeader, c.EncryptedDataKey)
	}
	r.Response.Header.SetLastModified(time.UnixMilli(c.Modified))
	r.uncached()
	switch tag := c.Variant.Tag(); {
	case c.Variant == configs.Beta:
		r.header(isBetaHeader, "true")
	case tag != "" && who.Tag == "":
		r.header(tagHeader, url.QueryEscape(tag))
	}
	if r.enveloped {
		r.text(c.Content)
		return nil
	}
	// In a browser the text must not act as a page of this server, which its user may be signed in to.
	r.header("Content-Security-Policy", "sandbox")
	r.SetContentType(mediaOf(c.Type))
	r.SetBodyString(c.Content)
	return nil
}

// mediaOf returns the media type of a text.
func mediaOf(configType string) string {
	switch configType {
	case "json":
		return jsonText
	case "html":
		return htmlText
	case "xml":
		return "application/xml;charset=UTF-8"
	}
	return plainText
}

// header sets a header with the name that Nacos gives it, letter by letter.
func (r *request) header(name, value string) {
	r.Response.Header.SetCanonical([]byte(name), []byte(value))
}

func (r *request) uncached() {
	r.header(fasthttp.HeaderPragma, "no-cache")
	r.header(fasthttp.HeaderExpires, "Thu, 01 Jan 1970 00:00:00 GMT")
	r.header(fasthttp.HeaderCacheControl, "no-cache,no-store")
}

// given returns a parameter that may be left out; nil: it is, and what it says stays as it is.
func (r *request) given(param string) *string {
	if !r.has(param) {
		return nil
	}
	b := r.raw(param)
	if err := checkText(param, b); err != nil {
		r.fault(err)
	}
	s := string(b)
	return &s
}

func (r *request) publishConfig() error {
	// Demanded first, so that what is missing is named before what is wrong.
	r.spring("dataId")
	r.spring("group")
	p := configs.Publish{Content: r.spring("content"), EncryptedDataKey: r.springOr("encryptedDataKey", ""), CAS: string(r.Request.Header.Peek(casHeader))}
	if r.err != nil {
		return r.err
	}
	p.Key = r.configKey()
	if t := r.springOr("type", ""); t != "" {
		t = configs.TypeOf(t)
		p.Type = &t
	}
	p.AppName, p.Desc, p.Use, p.Effect, p.Schema = r.given("appName"), r.given("desc"), r.given("use"), r.given("effect"), r.given("schema")
	if tags := r.given("config_tags"); tags != nil {
		list := configs.SplitList(*tags)
		p.Tags = &list
	}
	if ips := strings.TrimSpace(string(r.Request.Header.Peek(betaIPsHeader))); ips != "" { // a list without addresses is not for all
		p.Variant, p.IPs = configs.Beta, configs.SplitAddresses(ips)
	} else if tag := r.springOr("tag", ""); tag != "" {
		p.Variant = configs.TagRelease(tag)
	}
	p.By = r.author()
	if r.err != nil {
		return r.err
	}
	if err := r.s.cfg.Configs.Publish(context.Background(), &p); err != nil {
		return err
	}
	return r.answer(true)
}

func (r *request) removeConfig() error {
	n := configs.Name{Key: r.configKey()}
	if tag := r.springOr("tag", ""); tag != "" {
		r.faultIf(configs.CheckTag(tag))
		n.Variant = configs.TagRelease(tag)
	}
	by := r.author()
	if r.err != nil {
		return r.err
	}
	if err := r.s.cfg.Configs.Remove(context.Background(), n, by); err != nil {
		return err
	}
	return r.answer(true)
}
