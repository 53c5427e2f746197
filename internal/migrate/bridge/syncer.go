package bridge

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"nactor/internal/configs"
	"nactor/internal/migrate/bridge/merge"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

const (
	roundInterval = time.Second
	// listBackoffFactor limits the load on the remote: the pause between two rounds is at least
	// this many times as long as listing its configs took.
	listBackoffFactor = 10
	// sweepRate is how many subjects per second are compared although nothing hints at a change.
	// Listings show neither descriptions nor gray releases.
	sweepRate         = 5
	discoveryInterval = 5 * time.Minute
	maxRetryDelay     = time.Minute
	saveInterval      = 30 * time.Second // in a long round
	batchSize         = 256
	finalSaveTimeout  = 2 * time.Second
)

// syncer keeps the durable objects of both sides in sync: namespaces, configs with their gray
// releases, and persistent instances. It runs on the leader only.
//
// Each round lists the remote, and reconciles the subjects that seem to have changed and the next
// few in a sweep over all of them.
type syncer struct {
	session *session
	offline *offlineSync // takes part in a full sync, and in the status

	// These change only between rounds.
	*comparer
	discoveredAt time.Time
	also         []string // namespaces that an operator has named
	sweptTo      subject
	decision     string // the operator's decision on what is missing from the remote, or ""
	massMissing  bool

	conflictMu sync.Mutex // serializes writes of the conflicts
	late       lateWrites

	mu       sync.Mutex
	loaded   *comparer // nil until the baseline is loaded
	results  map[subject]*result
	touches  map[subject]int // counts the changes of services with persistent instances
	unlisted []Difference
	presence presence
	count    int // of local configs
	missing  int // configs missing on the remote that await the operator's decision
	lastErr  error
}

// result is the outcome of a subject's last reconciliation.
type result struct {
	hint        any // see [syncer.hints]
	differences []Difference
	err         error
	retryAt     time.Time // zero if nothing is left to retry
	delay       time.Duration
}

func newSyncer(s *session) *syncer {
	offline := &offlineSync{session: s, drains: drainCopier{session: s}}
	return &syncer{session: s, offline: offline, results: map[subject]*result{}, touches: map[subject]int{}}
}

// run syncs periodically until ctx is done.
func (y *syncer) run(ctx context.Context) {
	defer func() { // the next leader must not mistake the last writes for a person's
		if y.comparer != nil {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finalSaveTimeout)
			defer cancel()
			_ = y.baseline.save(ctx) // it fails if that leader has already started
		}
	}()
	for pause := roundInterval; ctx.Err() == nil; {
		also, done := acceptFullSync(ctx, y.session.cfg.Documents)
		y.also = append(y.also, also...)
		listTime, err := y.round(ctx, done != nil, int(pause.Seconds()*sweepRate))
		if done != nil {
			y.offline.flush(ctx)
			done(err)
		}
		y.mu.Lock()
		prevErr := y.lastErr
		y.lastErr = err
		y.mu.Unlock()
		if ctx.Err() == nil && err != nil && (prevErr == nil || prevErr.Error() != err.Error()) {
			y.session.cfg.Logger.Warn("config sync with the remote server failed; retrying", "err", err)
		}
		pause = max(roundInterval, listBackoffFactor*listTime)
		for end := time.Now().Add(pause); time.Now().Before(end) && wake.Sleep(ctx, pollInterval) == nil; {
			if request, _, _ := readFullSync(y.session.cfg.Documents); request.pending() {
				break
			}
		}
	}
}

// load loads the baseline, unless this leader has the latest one.
func (y *syncer) load(ctx context.Context) error {
	if y.comparer != nil && !y.baseline.stale() {
		return nil
	}
	c, err := y.session.newComparer(ctx)
	if err != nil {
		return err
	}
	y.comparer, y.discoveredAt = c, time.Time{}
	y.mu.Lock()
	y.loaded = c
	y.mu.Unlock()
	for _, s := range c.baseline.subjects(KindInstance) {
		y.touch(s.serviceKey())
	}
	for key := range c.cfg.Views.Services("") {
		y.touch(key)
	}
	y.session.enqueueAll() // records wait for the baseline
	return nil
}

