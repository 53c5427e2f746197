package records

import (
	"context"
	"slices"
	"sync/atomic"

	"go.etcd.io/bbolt"

	"nactor/internal/naming"
	"nactor/persistence/file"
)

// Settings keeps switches and namespaces in a store, and their newest state in memory for
// reading. Changes of this node go one after the other; one that another node made comes
// into force here when this node has it. It implements [naming.Settings]; its methods
// answer kind [naming.KindUnavailable] when ctx ends or the store refuses.
type Settings struct {
	log      Log
	turn     chan struct{} // held by the change at work
	onChange []func(*naming.Switches)

	sum    uint64           // of the stored switches; guarded by turn
	stored *naming.Switches // as of sum
	debug  [][2]string      // what was set for this node only, in order; guarded by turn

	switches   atomic.Pointer[naming.Switches]
	namespaces atomic.Pointer[[]naming.Namespace]
}

var _ naming.Settings = (*Settings)(nil)

// NewSettings reads the settings of a log. follow gets them before that: what changes in between is read again.
func NewSettings(log Log, follow func(*Settings), onChange []func(*naming.Switches)) (*Settings, error) {
	s := &Settings{log: log, turn: make(chan struct{}, 1)}
	s.turn <- struct{}{}
	follow(s)
	err := s.load(true)
	s.onChange = onChange
	return s, s.end(err)
}

// load makes what is stored the state in memory. The switches are published when they
// differ from what was stored, or always. The turn is held.
func (s *Settings) load(always bool) error {
	var switches *naming.Switches
	var sum uint64
	namespaces := []naming.Namespace{}
	if err := s.log.View(func(tx *bbolt.Tx) (err error) {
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
	}); err != nil {
		return err
	}
	s.namespaces.Store(&namespaces)
	if sum == s.sum && !always {
		return nil
	}
	before := s.stored
	s.sum, s.stored = sum, switches
	s.debug = slices.DeleteFunc(s.debug, func(d [2]string) bool {
		hides, err := before.Hides(switches, d[0], d[1])
		return hides || err != nil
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

// storedSwitches reads the switches over the defaults: one that the writer did not know
// has its default.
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

// Reload takes over what another node changed. It waits for this node's own change.
func (s *Settings) Reload(ctx context.Context) error {
	if err := s.begin(ctx); err != nil {
		return err
	}
	return s.end(s.load(false))
}

// Switches implements [naming.Settings].
func (s *Settings) Switches() *naming.Switches { return s.switches.Load() }

// SetSwitch implements [naming.Settings]. What debug set stays this node's until its end,
// or until the same is set for all: a later durable change does not write it down.
func (s *Settings) SetSwitch(ctx context.Context, entry, value string, debug bool) error {
	if debug {
		if err := s.begin(ctx); err != nil {
			return err
		}
		inForce, err := s.Switches().Set(entry, value)
		if err == nil && inForce != s.Switches() { // else there is no such entry, and nothing to keep
			s.forget(entry)
			s.debug = append(s.debug, [2]string{entry, value})
			s.publish(inForce)
		}
		return s.end(err)
	}
	if _, err := s.Switches().Set(entry, value); err != nil {
		return err // an invalid value needs no quorum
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
			return nil, naming.Invalid("the switches cannot be stored: %w", err)
		}
		return &file.Change{Bucket: file.BucketSettings, Key: file.KeySwitches, Payload: payload}, nil
	}, func() { s.forget(entry) })
}

// forget ends what debug set of an entry. What it hides of another is found out by load.
func (s *Settings) forget(entry string) {
	s.debug = slices.DeleteFunc(s.debug, func(d [2]string) bool { return d[0] == entry })
}

// Namespaces implements [naming.Settings].
func (s *Settings) Namespaces() []naming.Namespace { return *s.namespaces.Load() }

// begin waits for the changes before this one.
func (s *Settings) begin(ctx context.Context) error {
	select {
	case s.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return naming.Unavailable("another change of the settings is being written: %w; nothing was changed, try again", ctx.Err())
	}
}

func (s *Settings) end(err error) error {
	<-s.turn
	return err
}

// change updates one record and publishes the result. compute makes the change from what is
// stored; nil: there is nothing to do. written is called once a change is durable. The result is
// published also when the caller has given up: memory must not differ from the disk.
func (s *Settings) change(ctx context.Context, bucket, key []byte, compute func(*bbolt.Tx) (*file.Change, error), written func()) error {
	if err := s.begin(ctx); err != nil {
		return err
	}
	return detached(ctx, func() error {
		var change *file.Change
		if err := update(ctx, context.WithoutCancel(ctx), s.log, func(tx *bbolt.Tx) (_ file.Batch, err error) {
			change, err = compute(tx)
			return setting(tx, bucket, key, change), err
		}); err != nil {
			return s.end(err)
		}
		if change != nil {
			written()
		}
		return s.end(s.load(change != nil))
	})
}
