package records

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/bbolt"

	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/persistence/file"
)

// ConfigStore stores configs and their history in a [Log]. It implements [configs.Store].
type ConfigStore struct {
	log configLog

	mu     sync.Mutex
	lastID int64 // the last id that this node generated
}

// configLog is a [Log] that reports which configs changed.
type configLog interface {
	Log
	watchConfigs(func([]configs.Key))
}

var _ configs.Store = (*ConfigStore)(nil)

// NewConfigStore returns a config store on top of log.
func NewConfigStore(log configLog) *ConfigStore { return &ConfigStore{log: log} }

// ConfigWatchers is a list of callbacks that are notified of changed configs.
type ConfigWatchers struct {
	mu  sync.Mutex
	all []func([]configs.Key)
}

func (f *ConfigWatchers) watchConfigs(g func([]configs.Key)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.all = append(f.all, g)
}

func (f *ConfigWatchers) NotifyConfigs(keys []configs.Key) {
	f.mu.Lock()
	all := slices.Clone(f.all)
	f.mu.Unlock()
	for _, g := range all {
		g(keys)
	}
}

// Key prefixes in the settings bucket. Config names contain no zero bytes, which separate a key's
// parts.
const (
	configPrefix  = "config/"
	HistoryPrefix = "history/"
	// GrayHistoryPrefix keeps the history of gray releases apart from the versions of the config.
	GrayHistoryPrefix = "grayhistory/"
	capacityPrefix    = "capacity/"
)

func configKeyPrefix(prefix string, k configs.Key) []byte {
	return []byte(prefix + k.DataID + "\x00" + k.Group + "\x00" + k.Namespace + "\x00")
}

func configKey(n configs.Name) []byte {
	return append(configKeyPrefix(configPrefix, n.Key), n.Variant...)
}

// historyKey pads the id to a fixed width, so that entries sort by id.
func historyKey(prefix []byte, id int64) []byte { return fmt.Appendf(bytes.Clone(prefix), "%019d", id) }

// parseConfigKey parses the part of a key after prefix: the config's key, then the variant or
// history id.
func parseConfigKey(key []byte, prefix string) (k configs.Key, rest string, err error) {
	f := strings.Split(strings.TrimPrefix(string(key), prefix), "\x00")
	if len(f) != 4 {
		return k, "", file.Damaged("key %q is not of the form data id, group, namespace, rest", key)
	}
	return configs.Key{DataID: f[0], Group: f[1], Namespace: f[2]}, f[3], nil
}

// ChangedConfig returns the key of the config that c changes, or false if it changes something
// else.
func ChangedConfig(c file.Change) (k configs.Key, ok bool) {
	if !bytes.HasPrefix(c.Key, []byte(configPrefix)) || !bytes.Equal(c.Bucket, file.BucketSettings) {
		return k, false
	}
	k, _, err := parseConfigKey(c.Key, configPrefix)
	return k, err == nil
}

// AffectedConfig is like [ChangedConfig], and also returns the config whose history gets an entry: that
// may be all there is of a deleted config in a backup.
func AffectedConfig(c file.Change) (k configs.Key, ok bool) {
	if c.Payload != nil && IsHistory(c.Key) && bytes.Equal(c.Bucket, file.BucketSettings) {
		k, _, err := parseHistoryKey(c.Key)
		return k, err == nil
	}
	return ChangedConfig(c)
}

// AppendKey appends k unless it is the last key, as for the history entry that follows a config.
func AppendKey(keys []configs.Key, k configs.Key) []configs.Key {
	if len(keys) > 0 && keys[len(keys)-1] == k {
		return keys
	}
	return append(keys, k)
}

// configRecord is the JSON header of a stored config, and historyRecord that of a history entry.
// The content follows after a newline, unescaped: JSON escaping could make it six times as long.
type (
	configRecord struct {
		ID       int64    `json:"id"`
		MD5      string   `json:"md5"`
		Type     string   `json:"type,omitempty"`
		AppName  string   `json:"appName,omitempty"`
		Tags     []string `json:"tags,omitempty"`
		IPs      []string `json:"ips,omitempty"`
		Created  int64    `json:"created"`
		Modified int64    `json:"modified"`
		User     string   `json:"user,omitempty"`
		IP       string   `json:"ip,omitempty"`
		Desc     string   `json:"desc,omitempty"`
		Use      string   `json:"use,omitempty"`
		Effect   string   `json:"effect,omitempty"`
		Schema   string   `json:"schema,omitempty"`

		EncryptedDataKey string `json:"encryptedDataKey,omitempty"`
		// DirectAt equals Modified if the version is direct. A flag would outlast its version, because
		// 0.8.0 keeps unknown fields when it rewrites a record.
		DirectAt *int64 `json:"directAt,omitempty"`
	}
	historyRecord struct {
		ConfigID int64  `json:"configId"`
		Op       string `json:"op"`
		MD5      string `json:"md5"`
		Type     string `json:"type,omitempty"`
		AppName  string `json:"appName,omitempty"`
		Modified int64  `json:"modified"`
		User     string `json:"user,omitempty"`
		IP       string `json:"ip,omitempty"`

		EncryptedDataKey string `json:"encryptedDataKey,omitempty"`
		// Entries that 0.2.0 has stored lack these.
		Variant string `json:"variant,omitempty"`
		ExtInfo string `json:"extInfo,omitempty"`
	}
)

