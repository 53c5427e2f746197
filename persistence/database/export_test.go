package database

// PauseRefreshes keeps the local copy from being reloaded until resume is called.
func (s *Store) PauseRefreshes() (resume func()) {
	s.refreshing <- struct{}{}
	return func() { <-s.refreshing }
}
