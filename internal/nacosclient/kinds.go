package nacosclient

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"nactor/internal/naming"
	"nactor/internal/sys/wake"
)

// kindResolver finds the persistent instances that Nacos 2 and 3 list as ephemeral. Safe for
// concurrent use.
//
// Nacos gives all instances in a list the kind of their service. That turns ephemeral if its metadata
// is loaded first after a restart, and before 2.1.1 with each edit of an instance or refused deletion.
// Since 2.2, the server's clients show the true kind: a persistent instance belongs to the client "ip:port#false".
// Earlier versions list no clients, but have a request that rebuilds all lists with the kind of their
// service. If that is wrong too, only their port for other nodes tells.
//
// Both are expensive, so they happen only for a list without persistent instances, and all services
// share the result.
type kindResolver struct {
	api    dialect
	latest chan *clientSurvey // holds one, except while that is being replaced
	// asMember runs a function on a connection to the port for other nodes.
	asMember func(context.Context, func(distroNode) error) error
	// readsOnce is for a caller that cannot try again later. It gets any failure as [Service.KindsErr].
	readsOnce     bool
	wasPersistent sync.Map // the naming.Keys whose last list had persistent instances
}

// clientSurvey is what a server has reported about its persistent clients.
type clientSurvey struct {
	began, ended time.Time
	rebuilt      bool            // the server has rebuilt its lists instead
	frozen       bool            // it could not do that either
	err          error           // why ids is unknown; nil if the server lacks the API
	ids          map[string]bool // of the persistent clients
	ephemeral    Registrations   // after a rebuild, if the port for other nodes is open
	published    sync.Map        // ID to []naming.Key, requested on demand
}

// maxSurveyAge is how long a survey is used. It may be old, because Nacos rejects new persistent
// instances in a service that has turned ephemeral.
const maxSurveyAge = time.Minute

func newKindResolver(api dialect) *kindResolver {
	k := &kindResolver{api: api, latest: make(chan *clientSurvey, 1), asMember: api.clients().Client.asMember}
	k.latest <- &clientSurvey{}
	return k
}

// service is [dialect.service] with the true kind of each instance.
func (k *kindResolver) service(ctx context.Context, summary serviceSummary) (*Service, error) {
	return k.resolve(ctx, func() (*Service, error) { return k.api.service(ctx, summary) })
}

// resolve calls read, which may return nil, and corrects the kinds in its result.
func (k *kindResolver) resolve(ctx context.Context, read func() (*Service, error)) (*Service, error) {
	began := time.Now()
	s, err := read()
	if err != nil || s == nil {
		return s, err
	}
	key := s.Key
	if !s.allEphemeral() {
		k.noteListed(s)
		return s, nil
	}
	notBefore := began.Add(-maxSurveyAge)
	if _, hasTurned := k.wasPersistent.Load(key); hasTurned {
		notBefore = began
	}
	survey, err := k.survey(ctx, notBefore)
	if err != nil {
		return nil, fmt.Errorf("find the persistent instances of service %s: %w", key, err)
	}
	if survey.rebuilt && !survey.ended.Before(began) {
		if s, err = read(); err != nil || s == nil {
			return s, err
		}
	}
	k.noteListed(s)
	if err := k.correct(ctx, s, survey); err != nil {
		return nil, fmt.Errorf("find the persistent instances of service %s: %w", key, err)
	}
	return s, nil
}

func (k *kindResolver) noteListed(s *Service) {
	if len(s.Instances) > 0 {
		k.wasPersistent.Store(s.Key, true)
	} else if s.allEphemeral() {
		k.wasPersistent.Delete(s.Key)
	}
}

// survey returns the latest survey, after making a new one if that is too old.
func (k *kindResolver) survey(ctx context.Context, notBefore time.Time) (*clientSurvey, error) {
	latest := <-k.latest
	defer func() { k.latest <- latest }()
	if latest.began.After(notBefore) {
		return latest, nil
	}
	next := &clientSurvey{began: time.Now(), ids: map[string]bool{}}
	ids, err := k.api.clients().ids(ctx, persistentClient)
	lacksAPI := err != nil && !transient(ctx, err) // it may be a Nacos before 2.2
	if next.frozen = lacksAPI && k.frozen(ctx); lacksAPI && !next.frozen {
		_, rebuildErr := k.api.clients().Get(ctx, "/v1/ns/upgrade/ops/metrics", nil)
		next.rebuilt = rebuildErr == nil
		if next.rebuilt || NoSuchAPI(err) || transient(ctx, rebuildErr) {
			err = rebuildErr
		}
	}
	if k.failsRead(ctx, err) {
		return nil, err
	}
	if next.rebuilt {
		_ = k.asMember(ctx, func(n distroNode) (err error) { // the port is often closed
			next.ephemeral, err = n.ephemeralRegistrations(ctx)
			return err
		})
	}
	if !NoSuchAPI(err) {
		next.err = err
	}
	for _, id := range ids {
		next.ids[id] = true
	}
	next.ended = time.Now()
	latest = next
	return latest, nil
}

