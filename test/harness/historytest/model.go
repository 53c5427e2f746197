package historytest

import (
	"cmp"
	"math"
	"slices"

	"github.com/anishathalye/porcupine"
)

// Nodes is the size of the cluster.
const Nodes = 3

// state is the sequential specification of one key.
type state struct {
	value    Value
	override Value      // the operator's override of an instance; a zero field is not overridden
	visible  [Nodes]int // per node, how many mustBeVisible operations have been applied
}

func (s state) exists() bool { return s.value != Value{} }

// current returns what a read returns.
func (s state) current() Value {
	if !s.exists() {
		return Value{}
	}
	return Value{cmp.Or(s.override.N, s.value.N), s.override.Offline || s.value.Offline}
}

// allows reports whether the precondition of a write holds.
func (s state) allows(r Request) bool {
	switch r.Verb {
	case CAS:
		return !s.exists() || s.value == r.From
	case PatchWeight, PatchEnabled:
		return s.exists()
	case Create:
		return !s.exists()
	}
	return true
}

func (s state) apply(r Request) state {
	switch r.Verb {
	case Put, CAS, Create:
		s.value = r.Value
	case Delete:
		s.value = Value{}
	case Rename:
		if s.exists() {
			s.value = r.Value
		}
	case Override:
		s.override = r.Value
	case PatchWeight:
		s.override.N = r.Value.N
	case PatchEnabled:
		s.override.Offline = r.Value.Offline
	}
	return s
}

// input is an operation as the model sees it.
type input struct {
	op
	after int // for a read: mustBeVisible operations that its node completed before the call
}

// mustBeVisible reports whether later reads from the same node must reflect the operation.
func (o op) mustBeVisible() bool { return o.outcome == Acknowledged }

// step returns the states that may follow an operation; none if it is impossible in s.
func (s state) step(in input) []any {
	if in.mustBeVisible() {
		s.visible[in.node]++
	}
	switch {
	case in.Verb == read || in.Verb == finalRead:
		if s.current() != in.Value || s.visible[in.node] <= in.after {
			return nil
		}
		return []any{s}
	case !s.allows(in.Request):
		if in.outcome == Acknowledged {
			return nil
		}
		return []any{s}
	case in.outcome == Rejected:
		return nil
	case in.outcome == Unknown && in.Verb == Put && !s.exists():
		// The write may be applied so late that the deregistered instance's override has expired.
		expired := s
		expired.override = Value{}
		return []any{s.apply(in.Request), expired.apply(in.Request)}
	}
	return []any{s.apply(in.Request)}
}

var model = (&porcupine.NondeterministicModel{
	Init: func() []any { return []any{state{}} },
	Step: func(s, in, _ any) []any { return s.(state).step(in.(input)) },
}).ToModel()

// linearizable reports whether the history of one key follows the rules. It needs no timeout:
// scripts keep histories short.
func linearizable(ops []op) bool {
	var history []porcupine.Operation
	for _, o := range ops {
		in, call, ret := input{op: o}, o.call.order, o.ret.order
		switch {
		case o.outcome == NotSent:
			continue
		case o.outcome == Unknown:
			ret = math.MaxInt64
		case o.Verb == read:
			// Model a stale read as one that may take effect before its call.
			call = 0
			for _, earlier := range ops {
				if earlier.node == o.node && earlier.mustBeVisible() && earlier.ret.order < o.call.order {
					in.after++
				}
			}
		}
		history = append(history, porcupine.Operation{Input: in, Call: call, Return: ret})
	}
	return porcupine.CheckOperations(model, history)
}

// Anomaly is a way in which a history breaks the rules.
type Anomaly string

// The anomalies, the most severe first.
const (
	LostWrite      Anomaly = "lost or undone write"
	WrongRejection Anomaly = "wrong rejection"
	WrongRead      Anomaly = "wrong read"
)

// anomaly returns the most severe anomaly in the history of one key, or "".
func anomaly(ops []op) Anomaly {
	if linearizable(ops) {
		return ""
	}
	writes := slices.DeleteFunc(slices.Clone(ops), func(o op) bool { return o.Verb == read })
	if linearizable(writes) {
		return WrongRead
	}
	if linearizable(slices.DeleteFunc(writes, func(o op) bool { return o.outcome == Rejected })) {
		return WrongRejection
	}
	return LostWrite
}
