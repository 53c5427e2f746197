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
	"nactor/internal/migrate/bridge/configrules"
	"nactor/internal/naming"
)

const (
	compareInterval = time.Second
	// listBackoffFactor limits the load on the remote: the pause between two comparisons is at
	// least this many times as long as listing its configs took.
	listBackoffFactor   = 10
	maxConcurrentCopies = 8
	// baselineShards is the number of documents that the baseline is split into, because a document
	// is limited to 1 MiB.
	baselineShards = 64
	maxConflicts   = 20 // reported in the status
)

// bridgeAuthor is the author that the config history records for the bridge's writes.
var bridgeAuthor = configs.Author{User: "bridge"}

// configSyncer syncs configs in both directions. It runs on the leader only. Its baseline holds the
// checksums that both sides last agreed on.
type configSyncer struct {
	*session
	baseline configrules.Sums
	// inherited is the part of the baseline left by an earlier bridge to the same remote.
	inherited configrules.Sums
	// missingDecision is the operator's decision on a mass disappearance of remote configs:
	// [MissingRemoved], [MissingLost] or "".
	missingDecision string
	saved           [baselineShards]baselineShard
	// grayBaseline is the baseline of gray releases.
	grayBaseline map[configs.Name]string
	grayPushedAt map[configs.Name]time.Time // gray releases pushed recently
	metaChecked  map[configs.Key]int64      // local modification time at the last metadata check
	listDuration time.Duration              // of the last listing of remote configs
	// encrypted holds the configs that the remote stores encrypted. For those it lists the checksum
	// of the ciphertext but returns the plaintext.
	encrypted map[configs.Key]encryptedSums
	// metaBaseline is the baseline of config metadata. It is kept in memory only.
	metaBaseline map[configs.Key]configrules.Metadata

	mu         sync.Mutex
	localCount int
	conflicts  []string // newest last
	undecided  int      // configs missing on the remote that await the operator's decision
	lastErr    error
}

// encryptedSums pairs the listed checksum of an encrypted config with that of its plaintext.
type encryptedSums struct{ listed, content string }

// shardOf returns the baseline shard of a config.
func shardOf(k configs.Key) int {
	h := fnv.New32a()
	h.Write([]byte(k.String()))
	return int(h.Sum32() % baselineShards)
}

// baselineShard is one shard of the baseline in memory.
type baselineShard struct {
	sums  configrules.Sums
	grays map[configs.Name]string
}

func shardDocument(i int) string { return fmt.Sprintf("%s/configurations/%02d", Document, i) }

// baselineEntry is a config or gray release in a [baselineDocument].
type baselineEntry struct {
	Namespace string `json:"n,omitempty"`
	Group     string `json:"g"`
	DataID    string `json:"d"`
	Sum       string `json:"s"`
	Release   string `json:"r,omitempty"`
}

// loadBaseline reads the baseline from the store.
func (c *configSyncer) loadBaseline() error {
	c.baseline, c.inherited, c.metaChecked = configrules.Sums{}, configrules.Sums{}, map[configs.Key]int64{}
	c.encrypted, c.metaBaseline = map[configs.Key]encryptedSums{}, map[configs.Key]configrules.Metadata{}
	c.grayBaseline, c.grayPushedAt = map[configs.Name]string{}, map[configs.Name]time.Time{}
	for i := range c.saved {
		c.saved[i] = baselineShard{configrules.Sums{}, map[configs.Name]string{}}
		document, _, err := c.cfg.Documents.Document(shardDocument(i))
		if err != nil {
			return err
		}
		var doc baselineDocument
		if len(document) > 0 {
			if err := json.Unmarshal(document, &doc); err != nil {
				return fmt.Errorf("read document %s: %w", shardDocument(i), err)
			}
		}
		sums := c.saved[i].sums
		if doc.Bridge != c.settings.ID {
			if !c.settings.sameRemote(Settings{To: doc.To}) {
				continue
			}
			sums, doc.Releases = c.inherited, nil
		}
		for _, r := range doc.Configurations {
			k := configs.Key{Namespace: r.Namespace, Group: r.Group, DataID: r.DataID}
			sums[k], c.baseline[k] = r.Sum, r.Sum
		}
		for _, r := range doc.Releases {
			name := configs.Name{Key: configs.Key{Namespace: r.Namespace, Group: r.Group, DataID: r.DataID}, Variant: configs.Variant(r.Release)}
			c.saved[i].grays[name], c.grayBaseline[name] = r.Sum, r.Sum
		}
	}
	return nil
}

