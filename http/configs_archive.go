package http

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/archive"
	"nactor/internal/errdefs"
	"nactor/internal/events"
)

var (
	opExportConfigs = op(configArea, configRead, (*request).exportConfigs).with(filtered).onConfigs((*request).selectedConfigs)
	opImportConfigs = op(configArea, configWrite, (*request).importConfigs).with(contentBody).onConfigs(namespaceIn("namespace"))
	opCloneConfigs  = op(configArea, configWrite, (*request).cloneConfigs).with(contentBody).onConfigs(namespaceIn("tenant"))
)

// maxExport limits the total size of the contents in one archive.
const maxExport = 256 << 20

func (r *request) exportConfigs() error {
	if !r.has("ids") && !r.sinceV2() {
		r.setErr(errdefs.Rejected("Required String parameter 'ids' is not present"))
	}
	var keys []configs.Key
	if len(bytes.TrimSpace(r.raw("ids"))) > 0 {
		keys = r.keysByID()
		// Authorize again: the IDs may resolve to more configs now than when the request was admitted.
		if !r.admitByID(auth.Read, keys...) {
			return nil
		}
	} else {
		found, err := r.matchingConfigs(true)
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
	p, size := archive.NewPacker(&b, string(r.raw("exportV2")) != "true" && !r.sinceV2()), 0
	for _, k := range keys {
		c, err := r.s.cfg.Configs.ReadDecrypted(configs.Name{Key: k})
		if err != nil {
			return err
		}
		if c == nil {
			continue
		}
		size += len(c.Content)
		if size > maxExport {
			return errdefs.Rejected("the configs exceed %d bytes in total: export fewer at once", maxExport)
		}
		if err := r.reserveMemory(2 * int64(len(c.Content))); err != nil { // the archive grows by doubling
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
	name := "nacos_config_export_" + time.Now().Format("20060102150405") + ".zip"
	r.Response.Header.Set(fasthttp.HeaderContentDisposition, "attachment;filename="+name)
	r.Response.SetBodyRaw(b.Bytes())
	return nil
}

// Import error codes, for which the console has messages.
const (
	codeNoNamespace  = 100001
	codeBadMetadata  = 100002
	codeEmptyImport  = 100005
	codeNoneSelected = 100006
)

var importMessages = map[int]string{
	codeNoNamespace:  "目标 namespace 不存在",
	codeBadMetadata:  "导入的元数据非法",
	codeEmptyImport:  "导入的文件数据为空",
	codeNoneSelected: "没有选择任何配置",
}

// rejectImport responds that nothing was imported. ignored lists the unusable entries, each with
// its reason.
func (r *request) rejectImport(code int, ignored ...archive.Skipped) error {
	text := importMessages[code]
	if len(ignored) > 0 { // the message may be all that the user sees
		text += ": " + strings.Join(mapNonEmpty(ignored[:min(len(ignored), 10)], archive.Skipped.String), "; ")
	}
	return r.restResult(code, text, struct {
		Done int `json:"succCount"`
		unrecognized
	}{unrecognized: unrecognizedOf(ignored)})
}

// unrecognized lists the archive entries that were not imported.
type unrecognized struct {
	Count   int                `json:"unrecognizedCount,omitempty"`
	Entries []unrecognizedItem `json:"unrecognizedData,omitempty"`
}

func unrecognizedOf(ignored []archive.Skipped) unrecognized {
	out := unrecognized{Count: len(ignored)}
	for _, s := range ignored {
		out.Entries = append(out.Entries, unrecognizedItem(s))
	}
	return out
}

// configName identifies a config within a namespace. unrecognizedItem is an archive entry that is
// not a config.
type (
	configName struct {
		DataID string `json:"dataId"`
		Group  string `json:"group"`
	}
	unrecognizedItem struct {
		Name   string `json:"itemName"`
		Reason string `json:"reason,omitempty"`
	}
)

func configNames(keys []configs.Key) (out []configName) {
	for _, k := range keys {
		out = append(out, configName{k.DataID, k.Group})
	}
	return out
}

// importAll imports configs and responds with the outcome, including the ignored entries.
func (r *request) importAll(list []*configs.Publish, ignored []archive.Skipped, cause events.Cause, message string) error {
	if r.springBool("preview", false) {
		return r.previewImport(list, ignored, cause)
	}
	policy, ok := configs.ParsePolicy(r.stringOr("policy", ""))
	if !ok {
		r.setErr(errdefs.Rejected("policy %s is not one of ABORT, SKIP, OVERWRITE", printable(errdefs.Excerpt(r.stringOr("policy", "")))))
	}
	editor := r.editor()
	if r.err != nil {
		return r.err
	}
	if len(list) == 0 {
		return r.rejectImport(codeEmptyImport, ignored...)
	}
	m, err := editor.Import(r.context(cause), list, policy)
	if err != nil {
		return err
	}
	out := struct {
		Done    int          `json:"succCount"`
		Skips   int          `json:"skipCount"`
		Failed  []configName `json:"failData,omitempty"`
		Skipped []configName `json:"skipData,omitempty"`
		unrecognized
	}{Done: m.Imported, Failed: configNames(m.Failed), Skipped: configNames(m.Skipped), unrecognized: unrecognizedOf(ignored)}
	if policy == configs.Skip {
		out.Skips = len(m.Skipped)
	}
	return r.restResult(fasthttp.StatusOK, message, out)
}

// hasNamespace reports whether the target namespace of an import or clone exists.
func (r *request) hasNamespace(id string) bool {
	_, found := findNamespace(r.s.cfg.Settings.Namespaces(), id)
	return found || id == ""
}

func (r *request) importConfigs() error {
	namespace := configs.Namespace(r.stringOr("namespace", ""))
	if r.err != nil {
		return r.err
	}
	if err := awaitSync(r.s.cfg.SyncConfigs); err != nil {
		return err
	}
	if !r.hasNamespace(namespace) {
		return r.rejectImport(codeNoNamespace)
	}
	if err := r.reserveMemory(archive.MaxMemory); err != nil {
		return err
	}
	list, ignored, err := archive.Unpack(r.file, namespace)
	switch {
	case errors.Is(err, archive.ErrNoArchive):
		return r.rejectImport(codeEmptyImport)
	case errors.Is(err, archive.ErrBadMetadata):
		return r.rejectImport(codeBadMetadata, ignored...)
	case err != nil:
		return err
	}
	return r.importAll(list, ignored, events.Import, "导入成功")
}

// maxCloned limits the number of configs in one clone request.
const maxCloned = 1000

func (r *request) cloneConfigs() error {
	namespace := configs.Namespace(r.springString("tenant"))
	if r.err != nil {
		return r.err
	}
	var requested []struct {
		ID     json.Number `json:"cfgId"`
		DataID string      `json:"dataId"`
		Group  string      `json:"group"`
		// The same in the v3 admin API.
		ConfigID                      json.Number
		TargetDataID, TargetGroupName string
	}
	if err := json.Unmarshal(r.Request.Body(), &requested); err != nil {
		return errdefs.Invalid(`the body must list the configs to clone, as in [{"cfgId":"1"}]`)
	}
	if err := awaitSync(r.s.cfg.SyncConfigs); err != nil {
		return err
	}
	switch {
	case len(requested) == 0:
		return r.rejectImport(codeNoneSelected)
	case len(requested) > maxCloned:
		return errdefs.Invalid("too many configs (%d): at most %d can be cloned at once", len(requested), maxCloned)
	case !r.hasNamespace(namespace):
		return r.rejectImport(codeNoNamespace)
	}
	var list []*configs.Publish
	for _, a := range requested {
		id, _ := cmp.Or(a.ID, a.ConfigID).Int64() // an invalid ID is treated as unknown
		k, ok := r.s.cfg.Configs.ByID(id)
		if !ok {
			continue
		}
		if !r.admitByID(auth.Read, k) {
			return nil
		}
		c, err := r.s.cfg.Configs.ReadDecrypted(configs.Name{Key: k})
		if err != nil {
			return err
		}
		if c != nil {
			list = append(list, c.Copy(namespace, cmp.Or(a.Group, a.TargetGroupName, c.Group), cmp.Or(a.DataID, a.TargetDataID, c.DataID)))
		}
	}
	return r.importAll(list, nil, events.Clone, "Clone Completed Successfully")
}
