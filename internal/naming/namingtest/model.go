package namingtest

import (
	"nactor/internal/naming"
	"nactor/internal/naming/service"
)

// Machine is a service that can be driven.
type Machine interface {
	Step(env naming.Env, cmd naming.Command) naming.Effects
	View() *naming.View
	Deadline() (naming.Instant, bool)
	Exists() bool
	Len() int
}

// Model names one of the two structures.
type Model = naming.Structure

// The structures of Nacos 1.x and 2.0.
const (
	V1 = naming.V1
	V2 = naming.V2
)

// New returns a service of a structure that does not exist yet.
func New(m Model, key naming.Key) *service.State { return service.New(m, key) }
