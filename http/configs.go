package http

import (
	"bytes"
	"cmp"
	"fmt"
	"net/url"
	"time"
	"unsafe"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming"
	"nactor/internal/nodestate"
)

const configsPath = "/v1/cs/configs"

var (
	opGetConfig     = op(configArea, configRead, (*request).getConfig).with(critical | clientAPI)
	opPublishConfig = op(configArea, configWrite, (*request).publishConfig).with(contentBody | clientAPI)
	opRemoveConfig  = op(configArea, configWrite, (*request).removeConfig).with(clientAPI)
)

func configRows() []row {
	return []row{
		{get, configsPath, opGetConfig.or(
			variant{"show", "all", opShowConfig},
			variant{"search", "accurate", opSearchConfigs},
			variant{"search", "blur", opSearchConfigs},
			variant{"beta", "true", opShowBeta},
			variant{"export", "true", opExportConfigs},
			variant{"exportV2", "true", opExportConfigs},
		)},
		{post, configsPath, opPublishConfig.or(variant{"import", "true", opImportConfigs}, variant{"clone", "true", opCloneConfigs})},
		{deleteAny, configsPath, opRemoveConfig.or(variant{"delType", "ids", opRemoveConfigs}, variant{"beta", "true", opStopBeta})},
	}
}

// checkConfigsReady rejects config requests while this node may be missing configs. A client that
// gets "not found" would discard its cached copy.
func (r *request) checkConfigsReady() error {
	switch st := r.s.cfg.Members.Status(); {
	case st.State == nodestate.Starting:
		return errdefs.Unavailable("this server is starting, use another one or retry: %s", st.Reason)
	// DOWN: about to exit, for example after its removal from the cluster.
	case st.Isolated, st.State == nodestate.WriteOnly, st.State == nodestate.Down:
		return errdefs.Unavailable("this server may have stale data, use another one: %s", st.Reason)
	}
	return nil
}

// Headers of the config API, spelled as in Nacos.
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
	casModifiedHeader = "Nactor-Cas-Modified"
	dataKeyHeader     = "Encrypted-Data-Key"
	missingConfigText = "config data not exist\n"
)

// configKey reads the key of the requested config.
func (r *request) configKey() configs.Key {
	k := configs.NewKey(r.stringOr("tenant", ""), "", r.springString("dataId"))
	k.Group = r.springString("group")
	r.blankIsMissing("dataId", "group")
	if r.isV3() && configs.CheckNamespace(k.Namespace) != nil { // its message has the parameter's v1 name
		r.setErr(errdefs.Invalid("invalid namespaceId : %s", errdefs.Excerpt(k.Namespace)))
	}
	if r.err == nil {
		r.setErrIf(k.Check())
	}
	return k
}

// clientIP returns the client's address, trusting proxy headers. It selects beta releases and
// appears in the history. It is never used for authorization.
func (r *request) clientIP() string {
	ip, _, _ := bytes.Cut(r.Request.Header.Peek(forwardedHeader), []byte(","))
	ip = bytes.TrimSpace(ip)
	if len(ip) == 0 {
		ip = bytes.TrimSpace(r.Request.Header.Peek(realIPHeader))
	}
	if len(ip) == 0 || naming.CheckName("ip", ip) != nil {
		return r.remoteIP().String()
	}
	return configs.AuthorIP(string(ip))
}

// configCaller returns the attributes of the caller that select a gray release.
func (r *request) configCaller() configs.Caller {
	return configs.Caller{IP: r.clientIP(), ClientTag: string(r.Request.Header.Peek(tagHeader))}
}

// author returns the caller as recorded in the history.
func (r *request) author() configs.Author {
	a := configs.Author{User: r.identify().Name, IP: r.clientIP()}
	if a.User == "" {
		a.User = r.name("username", r.name("srcUser", ""))
	}
	if user := r.raw("src_user"); a.User == "" && !r.emulates142() && naming.CheckName("src_user", user) == nil {
		a.User = string(user)
	}
	return a
}

// allowsConfig reports whether the caller may perform an action on a config.
func (r *request) allowsConfig(action auth.Action, k configs.Key) bool {
	return !r.authRequired() || r.caller.Allows(action, auth.ConfigResource(k))
}

// checkConfigPermission checks the caller's permission on every config that the handler will read
// or change.
func (r *request) checkConfigPermission(action auth.Action) error {
	var keys []configs.Key
	if r.op.configs != nil {
		keys = r.op.configs(r)
	} else {
		keys = []configs.Key{r.configKey()}
	}
	if r.err != nil {
		return r.err
	}
	for _, k := range keys {
		listable := r.op.is(filtered) && r.caller.CanList(auth.ConfigResource(k))
		if !listable && !r.allowsConfig(action, k) {
			return &auth.MissingPermission{Action: action, Resource: auth.ConfigResource(k), Hidden: len(r.raw("ids")) > 0}
		}
	}
	return nil
}

// admitByID checks the caller's permission on configs that the request gave by ID. If one is
// missing it writes the error response and returns false.
func (r *request) admitByID(action auth.Action, keys ...configs.Key) bool {
	for _, k := range keys {
		if !r.allowsConfig(action, k) {
			return r.deny(&auth.MissingPermission{Action: action, Resource: auth.ConfigResource(k), Hidden: true})
		}
	}
	return true
}

