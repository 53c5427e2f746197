package http

import (
	"strconv"
	"time"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
)

const historyPath = "/v1/cs/history"

var (
	opShowPrevious     = op(configArea, configRead, (*request).showPrevious)
	opShowHistoryEntry = op(configArea, configRead, (*request).showHistoryEntry)
	opListHistory      = op(configArea, configRead, (*request).listHistory).onConfigs((*request).searchedConfigs)
	opListConfigs      = op(configArea, configRead, (*request).listConfigs).with(filtered).onConfigs((*request).searchedConfigs)
)

func historyRows() []row {
	return []row{
		{get, historyPath, opShowHistoryEntry.or(variant{"search", "accurate", opListHistory})},
		{get, historyPath + "/previous", opShowPrevious},
		{get, historyPath + "/configs", opListConfigs.with(absentIn142)},
	}
}

// historyResponse is a history entry.
type historyResponse struct {
	ID       string  `json:"id"`
	LastID   int     `json:"lastId"`
	DataID   string  `json:"dataId"`
	Group    string  `json:"group"`
	Tenant   string  `json:"tenant"`
	AppName  string  `json:"appName"`
	MD5      *string `json:"md5"`
	Content  *string `json:"content"`
	IP       string  `json:"srcIp"`
	User     *string `json:"srcUser"`
	Op       string  `json:"opType"`
	Created  string  `json:"createdTime"`
	Modified string  `json:"lastModifiedTime"`
	DataKey  string  `json:"encryptedDataKey,omitempty"`
}

func historyResponseOf(p *configs.HistoryEntry) historyResponse {
	at := time.UnixMilli(p.Modified).Format("2006-01-02T15:04:05.000-07:00")
	return historyResponse{
		ID: strconv.FormatInt(p.ID, 10), LastID: -1, DataID: p.DataID, Group: p.Group, Tenant: p.Namespace, AppName: p.AppName,
		IP: p.By.IP, User: orNull(p.By.User), Op: string(p.Op), Created: at, Modified: at, DataKey: p.EncryptedDataKey,
	}
}

// maxHistoryPage is Nacos's limit on the page size.
const maxHistoryPage = 500

func (r *request) listHistory() error {
	if r.emulates142() { // its format cannot mark gray releases
		return historyPage(r, r.s.cfg.Configs.History, historyResponseOf)
	}
	return r.listHistoryV2()
}

// A historyLister returns a page of a config's history, and a historyFinder one entry.
type (
	historyLister func(k configs.Key, skip, limit int) ([]*configs.HistoryEntry, int, error)
	historyFinder func(k configs.Key, id int64) (*configs.HistoryEntry, error)
)

// historyPage responds with a page of the history, converting each entry with render.
func historyPage[T any](r *request, lister historyLister, render func(*configs.HistoryEntry) T) error {
	key := configs.NewKey(r.stringOr("tenant", ""), "", r.springString("dataId"))
	key.Group = r.springString("group")
	no, size := max(r.intOr("pageNo", 1), 1), min(max(r.intOr("pageSize", 100), 1), maxHistoryPage)
	if r.err != nil {
		return r.err
	}
	skip := maxHistoryPage * maxPageSize // past the end of any history
	if no < maxPageSize {
		skip = (no - 1) * size
	}
	items, total := []T{}, 0
	seen := map[int64]bool{} // a concurrent change shifts the later batches
	// The console sends the query before the user has entered a key.
	for more := key.Check() == nil; more; {
		batch, n, err := lister(key, skip, min(size-len(items), center.HistoryBatch))
		if err != nil {
			return err
		}
		for _, p := range batch {
			if seen[p.ID] {
				continue
			}
			if err := r.reserveText(p.ExtInfo); err != nil {
				return err
			}
			seen[p.ID] = true
			items = append(items, render(p))
		}
		skip, total = skip+len(batch), n
		more = len(batch) > 0 && skip < total && len(items) < size
	}
	return r.marshal(struct {
		Total int `json:"totalCount"`
		No    int `json:"pageNumber"`
		Pages int `json:"pagesAvailable"`
		Items []T `json:"pageItems"`
	}{total, no, (total + size - 1) / size, items})
}

// historyEntry returns the requested history entry, or nil if there is none or the caller may not
// read it. If the request names no namespace, the entry may belong to any, as in Nacos 2.0.3.
func (r *request) historyEntry(param string, find historyFinder) (*configs.HistoryEntry, error) {
	text := r.springString(param)
	key := r.configKey()
	if r.err != nil {
		return nil, r.err
	}
	id, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		r.setErr(errNotANumber("java.lang.Long", text))
		return nil, r.err
	}
	p, err := find(key, id)
	if err != nil || p == nil {
		return nil, err
	}
	otherNamespace := r.has("tenant") && p.Namespace != key.Namespace
	if otherNamespace || !r.allowsConfig(auth.Read, p.Key) {
		return nil, nil
	}
	p = r.s.cfg.Configs.DecryptEntry(p)
	return p, r.reserveText(p.Content)
}

// fullHistoryResponseOf returns a history entry with its content.
func fullHistoryResponseOf(p *configs.HistoryEntry) historyResponse {
	resp := historyResponseOf(p)
	resp.MD5, resp.Content = &p.MD5, &p.Content
	return resp
}

func (r *request) respondHistoryEntry(param string, find historyFinder) error {
	p, err := r.historyEntry(param, find)
	if err != nil {
		return err
	}
	if p == nil {
		r.SetContentType(plainText)
		return nil
	}
	if r.emulates142() && p.Variant == configs.Main {
		return r.marshal(fullHistoryResponseOf(p))
	}
	return r.marshal(struct {
		historyResponseV2
		// Complete means that an attribute that extInfo omits was empty, so a rollback clears it.
		Complete bool `json:"extInfoComplete,omitempty"`
	}{fullHistoryResponseV2Of(p), p.ExtInfo != ""})
}

func (r *request) showHistoryEntry() error {
	return r.respondHistoryEntry("nid", r.s.cfg.Configs.HistoryEntry)
}
func (r *request) showPrevious() error { return r.respondHistoryEntry("id", r.s.cfg.Configs.Previous) }

// listConfigs lists the configs of a namespace without their contents.
func (r *request) listConfigs() error {
	ns := r.springString("tenant")
	if r.err == nil {
		r.setErrIf(configs.CheckNamespace(configs.Namespace(ns)))
	}
	if r.err != nil {
		return r.err
	}
	type item struct {
		configResponse
		Content  *string `json:"content"`
		Type     string  `json:"type"`
		Modified int64   `json:"lastModified"`
		DataKey  *string `json:"encryptedDataKey"`
	}
	out := []item{}
	for _, f := range r.findReadable(configs.Search{Namespace: configs.Namespace(ns)}) {
		resp := configResponse{ID: "0", DataID: f.DataID, Group: f.Group, Tenant: f.Namespace, AppName: f.AppName}
		out = append(out, item{resp, nil, f.Type, f.Modified, nil})
	}
	return r.marshal(out)
}
