package services

import "nactor/internal/naming"

// In a hand-over the remote gets the overrides, and operators go on editing there. This cluster still pushes
// to the 1.x clients that have left, so an outdated override here would undo the remote's push.

// agreedValues are the last values in which both sides have listed an instance alike. A field is nil if
// they never have.
type agreedValues struct {
	weight   *float64
	metadata *naming.Metadata
}

// hiddenEdit returns a patch for the fields that have changed on the remote, if the application has moved
// there and a local override hides them. The offline state is left to [Offline].
func (s *Service) hiddenEdit(r *remoteInstance, view *naming.View) (patch naming.Patch, found bool) {
	patch = s.observe(r.Instance, view)
	local := view.FindClient(r.IP, r.Port, true)
	moved := !r.retained && local != nil && local.Client.IsMirror() && local.Addr() == r.Addr()
	return patch, moved && (patch.Weight != nil || patch.Metadata != nil)
}

// observe compares a remote instance with what this cluster would list for it. Where the two are equal, it
// records the agreed value. Where they differ, a local override hides the remote's value; if that value is no
// longer the agreed one, an operator has edited it on the remote, and the returned patch has the edit.
func (s *Service) observe(remote *naming.Instance, view *naming.View) (patch naming.Patch) {
	override := view.Overrides[remote.Addr()]
	local := override.Apply(remote)
	agreed := s.agreed[hostOf(remote)]
	patch.Addr = remote.Addr()
	if local.Weight == remote.Weight {
		agreed.weight = &remote.Weight
	} else if agreed.weight != nil && *agreed.weight != remote.Weight {
		patch.Weight = &remote.Weight
	}
	if local.Metadata.Equal(remote.Metadata) {
		agreed.metadata = &remote.Metadata
	} else if agreed.metadata != nil && !agreed.metadata.Equal(remote.Metadata) {
		// The keys that the override lacks are the application's own, so the patch leaves them out.
		applications := remote.Metadata.Without(override.Metadata)
		patch.Metadata = new(remote.Metadata.Without(applications))
	}
	if s.agreed == nil {
		s.agreed = map[host]agreedValues{}
	}
	s.agreed[hostOf(remote)] = agreed
	return patch
}
