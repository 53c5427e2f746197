package http

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"iter"
	"math"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/archive"
	"nactor/internal/configs/center"
	"nactor/internal/errdefs"
	"nactor/internal/events"
	"nactor/internal/sys/jsonlimit"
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
		found, _, err := r.configPage(true, nil, center.Order{}, 1, math.MaxInt)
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
	out := &archiveBuffer{r: r}
	p, size := archive.NewPacker(out, string(r.raw("exportV2")) != "true" && !r.sinceV2()), 0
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
		before := p.Memory()
		if err := p.Add(c); err != nil {
			return err
		}
		if err := r.reserveItem(p.Memory() - before); err != nil {
			return err
		}
	}
	if err := p.Close(); err != nil {
		return err
	}
	r.SetContentType("application/octet-stream;charset=UTF-8")
	name := "nacos_config_export_" + time.Now().Format("20060102150405") + ".zip"
	r.Response.Header.Set(fasthttp.HeaderContentDisposition, "attachment;filename="+name)
	r.Response.SetBodyStream(&out.parts, out.size)
	return nil
}

// archiveBuffer holds an export within the request's reservation. It keeps the parts as they are
// written, because a growing slice would take up to three times their size.
type archiveBuffer struct {
	r     *request
	parts net.Buffers
	size  int
}

