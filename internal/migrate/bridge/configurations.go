package bridge

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"
	"sync"
	"time"

	"nactor/internal/backup"
	"nactor/internal/backup/server"
	"nactor/internal/configs"
	"nactor/internal/migrate/bridge/texts"
	"nactor/internal/naming"
)

const (
	compareEvery = time.Second
	// comparePart is the share of time in which the configurations of the other side are read, at most 1/comparePart.
	comparePart = 10
	copying     = 8 // at a time
	// commonDocuments share what both sides last had in common: a document can have a MiB.
	commonDocuments = 64
	mostConflicts   = 20 // that a status tells
)

// by is who the history names.
var by = configs.Author{User: "bridge"}

// configurations keeps configurations the same on both sides, on the node that leads.
type configurations struct {
	*session
	common texts.Sums
	// earlier is the part that a bridge to the same server had in common, which has ended.
	earlier texts.Sums
	// missing is what an operator has said about those that are missing there at once.
	missing string
	saved   [commonDocuments]inCommon
	// released are the checksums of releases that both sides last had in common.
	released map[configs.Name]string
	sent     map[configs.Name]time.Time // releases, a moment ago
	looked   map[configs.Key]int64      // when a configuration had last changed here as its details were compared
	reading  time.Duration              // how long the last list of the other side took
	// disguised are those that the other side has encrypted: it lists another checksum than that of the text that it gives.
	disguised map[configs.Key]disguise
	// said are the details that both sides last had in common, as far as this node has seen them.
	said map[configs.Key]texts.Details

	mu        sync.Mutex
	here      int
	conflicts []string // the newest last
	held      int      // that are missing there, and stay here until an operator has said what that means
	problem   error
}

// disguise is a checksum that is listed, and that of the text.
type disguise struct{ listed, text string }

// commonDocument returns where a configuration is remembered.
func commonDocument(k configs.Key) int {
	h := fnv.New32a()
	h.Write([]byte(k.String()))
	return int(h.Sum32() % commonDocuments)
}

// inCommon is what a document says.
type inCommon struct {
	texts    texts.Sums
	releases map[configs.Name]string
}

func documentName(i int) string { return fmt.Sprintf("%s/configurations/%02d", Document, i) }

// remembered is a configuration in a document.
type remembered struct {
	Namespace string `json:"n,omitempty"`
	Group     string `json:"g"`
	DataID    string `json:"d"`
	Sum       string `json:"s"`
	Release   string `json:"r,omitempty"`
}

// recall reads what both sides last had in common.
func (c *configurations) recall() error {
	c.common, c.earlier, c.looked = texts.Sums{}, texts.Sums{}, map[configs.Key]int64{}
	c.disguised, c.said = map[configs.Key]disguise{}, map[configs.Key]texts.Details{}
	c.released, c.sent = map[configs.Name]string{}, map[configs.Name]time.Time{}
	for i := range c.saved {
		c.saved[i] = inCommon{texts.Sums{}, map[configs.Name]string{}}
		document, _, err := c.cfg.Documents.Document(documentName(i))
		if err != nil {
			return err
		}
		var is common
		if len(document) > 0 {
			if err := json.Unmarshal(document, &is); err != nil {
				return fmt.Errorf("read document %s: %w", documentName(i), err)
			}
		}
		sums := c.saved[i].texts
		if is.Bridge != c.settings.ID {
			if !c.settings.leadsWhere(Settings{To: is.To}) {
				continue
			}
			sums, is.Releases = c.earlier, nil
		}
		for _, r := range is.Configurations {
			k := configs.Key{Namespace: r.Namespace, Group: r.Group, DataID: r.DataID}
			sums[k], c.common[k] = r.Sum, r.Sum
		}
		for _, r := range is.Releases {
			name := configs.Name{Key: configs.Key{Namespace: r.Namespace, Group: r.Group, DataID: r.DataID}, Variant: configs.Variant(r.Release)}
			c.saved[i].releases[name], c.released[name] = r.Sum, r.Sum
		}
	}
	return nil
}

