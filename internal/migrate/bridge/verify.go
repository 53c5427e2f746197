package bridge

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"

	"nactor/internal/backup"
	"nactor/internal/configs"
	"nactor/internal/errdefs"
	"nactor/internal/nacosclient"
)

// VerifyRequest says what to compare.
type VerifyRequest struct {
	// Settings name a remote server. If To is empty, those of the running bridge are used.
	Settings
	// Also names namespaces that the remote may not reveal.
	Also []string `json:"also,omitempty"`
	// SelectedOnly skips what the bridge's filters exclude.
	SelectedOnly bool `json:"selectedOnly,omitempty"`
	// SyncFirst has the running bridge sync everything before the comparison.
	SyncFirst bool `json:"syncFirst,omitempty"`
}

// Report is the result of a full comparison of both sides.
type Report struct {
	Compared    map[string]int `json:"compared"` // the number of objects, by kind
	Differences []Difference   `json:"differences"`
	Hidden      []string       `json:"hidden,omitempty"` // what the remote may have but does not reveal
	// LocalAdministrators exist only on this server. They are not differences.
	LocalAdministrators []string `json:"localAdministrators,omitempty"`
}

// Verify compares both sides in full. body is a JSON [VerifyRequest].
func (b *Bridge) Verify(ctx context.Context, body []byte) (Report, error) {
	var request VerifyRequest
	if len(body) > 0 {
		if err := json.Unmarshal(body, &request); err != nil {
			return Report{}, errdefs.Invalid("invalid request: %v", err)
		}
	}
	if err := checkNamespaces(request.Also); err != nil {
		return Report{}, err
	}
	settings, err := b.withID(request.Settings)
	if err == nil && !request.On() {
		settings, err = b.Settings()
	}
	if err != nil {
		return Report{}, err
	}
	if !settings.On() {
		return Report{}, errdefs.Invalid("no bridge is running: name the remote server with --to")
	}
	s, err := b.probe(ctx, settings)
	if err != nil {
		return Report{}, err
	}
	defer s.server.Close()
	if request.SyncFirst && !request.On() {
		if err := awaitFullSync(ctx, b.cfg.Documents, request.Also); err != nil {
			return Report{}, errdefs.Unavailable("sync with the remote server: %w", err)
		}
	}
	report, err := s.verify(ctx, request.Also, request.SelectedOnly)
	if err != nil {
		err = errdefs.Unavailable("compare with the remote server: %w", err)
	}
	return report, err
}

func checkNamespaces(names []string) error {
	for _, name := range names {
		if configs.CheckNamespace(name) != nil {
			return errdefs.Invalid("%.200q is not a valid namespace", name)
		}
	}
	return nil
}

func (s *session) verify(ctx context.Context, also []string, selectedOnly bool) (Report, error) {
	c, err := s.newComparer(ctx)
	if err != nil {
		return Report{}, err
	}
	if !selectedOnly {
		c.settings.Namespaces, c.settings.Groups, c.settings.Services = nil, nil, nil
	}
	keys, err := c.api.AllKeys(ctx)
	if err != nil {
		return Report{}, err
	}
	c.discovery = c.api.Discover(ctx)
	report := Report{Compared: map[string]int{}, Differences: []Difference{}, Hidden: c.discovery.Hidden}
	add := func(objects []*object) {
		for _, o := range objects {
			if o.Local != nil || o.Remote != nil {
				report.Compared[o.kind]++
			}
			if o.writer != nil && !s.settings.selectsObject(o.subject, o.part) {
				o.writer, o.blocked = nil, "the bridge's filters exclude it"
			}
		}
		report.Differences = append(report.Differences, c.differences(objects)...)
	}
	also = slices.Concat(also, s.settings.Namespaces)
	for _, kind := range []backup.Kind{backup.Users, backup.Permissions} {
		objects, err := c.inspectAccounts(kind, s.server.Contents(ctx, kind))
		if nacosclient.NoSuchAPI(err) {
			report.Hidden = append(report.Hidden, fmt.Sprintf("%s (%v)", kind, err))
		} else if err != nil {
			d := Difference{Kind: KindUser, Name: "*", State: Unreadable, Note: err.Error()}
			if kind == backup.Permissions {
				d.Kind = KindPermission
			}
			report.Differences = append(report.Differences, d)
		}
		objects, own, hidden := exemptAdministrators(objects)
		report.LocalAdministrators = append(report.LocalAdministrators, own...)
		report.Hidden = append(report.Hidden, hidden...)
		for _, o := range objects {
			also = append(also, o.Namespace) // a permission reveals its namespace
		}
		add(objects)
	}
	services := map[subject]bool{}
	for _, key := range keys {
		also, services[serviceSubject(key)] = append(also, key.Namespace), true
	}
	for key := range c.cfg.Views.Services("") {
		if len(c.localInstances(key)) > 0 {
			services[serviceSubject(key)] = true
		}
	}
	maps.DeleteFunc(services, func(s subject, _ bool) bool { return !c.settings.selects(s.serviceKey()) })
	if err := c.list(ctx, also); err != nil {
		return Report{}, err
	}
	subjects := slices.Concat([]subject{allNamespaces}, slices.Collect(maps.Keys(c.configSubjects())), slices.Collect(maps.Keys(services)))
	var mu sync.Mutex
	forEach(ctx, subjects, func(s subject) {
		objects, err := c.inspect(ctx, s)
		mu.Lock()
		defer mu.Unlock()
		add(objects)
		if err != nil {
			d := unreadable(s, err)
			_, listed := c.listing.configs[s.configKey()]
			onlyRemote := s.Kind == KindConfig && listed && c.cfg.Contents.Configs.Entry(s.configKey()) == nil
			if onlyRemote {
				d.State = RemoteOnly
			}
			report.Differences = append(report.Differences, d)
		}
	})
	report.Differences = append(report.Differences, c.listingDifferences()...)
	sortDifferences(report.Differences)
	return report, ctx.Err()
}
