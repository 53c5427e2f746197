package bridge

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"nactor/internal/migrate/bridge/nacos"
	"nactor/internal/migrate/bridge/services"
	"nactor/internal/nacosclient"
	"nactor/internal/naming"
)

// Persistent instances that applications have registered here are records of the other side, which the node that leads makes and withdraws.

const (
	relieving    = 8                // instances at a time
	refusedAfter = 15 * time.Second // when something is tried again that the other side does not take
	// withdrawRecords bounds how long a bridge that ends withdraws its records.
	withdrawRecords = 30 * time.Second
)

// recording is what is being done about the records of a service.
type recording struct {
	busy  bool
	again naming.Instant // when that is tried again which has failed; 0: nothing has
}

// idle reports whether nothing is being done, or will be.
func (r *recording) idle() bool { return !r.busy && r.again == 0 }

// record does what is to be done about the records of a service.
func (s *session) record(ctx context.Context, key naming.Key, one *service, n *news, view *naming.View) {
	r := &one.records
	if n.recorded {
		r.busy = false
		if n.refused != nil {
			one.rules.Failed()
			pause := againAfter
			if _, is := errors.AsType[*nacosclient.Refusal](n.refused); is {
				pause = refusedAfter
			}
			r.again = s.cfg.Clock.Now().Add(pause)
		}
	}
	if !r.idle() {
		return
	}
	var changes []change
	for _, r := range one.rules.Records(view) {
		if !r.Gone {
			r.Instance = one.rules.Marked(r.Instance)
		}
		if r.Shared {
			s.relieve(ctx, key, r.Instance)
		} else {
			changes = append(changes, change{key, r})
		}
	}
	if len(changes) == 0 {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.refused, key) // what was refused is not wanted any more
		return
	}
	r.busy = true
	s.wg.Go(func() {
		err := s.change(ctx, changes)
		s.mu.Lock()
		defer s.mu.Unlock()
		n := s.note(key)
		n.recorded, n.refused = true, err
		if delete(s.refused, key); err != nil && !errors.Is(err, nacos.ErrChanging) {
			s.refused[key] = err
		}
	})
}

// relieve registers an instance there as soon as the application leaves there that has registered it. It is asked for often, so this is for a few at a
// time: others are missing there for about a second.
func (s *session) relieve(ctx context.Context, key naming.Key, in *naming.Instance) {
	select {
	case s.relieving <- struct{}{}:
	default:
		return
	}
	s.wg.Go(func() {
		defer func() { <-s.relieving }()
		s.server.Relieve(ctx, key, in, func() bool {
			view := s.cfg.Views.View(key)
			return view != nil && view.FindClient(in.IP, in.Port, false) != nil
		})
	})
}

// change is something to be done about a record.
type change struct {
	naming.Key
	services.Record
}

// change makes some changes, several at a time, and returns an error if there is one.
func (s *session) change(ctx context.Context, list []change) error {
	errs := make([]error, len(list))
	var wg sync.WaitGroup
	for i, c := range list {
		s.writes <- struct{}{}
		wg.Go(func() {
			defer func() { <-s.writes }()
			errs[i] = s.server.Record(ctx, c.Key, c.Instance, c.Gone, func(m naming.Metadata) bool { return services.Made(m, s.mark) })
		})
	}
	wg.Wait()
	return first(errs)
}

// withdrawFrom withdraws the records that this cluster has made in the services that are chosen.
func (s *session) withdrawFrom(ctx context.Context, chosen func(naming.Key) bool) error {
	keys, err := s.server.Live.Keys(ctx)
	if err != nil {
		return err
	}
	var made []change
	read := map[string]bool{}
	for _, key := range keys {
		if read[key.Namespace] {
			continue
		}
		read[key.Namespace] = true
		all, err := s.server.Instances(ctx, key.Namespace)
		if err != nil {
			return err
		}
		for key, list := range all {
			for _, in := range list {
				if chosen(key) && services.Made(in.Metadata, s.mark) {
					in.Ephemeral = false
					made = append(made, change{key, services.Record{Instance: in, Gone: true}})
				}
			}
		}
	}
	return s.change(ctx, made)
}

// withdrawAll withdraws all of them when the bridge ends. What is left behind is withdrawn by the next one.
func (s *session) withdrawAll() {
	s.mu.Lock()
	leads := s.leads
	s.mu.Unlock()
	if !leads || s.mark == "" {
		return
	}
	time.Sleep(nacos.ShowsLate) // so that what was registered last is in the lists
	ctx, cancel := context.WithTimeout(context.Background(), withdrawRecords)
	defer cancel()
	err := nacos.ErrChanging
	for errors.Is(err, nacos.ErrChanging) { // maybe the other side has just checked the health of one
		err = s.withdrawFrom(ctx, func(naming.Key) bool { return true })
	}
	if err != nil {
		s.cfg.Logger.Warn("persistent instances that the bridge has registered on the other side are still there; they have "+naming.MetaBridge+" in their metadata", "err", err)
	}
}

// withdrawOthers withdraws those of services that were chosen earlier.
func (s *session) withdrawOthers(ctx context.Context) {
	is := s.settings
	for len(is.Namespaces)+len(is.Groups)+len(is.Services) > 0 && s.withdrawFrom(ctx, func(key naming.Key) bool { return !is.selects(key) }) != nil {
		select {
		case <-time.After(refusedAfter):
		case <-ctx.Done():
			return
		}
	}
}

// markDocument has what tells the records of this cluster from those that others have made.
const markDocument = Document + "/mark"

func ownMark(ctx context.Context, documents Documents) (string, error) {
	mark, version, err := documents.Document(markDocument)
	if err != nil || len(mark) > 0 {
		return string(mark), err
	}
	own := rand.Text()
	_, err = documents.PutDocument(ctx, markDocument, version, []byte(own))
	return own, err
}
