package services

import (
	"slices"

	"nactor/internal/naming"
)

// An operator's override on the remote survives a registration there, but not the move to this cluster. So the
// bridge copies it as soon as it sees it, as an inferred override. That is durable, and outlasts the instance
// by a minute, as it does on Nacos. It ends at once when the remote lists the instance as online.

// anyRegistration are the guesses of a copied drain. No registration ends them, but an operator's edit does.
var anyRegistration = naming.Guesses{{Field: naming.EnabledField, First: "=true"}, {Field: naming.EnabledField, First: "=false"}}

func isEnabledField(f naming.Field) bool { return f == naming.EnabledField }

// isCopiedDrain reports whether an override, which may be nil, comes from [CopyDrain].
func isCopiedDrain(o *naming.Override) bool {
	return o.Offline() && slices.Contains(o.Guesses, anyRegistration[0])
}

// Unprotected returns the remote's offline instances that a local registration would bring online. view may be nil.
func Unprotected(view *naming.View, all []*naming.Instance) (out []*naming.Instance) {
	if view == nil || view.DataModel == naming.V1 { // where a registration ends an override
		return nil
	}
	hasMoved := func(in *naming.Instance) bool { return in.Ephemeral && !in.Client.IsMirror() }
	for addr, remotes := range byAddr(all) {
		remote := online(remotes)[0]
		if remote.Enabled || view.Overrides[addr].SetsEnabled() {
			continue
		}
		locals := naming.AtHost(view.Instances, addr.IP, addr.Port)
		// Whether an online persistent instance goes offline is for the merge to decide.
		awaitsMerge := func(in *naming.Instance) bool { return !in.Ephemeral && in.Enabled }
		if !slices.ContainsFunc(locals, hasMoved) && !slices.ContainsFunc(locals, awaitsMerge) {
			out = append(out, remote)
		}
	}
	return out
}

// CopyDrain returns the command that keeps an [Unprotected] instance offline. See [naming.Override.KeptUntil].
func CopyDrain(view *naming.View, in *naming.Instance, keptUntil int64) naming.Update {
	o := naming.Override{Weight: in.Weight, InheritsWeight: true}
	if current := view.Overrides[in.Addr()]; current != nil {
		o = *current
	}
	o.Enabled, o.InheritsEnabled, o.KeptUntil = false, false, keptUntil
	o.Guesses = slices.Concat(o.Guesses.Without(isEnabledField), anyRegistration)
	return naming.Update{Addr: in.Addr(), Ephemeral: true, Override: o}
}

// endCopiedDrains ends those of the instances that are online again on the remote, and have not moved.
func (s *Service) endCopiedDrains(view *naming.View) (commands []naming.Command) {
	for addr, override := range view.Overrides {
		h := host{addr.IP, addr.Port}
		r := s.remote[h]
		onlineAgain := r != nil && r.Enabled && !r.retained && s.copies[h] == nil
		if onlineAgain && isCopiedDrain(override) {
			o := *override
			o.Enabled, o.InheritsEnabled, o.Guesses = true, true, o.Guesses.Without(isEnabledField)
			commands = append(commands, naming.Update{Addr: addr, Ephemeral: true, Override: o})
		}
	}
	return commands
}
