package http

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/archive"
	"nactor/internal/naming"
)

// maxExport bounds the texts of one archive.
const maxExport = 256 << 20

func (r *request) exportConfigs() error {
	if !r.has("ids") {
		r.fault(naming.Rejected("Required String parameter 'ids' is not present"))
	}
	var keys []configs.Key
	if len(bytes.TrimSpace(r.raw("ids"))) > 0 {
		keys = r.ids()
	} else {
		found, err := r.wanted(true)
		if err != nil {
			return err
		}
		for _, f := range found {
			keys = append(keys, f.Key)
		}
	}
	if r.err != nil {
		return r.err
	}
	var b bytes.Buffer
	p, size := archive.NewPacker(&b, string(r.raw("exportV2")) != "true"), 0
	for _, k := range keys {
		c, err := r.s.cfg.Configs.Read(configs.Name{Key: k})
		if err != nil {
			return err
		}
		if c == nil {
			continue
		}
		if size += len(c.Content); size > maxExport {
			return naming.Rejected("the texts have more than %d bytes: export fewer at once", maxExport)
		}
		if err := r.hold(2 * int64(len(c.Content))); err != nil { // the archive grows by doubling
			return err
		}
		if err := p.Add(c); err != nil {
			return err
		}
	}
	if err := p.Close(); err != nil {
		return err
	}
	r.SetContentType("application/octet-stream;charset=UTF-8")
	r.Response.Header.Set(fasthttp.HeaderContentDisposition, "attachment;filename=nacos_config_export_"+time.Now().Format("20060102150405")+".zip")
	r.Response.SetBodyRaw(b.Bytes())
	return nil
}

// Codes of what went wrong with an import, which the console has texts for.
const (
	noNamespace  = 100001
	badMetadata  = 100002
	nothingFound = 100005
	nothingAsked = 100006
)

var importTexts = map[int]string{noNamespace: "目标 namespace 不存在", badMetadata: "导入的元数据非法", nothingFound: "导入的文件数据为空", nothingAsked: "没有选择任何配置"}

// refuseImport answers why nothing was imported; left has what cannot be, with the reason.
func (r *request) refuseImport(code int, left ...string) error {
	text := importTexts[code]
	if len(left) > 0 { // who has sent the archive may see nothing but this text
		text += ": " + strings.Join(left[:min(len(left), 10)], "; ")
	}
	return r.told(code, text, struct {
		Done int `json:"succCount"`
		notTaken
	}{notTaken: notTakenOf(left)})
}

// notTaken is what an archive has that is not imported. Nacos shows the names; the reason stands behind each.
type notTaken struct {
	Unknown int       `json:"unrecognizedCount,omitempty"`
	Strange []strange `json:"unrecognizedData,omitempty"`
}

func notTakenOf(left []string) notTaken {
	out := notTaken{Unknown: len(left)}
	for _, text := range left {
		out.Strange = append(out.Strange, strange{text})
	}
	return out
}

// named is a configuration without its namespace, and strange an entry that is none.
type (
	named struct {
		DataID string `json:"dataId"`
		Group  string `json:"group"`
	}
	strange struct {
		Name string `json:"itemName"`
	}
)

func namedOf(keys []configs.Key) (out []named) {
	for _, k := range keys {
		out = append(out, named{k.DataID, k.Group})
	}
	return out
}

// merge imports configurations and answers what became of them, and of what is left over.
func (r *request) merge(list []*configs.Publish, left []string, message string) error {
	if r.springBool("preview", false) {
		return r.previewMerge(list, left)
	}
	policy, ok := configs.ParsePolicy(r.springOr("policy", ""))
	if !ok {
		r.fault(naming.Rejected("policy %s is none of ABORT, SKIP, OVERWRITE", printable(cut(r.springOr("policy", "")))))
	}
	by := r.author()
	if r.err != nil {
		return r.err
	}
	if len(list) == 0 {
		return r.refuseImport(nothingFound, left...)
	}
	for _, p := range list {
		p.By = by
	}
	m, err := r.s.cfg.Configs.Import(context.Background(), list, policy)
	if err != nil {
		return err
	}
	out := struct {
		Done    int     `json:"succCount"`
		Skips   int     `json:"skipCount"`
		Failed  []named `json:"failData,omitempty"`
		Skipped []named `json:"skipData,omitempty"`
		notTaken
	}{Done: m.Done, Failed: namedOf(m.Failed), Skipped: namedOf(m.Skipped), notTaken: notTakenOf(left)}
	if policy == configs.Skip {
		out.Skips = len(m.Skipped)
	}
	return r.told(fasthttp.StatusOK, message, out)
}

// hasNamespace reports whether a namespace exists that others are brought to.
func (r *request) hasNamespace(id string) bool {
	_, found := findNamespace(r.s.cfg.Settings.Namespaces(), id)
	return found || id == ""
}

func (r *request) importConfigs() error {
	namespace := configs.Namespace(r.springOr("namespace", ""))
	if r.err != nil {
		return r.err
	}
	if err := upToDate(r.s.cfg.SyncConfigs); err != nil {
		return err
	}
	if !r.hasNamespace(namespace) {
		return r.refuseImport(noNamespace)
	}
	if err := r.hold(archive.MaxMemory); err != nil {
		return err
	}
	list, left, err := archive.Unpack(r.file, namespace)
	switch {
	case errors.Is(err, archive.ErrNoArchive):
		return r.refuseImport(nothingFound)
	case errors.Is(err, archive.ErrBadMetadata):
		return r.refuseImport(badMetadata, left...)
	case err != nil:
		return err
	}
	return r.merge(list, left, "导入成功")
}

// maxCloned bounds how many configurations are copied at once.
const maxCloned = 1000

func (r *request) cloneConfigs() error {
	namespace := configs.Namespace(r.spring("tenant"))
	if r.err != nil {
		return r.err
	}
	var asked []struct {
		ID     json.Number `json:"cfgId"`
		DataID string      `json:"dataId"`
		Group  string      `json:"group"`
	}
	if err := json.Unmarshal(r.Request.Body(), &asked); err != nil {
		return naming.Invalid(`the body must name the configurations that are to be copied, as in [{"cfgId":"1"}]`)
	}
	if err := upToDate(r.s.cfg.SyncConfigs); err != nil {
		return err
	}
	switch {
	case len(asked) == 0:
		return r.refuseImport(nothingAsked)
	case len(asked) > maxCloned:
		return naming.Invalid("%d configurations are too many, at most %d can be copied at once", len(asked), maxCloned)
	case !r.hasNamespace(namespace):
		return r.refuseImport(noNamespace)
	}
	var list []*configs.Publish
	for _, a := range asked {
		id, _ := a.ID.Int64() // what is none is unknown
		k, ok := r.s.cfg.Configs.ByID(id)
		if !ok {
			continue
		}
		if !r.mayConfig(auth.Read, k) {
			r.deny(auth.ErrNotAllowed)
			return nil
		}
		c, err := r.s.cfg.Configs.Read(configs.Name{Key: k})
		if err != nil {
			return err
		}
		if c != nil {
			list = append(list, c.Copy(namespace, or(a.Group, c.Group), or(a.DataID, c.DataID)))
		}
	}
	return r.merge(list, nil, "Clone Completed Successfully")
}
