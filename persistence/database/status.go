package database

// Status says how far the local copy deliberately differs from the database.
type Status struct {
	// Restoring is set while the database is incomplete or changing wholesale. The copy follows it once
	// it has settled. If [Store.Health] has an error too, writes are rejected.
	Restoring bool
	// Vanished counts the configs and users that are still served although their rows have vanished.
	Vanished int
}

// Status returns the current status.
func (s *Store) Status() Status { return *s.status.Load() }

// Health returns the reason why the database cannot be changed, or nil if it is healthy.
func (s *Store) Health() error {
	if p := s.lastErr.Load(); p != nil {
		return p
	}
	return nil
}

// Failures returns the number of failed attempts to sync with the database.
func (s *Store) Failures() int64 { return s.failures.Load() }

// recordHealth records the outcome of a sync with the database, and reports changes.
func (s *Store) recordHealth(err error) {
	var p *dbError
	if err != nil {
		p = classify(err)
	}
	isOutage := func(p *dbError) bool { return p != nil && p.kind != restoring }
	outage := isOutage(p)
	status := Status{Restoring: !outage && (p != nil || s.watch.hold.changing), Vanished: s.index.countVanished()}
	if s.keepUsers.Load() {
		status.Vanished += len(s.lists.Load().Accounts.Users)
	}
	s.status.Store(&status)
	previous := s.lastErr.Swap(p)
	switch {
	case outage && !isOutage(previous):
		s.opt.Logger.Error("the database is unavailable: serving reads from the local copy and rejecting writes", "err", p)
	case !outage && isOutage(previous):
		s.opt.Logger.Info("the database is available again")
	}
	if outage {
		s.failures.Add(1)
		return
	}
	reported := s.watch.reported
	if status.Restoring == reported.Restoring && (status.Restoring || (status.Vanished > 0) == (reported.Vanished > 0)) {
		return
	}
	switch {
	case p != nil:
		s.opt.Logger.Warn("the database is being restored: serving reads from the local copy and rejecting writes", "reason", p)
	case status.Restoring:
		s.opt.Logger.Warn("the database is changing wholesale: serving reads from the local copy until it has settled")
	case status.Vanished > 0 && s.watch.schema.Loss == wiped:
		s.opt.Logger.Error("the database has lost all its configs, which are still served: "+
			"restore it, or accept the loss with POST /nacos/v1/cs/ops/localCache", "rows", status.Vanished)
	case status.Vanished > 0:
		s.opt.Logger.Error("many configs, or all users, have vanished from the database without history entries, and are still served: "+
			"finish the restore, or accept the loss with POST /nacos/v1/cs/ops/localCache", "rows", status.Vanished, "until", s.watch.keepUntil)
	default:
		s.opt.Logger.Info("the database has settled, and the local copy follows it")
	}
	s.watch.reported = status
	s.opt.OnStatus(status)
}
