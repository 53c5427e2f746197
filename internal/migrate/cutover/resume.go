package cutover

import (
	"fmt"
	"slices"

	"nactor/internal/migrate/machine"
)

// This file decides what a command does, whether it is the first run or a rerun. It is pure. resume_return.go
// goes on with the decisions within a return.

// verb is a subcommand of nactor upgrade.
type verb string

const (
	replaceVerb verb = "replace"
	returnVerb  verb = "return"
)

// situation is what a command has found. All decisions of a run and of a rerun follow from it.
type situation struct {
	verb     verb
	home     string
	phase    phase  // when the command started
	javaHere bool   // a Java process runs in the home
	nactorAt string // a member at which Nactor responds, or ""; it may be this one
	javaAt   string // the same for Java
	known    facts  // the others, which only a return needs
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

// facts is a set of the constants below.
type facts uint32

const (
	// The servers.
	javaHere facts = 1 << iota
	nactorResponds
	javaResponds
	javaServesClients // at any member, with open ports
	noServices        // the servers have only configs
	noConfigs         // they have only services

	// This run of return.
	withFirewall  // by default, or by [whetherFirewall]
	forced        // by --force
	rerun         // an earlier run has begun to switch this machine
	isCoordinator // this machine has the lowest address
	storeCurrent  // this run has voted, and the node's store did not lag then

	// What a return leaves on this machine.
	ruleRecorded   // the home records a firewall rule, which a reboot may have removed
	portsClosed    // the rule was found in effect, or this run has added it
	instancesSaved // [lastInstancesFile] exists
	restoredHere   // [restoredFile] exists

	// What a return leaves in Java; see marker.go.
	markerFound
	completionFound

	// The commands on the machines.
	earlierRuns       // one still runs on a machine with a lower address
	othersStarted     // another has started its Java node
	restoreAnnounced  // one has announced that it has given Java the services
	checkedByRestorer // and that it has found this machine's Java node complete

	always facts = 0
)

// set adds or removes a fact.
func (f *facts) set(fact facts, holds bool) {
	if holds {
		*f |= fact
	} else {
		*f &^= fact
	}
}

// has reports whether all of some facts hold.
func (f facts) has(all facts) bool { return f&all == all }

// rule is a row of [rules].
type rule struct {
	verb    verb
	phases  []phase
	when    facts // all of these must hold
	do      course
	refusal func(situation) error // set if it refuses
}

// rules says what a command does. The first row that matches applies.
var rules = []rule{
	{replaceVerb, []phase{noPlan}, always, beginVote, nil},
	{replaceVerb, []phase{replaceStaged}, always, rejoin, nil},
	// Java has served since the copy, so that is used only if another machine depends on it.
	{replaceVerb, []phase{replacing}, javaHere, stepBack, nil},
	{replaceVerb, []phase{replacing}, always, finish, nil},
	{replaceVerb, []phase{replaced}, nactorResponds, finish, nil},
	// Java is back after a manual rollback. If Nactor started here, the others would follow with their old stores.
	{replaceVerb, []phase{replaced}, javaHere, beginVote, nil},
	{replaceVerb, []phase{replaced}, javaResponds, refuse, errNoServerHere},
	{replaceVerb, []phase{replaced}, always, finish, nil},
	// This is the way out if Java starts nowhere. Once it serves, its data is the newer.
	{replaceVerb, []phase{returnStaged, returning}, javaResponds, refuse, errReturnUnfinished},
	{replaceVerb, []phase{returnStaged, returning}, always, finish, nil},

	{returnVerb, []phase{noPlan}, always, doNothing, nil},
	{returnVerb, []phase{replaceStaged}, always, refuse, errNotSwitched},
	// Java was never stopped, or was started by hand.
	{returnVerb, []phase{replacing, replaced, returnStaged}, javaHere | nactorResponds, refuse, errNactorElsewhere},
	{returnVerb, []phase{replacing, replaced, returnStaged}, javaHere, keepJava, nil},
	{returnVerb, []phase{replacing, replaced}, always, beginVote, nil},
	{returnVerb, []phase{returnStaged}, always, rejoin, nil},
	{returnVerb, []phase{returning}, always, finish, nil},
}

// resume returns what a command does, with an error if it refuses.
func resume(s situation) (course, error) {
	r, found := findRule(s.verb, s.phase, s.facts())
	switch {
	case !found:
		return refuse, fmt.Errorf("%s has the unknown phase %q: run the release of Nactor that wrote it", path(s.home, planFile), s.phase)
	case r.do == refuse:
		return refuse, r.refusal(s)
	}
	return r.do, nil
}

func findRule(v verb, p phase, found facts) (_ rule, ok bool) {
	for _, r := range rules {
		if r.verb == v && slices.Contains(r.phases, p) && found.has(r.when) {
			return r, true
		}
	}
	return rule{}, false
}

func (s situation) facts() facts {
	all := s.known
	all.set(javaHere, s.javaHere)
	all.set(nactorResponds, s.nactorAt != "")
	all.set(javaResponds, s.javaAt != "")
	all.set(rerun, s.verb == returnVerb && s.phase == returning)
	return all
}

// probed fills in nactorAt and javaAt. A member that is down delays each probe, so it probes only what a rule needs.
func (s situation) probed(findNactor, findJava func() string) situation {
	if s.dependsOn(nactorResponds) {
		s.nactorAt = findNactor()
	}
	if s.dependsOn(javaResponds) {
		s.javaAt = findJava()
	}
	return s
}

func (s situation) dependsOn(fact facts) bool {
	r, found := findRule(s.verb, s.phase, s.facts()|fact)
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