// pruneInherited prepares to resume from the baseline of a stopped bridge. Updates made since then
// are synced, but deletions are not: a config that was deleted while no bridge was running was
// meant to be deleted on that side only.
func (c *configSyncer) pruneInherited(local, remote configrules.Sums) {
	for k := range c.inherited {
		if local[k] == "" || remote[k] == "" {
			delete(c.baseline, k)
		}
	}
	clear(c.inherited)
}

// baselineDocument is one shard of the baseline as it is stored.
type baselineDocument struct {
	Bridge         string          `json:"bridge"` // Settings.ID
	To             string          `json:"to"`     // Settings.To
	Configurations []baselineEntry `json:"configurations"`
	Releases       []baselineEntry `json:"releases,omitempty"`
}

// saveBaseline persists the shards that have changed.
func (c *configSyncer) saveBaseline(ctx context.Context) error {
	var shards [baselineShards]baselineShard
	for i := range shards {
		shards[i] = baselineShard{configrules.Sums{}, map[configs.Name]string{}}
	}
	for k, sum := range c.baseline {
		shards[shardOf(k)].sums[k] = sum
	}
	for name, sum := range c.grayBaseline {
		shards[shardOf(name.Key)].grays[name] = sum
	}
	for i := range shards {
		if maps.Equal(shards[i].sums, c.saved[i].sums) && maps.Equal(shards[i].grays, c.saved[i].grays) {
			continue
		}
		doc := baselineDocument{Bridge: c.settings.ID, To: c.settings.To}
		for _, k := range slices.SortedFunc(maps.Keys(shards[i].sums), configs.Key.Compare) {
			doc.Configurations = append(doc.Configurations, baselineEntry{k.Namespace, k.Group, k.DataID, shards[i].sums[k], ""})
		}
		for name, sum := range shards[i].grays {
			doc.Releases = append(doc.Releases, baselineEntry{name.Namespace, name.Group, name.DataID, sum, string(name.Variant)})
		}
		data, err := json.Marshal(doc)
		if err != nil {
			return err
		}
		if err := putDocument(ctx, c.cfg.Documents, shardDocument(i), data); err != nil {
			return err
		}
		c.saved[i] = shards[i]
	}
	return nil
}