// Write implements [io.Writer].
func (b *archiveBuffer) Write(part []byte) (int, error) {
	if err := b.r.reserveItem(len(part)); err != nil {
		return 0, err
	}
	b.parts = append(b.parts, bytes.Clone(part))
	b.size += len(part)
	return len(part), nil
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

// importList yields the configs to import. A clone reads them one by one, so that its preview
// holds only one.
type importList = iter.Seq2[*configs.Publish, error]

// importJob is an import or a clone.
type importJob struct {
	list    importList
	cause   events.Cause
	message string // of a successful response

	ignored []archive.Skipped
	missing *[]string // the IDs of a clone's sources that do not exist; complete once list was read
	// previewed has the fingerprints that a preview gave the configs of list, comma-separated, or is empty.
	previewed string
}

// collectImport returns the configs to import. It reserves memory for them, and for the existing ones,
// which the store reads all at once.
func (r *request) collectImport(job importJob) (list []*configs.Publish, err error) {
	for p, err := range job.list {
		if err != nil {
			return nil, err
		}
		size := p.Size()
		if r.s.cfg.Configs.Encrypts(p.Key) {
			size += 2 * len(p.Content)
		}
		for _, v := range []configs.Variant{configs.Main, configs.Beta} {
			if existing, _ := r.s.cfg.Configs.Read(configs.Name{Key: p.Key, Variant: v}); existing != nil { // an unreadable one may be replaced
				size += existing.Size()
			}
		}
		if err := r.reserveItem(size); err != nil {
			return nil, err
		}
		list = append(list, p)
	}
	return list, nil
}

// importAll imports configs and responds with the outcome, including the ignored entries.
func (r *request) importAll(job importJob) error {
	if r.springBool("preview", false) {
		return r.previewImport(job)
	}
	policy, ok := configs.ParsePolicy(r.stringOr("policy", ""))
	if !ok {
		r.setErr(errdefs.Rejected("policy %s is not one of ABORT, SKIP, OVERWRITE", printable(errdefs.Excerpt(r.stringOr("policy", "")))))
	}
	editor := r.editor()
	if r.err != nil {
		return r.err
	}
	list, err := r.collectImport(job)
	if err != nil {
		return err
	}
	if job.previewed != "" {
		editor.ImportWhile, err = r.asPreviewed(list, job.previewed)
		if err != nil {
			return err
		}
	}
	if len(list) == 0 {
		return r.rejectImport(codeEmptyImport, job.ignored...)
	}
	m, err := editor.Import(r.context(job.cause), list, policy)
	if err != nil {
		return err
	}
	out := struct {
		Done    int          `json:"succCount"`
		Skips   int          `json:"skipCount"`
		Failed  []configName `json:"failData,omitempty"`
		Skipped []configName `json:"skipData,omitempty"`
		unrecognized
	}{Done: m.Imported, Failed: configNames(m.Failed), Skipped: configNames(m.Skipped), unrecognized: unrecognizedOf(job.ignored)}
	if policy == configs.Skip {
		out.Skips = len(m.Skipped)
	}
	if job.previewed != "" { // Nacos counts the unchanged configs too
		out.Done -= len(m.Unchanged)
	}
	return r.restResult(fasthttp.StatusOK, job.message, out)
}

// hasNamespace reports whether the target namespace of an import or clone exists.
func (r *request) hasNamespace(id string) bool {
	_, found := findNamespace(r.s.cfg.Settings.Namespaces(), id)
	return found || id == ""
}

func (r *request) importConfigs() error {
	namespace := configs.Namespace(r.stringOr("namespace", ""))
	previewed := r.stringOr("fingerprints", "")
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
	for _, s := range ignored {
		if err := r.reserveText(s.String()); err != nil {
			return err
		}
	}
	switch {
	case errors.Is(err, archive.ErrNoArchive) && r.isV3() && r.file != nil: // Nacos 3 finds no metadata in it
		return r.rejectImport(codeBadMetadata)
	case errors.Is(err, archive.ErrNoArchive):
		return r.rejectImport(codeEmptyImport)
	case errors.Is(err, archive.ErrBadMetadata):
		return r.rejectImport(codeBadMetadata, ignored...)
	case err != nil:
		return err
	}
	unpacked := func(yield func(*configs.Publish, error) bool) {
		for _, p := range list {
			if !yield(p, nil) {
				return
			}
		}
	}
	return r.importAll(importJob{list: unpacked, cause: events.Import, message: "导入成功", ignored: ignored, previewed: previewed})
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
		// Nactor only.
		Fingerprint string
	}
	if err := jsonlimit.Unmarshal(r.Request.Body(), &requested); err != nil {
		return r.unreadableBody(`list the configs to clone, as in [{"cfgId":"1"}]`)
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
	job := importJob{cause: events.Clone, message: "Clone Completed Successfully", missing: new([]string)}
	var clones []clone
	var fingerprints []string
	for _, a := range requested {
		if a.Fingerprint != "" {
			fingerprints = append(fingerprints, a.Fingerprint)
		}
		id, _ := cmp.Or(a.ID, a.ConfigID).Int64() // an invalid ID is treated as unknown
		k, ok := r.s.cfg.Configs.ByID(id)
		if !ok {
			*job.missing = append(*job.missing, strconv.FormatInt(id, 10))
			continue
		}
		if !r.admitByID(auth.Read, k) {
			return nil
		}
		to := configs.NewKey(namespace, cmp.Or(a.Group, a.TargetGroupName, k.Group), cmp.Or(a.DataID, a.TargetDataID, k.DataID))
		clones = append(clones, clone{id: id, from: k, to: to})
	}
	job.list, job.previewed = r.readClones(clones, job.missing), strings.Join(fingerprints, ",")
	return r.importAll(job)
}

type clone struct {
	id       int64
	from, to configs.Key
}

// readClones yields the copies of the sources that still exist, and adds the IDs of the others to missing.
func (r *request) readClones(clones []clone, missing *[]string) importList {
	return func(yield func(*configs.Publish, error) bool) {
		var source *configs.Config
		for _, c := range clones {
			if source == nil || source.Key != c.from {
				var err error
				if source, err = r.s.cfg.Configs.ReadDecrypted(configs.Name{Key: c.from}); err != nil {
					yield(nil, err)
					return
				}
			}
			if source == nil {
				*missing = append(*missing, strconv.FormatInt(c.id, 10))
				continue
			}
			p := source.Copy(c.to.Namespace, c.to.Group, c.to.DataID)
			if target := r.s.cfg.Configs.Entry(c.to); target != nil && target.Main != nil {
				p.Tags = nil // as in Nacos, an overwritten config keeps its tags
			}
			if !yield(p, nil) {
				return
			}
		}
	}
}