func (r configRecord) visitStrings(f func(...string)) {
	f(r.MD5, r.Type, r.AppName, r.User, r.IP, r.Desc, r.Use, r.Effect, r.Schema, r.EncryptedDataKey)
	f(r.Tags...)
	f(r.IPs...)
}

func (r historyRecord) visitStrings(f func(...string)) {
	f(r.Op, r.MD5, r.Type, r.AppName, r.User, r.IP, r.EncryptedDataKey, r.Variant, r.ExtInfo)
}

// withContent returns a payload of a JSON header, a newline and the content.
func withContent(record any, content string) ([]byte, error) {
	head, err := marshal(record)
	if err != nil {
		return nil, err
	}
	return slices.Concat(head, []byte("\n"), []byte(content)), nil
}

func (r *configRecord) summary() *configs.Summary {
	return &configs.Summary{
		ID: r.ID, MD5: r.MD5, Type: r.Type, AppName: r.AppName, Desc: r.Desc, Tags: r.Tags, IPs: r.IPs,
		Modified: r.Modified, User: r.User, IP: r.IP,
	}
}

// decodeConfig decodes a stored config. It returns nil if value is nil.
func decodeConfig(n configs.Name, key, value []byte) (*configs.Config, error) {
	if value == nil {
		return nil, nil
	}
	var r configRecord
	content, err := splitContent(key, value, &r)
	if err != nil {
		return nil, err
	}
	return &configs.Config{
		Name: n, Summary: *r.summary(), Content: string(content), Created: r.Created,
		Use: r.Use, Effect: r.Effect, Schema: r.Schema, EncryptedDataKey: r.EncryptedDataKey,
		Direct: r.DirectAt != nil && *r.DirectAt == r.Modified,
	}, nil
}

// eachSummary visits the variants whose keys begin with prefix.
func (c *ConfigStore) eachSummary(prefix []byte, visit func(configs.Key, configs.Variant, *configs.Summary)) error {
	return c.log.View(func(tx *bbolt.Tx) error {
		return ForEachWithPrefix(tx.Bucket(file.BucketSettings), prefix, func(k, v []byte) error {
			key, variant, err := parseConfigKey(k, configPrefix)
			if err != nil {
				return err
			}
			var r configRecord
			if _, err := splitContent(k, v, &r); err != nil {
				return err
			}
			visit(key, configs.Variant(variant), r.summary())
			return nil
		})
	})
}

// Load implements [configs.Store].
func (c *ConfigStore) Load() (map[configs.Key]*configs.Entry, error) {
	all := map[configs.Key]*configs.Entry{}
	err := c.eachSummary([]byte(configPrefix), func(k configs.Key, v configs.Variant, s *configs.Summary) {
		all[k] = all[k].Set(v, s)
	})
	if err != nil {
		return nil, fmt.Errorf("read configs: %w", err)
	}
	return all, nil
}

// Entry implements [configs.Store].
func (c *ConfigStore) Entry(key configs.Key) (e *configs.Entry, err error) {
	err = c.eachSummary(configKeyPrefix(configPrefix, key), func(_ configs.Key, v configs.Variant, s *configs.Summary) {
		e = e.Set(v, s)
	})
	if err != nil {
		return nil, fmt.Errorf("read config %s: %w", key, err)
	}
	return e, nil
}

// Get implements [configs.Store].
func (c *ConfigStore) Get(n configs.Name) (found *configs.Config, err error) {
	key := configKey(n)
	if err = c.log.View(func(tx *bbolt.Tx) (err error) {
		found, err = decodeConfig(n, key, tx.Bucket(file.BucketSettings).Get(key))
		return err
	}); err != nil {
		return nil, fmt.Errorf("read config %s: %w", n.Key, err)
	}
	return found, nil
}

// OnChange implements [configs.Store].
func (c *ConfigStore) OnChange(f func([]configs.Key)) { c.log.watchConfigs(f) }

// Change implements [configs.Store].
func (c *ConfigStore) Change(ctx context.Context, names []configs.Name, compute func([]*configs.Config) (configs.Changes, error)) error {
	var rest []file.Batch
	err := update(ctx, ctx, c.log, func(tx *bbolt.Tx) (b file.Batch, err error) {
		b, rest, err = c.compute(tx, names, compute)
		return b, err
	})
	if err != nil {
		return err
	}
	for _, b := range rest {
		if err := submit(ctx, c.log, b); err != nil {
			return errdefs.Unavailable("the configs were written, but not their history: %w", err)
		}
	}
	return nil
}

// Sync implements [configs.Store].
func (c *ConfigStore) Sync(ctx context.Context) error { return Barrier(ctx, c.log) }

// configRevisions is the number of revision slots that configs are hashed into. It is part of the
// storage format.
const configRevisions = 4096