// resume goes on after a bridge that has ended: what has changed since then is copied. What was removed was so for one side only.
func (c *configurations) resume(here, there texts.Sums) {
	for k := range c.earlier {
		if here[k] == "" || there[k] == "" {
			delete(c.common, k)
		}
	}
	clear(c.earlier)
}

// common is such a document.
type common struct {
	Bridge         string       `json:"bridge"` // its id
	To             string       `json:"to"`     // where it leads
	Configurations []remembered `json:"configurations"`
	Releases       []remembered `json:"releases,omitempty"`
}

// remember writes down what both sides have in common.
func (c *configurations) remember(ctx context.Context) error {
	var now [commonDocuments]inCommon
	for i := range now {
		now[i] = inCommon{texts.Sums{}, map[configs.Name]string{}}
	}
	for k, sum := range c.common {
		now[commonDocument(k)].texts[k] = sum
	}
	for name, sum := range c.released {
		now[commonDocument(name.Key)].releases[name] = sum
	}
	for i := range now {
		if maps.Equal(now[i].texts, c.saved[i].texts) && maps.Equal(now[i].releases, c.saved[i].releases) {
			continue
		}
		is := common{Bridge: c.settings.ID, To: c.settings.To}
		for _, k := range slices.SortedFunc(maps.Keys(now[i].texts), configs.Key.Compare) {
			is.Configurations = append(is.Configurations, remembered{k.Namespace, k.Group, k.DataID, now[i].texts[k], ""})
		}
		for name, sum := range now[i].releases {
			is.Releases = append(is.Releases, remembered{name.Namespace, name.Group, name.DataID, sum, string(name.Variant)})
		}
		text, err := json.Marshal(is)
		if err != nil {
			return err
		}
		if err := putDocument(ctx, c.cfg.Documents, documentName(i), text); err != nil {
			return err
		}
		c.saved[i] = now[i]
	}
	return nil
}

