package http

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/service"
	"nactor/internal/naming"
)

// form is one of several requests that Nacos has under one method and path, and tells apart by a
// parameter.
type form struct {
	method, path string
	param, value string // "": it is the only one there
	// objects are the configurations that it is about, * standing for all; a list may leave out others.
	objects func(*request) []configs.Key
	handle  func(*request) error
}

func forms() []form {
	const get, post, remove = fasthttp.MethodGet, fasthttp.MethodPost, fasthttp.MethodDelete
	one := func(r *request) []configs.Key { return []configs.Key{r.configKey()} }
	return []form{
		{get, configsPath, "show", "all", one, (*request).showConfig},
		{get, configsPath, "search", "accurate", (*request).searchedConfigs, (*request).searchConfigs},
		{get, configsPath, "search", "blur", (*request).searchedConfigs, (*request).searchConfigs},
		{get, configsPath, "beta", "true", one, (*request).showBeta},
		{get, configsPath, "export", "true", (*request).selected, (*request).exportConfigs},
		{get, configsPath, "exportV2", "true", (*request).selected, (*request).exportConfigs},
		{post, configsPath, "import", "true", func(r *request) []configs.Key { return within(r.springOr("namespace", ""), "", "") }, (*request).importConfigs},
		{post, configsPath, "clone", "true", func(r *request) []configs.Key { return within(r.springOr("tenant", ""), "", "") }, (*request).cloneConfigs},
		{remove, configsPath, "delType", "ids", (*request).selected, (*request).removeConfigs},
		{remove, configsPath, "beta", "true", one, (*request).stopBeta},
		{get, historyPath, "search", "accurate", (*request).searchedConfigs, (*request).listHistory},
	}
}

// formOf returns the form of a request; nil: the one without a parameter of its own.
func (r *request) formOf(method, path string) *form {
	for i := range r.s.forms {
		if f := &r.s.forms[i]; f.method == method && f.path == path && (f.param == "" || string(r.raw(f.param)) == f.value) {
			return f
		}
	}
	return nil
}

// byForm serves a route that has several forms; plain is the one without a parameter of its own.
func byForm(method, path string, plain func(*request) error) route {
	level := configWrite
	if method == fasthttp.MethodGet {
		level = configRead
	}
	return route{method, path, level, func(r *request) error {
		if f := r.formOf(method, path); f != nil {
			return f.handle(r)
		}
		return plain(r)
	}}
}

// within returns the configurations of a namespace that a list is about.
func within(namespace, group, dataID string) []configs.Key {
	all := func(name string) string {
		if name == "" {
			return "*"
		}
		return name
	}
	return []configs.Key{{Namespace: configs.Namespace(namespace), Group: all(group), DataID: all(dataID)}}
}

func (r *request) searchedConfigs() []configs.Key {
	return within(r.springOr("tenant", ""), r.springOr("group", ""), r.springOr("dataId", ""))
}

// ids returns the configurations that are named by their ids; what is unknown is left out, as in
// Nacos.
func (r *request) ids() (keys []configs.Key) {
	for _, id := range configs.SplitList(string(r.raw("ids"))) {
		n, err := strconv.ParseInt(id, 10, 64)
		if err != nil {
			r.fault(naming.Rejected("Failed to convert value of type 'java.lang.String' to required type 'java.util.List'; nested exception is java.lang.NumberFormatException: For input string: %q;caused: For input string: %q", printable(cut(id)), printable(cut(id))))
			return nil
		}
		if k, ok := r.s.cfg.Configs.ByID(n); ok {
			keys = append(keys, k)
		}
	}
	return keys
}

// selected are the configurations with the given ids, or else those of a search.
func (r *request) selected() []configs.Key {
	if len(bytes.TrimSpace(r.raw("ids"))) > 0 || r.IsDelete() {
		return r.ids()
	}
	return r.searchedConfigs()
}

