package http

import (
	"cmp"
	"encoding/json"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/internal/naming/wire"
	"nactor/internal/sys/jsonlimit"
)

var (
	opPutMetadata    = op(namingArea, clientWrite, (*request).putMetadata)
	opRemoveMetadata = op(namingArea, clientWrite, (*request).removeMetadata)
)

func batchRows() []row {
	return []row{
		{put, "/v1/ns/instance/metadata/batch", opPutMetadata},
		{deleteAny, "/v1/ns/instance/metadata/batch", opRemoveMetadata},
	}
}

func (r *request) putMetadata() error    { return r.editMetadata(false) }
func (r *request) removeMetadata() error { return r.editMetadata(true) }

// editMetadata sets or removes metadata on several instances of a service.
func (r *request) editMetadata(remove bool) error {
	key := r.key()
	if len(r.required("metadata")) == 0 {
		r.setErr(r.missing("metadata", errdefs.Invalid("Param 'metadata' is required.")))
	}
	kind := string(r.optional("consistencyType"))
	cmd := naming.EditMetadata{Remove: remove, Metadata: r.metadata(), Targets: r.batchTargets()}
	if r.err != nil {
		return r.err
	}
	if kind == "persist" && (r.sinceV2() || r.usesV1Model()) {
		if err := awaitSync(r.s.cfg.SyncStore); err != nil {
			return err
		}
	}
	validKind := kind == "ephemeral" || kind == "persist"
	if r.sinceV2() && validKind && len(cmd.Targets) == 0 {
		if cmd.Targets = r.instancesOfKind(key, kind == "ephemeral"); len(cmd.Targets) == 0 {
			r.json(wire.AppendUpdated(r.begin(), nil))
			return nil
		}
	}
	if r.usesV1Model() {
		// In 1.x, consistencyType selects all instances of that kind, and no targets means no
		// instances.
		switch {
		case validKind:
			cmd.Targets = r.instancesOfKind(key, kind == "ephemeral")
		case kind != "":
			cmd.Targets = nil
		}
		if len(cmd.Targets) == 0 {
			r.json(wire.AppendUpdated(r.begin(), nil))
			return nil
		}
	}
	if err := r.reserveEdit(key, cmd); err != nil {
		return err
	}
	res, err := r.do(key, cmd)
	if err != nil {
		return err
	}
	r.json(wire.AppendUpdated(r.begin(), res.Updated))
	return nil
}

// reserveEdit reserves memory for the copies of the metadata that each instance gets.
func (r *request) reserveEdit(key naming.Key, cmd naming.EditMetadata) error {
	const pairSize, copies = 32, 4 // in its override, in its view, in the store and in the response
	v := r.s.cfg.Reader.View(key)
	if cmd.Remove || v == nil {
		return nil
	}
	size := copies * (cmd.Metadata.Size() + pairSize*cmd.Metadata.Len())
	for range cmp.Or(len(cmd.Targets), len(v.Instances)) {
		if err := r.reserveItem(size); err != nil {
			return err
		}
	}
	return nil
}

// batchTargets parses the instances of a batch request; an empty list means all. Invalid JSON is an
// error. Nacos treats it as an empty list, and so edits every instance of the service.
func (r *request) batchTargets() []naming.Addr {
	s := r.optionalText("instances")
	if s == "" || r.err != nil {
		return nil
	}
	var list []struct {
		IP          string
		Port        json.Number // Nacos's documentation writes it as a string
		ClusterName string
	}
	if err := jsonlimit.Unmarshal([]byte(s), &list); err != nil {
		r.setErr(errdefs.Rejected("errCode: 101, errMsg: Nacos deserialize for class [java.util.List] failed.  " +
			";caused: not a JSON array of instances"))
		return nil
	}
	out, seen := make([]naming.Addr, 0, len(list)), map[naming.Addr]bool{}
	for _, in := range list {
		a := naming.Addr{IP: in.IP, Cluster: in.ClusterName}
		if in.Port != "" {
			a.Port = r.portOf([]byte(in.Port))
		}
		if a.Cluster == "" {
			a.Cluster = naming.DefaultCluster
		}
		r.setErrIf(a.Check())
		if !seen[a] { // each repetition would keep its own copy of the metadata
			seen[a] = true
			out = append(out, a)
		}
	}
	return out
}

// instancesOfKind returns the ephemeral or the persistent instances of a service.
func (r *request) instancesOfKind(key naming.Key, ephemeral bool) []naming.Addr {
	v := r.s.cfg.Reader.View(key)
	if v == nil {
		return nil
	}
	var out []naming.Addr
	for _, in := range v.Instances {
		if in.Ephemeral == ephemeral {
			out = append(out, in.Addr())
		}
	}
	return out
}
