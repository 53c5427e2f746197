package grpc

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"
	"time"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/grpc/grpcpb"
	"nactor/internal/naming"
)

// configName is a configuration as clients name it.
type configName struct {
	Group  string `json:"group"`
	DataID string `json:"dataId"`
	Tenant string `json:"tenant,omitempty"`
}

func (n configName) key() configs.Key { return configs.NewKey(n.Tenant, n.Group, n.DataID) }

func (n configName) resource() auth.Resource {
	k := n.key()
	return auth.Resource{Namespace: cmp.Or(k.Namespace, naming.DefaultNamespace), Group: k.Group, Name: k.DataID, Kind: auth.Config}
}

// queried is the rest of a ConfigQueryResponse.
type queried struct {
	Content     string `json:"content,omitempty"`
	ContentType string `json:"contentType,omitempty"`
	MD5         string `json:"md5,omitempty"`
	Modified    int64  `json:"lastModified"`
	Tag         string `json:"tag,omitempty"`
	Beta        bool   `json:"beta"`
	DataKey     string `json:"encryptedDataKey,omitempty"`
}

// changed is the rest of a ConfigChangeBatchListenResponse.
type changed struct {
	Configs []configName `json:"changedConfigs"`
}

// tagLabel is the tag that a client carries, as a label of its connection or a header.
const tagLabel = "Vipserver-Tag"

// reader is the client as it chooses among the releases of a configuration.
func (c *client) reader() configs.Caller {
	return configs.Caller{IP: c.transport.remote.Addr().String(), Label: c.labels[tagLabel]}
}

// codeNoConfig is Nacos's code for a configuration that is not there.
const codeNoConfig = 300

func (c *client) queryConfig(_ context.Context, r *request) (answer, error) {
	key, who := r.configName.key(), c.reader()
	header, _ := r.Headers[tagLabel].(string)
	who.Tag, who.Label = r.Tag, cmp.Or(r.label, header, who.Label)
	if err := key.Check(); err != nil {
		return answer{}, err
	}
	found, err := c.server.cfg.Configs.Get(key, who)
	if err != nil {
		return answer{}, err
	}
	if found == nil {
		return answer{ErrorCode: codeNoConfig, Message: "config data not exist", queried: &queried{}}, nil
	}
	q := &queried{Content: found.Content, ContentType: found.Type, MD5: found.MD5, Modified: found.Modified, Beta: found.Variant == configs.Beta, DataKey: found.EncryptedDataKey}
	if who.Tag == "" {
		q.Tag = found.Variant.Tag()
	}
	return answer{queried: q}, nil
}

// said returns what a client says beside the text. SDKs send empty texts for what they do not know.
func (r *request) said(name string) *string {
	if s := r.More[name]; s != "" {
		return &s
	}
	return nil
}

func (c *client) author(r *request) configs.Author {
	return configs.Author{User: cmp.Or(r.user, word(r.More["src_user"])), IP: c.transport.remote.Addr().String()}
}

func (c *client) publishConfig(ctx context.Context, r *request) (answer, error) {
	p := configs.Publish{
		Name: configs.Name{Key: r.configName.key()}, Content: r.Content, EncryptedDataKey: r.More["encryptedDataKey"], CAS: r.CAS, By: c.author(r),
		AppName: r.said("appName"), Desc: r.said("desc"), Use: r.said("use"), Effect: r.said("effect"), Schema: r.said("schema"),
	}
	if t := r.said("type"); t != nil {
		known := configs.TypeOf(*t)
		p.Type = &known
	}
	if tags := r.said("config_tags"); tags != nil {
		list := configs.SplitList(*tags)
		p.Tags = &list
	}
	if ips := strings.TrimSpace(r.More["betaIps"]); ips != "" {
		p.Variant, p.IPs = configs.Beta, configs.SplitAddresses(ips)
	} else if tag := r.More["tag"]; tag != "" {
		p.Variant = configs.TagRelease(tag)
	}
	return answer{}, c.server.cfg.Configs.Publish(ctx, &p)
}

