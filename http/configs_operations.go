package http

import (
	"bytes"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/naming"
)

var (
	opShowConfig    = op(configArea, configRead, (*request).showConfig)
	opSearchConfigs = op(configArea, configRead, (*request).searchConfigs).with(filtered | configSearch | sdkConsole).onConfigs((*request).searchedConfigs)
	opShowBeta      = op(configArea, configRead, (*request).showBeta)
	opRemoveConfigs = op(configArea, configWrite, (*request).removeConfigs).onConfigs((*request).selectedConfigs)
	opStopBeta      = op(configArea, configWrite, (*request).stopBeta)
)

func configCatalogRows() []row {
	return []row{
		{get, configsPath + "/catalog", op(configArea, configRead, (*request).describeConfig)},
	}
}

// namespaceIn returns a function that selects all configs of the namespace in a parameter.
func namespaceIn(param string) func(*request) []configs.Key {
	return func(r *request) []configs.Key { return keyPattern(r.stringOr(param, ""), "", "") }
}

// keyPattern returns the key pattern that a query covers. An empty group or data ID becomes *.
func keyPattern(namespace, group, dataID string) []configs.Key {
	all := func(name string) string {
		if name == "" {
			return "*"
		}
		return name
	}
	return []configs.Key{{Namespace: configs.Namespace(namespace), Group: all(group), DataID: all(dataID)}}
}

func (r *request) searchedConfigs() []configs.Key {
	return keyPattern(r.stringOr("tenant", ""), r.stringOr("group", ""), r.stringOr("dataId", ""))
}

// keysByID returns the configs named by the ids parameter. As in Nacos, unknown IDs are skipped,
// and repeated ones count once.
func (r *request) keysByID() (keys []configs.Key) {
	seen := map[int64]bool{}
	for _, id := range configs.SplitList(string(r.raw("ids"))) {
		n, err := strconv.ParseInt(id, 10, 64)
		if err != nil {
			r.setErr(errNotANumber("java.util.List", id))
			return nil
		}
		if k, ok := r.s.cfg.Configs.ByID(n); ok && !seen[n] {
			seen[n] = true
			keys = append(keys, k)
		}
	}
	return keys
}

// errNotANumber is Spring's error for an ID that it cannot convert to a Java type.
func errNotANumber(javaType, text string) error {
	const message = "Failed to convert value of type 'java.lang.String' to required type '%s'; " +
		"nested exception is java.lang.NumberFormatException: For input string: %q;caused: For input string: %q"
	text = printable(errdefs.Excerpt(text))
	return errdefs.Rejected(message, javaType, text, text)
}

// selectedConfigs returns the configs with the given IDs, or else the pattern of the search.
func (r *request) selectedConfigs() []configs.Key {
	if len(bytes.TrimSpace(r.raw("ids"))) > 0 || r.IsDelete() {
		return r.keysByID()
	}
	return r.searchedConfigs()
}