// orNull is how Nacos shows what nobody has said.
func orNull(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// more is what the console shows beside a text.
type more struct {
	CreateTime int64   `json:"createTime"`
	ModifyTime int64   `json:"modifyTime"`
	CreateUser *string `json:"createUser"`
	CreateIP   *string `json:"createIp"`
	Desc       *string `json:"desc"`
	Use        *string `json:"use"`
	Effect     *string `json:"effect"`
	Type       string  `json:"type"`
	Schema     *string `json:"schema"`
	Tags       *string `json:"configTags"`
}

func moreOf(c *configs.Config) more {
	return more{
		c.Created, c.Modified, orNull(c.User), orNull(c.IP), orNull(c.Desc), orNull(c.Use), orNull(c.Effect), c.Type, orNull(c.Schema), orNull(strings.Join(c.Tags, ",")),
	}
}

// shownConfig is a configuration in a list.
type shownConfig struct {
	ID      string  `json:"id"`
	DataID  string  `json:"dataId"`
	Group   string  `json:"group"`
	Content string  `json:"content"`
	MD5     *string `json:"md5"`
	Tenant  string  `json:"tenant"`
	AppName string  `json:"appName"`
	DataKey string  `json:"encryptedDataKey,omitempty"`
}

func shownOf(c *configs.Config) shownConfig {
	return shownConfig{strconv.FormatInt(c.ID, 10), c.DataID, c.Group, c.Content, nil, c.Namespace, c.AppName, c.EncryptedDataKey}
}

// main returns the configuration that a request names, without its releases; nil: there is none.
func (r *request) main() (*configs.Config, error) {
	key := r.configKey()
	if r.err != nil {
		return nil, r.err
	}
	return r.s.cfg.Configs.Read(configs.Name{Key: key})
}

// showConfig answers with all of a configuration, for the editor of the console.
func (r *request) showConfig() error {
	c, err := r.main()
	if err != nil {
		return err
	}
	if c == nil {
		r.SetContentType(plainText)
		return nil
	}
	shown := struct {
		shownConfig
		more
	}{shownOf(c), moreOf(c)}
	shown.MD5 = &c.MD5
	return r.marshal(shown)
}

func (r *request) describeConfig() error {
	c, err := r.main()
	if err != nil {
		return err
	}
	if c == nil {
		return r.result(nil)
	}
	return r.result(moreOf(c))
}

// maxPageBytes bounds the texts of a page of a list.
const maxPageBytes = 32 << 20

// searchConfigs lists configurations with their texts, which the console expects.
func (r *request) searchConfigs() error {
	dataID, group := r.spring("dataId"), r.spring("group")
	no, size := r.springInt("pageNo"), r.springInt("pageSize")
	if r.err != nil {
		return r.err
	}
	if no <= 0 || size <= 0 {
		r.fault(naming.Rejected("serialize page error, dataId=%s, group=%s;caused: pageNo and pageSize must be greater than zero", cut(dataID), cut(group)))
		return r.err
	}
	size = min(size, maxPageSize)
	found, err := r.wanted(r.springOr("search", "blur") == "blur")
	if err != nil {
		return err
	}
	type item struct {
		shownConfig
		Type string `json:"type"`
	}
	items, bytes := []item{}, 0
	for _, f := range pageOf(found, no, size) {
		c, err := r.s.cfg.Configs.Read(configs.Name{Key: f.Key})
		if err != nil {
			return err
		}
		if c == nil { // removed meanwhile
			continue
		}
		if bytes += len(c.Content); bytes > maxPageBytes {
			return naming.Rejected("the texts of this page have more than %d bytes: ask for a smaller pageSize", maxPageBytes)
		}
		items = append(items, item{shownOf(c), c.Type})
	}
	return r.marshal(struct {
		Total int    `json:"totalCount"`
		No    int    `json:"pageNumber"`
		Pages int    `json:"pagesAvailable"`
		Items []item `json:"pageItems"`
	}{len(found), no, (len(found) + size - 1) / size, items})
}

// find returns those of the configurations that are meant that the caller may read.
func (r *request) find(q configs.Search) []service.Found {
	return slices.DeleteFunc(r.s.cfg.Configs.Search(q), func(f service.Found) bool { return !r.mayConfig(auth.Read, f.Key) })
}

// wanted returns those that a request looks for. blur: * stands for any text in names.
func (r *request) wanted(blur bool) ([]service.Found, error) {
	q := configs.Search{Namespace: configs.Namespace(r.springOr("tenant", "")), Group: r.springOr("group", ""), DataID: r.springOr("dataId", ""),
		AppName: r.springOr("appName", ""), Tags: configs.SplitList(r.springOr("config_tags", "")), Blur: blur}
	text := r.springOr("config_detail", "")
	if r.err != nil {
		return nil, r.err
	}
	found := r.find(q)
	if text == "" {
		return found, nil
	}
	return r.saying(found, text)
}

// saying returns those of the configurations whose text is like pattern, in which * stands for any text.
func (r *request) saying(list []service.Found, pattern string) ([]service.Found, error) {
	var out []service.Found
	for _, f := range list {
		c, err := r.s.cfg.Configs.Read(configs.Name{Key: f.Key})
		if err != nil {
			return nil, err
		}
		if c != nil && naming.Match(pattern, c.Content) {
			out = append(out, f)
		}
	}
	return out, nil
}

// told answers with a text and data in the envelope of the console's API.
func (r *request) told(code int, message string, data any) error {
	return r.marshal(struct {
		Code    int    `json:"code"`
		Message string `json:"message"`
		Data    any    `json:"data"`
	}{code, message, data})
}

const betaDone = "stop beta ok" // Nacos says so to the question whether there is one too

func (r *request) showBeta() error {
	key := r.configKey()
	if r.err != nil {
		return r.err
	}
	c, err := r.s.cfg.Configs.Read(configs.Name{Key: key, Variant: configs.Beta})
	if err != nil {
		return err
	}
	if c == nil {
		return r.told(fasthttp.StatusOK, betaDone, nil)
	}
	return r.told(fasthttp.StatusOK, betaDone, struct {
		shownConfig
		Type     *string `json:"type"`
		IPs      string  `json:"betaIps"`
		Modified int64   `json:"lastModified"`
	}{shownOf(c), &c.Type, strings.Join(c.IPs, ","), c.Modified})
}

func (r *request) stopBeta() error {
	key, by := r.configKey(), r.author()
	if r.err != nil {
		return r.err
	}
	if err := r.s.cfg.Configs.Remove(context.Background(), configs.Name{Key: key, Variant: configs.Beta}, by); err != nil {
		return err
	}
	return r.told(fasthttp.StatusOK, betaDone, true)
}

func (r *request) removeConfigs() error {
	if err := upToDate(r.s.cfg.SyncConfigs); err != nil {
		return err
	}
	keys, by := r.ids(), r.author()
	if r.err != nil {
		return r.err
	}
	// Again, because the ids may name more configurations now than when the request was admitted.
	if slices.ContainsFunc(keys, func(k configs.Key) bool { return !r.mayConfig(auth.Write, k) }) {
		r.deny(auth.ErrNotAllowed)
		return nil
	}
	for _, k := range keys {
		if err := r.s.cfg.Configs.Remove(context.Background(), configs.Name{Key: k}, by); err != nil {
			return err
		}
	}
	return r.result(true)
}

// configHealth tells what Nacos tells of its databases.
func (r *request) configHealth() error {
	if r.s.cfg.Database() != nil { // the log has the reason, which is nobody else's business
		r.text("DOWN:master db down. ")
		return nil
	}
	r.text("UP")
	return nil
}

// configChanged is what Java nodes say to each other after each change. They wait for the answer.
func (r *request) configChanged() error {
	key := r.configKey()
	if r.err != nil {
		return r.err
	}
	if r.s.cfg.Reread == nil {
		return naming.Rejected("this server does not use your database: it keeps its configurations itself")
	}
	r.s.cfg.Reread(key)
	return r.answer(true)
}
