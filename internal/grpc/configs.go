package grpc

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"nactor/internal/admission"
	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/errdefs"
	"nactor/internal/naming/wire"
)

// configName identifies a config in requests and responses.
type configName struct {
	Group  string `json:"group"`
	DataID string `json:"dataId"`
	Tenant string `json:"tenant"`
}

func (n configName) key() configs.Key { return configs.NewKey(n.Tenant, n.Group, n.DataID) }

func (n configName) resource() auth.Resource {
	return auth.ConfigResource(n.key())
}

// appendMembers appends the name as JSON members.
func (n configName) appendMembers(b []byte) []byte {
	b = wire.AppendString(append(b, `"group":`...), n.Group)
	b = wire.AppendString(append(b, `,"dataId":`...), n.DataID)
	return wire.AppendString(append(b, `,"tenant":`...), n.Tenant)
}

// configQueryFields are those of a ConfigQueryResponse.
type configQueryFields struct {
	found *configs.Config // nil if it does not exist
	tag   string
}

func (f configQueryFields) appendTo(m *message) {
	c := cmp.Or(f.found, &configs.Config{})
	b := m.body
	if len(c.Content) > freeInboundBytes {
		b = append(b, `,"content":`...)
		m.shared, m.at = largeContents.encode(c.Content), len(b)
	} else {
		b = slices.Grow(b, len(c.Content)+len(c.Content)/8) // with room for escapes
		b = appendOptional(b, `,"content":`, c.Content)
	}
	b = appendOptional(b, `,"contentType":`, c.Type)
	b = appendOptional(b, `,"md5":`, c.MD5)
	b = strconv.AppendInt(append(b, `,"lastModified":`...), c.Modified, 10)
	b = appendOptional(b, `,"tag":`, f.tag)
	m.body = strconv.AppendBool(append(b, `,"beta":`...), c.Variant == configs.Beta)
	if f.found != nil { // even if it is empty: Hyperf requires it
		m.body = wire.AppendString(append(m.body, `,"encryptedDataKey":`...), c.EncryptedDataKey)
	}
}

// configListenFields are those of a ConfigChangeBatchListenResponse: the changed configs.
type configListenFields []configName

func (f configListenFields) appendTo(m *message) {
	b := append(m.body, `,"changedConfigs":[`...)
	for i, name := range f {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(name.appendMembers(append(b, '{')), '}')
	}
	m.body = append(b, ']')
}

// Where a client names its gray tag. The SDKs put app_ before the labels that an application sets.
const (
	tagLabel    = "Vipserver-Tag" // a request header, or a connection label
	appTagLabel = "app_" + tagLabel
)

// caller returns the client attributes that select a gray release for a request.
func (c *client) caller(r *request) configs.Caller {
	caller := configs.Caller{IP: c.clientIP()}
	for _, tag := range [...]string{r.header(tagLabel), c.labels[appTagLabel], c.labels[tagLabel]} {
		caller.ClientTag = strings.TrimSpace(tag)
		if caller.ClientTag != "" {
			break
		}
	}
	return caller
}

// codeNoConfig is Nacos's error code for a config that does not exist.
const codeNoConfig = 300

func (c *client) queryConfig(_ context.Context, r *request) (response, error) {
	key, caller := r.configName.key(), c.caller(r)
	caller.Tag = r.Tag
	if err := key.Check(); err != nil {
		return response{}, err
	}
	found, err := c.server.cfg.Configs.Get(key, caller)
	if err != nil {
		return response{}, err
	}
	if caller.Tag == "" {
		c.fetched(key, caller.ClientTag, found)
	}
	if found == nil {
		return response{ErrorCode: codeNoConfig, Message: "config data not exist", fields: configQueryFields{tag: r.Tag}}, nil
	}
	fields := configQueryFields{found: found}
	if caller.Tag == "" && !c.expectsBooleanTag() {
		fields.tag = found.Variant.Tag()
	}
	return response{fields: fields}, nil
}