// run syncs configs periodically until ctx is done.
func (c *configSyncer) run(ctx context.Context) {
	loaded := false
	for {
		err := error(nil)
		if !loaded {
			err = c.loadBaseline()
			loaded = err == nil
		}
		if err == nil {
			err = c.syncOnce(ctx)
		}
		c.mu.Lock()
		prevErr := c.lastErr
		c.lastErr = err
		c.mu.Unlock()
		if ctx.Err() == nil && err != nil && (prevErr == nil || prevErr.Error() != err.Error()) {
			c.cfg.Logger.Warn("config sync with the remote server failed; retrying", "err", err)
		}
		pause := compareInterval
		if err == nil {
			pause = max(pause, listBackoffFactor*c.listDuration)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

// syncOnce compares the configs of both sides and applies the differences.
func (c *configSyncer) syncOnce(ctx context.Context) error {
	if len(c.settings.Services) > 0 { // a service filter turns config sync off
		clear(c.baseline)
		return c.saveBaseline(ctx)
	}
	usedNamespaces := c.localNamespaces()
	for k := range c.baseline {
		usedNamespaces[k.Namespace] = true
	}
	start := time.Now()
	sums, created, err := c.server.API.Checksums(ctx, usedNamespaces)
	if err != nil {
		return err
	}
	c.listDuration = time.Since(start)
	namespaceErr := c.syncNamespaces(ctx, created)
	local, remote := c.selectedSums(sums)
	c.usePlaintextSums(remote)
	c.pruneInherited(local, remote)
	maps.DeleteFunc(c.baseline, func(k configs.Key, _ string) bool { return !c.settings.selectsConfig(k) })
	steps := configrules.Compare(c.baseline, local, remote)
	undecided := 0
	if c.missingDecision = c.readMissingDecision(); c.missingDecision == "" && configrules.TooManyMissing(steps, c.baseline) {
		before := len(steps)
		steps = slices.DeleteFunc(steps, func(s configrules.Step) bool { return s.Action == configrules.MissingRemote })
		undecided = before - len(steps)
	}
	c.mu.Lock()
	c.undecided, c.localCount = undecided, len(local)
	c.mu.Unlock()

	var wg sync.WaitGroup
	var mu sync.Mutex // guards baseline and errs
	var errs []error
	sem := make(chan struct{}, maxConcurrentCopies)
	for _, step := range steps {
		if ctx.Err() != nil {
			break
		}
		sem <- struct{}{}
		wg.Go(func() {
			defer func() { <-sem }()
			sum, err := c.applyStep(ctx, step, local[step.Key], remote[step.Key])
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err != nil:
				errs = append(errs, fmt.Errorf("configuration %s: %w", step.Key, err))
			case sum == "":
				delete(c.baseline, step.Key)
			default:
				if last := c.baseline[step.Key]; last != "" && last != sum { // an update wins over a deletion
					if remote[step.Key] == "" {
						c.reportConflict(step.Key.String(), localWins)
					} else if local[step.Key] == "" {
						c.reportConflict(step.Key.String(), remoteWins)
					}
				}
				c.baseline[step.Key] = sum
			}
		})
	}
	wg.Wait()
	if c.missingDecision != "" && len(errs) == 0 && ctx.Err() == nil { // a decision applies only once
		errs = append(errs, putDocument(ctx, c.cfg.Documents, missingDocument, nil))
	}
	errs = append(errs, namespaceErr, c.syncMetadataAndGray(ctx, local, remote), c.saveBaseline(ctx))
	return firstError(errs)
}

// The operator's possible decisions when many configs disappear from the remote at once.
const (
	MissingRemoved = "removed" // they were deleted on purpose: delete them locally too
	MissingLost    = "lost"    // they were lost: restore them on the remote
)

// missingDocument holds the operator's decision until it is applied or missingTTL has passed.
const (
	missingDocument = Document + "/missing"
	missingTTL      = 5 * time.Minute
)

// usePlaintextSums replaces the listed checksums of encrypted configs with those of their
// plaintext, and forgets the pairs that are out of date.
func (c *configSyncer) usePlaintextSums(remote configrules.Sums) {
	for k, sums := range c.encrypted {
		if remote[k] == sums.listed {
			remote[k] = sums.content
		} else {
			delete(c.encrypted, k)
		}
	}
}

func (c *configSyncer) readMissingDecision() string {
	decision, _ := readTimed(c.cfg.Documents, missingDocument, missingTTL)
	return decision
}

// resolveMissing persists the operator's decision on the configs missing from the remote.
func (b *Bridge) resolveMissing(ctx context.Context, decision string) error {
	if decision != MissingRemoved && decision != MissingLost {
		return naming.Invalid("\"missing\" must be %s or %s, not %.100q", MissingRemoved, MissingLost, decision)
	}
	return putTimed(ctx, b.cfg.Documents, missingDocument, decision)
}

// firstError returns the first non-nil error, annotated with the number of further ones.
func firstError(errs []error) error {
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if len(errs) > 1 {
		return fmt.Errorf("%w (and %d more)", errs[0], len(errs)-1)
	}
	return errors.Join(errs...)
}

// applyStep applies one sync step and returns the checksum that both sides have afterwards, or ""
// if neither has the config.
func (c *configSyncer) applyStep(ctx context.Context, s configrules.Step, localSum, remoteSum string) (string, error) {
	if c.localSum(s.Key) != localSum { // earlier steps may have taken a while
		return "", errors.New("changed locally during the comparison")
	}
	switch s.Action {
	case configrules.InSync:
		return localSum, nil
	case configrules.Pull:
		return c.pull(ctx, s.Key, remoteSum)
	case configrules.Push:
		return c.push(ctx, s.Key, remoteSum)
	case configrules.MissingRemote:
		removed, err := c.missingDecision == MissingRemoved, error(nil)
		if c.missingDecision == "" {
			removed, err = c.server.API.WasDeleted(ctx, s.Key)
		}
		if err != nil {
			return "", err
		}
		if !removed { // lost, not deleted: restore it
			return c.push(ctx, s.Key, "")
		}
		return "", c.cfg.Contents.Configs.Remove(ctx, configs.Name{Key: s.Key}, bridgeAuthor)
	case configrules.MissingLocal:
		removed, err := c.removedLocally(s.Key)
		if err != nil {
			return "", err
		}
		if !removed {
			return c.pull(ctx, s.Key, remoteSum)
		}
		if config, _, err := c.server.API.Config(ctx, s.Key); err != nil || config != nil && configs.MD5(config.Content) != remoteSum {
			return "", cmp.Or(err, errors.New("changed remotely during the comparison"))
		}
		if err := c.removeRemoteGrays(ctx, s.Key); err != nil {
			return "", err
		}
		return "", c.server.API.RemoveConfig(ctx, configs.Name{Key: s.Key})
	case configrules.Conflict:
		return c.resolveConflict(ctx, s.Key, remoteSum)
	}
	return "", nil // Forget
}

// pull copies a config from the remote. remoteSum is its checksum as the remote lists it.
func (c *configSyncer) pull(ctx context.Context, k configs.Key, remoteSum string) (string, error) {
	config, _, err := c.server.API.Config(ctx, k)
	if err != nil {
		return "", err
	}
	if config == nil {
		return "", errors.New("deleted remotely while being read")
	}
	local, err := c.cfg.Contents.Configs.Read(configs.Name{Key: k})
	if err != nil {
		return "", err
	}
	if local != nil { // Nacos 3 omits these fields; older versions lose them on each publish
		config.Use, config.Effect, config.Schema = cmp.Or(config.Use, local.Use), cmp.Or(config.Effect, local.Effect), cmp.Or(config.Schema, local.Schema)
	}
	sum := configs.MD5(config.Content)
	if remoteSum != sum {
		c.mu.Lock()
		c.encrypted[k] = encryptedSums{remoteSum, sum}
		c.mu.Unlock()
	}
	if _, err := c.cfg.Contents.Put(ctx, &backup.Object{Config: config}, server.PutOptions{Overwrite: true, By: bridgeAuthor}); err != nil {
		return "", err
	}
	c.setMetaBaseline(k, config)
	return sum, nil
}

// push copies a config to the remote, provided that the remote's checksum is still remoteSum.
func (c *configSyncer) push(ctx context.Context, k configs.Key, remoteSum string) (string, error) {
	config, err := c.cfg.Contents.Configs.Read(configs.Name{Key: k})
	if err != nil {
		return "", err
	}
	if config == nil {
		return "", errors.New("deleted locally while being read")
	}
	c.mu.Lock()
	if sums := c.encrypted[k]; sums.content == remoteSum {
		remoteSum = sums.listed
	}
	c.mu.Unlock()
	sent := backup.ConfigOf(config)
	if err := c.server.API.PutConfig(ctx, sent, remoteSum); err != nil {
		return "", err
	}
	c.setMetaBaseline(k, sent)
	return config.MD5, nil
}

// removedLocally reports whether the local history shows that a config was deleted.
func (c *configSyncer) removedLocally(k configs.Key) (bool, error) {
	list, _, err := c.cfg.Contents.Configs.History(k, 0, 1)
	return len(list) > 0 && list[0].Op == configs.Deleted, err
}

// resolveConflict resolves a conflict by last-writer-wins. The losing content stays in the history
// of its side.
func (c *configSyncer) resolveConflict(ctx context.Context, k configs.Key, remoteSum string) (string, error) {
	config, modified, err := c.server.API.Config(ctx, k)
	if err != nil {
		return "", err
	}
	local, err := c.cfg.Contents.Configs.Read(configs.Name{Key: k})
	if err != nil {
		return "", err
	}
	if config == nil || local == nil {
		return "", errors.New("deleted while being read")
	}
	winner, resolve := localWins, func() (string, error) { return c.push(ctx, k, remoteSum) }
	if c.remoteIsNewer(modified, local) {
		winner, resolve = remoteWins, func() (string, error) { return c.pull(ctx, k, remoteSum) }
	}
	sum, err := resolve()
	if err == nil {
		c.reportConflict(k.String(), winner)
	}
	return sum, err
}

// The side that wins a conflict, as the status and the log name it.
const (
	localWins  = "local"
	remoteWins = "remote"
)

// reportConflict logs a conflict and its winner, and adds it to the status.
func (c *configSyncer) reportConflict(what, winner string) {
	c.cfg.Logger.Warn("config conflict: changed on both sides, one change was overwritten", "configuration", what, "counts", winner)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.conflicts = append(c.conflicts, fmt.Sprintf("%s: the %s change wins", what, winner))
	c.conflicts = c.conflicts[max(0, len(c.conflicts)-maxConflicts):]
}

// syncNamespaces creates the namespaces that either side lacks. It never deletes one.
func (c *configSyncer) syncNamespaces(ctx context.Context, remote []naming.Namespace) error {
	var errs []error
	local := c.cfg.Contents.Settings.Namespaces()
	lacks := func(list []naming.Namespace, ns naming.Namespace) bool {
		return !slices.ContainsFunc(list, func(o naming.Namespace) bool { return o.ID == ns.ID }) && matches(c.settings.Namespaces, ns.ID)
	}
	for _, ns := range remote {
		if lacks(local, ns) {
			if _, err := c.cfg.Contents.Settings.CreateNamespace(ctx, ns); err != nil {
				errs = append(errs, fmt.Errorf("create local namespace %s: %w", ns.ID, err))
			}
		}
	}
	for _, ns := range local {
		if lacks(remote, ns) {
			if err := c.server.API.CreateNamespace(ctx, ns); err != nil {
				errs = append(errs, fmt.Errorf("create remote namespace %s: %w", ns.ID, err))
			}
		}
	}
	return firstError(errs)
}
