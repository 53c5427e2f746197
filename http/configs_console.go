package http

import (
	"slices"
	"strings"

	"nactor/internal/auth"
	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/configs/syntax"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
)

// Config endpoints that only Nactor's console uses.

const checkPath = configsPath + "/check"

var opListDeleted = op(configArea, configRead, (*request).listDeleted).with(filtered | nactorOnly).onConfigs((*request).searchedConfigs)

func configConsoleRows() []row {
	return []row{
		{post, checkPath, op(configArea, authenticated, (*request).checkSyntax).with(contentBody | nactorOnly)},
		{get, configsPath + "/releases", op(configArea, configRead, (*request).listGrayReleases).with(nactorOnly)},
		{get, historyPath + "/deleted", opListDeleted},
	}
}

// configStatus is what a search adds to each config on request.
type configStatus struct {
	Modified       int64  `json:"lastModified"`
	User           string `json:"srcUser"`
	IP             string `json:"srcIp"`
	HasGrayRelease bool   `json:"hasGrayRelease"`
}

// sortFields are the values of the sortBy parameter.
var sortFields = map[string]center.Field{"dataId": center.ByDataID, "modified": center.ByModified, "author": center.ByAuthor}

// configOrder reads the sortBy parameter, in which a leading minus reverses the order.
func (r *request) configOrder() center.Order {
	param := r.stringOr("sortBy", "")
	name, reversed := strings.CutPrefix(param, "-")
	field, known := sortFields[name]
	if param != "" && !known {
		r.setErr(errdefs.Invalid("sortBy must be dataId, modified or author, with a leading - for descending order"))
	}
	return center.Order{By: field, Reversed: reversed}
}

// checkSyntax validates content by its type or its data ID, and reports the line of the first error.
// With format=true it also returns the content pretty-printed, if the type supports that.
func (r *request) checkSyntax() error {
	kind, content, format := configs.TypeOf(r.springString("type")), r.springString("content"), r.springBool("format", false)
	dataID := r.stringOr("dataId", "")
	if r.err != nil {
		return r.err
	}
	if len(content) > r.s.cfg.Limits.Body {
		return errdefs.Rejected("invalid content, over %d bytes", r.s.cfg.Limits.Body)
	}
	if err := r.reserveMemory(int64(len(content)) * syntax.MemoryPerByte); err != nil {
		return err
	}
	out := struct {
		Right     bool    `json:"right"`
		Line      int     `json:"line,omitempty"`
		Reason    string  `json:"reason,omitempty"`
		Formatted *string `json:"formatted,omitempty"`
	}{Right: true}
	if f := syntax.Check(dataID, kind, content); f != nil {
		out.Right, out.Line, out.Reason = false, f.Line, f.Reason
	} else if format {
		if text, ok := syntax.Format(kind, content); ok {
			out.Formatted = &text
		}
	}
	return r.result(out)
}

// listGrayReleases lists the beta and tag releases of a config.
func (r *request) listGrayReleases() error {
	key := r.configKey()
	if r.err != nil {
		return r.err
	}
	type grayRelease struct {
		Tag      string `json:"tag"` // "" for the beta release
		IPs      string `json:"betaIps"`
		Type     string `json:"type"`
		MD5      string `json:"md5"`
		Content  string `json:"content"`
		DataKey  string `json:"encryptedDataKey,omitempty"`
		Modified int64  `json:"lastModified"`
		Outdated bool   `json:"outdated,omitempty"` // promoting it would undo a later version
		Rollout  string `json:"rollout,omitempty"`  // the ID of the rollout that it belongs to
	}
	out, size := []grayRelease{}, 0
	entry := r.s.cfg.Configs.Entry(key)
	for _, name := range entry.GrayReleases(key) {
		c, err := r.readConfig(name)
		if err != nil {
			return err
		}
		if c == nil { // removed concurrently
			continue
		}
		size += len(c.Content)
		if size > maxPageBytes {
			return errdefs.Rejected("the gray releases of this config exceed %d bytes", maxPageBytes)
		}
		item := grayRelease{
			Tag: name.Variant.Tag(), IPs: strings.Join(c.IPs, ","), Type: c.Type, MD5: c.MD5, Content: c.Content,
			DataKey: c.EncryptedDataKey, Modified: c.Modified, Outdated: entry.Main.Supersedes(c),
		}
		if name.Variant == configs.Beta {
			item.Rollout = r.s.cfg.Rollouts.OwnerOf(key)
		}
		out = append(out, item)
	}
	return r.result(out)
}

// listDeleted lists the deleted configs that can be restored from the history, by name.
func (r *request) listDeleted() error {
	search := r.searchedConfigs()[0]
	no, size := r.page(1, 20)
	if r.err != nil {
		return r.err
	}
	keys, err := r.s.cfg.Configs.Deleted(search.Namespace)
	if err != nil {
		return err
	}
	keys = slices.DeleteFunc(keys, func(k configs.Key) bool {
		return !naming.Match(search.Group, k.Group) || !naming.Match(search.DataID, k.DataID) || !r.allowsConfig(auth.Read, k)
	})
	slices.SortFunc(keys, configs.Key.Compare)
	items := []historyResponse{}
	for _, k := range pageOf(keys, no, min(size, maxHistoryPage)) {
		latest, _, err := r.s.cfg.Configs.History(k, 0, 1)
		if err != nil {
			return err
		}
		items = append(items, mapSlice(latest, historyResponseOf)...)
	}
	return r.marshal(struct {
		Total int               `json:"totalCount"`
		Items []historyResponse `json:"pageItems"`
	}{len(keys), items})
}