// expectsBooleanTag reports whether the client is the Go or the Python SDK. They declare the tag of
// a query response as a boolean, and reject a response that names one.
func (c *client) expectsBooleanTag() bool {
	return strings.HasPrefix(c.version, goSDK) || strings.HasPrefix(c.version, pythonSDK)
}

// addition returns an entry of the request's additionMap, or nil if it is missing or empty. SDKs
// send empty strings for unset values.
func (r *request) addition(name string) *string {
	if s := r.Additions[name]; s != "" {
		return &s
	}
	return nil
}

// editor returns what executes the request's changes to configs.
func (c *client) editor(r *request) center.Editor {
	author := configs.Author{User: cmp.Or(r.user, boundedCopy(r.Additions["src_user"])), IP: configs.AuthorIP(c.clientIP())}
	return c.server.cfg.Configs.Editor(author, r.note)
}

func (c *client) publishConfig(ctx context.Context, r *request) (response, error) {
	p := configs.NewPublish(r.configName.key(), r.Content, r.addition)
	p.CAS = r.CAS
	return response{}, c.editor(r).Publish(ctx, p)
}

func (c *client) removeConfig(ctx context.Context, r *request) (response, error) {
	return response{}, c.editor(r).Remove(ctx, r.configName.key().Tagged(r.Tag), "")
}

// listenedConfig is a config that a client listens to, under the name and the gray tag that the
// client used.
type listenedConfig struct {
	name configName
	tag  string
}

// After a change notification a client fetches the content and sends a listen request with the new
// MD5. Some SDKs lose a change that arrives during the fetch, or limit themselves to five fetches
// per second, so the notification is repeated with exponential backoff between these bounds.
const (
	minRenotifyBackoff = 2 * time.Second
	maxRenotifyBackoff = time.Minute
)

// scheduleRenotify schedules another notification, which is dropped if the client fetches the
// current content or reports its MD5 first.
func (s *subscription) scheduleRenotify(now time.Time) {
	s.backoff = min(max(2*s.backoff, minRenotifyBackoff), maxRenotifyBackoff)
	s.forceAt = now.Add(s.backoff)
}

// notification returns a ConfigChangeNotifyRequest, which carries only the config's name.
func (n configName) notification(id string) *message {
	m := newPush(typeConfigNotify, id, "config")
	m.body = append(n.appendMembers(append(m.body, ',')), '}')
	return m
}

// batchListen adds or removes config listeners and returns the configs whose MD5 differs from the
// client's.
//
// SDKs keep a rejected config in every batch, and fetch changes only after one that succeeds. So a batch with
// a rejected config fails only if it has no change to report. When it succeeds, the SDK must not take that
// config for accepted: the Python SDK would if it were reported as changed, and the others if it were not.
func (c *client) batchListen(_ context.Context, r *request) (response, error) {
	var changed, unchanged, rejected configListenFields
	var rejection error
	caller := c.caller(r)
	caller.ClientTag = boundedCopy(caller.ClientTag) // it stays in memory
	for _, l := range r.Listens {
		if !r.Listen {
			c.unlisten(l.key())
			continue
		}
		md5 := "null" // matches no real MD5
		if l.MD5 != nil {
			md5 = *l.MD5
		}
		differs, err := false, l.key().Check()
		if r.partlyDenied && !c.server.canRead(r.account(), l.resource()) {
			err = auth.ErrNotAllowed
		} else if err == nil {
			differs, err = c.listen(caller, l.configName, md5)
		}
		switch rejection = cmp.Or(rejection, err); {
		case err != nil && strings.HasPrefix(c.version, pythonSDK):
		case differs:
			changed = append(changed, l.configName)
		case err != nil:
			rejected = append(rejected, l.configName)
		default:
			unchanged = append(unchanged, l.configName)
		}
	}
	if err := c.confirm(unchanged, len(changed) > 0); err != nil && len(unchanged) > 0 {
		rejection = cmp.Or(rejection, err)
		rejected = append(rejected, unchanged...)
	}
	if len(changed) == 0 && rejection != nil {
		return response{}, rejection
	}
	return response{fields: append(changed, rejected...)}, nil
}