// configRevision returns the key of the revision that changes when a config is removed or gets a
// gray release. A writer's precondition on the config's own record would detect neither.
func configRevision(k configs.Key) []byte {
	slot := naming.Mix(naming.Hash(k.DataID, "\x00", k.Group, "\x00", k.Namespace)) % configRevisions
	return strconv.AppendUint([]byte(RevisionPrefix+"config/"), slot, 10)
}

// maxReadBytes limits the total size of the existing content that one change may read.
const maxReadBytes = 64 << 20

// maxBatchContent is how many bytes of content, history included, are written in one batch.
const maxBatchContent = 5 << 20

type computeFunc = func([]*configs.Config) (configs.Changes, error)

// compute builds a batch that applies only if none of the records that it read has changed. The
// history contains content too; if both do not fit into one batch, the history is returned as rest,
// to be written afterwards.
func (c *ConfigStore) compute(tx *bbolt.Tx, names []configs.Name, compute computeFunc) (b file.Batch, rest []file.Batch, err error) {
	settings := tx.Bucket(file.BucketSettings)
	expect := func(key []byte) (value []byte) {
		value = settings.Get(key)
		b.Expects = append(b.Expects, file.ExpectationOf(file.BucketSettings, key, value))
		return value
	}
	b.Expects = make([]file.Expect, 0, 2*len(names)+2)
	current := make([]*configs.Config, len(names))
	size := 0
	for i, n := range names {
		key := configKey(n)
		value := expect(key)
		expect(configRevision(n.Key))
		current[i], err = decodeConfig(n, key, value)
		if err != nil {
			return b, rest, err
		}
		if current[i] != nil {
			size += len(current[i].Content)
		}
		if size > maxReadBytes {
			return b, rest, errdefs.Rejected("the existing content exceeds %d bytes; change fewer configs at once", maxReadBytes)
		}
	}
	changes, err := compute(current)
	if err != nil {
		return b, rest, err
	}
	for scope, assumed := range changes.Limits {
		key := capacityKey(scope)
		stored, err := decodeCapacity(key, expect(key))
		if err != nil || stored != assumed {
			return b, rest, cmp.Or(err, configs.ErrLimitsChanged)
		}
	}
	for _, entries := range splitHistory(&changes) {
		planned, err := c.plan(settings, configs.Changes{History: entries})
		if err != nil {
			return b, rest, err
		}
		rest = append(rest, file.Batch{Changes: planned})
	}
	b.Changes, err = c.plan(settings, changes)
	if err != nil {
		return b, rest, err
	}
	for _, change := range b.Changes {
		k, isConfig := ChangedConfig(change)
		if !isConfig {
			continue
		}
		removed, gray := change.Payload == nil, !bytes.Equal(change.Key, configKey(configs.Name{Key: k}))
		if removed || gray {
			b.Changes = append(b.Changes, newRevision(configRevision(k)))
		}
	}
	return b, rest, nil
}

// plan converts config changes to record changes.
func (c *ConfigStore) plan(settings *bbolt.Bucket, changes configs.Changes) (out []file.Change, err error) {
	for _, n := range changes.Remove {
		key := configKey(n) // the main variant's key is a prefix of all variants' keys
		if n.Variant != configs.Main {
			if settings.Get(key) != nil {
				out = append(out, file.Change{Bucket: file.BucketSettings, Key: key})
			}
			continue
		}
		if err := ForEachWithPrefix(settings, key, func(k, _ []byte) error {
			out = append(out, file.Change{Bucket: file.BucketSettings, Key: bytes.Clone(k)})
			return nil
		}); err != nil {
			return nil, err
		}
	}
	for _, w := range changes.Write {
		id := w.ID
		if id == 0 {
			id = c.nextID(0)
		}
		record := configRecord{
			ID: id, MD5: w.MD5, Type: w.Type, AppName: w.AppName, Tags: w.Tags, IPs: w.IPs, Created: w.Created, Modified: w.Modified,
			User: w.User, IP: w.IP, Desc: w.Desc, Use: w.Use, Effect: w.Effect, Schema: w.Schema, EncryptedDataKey: w.EncryptedDataKey,
		}
		if w.Direct {
			record.DirectAt = &w.Modified
		}
		payload, err := withContent(record, w.Content)
		if err != nil {
			return nil, errdefs.Invalid("config %s cannot be stored: %w", w.Key, err)
		}
		out = append(out, file.Change{Bucket: file.BucketSettings, Key: configKey(w.Name), Payload: payload})
	}
	for _, p := range changes.History {
		history, err := c.addHistory(settings, p)
		if err != nil {
			return nil, err
		}
		out = append(out, history...)
	}
	return out, nil
}

// nextID returns an id that is greater than all ids that this node has generated, and greater than
// the argument, which may come from a node whose clock is ahead. Nodes do not coordinate, so the
// low bits are random.
func (c *ConfigStore) nextID(after int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastID = max(c.lastID+1, after+1, time.Now().UnixMilli()<<idBits|rand.Int64N(1<<idBits))
	return c.lastID
}

// idBits is the number of bits below the millisecond timestamp in an id. Together they take 63
// bits.
const idBits = 21
