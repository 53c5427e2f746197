package configdir

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/aymanbagabas/go-udiff"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/configs/archive"
	"nactor/internal/configs/syntax"
	"nactor/internal/nacosclient"
	"nactor/internal/sys/textfile"
)

// Action is what a change does to a config.
type Action string

// The actions.
const (
	Create Action = "create"
	Update Action = "update"
	Delete Action = "delete"
)

// Change is a step of a plan.
type Change struct {
	Name
	Action       Action            `json:"action"`
	Attributes   []string          `json:"attributes,omitempty"` // a line for each one that changes
	Diff         string            `json:"diff,omitempty"`       // of the content
	Problem      string            `json:"problem,omitempty"`    // a syntax error that was forced
	GrayReleases []configs.Variant `json:"grayReleases,omitempty"`
	Rollout      string            `json:"rollout,omitempty"` // the ID of the rollout that it stops
	// Hotfix means that it replaces a version that was neither applied nor pulled.
	Hotfix bool   `json:"hotfix,omitempty"`
	Status Status `json:"status"`

	state         *nacosclient.ConfigState // when the plan was made
	before, after *backup.Config           // nil if there is none
}

// Plan is what it takes to make a server equal to a directory.
type Plan struct {
	// ID is the same for two plans if they make the same changes to the same old configs.
	ID        string    `json:"id"`
	Changes   []*Change `json:"changes"` // deletions come last
	Unchanged int       `json:"unchanged"`
	Kept      []Name    `json:"onlyOnServer,omitempty"`
	Notes     []string  `json:"notes,omitempty"`

	server  *nacosclient.ConfigAPI
	spared  map[Name]bool              // those of Kept that --prune leaves
	adopted []*nacosclient.ConfigState // see [Plan.Adopt]
}

// Options control a plan.
type Options struct {
	Prune bool // delete the configs that have no file; generated ones only in a scope of one group
	Force bool // accept syntax errors, and plain text in place of encrypted content
}

// NewPlan compares dir with the configs of a scope. It fails with all problems of the files that would
// be published, or with a [ConflictError] if it would prune everything.
func NewPlan(ctx context.Context, server *nacosclient.ConfigAPI, scope Scope, dir string, o Options) (*Plan, error) {
	keys, err := list(ctx, server, scope)
	if err != nil {
		return nil, err
	}
	local, err := readCheckout(dir, scope, keys)
	if err != nil {
		return nil, err
	}
	names := slices.SortedFunc(maps.Keys(local.files), Name.compare)
	p := &Plan{Changes: []*Change{}, server: server, spared: map[Name]bool{}}
	for _, n := range slices.SortedFunc(maps.Keys(keys), Name.compare) {
		switch {
		case local.files[n] != nil:
		case n.generated() && scope.Group == "":
			p.Kept = append(p.Kept, n)
			p.spared[n] = true
		case o.Prune:
			names = append(names, n)
		default:
			p.Kept = append(p.Kept, n)
		}
	}
	for _, n := range slices.SortedFunc(maps.Keys(local.metadata), Name.compare) {
		_, onServer := keys[n]
		if scope.covers(n.Group) && !onServer && local.files[n] == nil {
			local.note("%s is in %s, but has no file", n, archive.MetadataFile)
		}
	}
	if len(local.files)+len(local.problems) == 0 {
		const noConfigs = "%s has no configs to apply: their paths must be GROUP/DATA_ID"
		if o.Prune && len(keys) > 0 {
			return nil, conflict(noConfigs+". Nothing was deleted: --prune never deletes all configs", dir)
		}
		if local.metadata == nil {
			return nil, fmt.Errorf(noConfigs, dir)
		}
	}
	for _, n := range names {
		k, exists := keys[n]
		if !exists {
			k = configs.NewKey(scope.Namespace, n.Group, n.DataID)
		}
		if err := k.Check(); err != nil && !exists {
			local.reject("%s: %w; names have only letters, digits and the characters _-.:", local.files[n].path, err)
			continue
		}
		if err := p.add(ctx, local, k, o); err != nil {
			return nil, err
		}
	}
	if len(local.problems) > 0 {
		return nil, fmt.Errorf("nothing was applied, because of these files:\n%w", errors.Join(local.problems...))
	}
	p.Notes = append(local.notes, sparedNotes(p.spared)...)
	p.ID = p.checksum()
	return p, nil
}