// frozen reports whether Nacos has stopped its pushes for a takeover. Rebuilt lists would then lack the
// clients that are on their way.
func (k *kindResolver) frozen(ctx context.Context) bool {
	if k.readsOnce {
		return false
	}
	frozen, _ := k.api.clients().Client.Frozen(ctx)
	return frozen
}

// transient reports whether a request has failed for now. Any other failure, such as a missing
// permission, must not keep the caller from the instances as they are listed.
func transient(ctx context.Context, err error) bool {
	return err != nil && (temporary(err) || ctx.Err() != nil)
}

func (k *kindResolver) failsRead(ctx context.Context, err error) bool {
	return transient(ctx, err) && (!k.readsOnce || ctx.Err() != nil)
}

// correct makes the instances persistent that a persistent client has registered in the service.
func (k *kindResolver) correct(ctx context.Context, s *Service, survey *clientSurvey) error {
	s.KindsErr = survey.err
	if err := k.querySuspects(ctx, s, survey); err != nil && !k.readsOnce {
		return err
	} else if err != nil {
		s.KindsErr = err
	}
	var ephemeral []*naming.Instance
	for _, in := range s.ephemeral {
		services, err := k.published(ctx, survey, persistentClientID(in.Addr()))
		if k.failsRead(ctx, err) {
			return err
		}
		s.KindsErr = cmp.Or(s.KindsErr, err)
		if slices.Contains(services, s.Key) {
			in.Ephemeral = false
			s.Instances = append(s.Instances, in)
		} else {
			ephemeral = append(ephemeral, in)
		}
	}
	s.ephemeral, s.Ephemeral = ephemeral, len(ephemeral)
	if len(s.Instances)+len(survey.ephemeral[s.Key]) == 0 && (survey.rebuilt || survey.frozen) {
		s.Unverified, s.Frozen = ephemeral, survey.frozen
	}
	s.sort()
	return nil
}

// querySuspects adds the persistent clients at a service's addresses to the survey, if no ephemeral client has that service.
func (k *kindResolver) querySuspects(ctx context.Context, s *Service, survey *clientSurvey) error {
	if survey.ephemeral == nil || len(survey.ephemeral[s.Key]) > 0 {
		return nil
	}
	suspects := slices.DeleteFunc(slices.Clone(s.ephemeral), func(in *naming.Instance) bool {
		_, known := survey.published.Load(persistentClientID(in.Addr()))
		return known
	})
	if len(suspects) == 0 {
		return nil
	}
	query := func(n distroNode) error {
		found, err := n.persistentRegistrations(ctx, suspects)
		if err != nil {
			return err
		}
		published := map[string][]naming.Key{}
		for key, instances := range found {
			for _, in := range instances {
				id := persistentClientID(in.Addr())
				published[id] = append(published[id], key)
			}
		}
		for _, in := range suspects {
			id := persistentClientID(in.Addr())
			survey.published.Store(id, published[id])
		}
		return nil
	}
	retries, cancel := context.WithTimeout(ctx, 3*memberDialTimeout) // the port was open a moment ago
	defer cancel()
	return wake.Retry(retries, time.Second, func() error { return k.asMember(ctx, query) })
}

// published returns the services of a persistent client, if the survey has found it.
func (k *kindResolver) published(ctx context.Context, survey *clientSurvey, id string) ([]naming.Key, error) {
	if known, ok := survey.published.Load(id); ok {
		return known.([]naming.Key), nil
	}
	if !survey.ids[id] {
		return nil, nil
	}
	services, err := k.api.clients().published(ctx, id)
	if err == nil {
		survey.published.Store(id, services)
	}
	return services, err
}
