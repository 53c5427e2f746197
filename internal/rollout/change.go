package rollout

import "nactor/internal/configs"

// How many history entries are searched: for a version that was just replaced, and for any.
const (
	recentHistory    = 100
	maxHistorySearch = 2000
)

// Change returns the content that a rollout or proposal replaces, and its own. Each is "" if neither
// the record nor the config or its history can provide it.
func (s *Service) Change(id string) (base, content string, err error) {
	r, found := s.table.get(id)
	if !found || r.State == Rejected {
		return "", "", nil
	}
	if content, err = s.Content(id); content == "" {
		content = s.findVersion(r.Key(), r.MD5, maxHistorySearch)
	}
	return s.findVersion(r.Key(), r.BaseMD5, maxHistorySearch), content, err
}

// findVersion returns the content with an MD5 from a config or its latest history entries, or "".
// What cannot be read counts as absent: neither a rollback nor the state of one must fail for that.
func (s *Service) findVersion(k configs.Key, md5 string, entries int) string {
	if main, _ := s.cfg.Configs.ReadDecrypted(configs.Name{Key: k}); main != nil && main.MD5 == md5 {
		return main.Content
	}
	for listed, err := range s.cfg.Configs.RecentHistory(k, entries) {
		if err != nil || listed.MD5 != md5 {
			continue
		}
		if e, _ := s.cfg.Configs.HistoryEntry(k, listed.ID); e != nil {
			return s.cfg.Configs.DecryptEntry(e).Content
		}
	}
	return ""
}

// keepContent puts the content into the record of a rollout that is being withdrawn, if it would be
// lost otherwise: the tables of Nacos before 2.5 have no history of gray releases.
func (s *Service) keepContent(r *Record) {
	if s.findVersion(r.Key(), r.MD5, recentHistory) != "" {
		return
	}
	beta, _ := s.cfg.Configs.Read(configs.Name{Key: r.Key(), Variant: configs.Beta})
	if beta != nil && beta.MD5 == r.MD5 && len(beta.Content) <= maxProposalSize {
		r.Content = []byte(beta.Content)
	}
}