func (c *client) listen(caller configs.Caller, name configName, md5 string) (differs bool, err error) {
	key, config := name.key(), &listenedConfig{name, caller.ClientTag}
	c.mu.Lock()
	if c.listener == nil {
		c.listener = c.server.cfg.Configs.Listen(caller, c.configChanged)
		c.listener.Declare(c.app)
	}
	l := c.listener
	if sub := c.configs[key]; sub != nil {
		sub.config = config
		c.settle(sub)
	} else if len(c.configs) >= maxSubscriptions {
		err = errdefs.Rejected("this client has reached the limit of %d config listeners", maxSubscriptions)
	} else if err = c.transport.holding.Subscribe(admission.SubscriptionCost); err == nil {
		c.configs[key] = &subscription{config: config, index: -1}
	}
	c.mu.Unlock()
	if err != nil { // the SDK retries every 5 s, and gets the changes that way
		return c.server.cfg.Configs.Outdates(key, caller, md5), err
	}
	differs, err = l.AddTagged(key, md5, config.tag)
	c.mu.Lock()
	if sub := c.configs[key]; differs && sub != nil {
		sub.scheduleRenotify(time.Now())
		c.schedule(sub)
	}
	c.mu.Unlock()
	if c.closed.Load() { // concurrently, so nothing else would close the listener
		l.Close()
	}
	return differs, err
}

// fetched records which content a listening client has, because some clients never report the new
// MD5. found is nil if the config does not exist.
func (c *client) fetched(key configs.Key, tag string, found *configs.Config) {
	c.mu.Lock()
	defer c.mu.Unlock()
	sub := c.configs[key]
	if sub == nil || sub.config.tag != tag || c.closed.Load() {
		return
	}
	c.settle(sub)
	md5 := ""
	if found != nil {
		md5 = found.MD5
	}
	differs, err := c.listener.AddTagged(key, md5, tag)
	if err == nil && differs { // it has just changed again
		sub.scheduleRenotify(time.Now())
		c.schedule(sub)
	}
}

// settle stops waiting for the ack of a config's notification, because the client has asked about the
// config since. The Java client 2.3.1 sends no acks, and each next change would wait for the timeout.
// c.mu must be held.
func (c *client) settle(sub *subscription) {
	if sub.pendingID != "" {
		delete(c.acks, sub.pendingID)
		sub.pendingID = ""
		c.schedule(sub)
	}
}

// unlisten stops listening to a config.
func (c *client) unlisten(key configs.Key) {
	c.mu.Lock()
	l, sub := c.listener, c.configs[key]
	if sub != nil {
		delete(c.acks, sub.pendingID)
		delete(c.configs, key)
		c.transport.holding.Release(admission.SubscriptionCost)
		sub.pendingID, sub.dirty, sub.forceAt = "", false, time.Time{}
		c.configQueue.update(sub)
	}
	c.mu.Unlock()
	if sub != nil {
		l.Remove(key)
	}
}

// closeListener stops listening to all configs.
func (c *client) closeListener() {
	c.mu.Lock()
	l := c.listener
	c.mu.Unlock()
	switch {
	case l == nil:
	case c.sentAway():
		l.Close()
	default:
		l.Abort()
	}
}

// configChanged is the listener's callback for a config that no longer matches the client's MD5.
func (c *client) configChanged(key configs.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	sub := c.configs[key]
	if sub == nil || sub.dirty {
		return
	}
	sub.dirty, sub.backoff = true, 0
	if sub.pendingID == "" {
		c.schedule(sub)
	}
}