// round reconciles the subjects that are due and sweep further ones, or all if full is set. It
// returns how long the listing took.
func (y *syncer) round(ctx context.Context, full bool, sweep int) (listTime time.Duration, err error) {
	if err := y.load(ctx); err != nil {
		return 0, err
	}
	if full {
		if err := y.cfg.Contents.Configs.Sync(ctx); err != nil {
			return 0, err
		}
	}
	listTime, err = y.refreshListing(ctx)
	if err == nil && len(y.settings.Services) == 0 && (full || time.Since(y.discoveredAt) > discoveryInterval) {
		y.discovery, y.discoveredAt = y.api.Discover(ctx), time.Now()
		listTime, err = y.refreshListing(ctx)
	}
	if err != nil {
		return 0, err
	}
	if err := y.seedOnce(ctx); err != nil {
		return 0, err
	}
	y.decision, _ = readTimed(y.cfg.Documents, missingDocument, missingTTL)
	y.late.expire()
	hints := y.hints()
	savedAt := time.Now()
	for batch := range slices.Chunk(y.due(hints, full, sweep), batchSize) {
		forEach(ctx, batch, func(s subject) {
			differences, again, err := y.reconcile(ctx, s)
			y.record(s, hints[s], differences, again, err)
		})
		if time.Since(savedAt) > saveInterval {
			if err := y.baseline.save(ctx); err != nil {
				return listTime, err
			}
			savedAt = time.Now()
		}
	}
	err = firstError([]error{y.baseline.save(ctx), y.firstFailure()})
	// A decision applies only once. After a failure, only the one that deletes nothing is retried.
	if (y.decision == MissingRemoved || y.decision != "" && err == nil) && ctx.Err() == nil {
		err = firstError([]error{err, putDocument(ctx, y.cfg.Documents, missingDocument, nil)})
	}
	return listTime, err
}

// refreshListing lists the remote, and returns how long that took.
func (y *syncer) refreshListing(ctx context.Context) (time.Duration, error) {
	start := time.Now()
	err := y.list(ctx, slices.Concat(y.session.remoteNamespaces(), y.also))
	if err != nil { // the remote may be restarting
		y.mu.Lock()
		y.presence = presence{}
		y.mu.Unlock()
		y.discoveredAt = time.Time{}
	}
	return time.Since(start), err
}

// seededDocument holds the settings for which [comparer.seed] has run.
const seededDocument = Document + "/seeded"

func (c *comparer) scope() string {
	return fmt.Sprintf("%q %q %q %q", c.settings.ID, c.settings.Namespaces, c.settings.Groups, c.settings.Services)
}

func (c *comparer) seeded() (bool, error) {
	scope, _, err := c.cfg.Documents.Document(seededDocument)
	return string(scope) == c.scope(), err
}

func (y *syncer) seedOnce(ctx context.Context) error {
	if seeded, err := y.seeded(); seeded || err != nil {
		return err
	}
	y.seed()
	if err := y.baseline.save(ctx); err != nil {
		return err
	}
	return putDocument(ctx, y.cfg.Documents, seededDocument, []byte(y.scope()))
}

// configHint is the hint for a config.
type configHint struct {
	local       *configs.Entry
	remote      nacosclient.ListedConfig
	massMissing bool
}

// hints returns all subjects, each with a cheap value that changes when the subject may have. It
// also counts the configs that are missing on the remote.
func (y *syncer) hints() map[subject]any {
	hints := map[subject]any{}
	subjects := y.configSubjects()
	count, agreed, missing := 0, 0, 0
	for s := range subjects {
		e, base := y.cfg.Contents.Configs.Entry(s.configKey()), y.baseline.get(s, "")
		if e == nil || e.Main == nil {
			continue
		}
		count++
		if base.Fields != nil && !base.Early {
			agreed++
			if y.listing.configs[s.configKey()] == (nacosclient.ListedConfig{}) {
				missing++
			}
		}
	}
	y.massMissing = merge.TooManyMissing(missing, agreed)
	if !y.massMissing || y.decision != "" {
		missing = 0
	}
	for s := range subjects {
		remote, listed := y.listing.configs[s.configKey()]
		hints[s] = configHint{y.cfg.Contents.Configs.Entry(s.configKey()), remote, y.massMissing && !listed}
	}
	if len(y.settings.Services) == 0 {
		hints[allNamespaces] = fmt.Sprint(y.listing.namespaces, y.cfg.Contents.Settings.Namespaces())
	}
	var remote []naming.Key
	if y.settings.MergePersistent {
		remote = y.session.remoteServices()
	}
	y.mu.Lock()
	defer y.mu.Unlock()
	for _, key := range remote {
		hints[serviceSubject(key)] = 0
	}
	for s, n := range y.touches {
		hints[s] = n
	}
	y.count, y.missing, y.unlisted = count, missing, y.listingDifferences()
	return hints
}