// getConfig responds with the content that applies to the caller.
func (r *request) getConfig() error {
	key, caller := r.configKey(), configs.Caller{}
	if r.s.cfg.Configs.Entry(key).HasGrayRelease() { // without gray releases the caller does not matter
		caller = r.configCaller()
	}
	caller.Tag = r.stringOr("tag", "")
	if r.err == nil {
		r.setErrIf(configs.CheckTag(caller.Tag))
	}
	if r.err != nil {
		return r.err
	}
	c, err := r.s.cfg.Configs.Get(key, caller)
	if err != nil {
		return err
	}
	if c == nil && r.sinceV2() {
		return errdefs.NotFound("config data not exist")
	}
	if c == nil {
		r.SetStatusCode(fasthttp.StatusNotFound)
		r.SetContentType(plainText)
		r.SetBodyString(missingConfigText)
		return nil
	}
	if r.s.cfg.Configs.Encrypts(key) && len(c.Content) > maxPooledBody { // each response has its own plain text
		if err := r.reserveMemory(int64(len(c.Content))); err != nil {
			return err
		}
	}
	c = r.s.cfg.Configs.Decrypt(c)
	r.setHeader(configTypeHeader, c.Type)
	r.setHeader(configMD5Header, c.MD5)
	if c.EncryptedDataKey != "" {
		r.setHeader(dataKeyHeader, c.EncryptedDataKey)
	}
	r.Response.Header.SetLastModified(time.UnixMilli(c.Modified))
	r.setNoCache()
	switch tag := c.Variant.Tag(); {
	case c.Variant == configs.Beta:
		r.setHeader(isBetaHeader, "true")
	case tag != "" && caller.Tag == "":
		r.setHeader(tagHeader, url.QueryEscape(tag))
	}
	if r.enveloped {
		r.text("")
		r.insertText("data", c.Content)
		return nil
	}
	// Keep a browser from running the content as a page of this server, where the user may be
	// logged in.
	r.setHeader("Content-Security-Policy", "sandbox")
	r.SetContentType(mediaType(c.Type))
	if len(c.Content) > maxPooledBody { // all its listeners fetch it at once, so they share the cached copy
		r.Response.SetBodyRaw(unsafe.Slice(unsafe.StringData(c.Content), len(c.Content)))
	} else {
		r.SetBodyString(c.Content)
	}
	return nil
}

// mediaType returns the media type for a config type.
func mediaType(configType string) string {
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

// setHeader sets a response header without normalizing its name, to keep Nacos's spelling.
func (r *request) setHeader(name, value string) {
	r.Response.Header.SetCanonical([]byte(name), []byte(value))
}

func (r *request) setNoCache() {
	r.setHeader(fasthttp.HeaderPragma, "no-cache")
	r.setHeader(fasthttp.HeaderExpires, "Thu, 01 Jan 1970 00:00:00 GMT")
	r.setHeader(fasthttp.HeaderCacheControl, "no-cache,no-store")
}

// paramOrNil returns an optional parameter, or nil if it is absent, which leaves the stored value
// unchanged.
func (r *request) paramOrNil(param string) *string {
	if !r.has(param) {
		return nil
	}
	b := r.raw(param)
	if err := checkUTF8(param, b); err != nil {
		r.setErr(err)
	}
	s := string(b)
	return &s
}

// publishParam implements [configs.Params]. The addresses of a beta release come in a header.
func (r *request) publishParam(name string) *string {
	switch name {
	case betaIPsHeader:
		return new(string(r.Request.Header.Peek(betaIPsHeader)))
	case "encryptedDataKey", "type", "tag":
		return new(r.stringOr(name, ""))
	}
	return r.paramOrNil(name)
}

// casMD5 returns the MD5 that the config must have for a write to succeed, or "" for any.
func (r *request) casMD5() string { return string(r.Request.Header.Peek(casHeader)) }

// casModified returns the condition that a config and its beta release still have the modification
// times in the header, or nil. Unlike the MD5, they also reveal a deletion or a new rollout.
func (r *request) casModified() center.Condition {
	want := string(r.Request.Header.Peek(casModifiedHeader))
	if want == "" {
		return nil
	}
	return func(main, beta *configs.Summary) bool {
		return main != nil && want == fmt.Sprintf("%d,%d", main.Modified, cmp.Or(beta, &configs.Summary{}).Modified)
	}
}

// fromDirectory reports whether the request has the [configs.DirectoryHeader].
func (r *request) fromDirectory() bool {
	return len(r.Request.Header.Peek(configs.DirectoryHeader)) > 0
}

// editor returns what executes the request's changes to configs. It reads parameters.
func (r *request) editor() center.Editor { return r.s.cfg.Configs.Editor(r.author(), r.note) }

func (r *request) publishConfig() error {
	// Check presence first, so that a missing parameter is reported before an invalid one.
	r.springString("dataId")
	r.springString("group")
	content := r.springString("content")
	r.blankIsMissing("content")
	p := configs.NewPublish(r.configKey(), content, r.publishParam)
	p.CAS, p.MayBePlain = r.casMD5(), true
	if r.fromDirectory() { // an update of a plan must not undo a deletion since
		p.Source, p.MustExist = configs.Applied, p.CAS != "" && p.CAS != configs.AbsentMD5
	}
	editor := r.editor()
	editor.While = r.casModified()
	if editor.While != nil && p.Variant != configs.Main && p.Variant != configs.Beta {
		r.setErr(errdefs.Invalid("the header %s does not cover tag releases: use %s", casModifiedHeader, casHeader))
	}
	if r.err != nil {
		return r.err
	}
	if err := editor.Publish(r.context(r.publishCause()), p); err != nil {
		return err
	}
	return r.respondBool(true)
}

func (r *request) removeConfig() error {
	key, tag := r.configKey(), r.stringOr("tag", "")
	r.setErrIf(configs.CheckTag(tag))
	editor := r.editor()
	if r.err != nil {
		return r.err
	}
	if err := editor.Remove(r.context(events.Request), key.Tagged(tag), r.casMD5()); err != nil {
		return err
	}
	return r.respondBool(true)
}
