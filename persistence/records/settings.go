package records

import (
	"context"
	"slices"
	"sync/atomic"

	"go.etcd.io/bbolt"

	"nactor/internal/errdefs"
	"nactor/internal/naming"
	"nactor/persistence/file"
)

// Settings stores switches and namespaces, and caches their latest state in memory for reading.
// Changes on this node are serialized; a change made on another node takes effect once it has been
// replicated to this one. It implements [naming.Settings]. Its methods return kind
// [errdefs.KindUnavailable] if ctx ends or the store rejects a write.
type Settings struct {
	log      Log
	lock     chan struct{} // held by the change in progress
	onChange []func(*naming.Switches)

	revision []byte           // the stored one when the settings were loaded; guarded by lock
	sum      uint64           // hash of the stored switches; guarded by lock
	stored   *naming.Switches // the switches as stored, without debug values
	debug    [][2]string      // entries set for this node only, in order; guarded by lock

	mayDiffer atomic.Bool // see [Settings.AlignAtNextChange]

	switches   atomic.Pointer[naming.Switches]
	namespaces atomic.Pointer[[]naming.Namespace]
}

var _ naming.Settings = (*Settings)(nil)

// NewSettings reads the settings from log. It passes them to register first, so that a change made
// during the initial read triggers a reload.
func NewSettings(log Log, register func(*Settings), onChange []func(*naming.Switches)) (*Settings, error) {
	s := &Settings{log: log, lock: make(chan struct{}, 1)}
	s.lock <- struct{}{}
	register(s)
	err := s.load(true)
	s.onChange = onChange
	return s, s.release(err)
}

// load reads the stored settings into memory. It publishes the switches if the stored ones have
// changed or force is set. The caller holds the lock.
func (s *Settings) load(force bool) error {
	var switches *naming.Switches
	var sum uint64
	var revision []byte
	unchanged, namespaces := false, []naming.Namespace{}
	if err := s.log.View(func(tx *bbolt.Tx) (err error) {
		revision = slices.Clone(tx.Bucket(file.BucketSettings).Get(settingsRevision))
		unchanged = !force && revision != nil && slices.Equal(revision, s.revision)
		if unchanged { // a restore reloads before each object
			return nil
		}
		if switches, err = storedSwitches(tx); err != nil {
			return err
		}
		sum = file.Expectation(tx, file.BucketSettings, file.KeySwitches).Sum
		return tx.Bucket(file.BucketNamespaces).ForEach(func(k, v []byte) error {
			var r namespaceRecord
			if err := decode(file.BucketNamespaces, k, v, &r); err != nil {
				return err
			}
			namespaces = append(namespaces, naming.Namespace{ID: string(k), Name: r.Name, Description: r.Description})
			return nil
		})
	}); err != nil || unchanged {
		return err
	}
	s.revision = revision
	s.namespaces.Store(&namespaces)
	if sum == s.sum && !force {
		return nil
	}
	before := s.stored
	s.sum, s.stored = sum, switches
	s.debug = slices.DeleteFunc(s.debug, func(d [2]string) bool {
		masked, err := before.Masks(switches, d[0], d[1])
		return masked || err != nil
	})
	for _, d := range s.debug {
		changed, err := switches.Set(d[0], d[1])
		if err != nil {
			return err
		}
		switches = changed
	}
	s.publish(switches)
	return nil
}

// storedSwitches decodes the stored switches on top of the defaults, so a switch that the writer
// did not know keeps its default.
func storedSwitches(tx *bbolt.Tx) (*naming.Switches, error) {
	switches := naming.DefaultSwitches()
	if v := tx.Bucket(file.BucketSettings).Get(file.KeySwitches); v != nil {
		if err := decode(file.BucketSettings, file.KeySwitches, v, switches); err != nil {
			return nil, err
		}
	}
	return switches, nil
}

func (s *Settings) publish(switches *naming.Switches) {
	s.switches.Store(switches)
	for _, f := range s.onChange {
		f(switches)
	}
}

// Reload loads changes made by other nodes. It waits for a local change in progress.
func (s *Settings) Reload(ctx context.Context) error {
	if err := s.acquire(ctx); err != nil {
		return err
	}
	return s.release(s.load(false))
}

// Switches implements [naming.Settings].
func (s *Settings) Switches() *naming.Switches { return s.switches.Load() }