// add adds the change to one config, if it needs one.
func (p *Plan) add(ctx context.Context, local *checkout, k configs.Key, o Options) (err error) {
	c := &Change{Name: Name{k.Group, k.DataID}, Status: Planned}
	c.state, c.before, err = read(ctx, p.server, k)
	if err != nil {
		return err
	}
	f := local.files[c.Name]
	switch {
	case f == nil && c.before == nil: // deleted just now
		return nil
	case f == nil:
		c.Action = Delete
	case c.before == nil:
		c.Action = Create
	default:
		c.Action = Update
	}
	unedited := f != nil && local.record.unedited(f.path, f.data)
	if f != nil {
		if c.state.Decrypted() {
			err = f.decrypt(k.DataID)
		}
		if err == nil {
			c.after, err = local.desired(c.Name, c.before)
		}
		if err != nil {
			local.reject("%s %w", f.path, err)
			return nil
		}
	}
	c.describe()
	c.Hotfix = c.state.Direct() && !local.record.pulled(c.Name, c.state)
	if c.Diff == "" && len(c.Attributes) == 0 {
		p.Unchanged++
		if c.Hotfix { // the directory has taken it over
			p.adopted = append(p.adopted, c.state)
		}
		return nil
	}
	if err := c.check(o.Force); err != nil {
		local.reject("%s: %w", f.path, err)
	}
	samePlace := local.record.Namespace == configs.Namespace(k.Namespace)
	if c.Action == Update && c.Diff != "" && samePlace && unedited {
		local.note("%s is as it was pulled, so its update undoes a later change on the server", f.path)
	}
	if c.Action == Create && samePlace && local.record.Files[f.path] != "" { // no hotfix: --prune may have deleted it
		local.note("%s was pulled, so its creation undoes a later deletion on the server", f.path)
	}
	if c.before != nil {
		c.GrayReleases, c.Rollout, err = p.server.GrayReleases(ctx, c.state)
	}
	p.Changes = append(p.Changes, c)
	return err
}

// desired returns the config that a file asks for. current is the one on the server, or nil.
func (c *checkout) desired(n Name, current *backup.Config) (*backup.Config, error) {
	f := c.files[n]
	values := attributes{typeAttribute: archive.TypeOf("", n.DataID)}
	if current != nil {
		values = attributesOf(current)
	}
	currentType := values[typeAttribute]
	maps.Copy(values, f.attributes)
	switch kind := values[typeAttribute]; kind {
	case "", currentType:
		values[typeAttribute] = currentType
	default:
		values[typeAttribute] = archive.TypeOf(kind, n.DataID)
	}
	if f.pulled || current != nil && f.data == current.Content {
		return values.config(f.data), nil
	}
	content, err := textfile.Decode([]byte(f.data))
	switch {
	case err != nil:
		return nil, err
	case current != nil:
		content = styledLike(current.Content, content)
	case c.crlf:
		content = plain(content)
	case strings.Contains(content, "\r\n"):
		c.note("%s has CRLF line endings, and is published with them", f.path)
	}
	return values.config(content), nil
}

// describe sets the diff and the changed attributes.
func (c *Change) describe() {
	var before, after backup.Config
	old := attributes{}
	if c.before != nil {
		before, old = *c.before, attributesOf(c.before)
	}
	if c.after != nil {
		after = *c.after
		values := attributesOf(c.after)
		for _, field := range attributeNames {
			if values[field] != old[field] {
				c.Attributes = append(c.Attributes, fmt.Sprintf("%s: %q -> %q", field, old[field], values[field]))
			}
		}
	}
	c.Diff = udiff.Unified("server/"+c.String(), "local/"+c.String(), before.Content, after.Content)
}

// check finds what the server would reject, and what clients could not read.
func (c *Change) check(force bool) error {
	a := c.after
	if a == nil {
		return nil
	}
	if strings.TrimSpace(a.Content) == "" {
		return errors.New("the file is blank: to delete a config, delete its file and add --prune")
	}
	request := configs.Publish{
		Name: configs.Name{Key: c.state.Key}, Content: a.Content, EncryptedDataKey: a.EncryptedDataKey,
		AppName: &a.AppName, Desc: &a.Desc, Use: &a.Use, Effect: &a.Effect, Schema: &a.Schema, Tags: &a.Tags,
	}
	if err := request.Check(); err != nil {
		return err
	}
	sameKey := c.before != nil && c.before.EncryptedDataKey == a.EncryptedDataKey
	editedCiphertext := a.EncryptedDataKey != "" && sameKey && c.Diff != ""
	switch {
	case editedCiphertext && !force:
		return errors.New("the config is encrypted: publish it with a client that has the encryption plugin, " +
			"or add --force to store plain text")
	case editedCiphertext:
		a.EncryptedDataKey = ""
	}
	sameText := c.before != nil && c.Diff == "" && c.before.Type == a.Type
	if sameText {
		return nil
	}
	dataID, configType := c.DataID, a.Type
	if configs.IsCiphertext(dataID, a.EncryptedDataKey, a.Content) { // ciphertext has no syntax, but may have conflict markers
		dataID, configType = "", ""
	}
	switch p := syntax.Check(dataID, configType, a.Content); {
	case p == nil:
	case force:
		c.Problem = p.Error()
	default:
		return fmt.Errorf("%w; fix it, or add --force", p)
	}
	return nil
}

func (p *Plan) checksum() string {
	sum := sha256.New()
	for _, c := range p.Changes {
		fmt.Fprintf(sum, "%#v %#v %#v %q\n", c.state.Key, c.before, c.after, c.GrayReleases)
	}
	return fmt.Sprintf("%.8x", sum.Sum(nil))
}
