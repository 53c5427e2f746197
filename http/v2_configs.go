package http

import (
	"cmp"
	"math"

	"nactor/internal/configs"
)

var opShowChange = op(configArea, configRead, (*request).showChange)

// historyResponseV2 is a history entry with the fields of Nacos 2.5.
type historyResponseV2 struct {
	historyResponse
	PublishType string  `json:"publishType"`
	GrayName    string  `json:"grayName"`
	ExtInfo     string  `json:"extInfo"`
	DataKey     *string `json:"encryptedDataKey"`
}

func historyResponseV2Of(p *configs.HistoryEntry) historyResponseV2 {
	return historyResponseV2{historyResponseOf(p), publishType(p), p.Variant.GrayName(), extInfo(p), orNull(p.EncryptedDataKey)}
}

func publishType(p *configs.HistoryEntry) string {
	if p.Variant != configs.Main {
		return "gray"
	}
	return "formal"
}

// extInfo returns the attributes in a history entry. Of an old entry, at most the type is known.
func extInfo(p *configs.HistoryEntry) string {
	return cmp.Or(p.ExtInfo, configs.ExtInfo{Type: p.Type}.String())
}

func (r *request) listHistoryV2() error {
	return historyPage(r, r.s.cfg.Configs.FullHistory, historyResponseV2Of)
}

func (r *request) showHistoryEntryV2() error {
	return r.respondHistoryEntryV2("nid", r.s.cfg.Configs.HistoryEntry)
}

func (r *request) showPreviousV2() error {
	return r.respondHistoryEntryV2("id", r.s.cfg.Configs.Previous)
}

func (r *request) respondHistoryEntryV2(param string, find historyFinder) error {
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

func configVersionOf(p *configs.HistoryEntry) configVersion {
	return configVersion{&p.MD5, &p.Content, &p.EncryptedDataKey, new(extInfo(p))}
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
	before, after := configVersionOf(p), configVersion{}
	switch p.Op {
	case configs.Inserted:
		empty := ""
		before, after = configVersion{&empty, &empty, &empty, &empty}, before
	case configs.Updated:
		after, err = r.versionAfter(p)
		if err != nil {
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
		p.ID, entry.LastID, entry.DataID, entry.Group, entry.Tenant, entry.Op, publishType(p), p.Variant.GrayName(),
		entry.AppName, entry.IP, entry.User,
		before.md5, before.content, before.dataKey, before.ext,
		after.md5, after.content, after.dataKey, after.ext, entry.Created, entry.Modified,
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
		next, err = r.s.cfg.Configs.HistoryEntry(p.Key, next.ID)
		if err != nil || next == nil {
			return configVersion{}, err
		}
		next = r.s.cfg.Configs.DecryptEntry(next)
		return configVersionOf(next), r.reserveText(next.Content)
	}
	c, err := r.readConfig(p.Name())
	if err != nil || c == nil {
		return configVersion{}, err
	}
	return configVersion{&c.MD5, &c.Content, &c.EncryptedDataKey, new(c.ExtInfo().String())}, nil
}

// nextHistoryEntry returns the entry after p for the same variant, or nil if p is the latest.
func (r *request) nextHistoryEntry(p *configs.HistoryEntry) (next *configs.HistoryEntry, err error) {
	for o, err := range r.s.cfg.Configs.RecentHistory(p.Key, math.MaxInt) {
		switch {
		case err != nil:
			return nil, err
		case o.ID == p.ID:
			return next, nil
		case o.Variant == p.Variant:
			next = o
		}
	}
	return nil, nil
}