// orNull maps "" to JSON null, which is how Nacos renders unset fields.
func orNull(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

// configDetails is the metadata that the console shows next to the content.
type configDetails struct {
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

func configDetailsOf(c *configs.Config) configDetails {
	return configDetails{
		c.Created, c.Modified, orNull(c.User), orNull(c.IP), orNull(c.Desc), orNull(c.Use), orNull(c.Effect), c.Type,
		orNull(c.Schema), orNull(strings.Join(c.Tags, ",")),
	}
}

// configResponse is a config in a list.
type configResponse struct {
	ID      string  `json:"id"`
	DataID  string  `json:"dataId"`
	Group   string  `json:"group"`
	Content string  `json:"content"`
	MD5     *string `json:"md5"`
	Tenant  string  `json:"tenant"`
	AppName string  `json:"appName"`
	DataKey *string `json:"encryptedDataKey,omitempty"`
	// Decrypted tells the console and the commands that Content is plain text despite the key.
	Decrypted bool `json:"decrypted,omitempty"`
}

func (r *request) configResponseOf(c *configs.Config) configResponse {
	dataKey := &c.EncryptedDataKey
	if r.emulates142() {
		dataKey = orNull(c.EncryptedDataKey)
	}
	var md5 *string
	if c.Decrypted { // it cannot be computed from the content
		md5 = &c.MD5
	}
	return configResponse{strconv.FormatInt(c.ID, 10), c.DataID, c.Group, c.Content, md5, c.Namespace, c.AppName, dataKey, c.Decrypted}
}

// mainConfig returns the requested config, ignoring gray releases, or nil if it does not exist.
func (r *request) mainConfig() (*configs.Config, error) {
	key := r.configKey()
	if r.err != nil {
		return nil, r.err
	}
	r.s.refreshConfig(key)
	return r.readConfig(configs.Name{Key: key})
}

// showConfig responds with a config and its metadata, for the console's editor.
func (r *request) showConfig() error {
	c, err := r.mainConfig()
	if err != nil {
		return err
	}
	if c == nil {
		r.SetContentType(plainText)
		return nil
	}
	resp := struct {
		configResponse
		configDetails
		Direct bool `json:"direct,omitempty"`
	}{configResponse: r.configResponseOf(c), configDetails: configDetailsOf(c)}
	resp.MD5 = &c.MD5
	resp.Direct = c.Direct && r.fromDirectory()
	return r.marshal(resp)
}

func (r *request) describeConfig() error {
	c, err := r.mainConfig()
	if err != nil {
		return err
	}
	if c == nil {
		return r.result(nil)
	}
	return r.result(configDetailsOf(c))
}

// maxPageBytes limits the total size of the contents in one page.
const maxPageBytes = 32 << 20

// searchConfigs lists configs, including their contents, which the console expects.
func (r *request) searchConfigs() error {
	dataID, group := r.springString("dataId"), r.springString("group")
	no, size := r.springInt("pageNo"), r.springInt("pageSize")
	order, withStatus, withContent := r.configOrder(), r.springBool("withStatus", false), r.springBool("withContent", true)
	if r.err != nil {
		return r.err
	}
	if no <= 0 || size <= 0 {
		r.setErr(errdefs.Rejected("serialize page error, dataId=%s, group=%s;caused: "+
			"pageNo and pageSize must be greater than zero", errdefs.Excerpt(dataID), errdefs.Excerpt(group)))
		return r.err
	}
	size = min(size, maxPageSize)
	blur := r.stringOr("search", "blur") == "blur"
	page, total, err := r.configPage(blur, nil, order, no, size)
	if err != nil {
		return err
	}
	type item struct {
		configResponse
		Type string `json:"type"`
		*configStatus
	}
	if err := r.reservePage(len(page)); err != nil {
		return err
	}
	items, bytes := []item{}, 0
	for _, f := range page {
		c := &configs.Config{Name: configs.Name{Key: f.Key}, Summary: *f.Summary}
		if withContent {
			if read, err := r.readConfig(c.Name); err == nil {
				c = read
			} else if !errors.Is(err, configs.ErrUnreadable) { // such a config is listed, so that it can be deleted
				return err
			}
		}
		if c == nil { // removed concurrently
			continue
		}
		bytes += len(c.Content)
		if bytes > maxPageBytes {
			return errdefs.Rejected("the configs on this page exceed %d bytes: use a smaller pageSize", maxPageBytes)
		}
		i := item{configResponse: r.configResponseOf(c), Type: c.Type}
		if withStatus {
			i.configStatus = &configStatus{c.Modified, c.User, c.IP, r.s.cfg.Configs.Entry(c.Key).HasGrayRelease()}
		}
		items = append(items, i)
	}
	var grayOnly []configName
	if withStatus && r.stringOr("config_detail", "") == "" {
		q := r.configSearch(blur)
		for _, k := range r.grayOnlyConfigs(func(k configs.Key) bool { return q.Matches(k, &configs.Summary{}) }) {
			grayOnly = append(grayOnly, configName{k.DataID, k.Group})
		}
	}
	return r.marshal(struct {
		Total    int          `json:"totalCount"`
		No       int          `json:"pageNumber"`
		Pages    int          `json:"pagesAvailable"`
		Items    []item       `json:"pageItems"`
		GrayOnly []configName `json:"grayOnly,omitempty"`
	}{total, no, (total + size - 1) / size, items, grayOnly})
}

// grayOnlyConfigs returns the matching configs that the caller may read, and that have gray releases
// but no regular content. Nacos's searches omit them.
func (r *request) grayOnlyConfigs(match func(configs.Key) bool) []configs.Key {
	return slices.DeleteFunc(r.s.cfg.Configs.GrayOnly(), func(k configs.Key) bool { return !match(k) || !r.allowsConfig(auth.Read, k) })
}

// findReadable returns the configs that match q and that the caller may read.
func (r *request) findReadable(q configs.Search) []center.SearchResult {
	return slices.DeleteFunc(r.s.cfg.Configs.Search(q), func(f center.SearchResult) bool { return !r.allowsConfig(auth.Read, f.Key) })
}

// configSearch reads the search that the request describes. With blur, * in a name is a wildcard.
func (r *request) configSearch(blur bool) configs.Search {
	return configs.Search{
		Namespace: configs.Namespace(r.stringOr("tenant", "")),
		Group:     r.stringOr("group", ""), DataID: r.stringOr("dataId", ""),
		AppName: r.stringOr("appName", ""), Tags: configs.SplitList(r.stringOr("config_tags", "")), Blur: blur,
	}
}

// configPage runs the request's search, including its filters on type and content, and returns one page
// and the total. alsoTypes, if not empty, is one more filter.
func (r *request) configPage(blur bool, alsoTypes []string, order center.Order, no, size int) (page []center.SearchResult, total int, err error) {
	q, text := r.configSearch(blur), r.stringOr("config_detail", "")
	if r.err != nil {
		return nil, 0, r.err
	}
	var types []string
	if !r.emulates142() {
		types = configs.SplitList(string(r.raw("types")))
	}
	readsAll := r.allowsConfig(auth.Read, keyPattern(q.Namespace, q.Group, "")[0])
	if readsAll && len(types)+len(alsoTypes) == 0 && text == "" {
		page, total = r.s.cfg.Configs.SearchPage(q, order, no, size)
		return page, total, nil
	}
	among := func(types []string, t string) bool { return len(types) == 0 || slices.Contains(types, t) }
	found := slices.DeleteFunc(r.findReadable(q), func(f center.SearchResult) bool { return !among(types, f.Type) || !among(alsoTypes, f.Type) })
	if text != "" {
		found, err = r.filterByContent(found, text)
	}
	order.Sort(found)
	return pageOf(found, no, size), len(found), err
}

// filterByContent returns the configs whose content matches pattern, in which * is a wildcard.
func (r *request) filterByContent(list []center.SearchResult, pattern string) ([]center.SearchResult, error) {
	var out []center.SearchResult
	for _, f := range list {
		c, err := r.s.cfg.Configs.ReadDecrypted(configs.Name{Key: f.Key})
		if err != nil && !errors.Is(err, configs.ErrUnreadable) {
			return nil, err
		}
		if c != nil && naming.Match(pattern, c.Content) {
			out = append(out, f)
		}
	}
	return out, nil
}

const betaMessage = "stop beta ok" // Nacos also sends it for a query of the beta release

func (r *request) showBeta() error {
	key := r.configKey()
	if r.err != nil {
		return r.err
	}
	c, err := r.readConfig(configs.Name{Key: key, Variant: configs.Beta})
	if err != nil {
		return err
	}
	if c == nil {
		return r.restResult(fasthttp.StatusOK, betaMessage, nil)
	}
	return r.restResult(fasthttp.StatusOK, betaMessage, struct {
		configResponse
		Type     *string `json:"type"`
		IPs      string  `json:"betaIps"`
		Modified int64   `json:"lastModified"`
	}{r.configResponseOf(c), &c.Type, strings.Join(c.IPs, ","), c.Modified})
}

func (r *request) stopBeta() error {
	key, editor := r.configKey(), r.editor()
	if r.err != nil {
		return r.err
	}
	if err := editor.Remove(r.context(events.Request), configs.Name{Key: key, Variant: configs.Beta}, r.casMD5()); err != nil {
		return err
	}
	return r.restResult(fasthttp.StatusOK, betaMessage, true)
}

func (r *request) removeConfigs() error {
	if err := awaitSync(r.s.cfg.SyncConfigs); err != nil {
		return err
	}
	keys, editor := r.keysByID(), r.editor()
	if r.err != nil {
		return r.err
	}
	// Authorize again: the IDs may resolve to more configs now than when the request was admitted.
	if !r.admitByID(auth.Write, keys...) {
		return nil
	}
	if err := editor.RemoveAll(r.context(events.Request), keys); err != nil {
		return err
	}
	return r.result(true)
}
