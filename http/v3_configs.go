package http

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming"
)

// getConfigV3 responds with the content that applies to the caller. As in Nacos, tags are ignored,
// nothing is decrypted, and an absent config has status 200.
func (r *request) getConfigV3() error {
	key := r.configKey()
	if r.err != nil {
		return r.err
	}
	c, err := r.s.cfg.Configs.Get(key, configs.Caller{IP: r.clientIP()})
	if err != nil {
		return err
	}
	r.setNoCache()
	if c == nil {
		return r.respondCode(codeResourceNotFound, codeMessages[codeResourceNotFound], nil)
	}
	err = r.marshal(map[string]any{
		"content": "", "contentType": c.Type, "md5": c.MD5, "lastModified": c.Modified, "encryptedDataKey": c.EncryptedDataKey,
		"beta": c.Variant == configs.Beta, "tag": nil, "resultCode": 200, "errorCode": 0, "success": true, "message": nil, "requestId": nil,
	})
	if err == nil {
		r.insertText("content", c.Content)
	}
	return err
}

// configSummaryV3 is a config in a list. The ID is a string, since some clients read no number.
type configSummaryV3 struct {
	ID        string  `json:"id"`
	Namespace string  `json:"namespaceId"`
	Group     string  `json:"groupName"`
	DataID    string  `json:"dataId"`
	MD5       string  `json:"md5"`
	Type      string  `json:"type"`
	AppName   string  `json:"appName"`
	Created   int64   `json:"createTime"`
	Modified  int64   `json:"modifyTime"`
	Desc      *string `json:"desc"`
	Tags      *string `json:"configTags"`
}

func configSummaryV3Of(f center.SearchResult) configSummaryV3 {
	return configSummaryV3{
		ID: strconv.FormatInt(f.ID, 10), Namespace: cmp.Or(f.Namespace, naming.DefaultNamespace), Group: f.Group, DataID: f.DataID,
		MD5: f.MD5, Type: f.Type, AppName: f.AppName, Modified: f.Modified, Desc: orNull(f.Desc), Tags: orNull(strings.Join(f.Tags, ",")),
	}
}

// configV3 is a config or a gray release with its content.
type configV3 struct {
	configSummaryV3
	Content  string  `json:"content"`
	DataKey  string  `json:"encryptedDataKey"`
	User     *string `json:"createUser"`
	IP       *string `json:"createIp"`
	Schema   *string `json:"schema"`
	GrayName string  `json:"grayName,omitempty"`
	GrayRule string  `json:"grayRule,omitempty"`
}

func configV3Of(c *configs.Config) configV3 {
	out := configV3{configSummaryV3Of(center.SearchResult{Key: c.Key, Summary: &c.Summary}),
		c.Content, c.EncryptedDataKey, orNull(c.User), orNull(c.IP), orNull(c.Schema), "", ""}
	out.Created = c.Created
	return out
}

var errNoConfig = errdefs.NotFound("Config not exist, please publish Config first.")

func (r *request) showConfigV3() error {
	c, err := r.mainConfig()
	if err != nil || c == nil {
		return cmp.Or(err, errNoConfig)
	}
	return r.marshal(configV3Of(c))
}

// updateConfigMetadata changes the description and the tags of a config, if they are given.
func (r *request) updateConfigMetadata() error {
	if err := awaitSync(r.s.cfg.SyncConfigs); err != nil {
		return err
	}
	p, editor := configs.Publish{Desc: r.paramOrNil("desc"), FromClient: true}, r.editor()
	if tags := r.paramOrNil("config_tags"); tags != nil {
		p.Tags = new(configs.SplitTags(*tags))
	}
	c, err := r.mainConfig()
	if err != nil || c == nil {
		return cmp.Or(err, withCode(codeServerError, errNoConfig))
	}
	p.Key, p.Content, p.CAS, p.MustExist = c.Key, c.Content, c.MD5, true // never undo a concurrent change
	if err := editor.Publish(r.context(r.publishCause()), &p); err != nil {
		return err
	}
	return r.respondBool(true)
}

func (r *request) searchConfigsV3() error {
	no, size := r.pageParams()
	types := configs.SplitList(r.stringOr("type", ""))
	page, total, err := r.configPage(r.stringOr("search", "blur") == "blur", types, center.Order{}, no, size)
	if err != nil {
		return err
	}
	return respondItems(r, page, total, no, size, configSummaryV3Of)
}

func (r *request) listConfigsV3() error {
	namespace := configs.Namespace(r.springString("tenant"))
	if r.err != nil {
		return r.err
	}
	return r.marshal(mapSlice(r.findReadable(configs.Search{Namespace: namespace}), configSummaryV3Of))
}

// batchConfigs returns the configs with the given IDs, in whatever namespace. If there are none, the
// caller needs permission on the requested namespace, as in Nacos.
func (r *request) batchConfigs() []configs.Key {
	if keys := r.keysByID(); len(keys) > 0 {
		return keys
	}
	return namespaceIn("tenant")(r)
}

