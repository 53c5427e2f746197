package http

import (
	"encoding/json"

	"nactor/internal/configs"
)

// historyResponseV2 is a history entry in the v2 API. The history does not include gray releases.
type historyResponseV2 struct {
	historyResponse
	PublishType string `json:"publishType"`
	GrayName    string `json:"grayName"`
	ExtInfo     string `json:"extInfo"`
}

func historyResponseV2Of(p *configs.HistoryEntry) historyResponseV2 {
	return historyResponseV2{historyResponseOf(p), "formal", "", extInfo(p.Type)}
}

// extInfo returns the extInfo field of a history entry, which holds the config type.
func extInfo(configType string) string {
	b, _ := json.Marshal(map[string]string{"type": configType}) // cannot fail for strings
	return string(b)
}

func (r *request) listHistoryV2() error { return historyPage(r, historyResponseV2Of) }

func (r *request) showHistoryEntryV2() error {
	return r.respondHistoryEntryV2("nid", r.s.cfg.Configs.HistoryEntry)
}

func (r *request) showPreviousV2() error {
	return r.respondHistoryEntryV2("id", r.s.cfg.Configs.Previous)
}

func (r *request) respondHistoryEntryV2(param string, find func(group, dataID string, id int64) (*configs.HistoryEntry, error)) error {
	p, err := r.historyEntry(param, find)
	if err != nil {
		return err
	}
	if p == nil {
		return r.marshal(nil)
	}
	return r.marshal(fullHistoryResponseV2Of(p))
}

func fullHistoryResponseV2Of(p *configs.HistoryEntry) historyResponseV2 {
	resp := historyResponseV2Of(p)
	resp.historyResponse = fullHistoryResponseOf(p)
	return resp
}

// configVersion is one version of a config in the history.
type configVersion struct{ md5, content, dataKey, ext *string }

func configVersionOf(md5, content, dataKey, configType string) configVersion {
	ext := extInfo(configType)
	return configVersion{&md5, &content, &dataKey, &ext}
}

// showChange responds with a history entry and the content before and after that change.
func (r *request) showChange() error {
	p, err := r.historyEntry("nid", r.s.cfg.Configs.HistoryEntry)
	if err != nil {
		return err
	}
	if p == nil {
		return r.marshal(nil)
	}
	before, after := configVersionOf(p.MD5, p.Content, p.EncryptedDataKey, p.Type), configVersion{}
	switch p.Op {
	case configs.Inserted:
		empty := ""
		before, after = configVersion{&empty, &empty, &empty, &empty}, before
	case configs.Updated:
		if after, err = r.versionAfter(p); err != nil {
			return err
		}
	}
	entry := historyResponseOf(p)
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
		p.ID, entry.LastID, entry.DataID, entry.Group, entry.Tenant, entry.Op, "formal", "", entry.AppName, entry.IP, entry.User,
		before.md5, before.content, before.dataKey, before.ext, after.md5, after.content, after.dataKey, after.ext, entry.Created, entry.Modified,
	})
}

// versionAfter returns the result of an update: the content of the next history entry, or else the
// current content.
func (r *request) versionAfter(p *configs.HistoryEntry) (configVersion, error) {
	next, err := r.nextHistoryEntry(p)
	if err != nil {
		return configVersion{}, err
	}
	if next != nil {
		if next, err = r.s.cfg.Configs.HistoryEntry(p.Group, p.DataID, next.ID); err != nil || next == nil {
			return configVersion{}, err
		}
		return configVersionOf(next.MD5, next.Content, next.EncryptedDataKey, next.Type), nil
	}
	c, err := r.s.cfg.Configs.Read(configs.Name{Key: p.Key})
	if err != nil || c == nil {
		return configVersion{}, err
	}
	return configVersionOf(c.MD5, c.Content, c.EncryptedDataKey, c.Type), nil
}

// nextHistoryEntry returns the entry after p, or nil if p is the latest.
func (r *request) nextHistoryEntry(p *configs.HistoryEntry) (next *configs.HistoryEntry, err error) {
	for skip := 0; ; skip += maxHistoryPage {
		list, _, err := r.s.cfg.Configs.History(p.Key, skip, maxHistoryPage) // newest first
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
	}
	out := []item{}
	for _, f := range r.findReadable(configs.Search{Namespace: configs.Namespace(ns)}) {
		resp := configResponse{ID: "0", DataID: f.DataID, Group: f.Group, Tenant: f.Namespace, AppName: f.AppName}
		out = append(out, item{resp, nil, f.Type, f.Modified})
	}
	return r.marshal(out)
}