func (c *client) removeConfig(ctx context.Context, r *request) (answer, error) {
	n := configs.Name{Key: r.configName.key()}
	if r.Tag != "" {
		n.Variant = configs.TagRelease(r.Tag)
	}
	return answer{}, c.server.cfg.Configs.Remove(ctx, n, c.author(r))
}

// listened is a configuration that a client listens to, as it names it.
type listened struct{ name configName }

// A client that was told of a change reads the text and says what it has then. Some SDKs lose a change that
// comes while they read, or read no more than five times a second: they are told again, after leastPatience
// first, then less and less often.
const (
	leastPatience = 2 * time.Second
	mostPatience  = time.Minute
)

// remind has a client told again unless it says in time that it has the text.
func (s *subscription) remind(now time.Time) {
	s.patience = min(max(2*s.patience, leastPatience), mostPatience)
	s.first = now.Add(s.patience)
}

// notice returns what the client is told when it has changed: to look at it.
func (l *listened) notice(id string) *grpcpb.Payload {
	body, err := json.Marshal(struct {
		Headers   struct{} `json:"headers"`
		RequestID string   `json:"requestId"`
		configName
		Module string `json:"module"`
	}{RequestID: id, configName: l.name, Module: "config"})
	if err != nil {
		panic(err) // texts
	}
	return frame(typeConfigNotify, body)
}

// listenToConfigs begins or ends listening, and tells which configurations are others than the client
// has.
func (c *client) listenToConfigs(_ context.Context, r *request) (answer, error) {
	out := &changed{Configs: []configName{}}
	for _, l := range r.Listens {
		key := l.key()
		if !r.Listen {
			c.ignore(key)
			continue
		}
		if err := key.Check(); err != nil {
			return answer{}, err
		}
		md5 := "null" // as good as any that no text has
		if l.MD5 != nil {
			md5 = *l.MD5
		}
		differs, err := c.listen(key, l.configName, md5)
		if err != nil {
			return answer{}, err
		}
		if differs {
			out.Configs = append(out.Configs, l.configName)
		}
	}
	return answer{changed: out}, nil
}

func (c *client) listen(key configs.Key, name configName, md5 string) (differs bool, err error) {
	c.mu.Lock()
	if c.listener == nil {
		c.listener = c.server.cfg.Configs.Listen(c.reader(), c.configChanged)
	}
	l := c.listener
	if sub := c.configs[key]; sub != nil {
		sub.config = &listened{name}
	} else if len(c.configs) < maxSubscriptions {
		c.configs[key] = &subscription{config: &listened{name}, place: -1}
	} else {
		err = naming.Rejected("this client listens to %d configurations, which is as many as one client may", maxSubscriptions)
	}
	c.mu.Unlock()
	if err != nil {
		return false, err
	}
	differs, err = l.Add(key, md5)
	c.mu.Lock()
	if sub := c.configs[key]; differs && sub != nil {
		sub.remind(time.Now())
		c.changes.put(sub)
		c.wake.Send()
	}
	c.mu.Unlock()
	select {
	case <-c.quit: // it ended meanwhile, and nobody else would close what was added
		l.Close()
	default:
	}
	return differs, err
}

// ignore ends listening to a configuration.
func (c *client) ignore(key configs.Key) {
	c.mu.Lock()
	l, sub := c.listener, c.configs[key]
	if sub != nil {
		delete(c.acks, sub.pushed)
		delete(c.configs, key)
		sub.pushed, sub.dirty, sub.first = "", false, time.Time{}
		c.changes.put(sub)
	}
	c.mu.Unlock()
	if sub != nil {
		l.Remove(key)
	}
}

// forget ends listening to all.
func (c *client) forget() {
	c.mu.Lock()
	l := c.listener
	c.mu.Unlock()
	if l != nil {
		l.Close()
	}
}

// configChanged notes that a configuration is another one than the client has.
func (c *client) configChanged(key configs.Key) {
	c.mu.Lock()
	defer c.mu.Unlock()
	sub := c.configs[key]
	if sub == nil || sub.dirty {
		return
	}
	sub.dirty, sub.patience = true, 0
	if sub.pushed == "" {
		c.changes.put(sub)
		c.wake.Send()
	}
}
