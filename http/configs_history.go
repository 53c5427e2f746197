package http

import (
	"strconv"
	"time"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/naming"
)

// shownPast is an entry of the history.
type shownPast struct {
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

func shownPastOf(p *configs.Past) shownPast {
	at := time.UnixMilli(p.Modified).Format("2006-01-02T15:04:05.000-07:00")
	return shownPast{
		ID: strconv.FormatInt(p.ID, 10), LastID: -1, DataID: p.DataID, Group: p.Group, Tenant: p.Namespace, AppName: p.AppName,
		IP: p.By.IP, User: orNull(p.By.User), Op: string(p.Op), Created: at, Modified: at, DataKey: p.EncryptedDataKey,
	}
}

// maxHistoryPage is Nacos's bound.
const maxHistoryPage = 500

func (r *request) listHistory() error { return historyPage(r, shownPastOf) }

// historyPage answers with a page of the history, each entry as show has it.
func historyPage[T any](r *request, show func(*configs.Past) T) error {
	key := configs.NewKey(r.springOr("tenant", ""), "", r.spring("dataId"))
	key.Group = r.spring("group")
	no, size := max(r.intOr("pageNo", 1), 1), min(max(r.intOr("pageSize", 100), 1), maxHistoryPage)
	if r.err != nil {
		return r.err
	}
	skip := maxHistoryPage * maxPageSize // beyond any end
	if no < maxPageSize {
		skip = (no - 1) * size
	}
	var list []*configs.Past
	total := 0
	if key.Check() == nil { // the console asks before anybody has said for what
		var err error
		if list, total, err = r.s.cfg.Configs.History(key, skip, size); err != nil {
			return err
		}
	}
	items := []T{}
	for _, p := range list {
		items = append(items, show(p))
	}
	return r.marshal(struct {
		Total int `json:"totalCount"`
		No    int `json:"pageNumber"`
		Pages int `json:"pagesAvailable"`
		Items []T `json:"pageItems"`
	}{total, no, (total + size - 1) / size, items})
}

// past returns the entry of the history that a request names, which may be of any namespace; nil: there is none
// that the caller may read.
func (r *request) past(param string, find func(group, dataID string, id int64) (*configs.Past, error)) (*configs.Past, error) {
	text := r.spring(param)
	key := r.configKey()
	if r.err != nil {
		return nil, r.err
	}
	id, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		r.fault(naming.Rejected("Failed to convert value of type 'java.lang.String' to required type 'java.lang.Long'; nested exception is java.lang.NumberFormatException: For input string: %q;caused: For input string: %q", printable(cut(text)), printable(cut(text))))
		return nil, r.err
	}
	p, err := find(key.Group, key.DataID, id)
	if err != nil || p == nil || !r.mayConfig(auth.Read, p.Key) {
		return nil, err
	}
	return p, nil
}

// shownWholeOf is an entry with its text.
func shownWholeOf(p *configs.Past) shownPast {
	shown := shownPastOf(p)
	shown.MD5, shown.Content = &p.MD5, &p.Content
	return shown
}

func (r *request) pastOf(param string, find func(group, dataID string, id int64) (*configs.Past, error)) error {
	p, err := r.past(param, find)
	if err != nil {
		return err
	}
	if p == nil {
		r.SetContentType(plainText)
		return nil
	}
	return r.marshal(shownWholeOf(p))
}

func (r *request) showPast() error     { return r.pastOf("nid", r.s.cfg.Configs.Past) }
func (r *request) showPrevious() error { return r.pastOf("id", r.s.cfg.Configs.Previous) }