// grayHandler handles a request for one gray release of a config. notFound says that there is none.
type grayHandler func(r *request, variant configs.Variant, notFound error) error

func ofBeta(handle grayHandler) func(*request) error {
	return func(r *request) error { return handle(r, configs.Beta, errNoBeta) }
}

// ofGrayName selects the gray release by Nacos's name for it.
func ofGrayName(handle grayHandler) func(*request) error {
	return func(r *request) error {
		name := r.requiredName("grayName")
		variant, known := configs.ParseGrayName(name)
		switch {
		case r.err != nil:
			return r.err
		case !known || configs.CheckTag(variant.Tag()) != nil:
			return errNoGrayRelease
		}
		return handle(r, variant, errNoGrayRelease)
	}
}

var (
	errNoGrayRelease = errdefs.NotFound("Config gray version not found.")
	errNoBeta        = errdefs.NotFound("Config is not in beta.")
)

func (r *request) grayRelease(variant configs.Variant) (*configs.Config, error) {
	key := r.configKey()
	if r.err != nil {
		return nil, r.err
	}
	return r.readConfig(configs.Name{Key: key, Variant: variant})
}

func (r *request) showGrayV3(variant configs.Variant, notFound error) error {
	c, err := r.grayRelease(variant)
	if err != nil || c == nil {
		return cmp.Or(err, notFound)
	}
	out := configV3Of(c)
	out.GrayName, out.GrayRule = variant.GrayName(), c.GrayRule().String()
	return r.marshal(out)
}

func (r *request) removeGrayV3(variant configs.Variant, notFound error) error {
	if err := awaitSync(r.s.cfg.SyncConfigs); err != nil {
		return err
	}
	editor := r.editor()
	c, err := r.grayRelease(variant)
	if err != nil {
		return err
	}
	if c == nil {
		return r.respondCode(codeServerError, notFound.Error(), false)
	}
	if err := editor.Remove(r.context(events.Request), c.Name, ""); err != nil {
		return err
	}
	return r.respondBool(true)
}

// historyEntryV3 is a history entry in a list.
type historyEntryV3 struct {
	configSummaryV3
	IP          string  `json:"srcIp"`
	User        *string `json:"srcUser"`
	Op          string  `json:"opType"`
	PublishType string  `json:"publishType"`
}

func historyEntryV3Of(p *configs.HistoryEntry) historyEntryV3 {
	summary := configSummaryV3{
		ID: strconv.FormatInt(p.ID, 10), Namespace: cmp.Or(p.Namespace, naming.DefaultNamespace), Group: p.Group, DataID: p.DataID,
		MD5: p.MD5, Type: p.Type, AppName: p.AppName, Created: p.Modified, Modified: p.Modified,
	}
	return historyEntryV3{summary, p.By.IP, orNull(p.By.User), string(p.Op), publishType(p)}
}

func (r *request) listHistoryV3() error {
	r.pageParams() // rejects what historyPage would correct
	return historyPage(r, r.s.cfg.Configs.FullHistory, historyEntryV3Of)
}

func (r *request) showHistoryEntryV3() error {
	return r.respondHistoryEntryV3(r.historyEntry("nid", r.s.cfg.Configs.HistoryEntry))
}

func (r *request) showPreviousV3() error {
	return r.respondHistoryEntryV3(r.historyEntry("id", r.s.cfg.Configs.Previous))
}

func (r *request) respondHistoryEntryV3(p *configs.HistoryEntry, err error) error {
	if err != nil || p == nil {
		return cmp.Or(err, errdefs.Invalid("the config has no such history entry"))
	}
	info, _ := configs.ParseExtInfo(p.ExtInfo) // an old entry has none
	return r.marshal(struct {
		historyEntryV3
		Content  string  `json:"content"`
		DataKey  string  `json:"encryptedDataKey"`
		GrayName string  `json:"grayName"`
		ExtInfo  string  `json:"extInfo"`
		Schema   *string `json:"schema"`
	}{historyEntryV3Of(p), p.Content, p.EncryptedDataKey, p.Variant.GrayName(), extInfo(p), orNull(info.Schema)})
}

type listenersV3 struct {
	Type   string            `json:"queryType"`
	Status map[string]string `json:"listenersStatus"`
}

func (r *request) configListenersV3() error {
	key := r.configKey()
	if r.err != nil {
		return r.err
	}
	status, err := untruncated(r.s.cfg.Listeners.Of(context.Background(), key))
	if err != nil {
		return err
	}
	return r.marshal(listenersV3{"config", status})
}

func (r *request) listenedConfigsV3() error {
	status, err := r.listenedBy(naming.DefaultNamespace)
	if err != nil {
		return err
	}
	return r.marshal(listenersV3{"ip", status})
}
