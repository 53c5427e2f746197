package cutover

import (
	"fmt"
	"slices"

	"nactor/internal/migrate/machine"
)

// This file decides what a command does, whether it is the first run or a rerun. It is pure.

// verb is a subcommand of nactor upgrade.
type verb string

const (
	replaceVerb verb = "replace"
	returnVerb  verb = "return"
)

// situation is what a command finds when it starts.
type situation struct {
	verb     verb
	home     string
	phase    phase
	javaHere bool   // a Java process runs in the home
	nactorAt string // a member at which Nactor responds, or ""; it may be this one
	javaAt   string // the same for Java
}

// course is what a command does. Its value is its name in ADR 23.
type course string

const (
	beginVote course = "vote"
	rejoin    course = "rejoin"    // follow a machine that has switched, or else vote again
	stepBack  course = "step back" // make the home start Java again, and then rejoin
	finish    course = "finish"    // switch this machine without a vote
	keepJava  course = "keep Java" // restore Java's files around the running process
	doNothing course = "nothing"
	refuse    course = "refuse"
)

// servers is a set of facts about the servers that run.
type servers uint8

const (
	javaHere servers = 1 << iota
	nactorResponds
	javaResponds

	anyServers servers = 0
)

// rule is a row of [rules].
type rule struct {
	verb    verb
	phases  []phase
	when    servers // all of these must hold
	do      course
	refusal func(situation) error // set if it refuses
}

// rules says what a command does. The first row that matches applies.
var rules = []rule{
	{replaceVerb, []phase{noPlan}, anyServers, beginVote, nil},
	{replaceVerb, []phase{replaceStaged}, anyServers, rejoin, nil},
	// Java has served since the copy, so that is used only if another machine depends on it.
	{replaceVerb, []phase{replacing}, javaHere, stepBack, nil},
	{replaceVerb, []phase{replacing}, anyServers, finish, nil},
	{replaceVerb, []phase{replaced}, nactorResponds, finish, nil},
	// Java is back after a manual rollback. If Nactor started here, the others would follow with their old stores.
	{replaceVerb, []phase{replaced}, javaHere, beginVote, nil},
	{replaceVerb, []phase{replaced}, javaResponds, refuse, errNoServerHere},
	{replaceVerb, []phase{replaced}, anyServers, finish, nil},
	// This is the way out if Java starts nowhere. Once it serves, its data is the newer.
	{replaceVerb, []phase{returnStaged, returning}, javaResponds, refuse, errReturnUnfinished},
	{replaceVerb, []phase{returnStaged, returning}, anyServers, finish, nil},

	{returnVerb, []phase{noPlan}, anyServers, doNothing, nil},
	{returnVerb, []phase{replaceStaged}, anyServers, refuse, errNotSwitched},
	// Java was never stopped, or was started by hand.
	{returnVerb, []phase{replacing, replaced, returnStaged}, javaHere | nactorResponds, refuse, errNactorElsewhere},
	{returnVerb, []phase{replacing, replaced, returnStaged}, javaHere, keepJava, nil},
	{returnVerb, []phase{replacing, replaced}, anyServers, beginVote, nil},
	{returnVerb, []phase{returnStaged}, anyServers, rejoin, nil},
	{returnVerb, []phase{returning}, anyServers, finish, nil},
}

// resume returns what a command does, with an error if it refuses.
func resume(s situation) (course, error) {
	r, found := findRule(s.verb, s.phase, s.servers())
	switch {
	case !found:
		return refuse, fmt.Errorf("%s has the unknown phase %q: run the release of Nactor that wrote it", path(s.home, planFile), s.phase)
	case r.do == refuse:
		return refuse, r.refusal(s)
	}
	return r.do, nil
}

func findRule(v verb, p phase, running servers) (_ rule, found bool) {
	for _, r := range rules {
		if r.verb == v && slices.Contains(r.phases, p) && running&r.when == r.when {
			return r, true
		}
	}
	return rule{}, false
}

func (s situation) servers() (running servers) {
	if s.javaHere {
		running |= javaHere
	}
	if s.nactorAt != "" {
		running |= nactorResponds
	}
	if s.javaAt != "" {
		running |= javaResponds
	}
	return running
}

// probed fills in nactorAt and javaAt, but only if a rule needs them: a member that is down delays each probe.
func (s situation) probed(findNactor, findJava func() string) situation {
	if s.dependsOn(nactorResponds) {
		s.nactorAt = findNactor()
	}
	if s.dependsOn(javaResponds) {
		s.javaAt = findJava()
	}
	return s
}

func (s situation) dependsOn(fact servers) bool {
	r, found := findRule(s.verb, s.phase, s.servers()|fact)
	return found && r.when&fact != 0
}

func errNoServerHere(s situation) error {
	return machine.Usagef("Java serves at %s, and no server here: start the one that ran here last, then run this command on all machines", s.javaAt)
}

func errReturnUnfinished(s situation) error {
	return machine.Usagef("nactor upgrade return has not finished in this home, and Java serves at %s: run that again first", s.javaAt)
}

func errNotSwitched(s situation) error {
	return machine.Usagef("this machine has not switched. If others have, finish with nactor upgrade replace first; "+
		"if none has, delete %s", path(s.home, ""))
}

func errNactorElsewhere(s situation) error {
	return machine.Usagef("Java runs in this home, but Nactor at %s: run nactor upgrade replace here first", s.nactorAt)
}