// due returns the subjects to reconcile in this round.
func (y *syncer) due(hints map[subject]any, full bool, sweep int) (due []subject) {
	y.mu.Lock()
	maps.DeleteFunc(y.results, func(s subject, _ *result) bool { return hints[s] == nil })
	results := maps.Clone(y.results)
	y.mu.Unlock()
	var idle []subject
	for s, hint := range hints {
		r := results[s]
		if r == nil && y.seemsInSync(s) { // spares a new leader from reading everything at once
			r = y.record(s, hint, nil, false, nil)
		}
		switch {
		case full, r == nil, r.hint != hint, y.decision != "" && r.differences != nil, !r.retryAt.IsZero() && time.Now().After(r.retryAt):
			due = append(due, s)
		case r.retryAt.IsZero():
			idle = append(idle, s)
		}
	}
	slices.SortFunc(idle, subject.compare)
	next, found := slices.BinarySearchFunc(idle, y.sweptTo, subject.compare)
	if found {
		next++
	}
	for i := range min(sweep, len(idle)) {
		y.sweptTo = idle[(next+i)%len(idle)]
		due = append(due, y.sweptTo)
	}
	return due
}

// seemsInSync reports whether a config matches its baseline locally and in the remote's listing.
func (y *syncer) seemsInSync(s subject) bool {
	if s.Kind != KindConfig {
		return false
	}
	base := y.baseline.of(s)
	local, err := y.localVariants(s.configKey())
	if err != nil || len(local) != len(base) || local[configs.Main] == nil {
		return false
	}
	if contentMD5(base[""].Fields) != y.listing.configs[s.configKey()].MD5 {
		return false
	}
	for v, config := range local {
		if e := base[string(v)]; e.Early || !maps.Equal(e.Fields, y.configFields(config)) {
			return false
		}
	}
	return true
}

// record stores the outcome of a reconciliation. again means that it needs another one soon.
func (y *syncer) record(s subject, hint any, differences []Difference, again bool, err error) *result {
	r := &result{hint: hint, differences: differences, err: err}
	y.mu.Lock()
	defer y.mu.Unlock()
	if err != nil {
		r.delay = retryInterval
		if prev := y.results[s]; prev != nil && prev.hint == hint {
			r.delay = min(max(2*prev.delay, retryInterval), maxRetryDelay)
		}
	}
	if err != nil || again {
		r.retryAt = time.Now().Add(r.delay)
	} else if s.Kind == KindInstance && y.touches[s] == hint && !y.tracks(s.serviceKey()) {
		delete(y.touches, s)
		delete(y.results, s)
		return r
	}
	y.results[s] = r
	return r
}

func (y *syncer) firstFailure() error {
	y.mu.Lock()
	defer y.mu.Unlock()
	var errs []error
	for _, r := range y.results {
		if r.err != nil {
			errs = append(errs, r.err)
		}
	}
	errs = slices.AppendSeq(errs, maps.Values(y.listing.failed))
	slices.SortFunc(errs, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) }) // a stable message is logged once
	return firstError(errs)
}

// touch notes that a service may have changed on either side.
func (y *syncer) touch(key naming.Key) {
	y.mu.Lock()
	defer y.mu.Unlock()
	if c := y.loaded; c != nil && c.tracks(key) {
		y.touches[serviceSubject(key)]++
	}
}

// tracks reports whether a service has local persistent instances, or had them at the last sync.
// If they are merged, any service may have some on the remote.
func (c *comparer) tracks(key naming.Key) bool {
	view := c.cfg.Views.View(key)
	hasLocal := view != nil && slices.ContainsFunc(view.Instances, func(in *naming.Instance) bool { return !in.Ephemeral })
	return c.settings.selects(key) && (c.settings.MergePersistent || hasLocal || len(c.baseline.of(serviceSubject(key))) > 0)
}

// fillStatus adds the state of the sync to a status.
func (y *syncer) fillStatus(out *Status) {
	y.mu.Lock()
	defer y.mu.Unlock()
	out.Configs, out.Missing = y.count, y.missing
	differences := slices.Concat(y.unlisted, y.offline.unresolved())
	for _, r := range y.results {
		differences = append(differences, r.differences...)
	}
	differences = slices.DeleteFunc(differences, func(d Difference) bool { return !d.Synced })
	sortDifferences(differences)
	out.Differences = differences[:min(len(differences), maxRemaining)]
	if problem := y.offline.drains.problem.Load(); problem != nil {
		out.RegistrationsProblem = *problem
	}
	if y.lastErr != nil && out.Problem == "" {
		out.Problem = y.lastErr.Error()
	}
}

// firstError returns the first non-nil error, annotated with the number of further ones.
func firstError(errs []error) error {
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if len(errs) > 1 {
		return fmt.Errorf("%w (and %d more)", errs[0], len(errs)-1)
	}
	return errors.Join(errs...)
}