// run compares both sides until ctx ends.
func (c *configurations) run(ctx context.Context) {
	known := false
	for {
		err := error(nil)
		if !known {
			err = c.recall()
			known = err == nil
		}
		if err == nil {
			err = c.compare(ctx)
		}
		c.mu.Lock()
		was := c.problem
		c.problem = err
		c.mu.Unlock()
		if ctx.Err() == nil && err != nil && (was == nil || was.Error() != err.Error()) {
			c.cfg.Logger.Warn("not all configurations are the same as on the other side; it is tried again", "err", err)
		}
		pause := compareEvery
		if err == nil {
			pause = max(pause, comparePart*c.reading)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

// compare makes both sides the same.
func (c *configurations) compare(ctx context.Context) error {
	if len(c.settings.Services) > 0 { // who has chosen services has chosen no configurations
		clear(c.common)
		return c.remember(ctx)
	}
	used := c.namespacesHere()
	for k := range c.common {
		used[k.Namespace] = true
	}
	begun := time.Now()
	sums, created, err := c.server.Live.Sums(ctx, used)
	if err != nil {
		return err
	}
	c.reading = time.Since(begun)
	lacking := c.namespaces(ctx, created)
	here, there := c.chosen(sums)
	c.unmask(there)
	c.resume(here, there)
	maps.DeleteFunc(c.common, func(k configs.Key, _ string) bool { return !c.settings.selectsConfig(k) })
	steps := texts.Compare(c.common, here, there)
	held := 0
	if c.missing = c.answered(); c.missing == "" && texts.TooMany(steps, c.common) {
		before := len(steps)
		steps = slices.DeleteFunc(steps, func(s texts.Step) bool { return s.Action == texts.RemovedThere })
		held = before - len(steps)
	}
	c.mu.Lock()
	c.held, c.here = held, len(here)
	c.mu.Unlock()

	var wg sync.WaitGroup
	var mu sync.Mutex // guards common and errs
	var errs []error
	free := make(chan struct{}, copying)
	for _, step := range steps {
		if ctx.Err() != nil {
			break
		}
		free <- struct{}{}
		wg.Go(func() {
			defer func() { <-free }()
			sum, err := c.carryOut(ctx, step, here[step.Key], there[step.Key])
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil:
				errs = append(errs, fmt.Errorf("configuration %s: %w", step.Key, err))
			case sum == "":
				delete(c.common, step.Key)
			default:
				if last := c.common[step.Key]; last != "" && last != sum { // a change counts more than a removal
					if there[step.Key] == "" {
						c.conflict(step.Key.String(), winsHere)
					} else if here[step.Key] == "" {
						c.conflict(step.Key.String(), winsThere)
					}
				}
				c.common[step.Key] = sum
			}
		})
	}
	wg.Wait()
	if c.missing != "" && len(errs) == 0 && ctx.Err() == nil { // the next time it may be another case
		errs = append(errs, putDocument(ctx, c.cfg.Documents, missingDocument, nil))
	}
	errs = append(errs, lacking, c.details(ctx, here, there), c.remember(ctx))
	return first(errs)
}

// What an operator can say about configurations that are missing on the other side, many at once.
const (
	MissingRemoved = "removed" // they have been removed there, and go here too
	MissingLost    = "lost"    // they are to be there again
)

// missingDocument has the answer until it has been carried out, or is too old.
const (
	missingDocument = Document + "/missing"
	missingGood     = 5 * time.Minute
)

// unmask has there have the checksums of the texts.
func (c *configurations) unmask(there texts.Sums) {
	for k, is := range c.disguised {
		if there[k] == is.listed {
			there[k] = is.text
		} else {
			delete(c.disguised, k)
		}
	}
}

func (c *configurations) answered() string {
	are, _ := recent(c.cfg.Documents, missingDocument, missingGood)
	return are
}

// missing writes down what an operator says about those that are missing.
func (b *Bridge) missing(ctx context.Context, are string) error {
	if are != MissingRemoved && are != MissingLost {
		return naming.Invalid("configurations that are missing are %s or %s, not %.100q", MissingRemoved, MissingLost, are)
	}
	return putRecent(ctx, b.cfg.Documents, missingDocument, are)
}

// first returns the first error, and says how many there are.
func first(errs []error) error {
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if len(errs) > 1 {
		return fmt.Errorf("%w (and %d more)", errs[0], len(errs)-1)
	}
	return errors.Join(errs...)
}

// carryOut does what is to be done about a configuration, and returns the checksum that both sides have then; "": neither has it.
func (c *configurations) carryOut(ctx context.Context, s texts.Step, ours, theirs string) (string, error) {
	if c.sum(s.Key) != ours { // there may be many steps before this one
		return "", errors.New("it was changed here while both sides were compared")
	}
	switch s.Action {
	case texts.Remember:
		return ours, nil
	case texts.Bring:
		return c.bring(ctx, s.Key, theirs)
	case texts.Send:
		return c.send(ctx, s.Key, theirs)
	case texts.RemovedThere:
		removed, err := c.missing == MissingRemoved, error(nil)
		if c.missing == "" {
			removed, err = c.server.Live.RemovedConfig(ctx, s.Key)
		}
		if err != nil {
			return "", err
		}
		if !removed { // it was lost
			return c.send(ctx, s.Key, "")
		}
		return "", c.cfg.Contents.Configs.Remove(ctx, configs.Name{Key: s.Key}, by)
	case texts.RemovedHere:
		removed, err := c.removedHere(s.Key)
		if err != nil {
			return "", err
		}
		if !removed {
			return c.bring(ctx, s.Key, theirs)
		}
		if config, _, err := c.server.Live.Config(ctx, s.Key); err != nil || config != nil && configs.MD5(config.Content) != theirs {
			return "", cmp.Or(err, errors.New("it was changed on the other side while both were compared"))
		}
		if err := c.removeReleases(ctx, s.Key); err != nil {
			return "", err
		}
		return "", c.server.Live.RemoveConfig(ctx, configs.Name{Key: s.Key})
	case texts.Decide:
		return c.decide(ctx, s.Key, theirs)
	}
	return "", nil // Forget
}

// bring copies a configuration here. theirs is its checksum, as it is listed.
func (c *configurations) bring(ctx context.Context, k configs.Key, theirs string) (string, error) {
	config, _, err := c.server.Live.Config(ctx, k)
	if err != nil {
		return "", err
	}
	if config == nil {
		return "", errors.New("it was removed on the other side while it was read")
	}
	ours, err := c.cfg.Contents.Configs.Read(configs.Name{Key: k})
	if err != nil {
		return "", err
	}
	if ours != nil { // Nacos 3 does not tell these, and others lose them with each publication
		config.Use, config.Effect, config.Schema = cmp.Or(config.Use, ours.Use), cmp.Or(config.Effect, ours.Effect), cmp.Or(config.Schema, ours.Schema)
	}
	sum := configs.MD5(config.Content)
	if theirs != sum {
		c.mu.Lock()
		c.disguised[k] = disguise{theirs, sum}
		c.mu.Unlock()
	}
	if _, err := c.cfg.Contents.Put(ctx, &backup.Object{Config: config}, server.Rules{Overwrite: true, By: by}); err != nil {
		return "", err
	}
	c.agree(k, config)
	return sum, nil
}

// send copies a configuration there, in place of one with a checksum.
func (c *configurations) send(ctx context.Context, k configs.Key, theirs string) (string, error) {
	config, err := c.cfg.Contents.Configs.Read(configs.Name{Key: k})
	if err != nil {
		return "", err
	}
	if config == nil {
		return "", errors.New("it was removed here while it was read")
	}
	c.mu.Lock()
	if is := c.disguised[k]; is.text == theirs {
		theirs = is.listed
	}
	c.mu.Unlock()
	sent := backup.ConfigOf(config)
	if err := c.server.Live.PutConfig(ctx, sent, theirs); err != nil {
		return "", err
	}
	c.agree(k, sent)
	return config.MD5, nil
}

// removedHere reports whether somebody has removed a configuration here.
func (c *configurations) removedHere(k configs.Key) (bool, error) {
	list, _, err := c.cfg.Contents.Configs.History(k, 0, 1)
	return len(list) > 0 && list[0].Op == configs.Deleted, err
}

// decide settles a conflict. The loser's text stays in the history of its side.
func (c *configurations) decide(ctx context.Context, k configs.Key, theirs string) (string, error) {
	config, modified, err := c.server.Live.Config(ctx, k)
	if err != nil {
		return "", err
	}
	ours, err := c.cfg.Contents.Configs.Read(configs.Name{Key: k})
	if err != nil {
		return "", err
	}
	if config == nil || ours == nil {
		return "", errors.New("it was removed while it was read")
	}
	winner, settle := winsHere, func() (string, error) { return c.send(ctx, k, theirs) }
	if c.later(modified, ours) {
		winner, settle = winsThere, func() (string, error) { return c.bring(ctx, k, theirs) }
	}
	sum, err := settle()
	if err == nil {
		c.conflict(k.String(), winner)
	}
	return sum, err
}

// Where the change was made that counts.
const (
	winsHere  = "here"
	winsThere = "on the other side"
)

// conflict tells operators that both sides have changed something, and whose change counts.
func (c *configurations) conflict(what, winner string) {
	c.cfg.Logger.Warn("a configuration was changed on both sides, and only one change counts", "configuration", what, "counts", winner)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.conflicts = append(c.conflicts, fmt.Sprintf("%s: the change %s counts", what, winner))
	c.conflicts = c.conflicts[max(0, len(c.conflicts)-mostConflicts):]
}

// namespaces creates those that one side lacks. None is ever removed.
func (c *configurations) namespaces(ctx context.Context, there []naming.Namespace) error {
	var errs []error
	here := c.cfg.Contents.Settings.Namespaces()
	lacks := func(list []naming.Namespace, ns naming.Namespace) bool {
		return !slices.ContainsFunc(list, func(o naming.Namespace) bool { return o.ID == ns.ID }) && matches(c.settings.Namespaces, ns.ID)
	}
	for _, ns := range there {
		if lacks(here, ns) {
			if _, err := c.cfg.Contents.Settings.CreateNamespace(ctx, ns); err != nil {
				errs = append(errs, fmt.Errorf("create namespace %s here: %w", ns.ID, err))
			}
		}
	}
	for _, ns := range here {
		if lacks(there, ns) {
			if err := c.server.Live.CreateNamespace(ctx, ns); err != nil {
				errs = append(errs, fmt.Errorf("create namespace %s on the other side: %w", ns.ID, err))
			}
		}
	}
	return first(errs)
}