// SetSwitch implements [naming.Settings]. A value set with debug applies to this node only, until
// it exits or the same entry is set for all nodes. A later durable change does not persist it.
func (s *Settings) SetSwitch(ctx context.Context, entry, value string, debug bool) error {
	if debug {
		if err := s.acquire(ctx); err != nil {
			return err
		}
		next, err := s.Switches().Set(entry, value)
		if err == nil && next != s.Switches() { // an unknown entry changes nothing
			s.dropDebug(entry)
			s.debug = append(s.debug, [2]string{entry, value})
			s.publish(next)
		}
		return s.release(err)
	}
	if _, err := s.Switches().Set(entry, value); err != nil {
		return err // an invalid value needs no quorum
	}
	if s.mayDiffer.Load() {
		if err := s.Align(ctx); err != nil {
			return err
		}
	}
	return s.change(ctx, file.BucketSettings, file.KeySwitches, func(tx *bbolt.Tx) (*file.Change, error) {
		saved, err := storedSwitches(tx)
		if err == nil {
			saved, err = saved.Set(entry, value)
		}
		if err != nil {
			return nil, err
		}
		payload, err := marshal(saved)
		if err != nil {
			return nil, errdefs.Invalid("the switches cannot be stored: %w", err)
		}
		return &file.Change{Bucket: file.BucketSettings, Key: file.KeySwitches, Payload: payload}, nil
	}, func() { s.dropDebug(entry) })
}

// alignedKey marks a store in which [Settings.Align] has run.
var alignedKey = []byte(RevisionPrefix + "aligned")

// Align gives all replicas this one's switches and no revision, once in the life of a store. Replicas that
// were built separately each have a random revision, and so would reject each other's changes.
func (s *Settings) Align(ctx context.Context) error {
	if err := Barrier(ctx, s.log); err != nil {
		return err
	}
	return update(ctx, ctx, s.log, func(tx *bbolt.Tx) (b file.Batch, err error) {
		bucket := tx.Bucket(file.BucketSettings)
		if bucket.Get(alignedKey) != nil {
			return b, nil
		}
		var switches []byte
		if stored := bucket.Get(file.KeySwitches); stored != nil {
			switches, err = file.Unseal(file.BucketSettings, file.KeySwitches, stored)
		}
		b.Expects = []file.Expect{file.Expectation(tx, file.BucketSettings, alignedKey)}
		b.Changes = []file.Change{
			{Bucket: file.BucketSettings, Key: file.KeySwitches, Payload: slices.Clone(switches)},
			{Bucket: file.BucketSettings, Key: settingsRevision},
			{Bucket: file.BucketSettings, Key: alignedKey, Payload: []byte("1")},
		}
		return b, err
	})
}

// AlignAtNextChange makes [Settings.Align] precede the next change of a switch.
func (s *Settings) AlignAtNextChange() { s.mayDiffer.Store(true) }

// dropDebug removes the debug value of an entry. load removes those of other entries that a change
// overrides.
func (s *Settings) dropDebug(entry string) {
	s.debug = slices.DeleteFunc(s.debug, func(d [2]string) bool { return d[0] == entry })
}

// Namespaces implements [naming.Settings].
func (s *Settings) Namespaces() []naming.Namespace { return *s.namespaces.Load() }

// acquire takes the lock, waiting for earlier changes.
func (s *Settings) acquire(ctx context.Context) error {
	select {
	case s.lock <- struct{}{}:
		return nil
	case <-ctx.Done():
		return errdefs.Unavailable("another change of the settings is being written: %w; nothing was changed, try again", ctx.Err())
	}
}

func (s *Settings) release(err error) error {
	<-s.lock
	return err
}

// change updates one record and publishes the result. compute derives the change from the stored
// state, and returns nil if there is nothing to do. written is called once the change is durable.
// The result is published even if the caller has given up, so that memory never differs from the
// disk.
func (s *Settings) change(ctx context.Context, bucket, key []byte, compute func(*bbolt.Tx) (*file.Change, error), written func()) error {
	if err := s.acquire(ctx); err != nil {
		return err
	}
	return runDetached(ctx, func() error {
		var change *file.Change
		if err := update(ctx, context.WithoutCancel(ctx), s.log, func(tx *bbolt.Tx) (_ file.Batch, err error) {
			change, err = compute(tx)
			return settingBatch(tx, bucket, key, change), err
		}); err != nil {
			return s.release(err)
		}
		if change != nil {
			written()
		}
		return s.release(s.load(change != nil))
	})
}
