package http

import (
	"encoding/json"

	"nactor/internal/configs"
)

// shownPastV2 is an entry of the history, which has no releases for some clients.
type shownPastV2 struct {
	shownPast
	PublishType string `json:"publishType"`
	GrayName    string `json:"grayName"`
	ExtInfo     string `json:"extInfo"`
}

func shownPastV2Of(p *configs.Past) shownPastV2 {
	return shownPastV2{shownPastOf(p), "formal", "", extInfo(p.Type)}
}

// extInfo is what the history has beside a text: its type.
func extInfo(configType string) string {
	b, _ := json.Marshal(map[string]string{"type": configType}) // strings always can be
	return string(b)
}

func (r *request) listHistoryV2() error { return historyPage(r, shownPastV2Of) }

func (r *request) showPastV2() error { return r.pastOfV2("nid", r.s.cfg.Configs.Past) }

func (r *request) showPreviousV2() error { return r.pastOfV2("id", r.s.cfg.Configs.Previous) }

func (r *request) pastOfV2(param string, find func(group, dataID string, id int64) (*configs.Past, error)) error {
	p, err := r.past(param, find)
	if err != nil {
		return err
	}
	if p == nil {
		return r.marshal(nil)
	}
	shown := shownPastV2Of(p)
	shown.shownPast = shownWholeOf(p)
	return r.marshal(shown)
}

// shownText is what the history tells of one version of a configuration.
type shownText struct{ md5, content, dataKey, ext *string }

func shownTextOf(md5, content, dataKey, configType string) shownText {
	ext := extInfo(configType)
	return shownText{&md5, &content, &dataKey, &ext}
}

// showChange answers with an entry of the history, and the texts before and after that change.
func (r *request) showChange() error {
	p, err := r.past("nid", r.s.cfg.Configs.Past)
	if err != nil {
		return err
	}
	if p == nil {
		return r.marshal(nil)
	}
	before, after := shownTextOf(p.MD5, p.Content, p.EncryptedDataKey, p.Type), shownText{}
	switch p.Op {
	case configs.Inserted:
		nothing := ""
		before, after = shownText{&nothing, &nothing, &nothing, &nothing}, before
	case configs.Updated:
		if after, err = r.textAfter(p); err != nil {
			return err
		}
	}
	at := shownPastOf(p)
	return r.marshal(struct {
		ID            int64   `json:"id"`
		LastID        int     `json:"lastId"`
		DataID        string  `json:"dataId"`
		Group         string  `json:"group"`
		Tenant        string  `json:"tenant"`
		Op            string  `json:"opType"`
		PublishType   string  `json:"publishType"`
		GrayName      string  `json:"grayName"`
		AppName       string  `json:"appName"`
		IP            string  `json:"srcIp"`
		User          *string `json:"srcUser"`
		BeforeMD5     *string `json:"originalMd5"`
		BeforeContent *string `json:"originalContent"`
		BeforeDataKey *string `json:"originalEncryptedDataKey"`
		BeforeExt     *string `json:"originalExtInfo"`
		AfterMD5      *string `json:"updatedMd5"`
		AfterContent  *string `json:"updatedContent"`
		AfterDataKey  *string `json:"updatedEncryptedDataKey"`
		AfterExt      *string `json:"updateExtInfo"`
		Created       string  `json:"createdTime"`
		Modified      string  `json:"lastModifiedTime"`
	}{
		p.ID, at.LastID, at.DataID, at.Group, at.Tenant, at.Op, "formal", "", at.AppName, at.IP, at.User,
		before.md5, before.content, before.dataKey, before.ext, after.md5, after.content, after.dataKey, after.ext, at.Created, at.Modified,
	})
}

// textAfter returns what an update has made of a text: what the next entry of the history has, or what is
// published now.
func (r *request) textAfter(p *configs.Past) (shownText, error) {
	next, err := r.after(p)
	if err != nil {
		return shownText{}, err
	}
	if next != nil {
		if next, err = r.s.cfg.Configs.Past(p.Group, p.DataID, next.ID); err != nil || next == nil {
			return shownText{}, err
		}
		return shownTextOf(next.MD5, next.Content, next.EncryptedDataKey, next.Type), nil
	}
	c, err := r.s.cfg.Configs.Read(configs.Name{Key: p.Key})
	if err != nil || c == nil {
		return shownText{}, err
	}
	return shownTextOf(c.MD5, c.Content, c.EncryptedDataKey, c.Type), nil
}

// after returns the entry of the history that came after one; nil: that is the last.
func (r *request) after(p *configs.Past) (next *configs.Past, err error) {
	for skip := 0; ; skip += maxHistoryPage {
		list, _, err := r.s.cfg.Configs.History(p.Key, skip, maxHistoryPage) // the last one first
		if err != nil || len(list) == 0 {
			return nil, err
		}
		for _, o := range list {
			if o.ID == p.ID {
				return next, nil
			}
			next = o
		}
	}
}

// listConfigs lists the configurations of a namespace without their texts.
func (r *request) listConfigs() error {
	ns := r.spring("tenant")
	if r.err == nil {
		r.faultIf(configs.CheckNamespace(configs.Namespace(ns)))
	}
	if r.err != nil {
		return r.err
	}
	type item struct {
		shownConfig
		Content  *string `json:"content"`
		Type     string  `json:"type"`
		Modified int64   `json:"lastModified"`
	}
	out := []item{}
	for _, f := range r.find(configs.Search{Namespace: configs.Namespace(ns)}) {
		shown := shownConfig{ID: "0", DataID: f.DataID, Group: f.Group, Tenant: f.Namespace, AppName: f.AppName}
		out = append(out, item{shown, nil, f.Type, f.Modified})
	}
	return r.marshal(out)
}
