package http

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"nactor/internal/configs"
	"nactor/internal/configs/center"
	"nactor/internal/configs/configstest"
	"nactor/internal/naming"
)

// racingStore lets somebody else write just before the next transaction.
type racingStore struct {
	configs.Store
	before func()
}

func (s *racingStore) Change(ctx context.Context, names []configs.Name, f func([]*configs.Config) (configs.Changes, error)) error {
	if before := s.before; before != nil {
		s.before = nil
		before()
	}
	return s.Store.Change(ctx, names, f)
}

// previewRig has three configs in the public namespace: one is new to prod, one the same, one different.
type previewRig struct {
	*rig
	store   *racingStore
	service *center.Service
}

func newPreviewRig(t *testing.T) previewRig {
	store := &racingStore{Store: &configstest.Memory{}}
	service, err := center.New(center.Config{Store: store})
	if err != nil {
		t.Fatal(err)
	}
	r := previewRig{start(t, func(c *Config) { c.Configs = service }), store, service}
	r.registry.namespaces = []naming.Namespace{{ID: "prod"}}
	for _, form := range []string{"new&content=a", "same&content=a", "other&content=a", "same&tenant=prod&content=a&desc=kept", "other&tenant=prod&content=b"} {
		r.publish(t, "group=G&dataId="+form)
	}
	return r
}

// preview previews an import or a clone of the three configs, and returns the function that writes them.
func (r previewRig) preview(t *testing.T, kind string) (write func(policy string) string) {
	zip := r.send(get, configsPath+"?exportV2=true&ids=&tenant=", "").body
	var ids []int64
	for _, dataID := range []string{"new", "same", "other"} {
		ids = append(ids, r.service.Entry(configs.NewKey("", "G", dataID)).Main.ID)
	}
	fingerprints := make([]string, len(ids))
	send := func(query string) string {
		if kind == "import" {
			form := "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.zip\"\r\n\r\n" + zip + "\r\n" +
				"--b\r\nContent-Disposition: form-data; name=\"fingerprints\"\r\n\r\n" + strings.Join(fingerprints, ",") + "\r\n--b--\r\n"
			return r.send(post, configsPath+"?import=true&namespace=prod&"+query, form, "Content-Type: multipart/form-data; boundary=b").body
		}
		var entries []string
		for i, id := range ids {
			entries = append(entries, fmt.Sprintf(`{"cfgId":"%d","fingerprint":%q}`, id, fingerprints[i]))
		}
		return r.send(post, configsPath+"?clone=true&tenant=prod&"+query, "["+strings.Join(entries, ",")+"]").body
	}
	var plan struct{ Data struct{ Items []previewItem } }
	if body := send("preview=true"); json.Unmarshal([]byte(body), &plan) != nil || len(plan.Data.Items) != len(ids) {
		t.Fatal(body)
	}
	for i, item := range plan.Data.Items {
		fingerprints[i] = item.Fingerprint
	}
	return func(policy string) string { return send("policy=" + policy) }
}

func TestPreviewedWrite(t *testing.T) {
	for _, kind := range []string{"import", "clone"} {
		r := newPreviewRig(t)
		if body := r.preview(t, kind)("OVERWRITE"); !strings.Contains(body, `"succCount":2,`) {
			t.Errorf("%s: %s", kind, body)
		}
		for dataID, desc := range map[string]string{"new": "", "same": "kept", "other": ""} {
			c, _ := r.service.Read(configs.Name{Key: configs.NewKey("prod", "G", dataID)})
			if c == nil || c.Content != "a" || c.Desc != desc {
				t.Errorf("%s: %s is %+v", kind, dataID, c)
			}
		}
	}
}

// A new copy gets the tags of its source, but an overwritten config keeps its own, even if it has none.
func TestCloneKeepsTheTagsOfItsTarget(t *testing.T) {
	r := newPreviewRig(t)
	for _, dataID := range []string{"new", "same", "other"} {
		r.publish(t, "group=G&content=a&config_tags=dev&dataId="+dataID)
	}
	r.publish(t, "group=G&content=b&config_tags=prod&dataId=other&tenant=prod")
	r.preview(t, "clone")("OVERWRITE")
	for dataID, tags := range map[string]string{"new": "dev", "same": "", "other": "prod"} {
		c, _ := r.service.Read(configs.Name{Key: configs.NewKey("prod", "G", dataID)})
		if c == nil || c.Content != "a" || strings.Join(c.Tags, ",") != tags {
			t.Errorf("%s is %+v, want the tags %q", dataID, c, tags)
		}
	}
}

func TestChangeSincePreviewWritesNothing(t *testing.T) {
	const target, source = configsPath + "?group=G&tenant=prod&dataId=", configsPath + "?group=G&dataId="
	for name, meanwhile := range map[string][]string{
		"hotfix":              {post, target + "other&content=hotfix"},
		"description":         {post, target + "other&content=b&desc=mine"},
		"created target":      {post, target + "new&content=mine"},
		"deleted target":      {"DELETE", target + "other"},
		"beta release":        {post, target + "other&content=canary", "betaIps: 10.0.0.5"},
		"changed source":      {post, source + "new&content=later"},
		"details of a source": {post, source + "new&content=a&type=json"},
		"deleted source":      {"DELETE", source + "other"},
	} {
		ofSource := strings.HasPrefix(meanwhile[1], source)
		for _, kind := range []string{"import", "clone"} {
			if ofSource && kind == "import" {
				continue
			}
			for _, policy := range []string{"SKIP", "OVERWRITE"} {
				r := newPreviewRig(t)
				write := r.preview(t, kind)
				change := func() { r.send(meanwhile[0], meanwhile[1], "", meanwhile[2:]...) }
				if ofSource {
					change()
				} else {
					r.store.before = change
				}
				body := write(policy)
				created, _ := r.service.Read(configs.Name{Key: configs.NewKey("prod", "G", "new")})
				written := created != nil && created.Content != "mine"
				if written || !strings.Contains(body, configs.ErrStale.Error()) {
					t.Errorf("%s, %s with %s: written is %t: %s", name, kind, policy, written, body)
				}
			}
		}
	}
}
