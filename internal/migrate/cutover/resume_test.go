package cutover

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

var allPhases = []phase{noPlan, replaceStaged, replacing, replaced, returnStaged, returning}

const (
	nactorMember = "127.0.0.1:1"
	javaMember   = "127.0.0.1:2"
)

// situations returns those of a command in a phase: first without Java in the home, then with it.
// In each half, the members run nothing, Nactor, Java, and both.
func situations(v verb, p phase) (all []situation) {
	for _, here := range []bool{false, true} {
		for _, java := range []string{"", javaMember} {
			for _, nactor := range []string{"", nactorMember} {
				all = append(all, situation{verb: v, phase: p, javaHere: here, nactorAt: nactor, javaAt: java})
			}
		}
	}
	return all
}

func TestResume(t *testing.T) {
	each := func(c course) []course { return slices.Repeat([]course{c}, 8) }
	courses := map[verb]map[phase][]course{
		replaceVerb: {
			noPlan:        each(beginVote),
			replaceStaged: each(rejoin),
			replacing:     {finish, finish, finish, finish, stepBack, stepBack, stepBack, stepBack},
			replaced:      {finish, finish, refuse, finish, beginVote, finish, beginVote, finish},
			returnStaged:  {finish, finish, refuse, refuse, finish, finish, refuse, refuse},
			returning:     {finish, finish, refuse, refuse, finish, finish, refuse, refuse},
			"unknown":     each(refuse),
		},
		returnVerb: {
			noPlan:        each(doNothing),
			replaceStaged: each(refuse),
			replacing:     {beginVote, beginVote, beginVote, beginVote, keepJava, refuse, keepJava, refuse},
			replaced:      {beginVote, beginVote, beginVote, beginVote, keepJava, refuse, keepJava, refuse},
			returnStaged:  {rejoin, rejoin, rejoin, rejoin, keepJava, refuse, keepJava, refuse},
			returning:     each(finish),
			"unknown":     each(refuse),
		},
	}
	for v, byPhase := range courses {
		for p, wanted := range byPhase {
			for i, s := range situations(v, p) {
				want := wanted[i]
				if got, err := resume(s); got != want || (err != nil) != (want == refuse) {
					t.Errorf("%+v: got %q, %v, want %q", s, got, err, want)
				}
				unprobed := situation{verb: v, phase: p, javaHere: s.javaHere}
				probed := unprobed.probed(func() string { return s.nactorAt }, func() string { return s.javaAt })
				if got, _ := resume(probed); got != want {
					t.Errorf("%+v: the probes find %+v, and so %q, want %q", s, probed, got, want)
				}
			}
		}
	}
}

func TestRefusalNamesTheObstacle(t *testing.T) {
	for want, s := range map[string]situation{
		"Java serves at " + javaMember + ", and no server":  {verb: replaceVerb, phase: replaced, javaAt: javaMember},
		"Java serves at " + javaMember + ": run that again": {verb: replaceVerb, phase: returning, javaAt: javaMember, nactorAt: nactorMember},
		"but Nactor at " + nactorMember:                     {verb: returnVerb, phase: replaced, javaHere: true, javaAt: javaMember, nactorAt: nactorMember},
		"delete " + path("home", ""):                        {verb: returnVerb, phase: replaceStaged, home: "home"},
	} {
		if _, err := resume(s); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%+v: got %v, want %q", s, err, want)
		}
	}
}

// Whatever a command finds, its events lead to its goal, and a failure after any of them leaves a
// phase from which the same command goes on.
func TestEveryCourseReachesItsGoal(t *testing.T) {
	goals := map[verb]phase{replaceVerb: replaced, returnVerb: noPlan}
	events := map[verb]map[course][]event{
		replaceVerb: {
			beginVote: {copyStaged, stoppingJava, storeInstalled},
			rejoin:    {stoppingJava, storeInstalled},
			stepBack:  {javaSurvived, stoppingJava, storeInstalled},
			finish:    {stoppingJava, storeInstalled},
		},
		returnVerb: {
			beginVote: {returnAgreed, stoppingNactor, archiving},
			rejoin:    {stoppingNactor, archiving},
			finish:    {stoppingNactor, archiving},
			keepJava:  {archiving},
		},
	}
	for v, goal := range goals {
		for _, p := range allPhases {
			for _, s := range situations(v, p) {
				do, err := resume(s)
				if err != nil {
					continue
				}
				reached := p
				for _, e := range events[v][do] {
					reached, _ = reached.after(e)
					if _, err := resume(situation{verb: v, phase: reached}); err != nil {
						t.Errorf("%+v: after %q, a rerun refuses: %v", s, e, err)
					}
				}
				if reached != goal {
					t.Errorf("%+v: %q ends in %q, want %q", s, do, reached, goal)
				}
			}
		}
	}
}

// The phases are spelled out, because homes store them.
func TestRecord(t *testing.T) {
	changes := map[event]map[phase]phase{
		copyStaged:       {"": "replace-staged", "replaced": "replace-staged"},
		replaceWithdrawn: {"replace-staged": ""},
		stoppingJava:     {"replace-staged": "replacing", "return-staged": "replaced", "returning": "replaced"},
		javaSurvived:     {"replacing": "replace-staged"},
		storeInstalled:   {"replacing": "replaced"},
		returnAgreed:     {"replacing": "return-staged", "replaced": "return-staged"},
		returnWithdrawn:  {"return-staged": "replaced"},
		stoppingNactor:   {"return-staged": "returning"},
		archiving:        {"replacing": "", "replaced": "", "return-staged": "", "returning": ""},
	}
	for e, changed := range changes {
		for _, from := range allPhases {
			home := t.TempDir()
			must(t, os.MkdirAll(path(home, storeDir), 0o700))
			must(t, os.WriteFile(path(home, planFile), fmt.Appendf(nil, `{"phase":%q}`, from), 0o600))
			p, err := loadPlan(home)
			must(t, err)
			must(t, p.record(home, e))

			want, moves := changed[from]
			if !moves {
				want = from
			}
			if stored, err := loadPlan(home); err != nil || stored.Phase != want || p.Phase != want {
				t.Errorf("%q in %q: got %q, stored as %q, %v, want %q", e, from, p.Phase, stored.Phase, err, want)
			}
			wantStore := want != noPlan || (!moves && e != replaceWithdrawn)
			if _, err := os.Stat(path(home, storeDir)); (err == nil) != wantStore {
				t.Errorf("%q in %q: the staged store exists: %t, want %t", e, from, err == nil, wantStore)
			}
		}
	}
}

func TestADRShowsTheTables(t *testing.T) {
	const adr = "../../../docs/adr/0023-cutover.md"
	text, err := os.ReadFile(adr)
	must(t, err)
	phaseTable := "| When | From the phase | To |\n|---|---|---|\n"
	for _, tr := range transitions {
		phaseTable += fmt.Sprintf("| %s | %s | %s |\n", tr.on, listPhases(tr.from...), listPhases(tr.to))
	}
	ruleTable := "| Command | Phase | If | It does |\n|---|---|---|---|\n"
	for _, r := range rules {
		ruleTable += fmt.Sprintf("| `%s` | %s | %s | %s |\n", r.verb, listPhases(r.phases...), listFacts(r.when), r.do)
	}
	returnTable := "| Question | If | Answer |\n|---|---|---|\n"
	for _, r := range returnRules {
		returnTable += fmt.Sprintf("| %s | %s | %s |\n", r.question, listFacts(r.when), r.answer)
	}
	for _, table := range []string{phaseTable, ruleTable, returnTable} {
		if !strings.Contains(strings.ReplaceAll(string(text), "\r\n", "\n"), "\n"+table+"\n") {
			t.Errorf("%s differs from the code: give it this table\n%s", adr, table)
		}
	}
}

func listPhases(phases ...phase) string {
	var names []string
	for _, p := range phases {
		if p == noPlan {
			names = append(names, "none")
		} else {
			names = append(names, "`"+string(p)+"`")
		}
	}
	return strings.Join(names, ", ")
}

var factNames = map[facts]string{
	javaHere:          "Java runs here",
	nactorResponds:    "Nactor responds at any member",
	javaResponds:      "Java responds at any member",
	javaServesClients: "Java has open ports at any member",
	noServices:        "the servers have only configs",
	noConfigs:         "the servers have only services",
	withFirewall:      "the firewall is used",
	forced:            "`--force` is given",
	rerun:             "the run began in `returning`",
	isCoordinator:     "this machine is the coordinator",
	storeCurrent:      "this run has voted with a current store",
	ruleRecorded:      "the home records a firewall rule",
	portsClosed:       "the rule is in effect",
	instancesSaved:    "the ephemeral instances are saved",
	restoredHere:      "this machine has given Java the services",
	markerFound:       "Java has the marker",
	completionFound:   "Java has the completion marker",
	earlierRuns:       "a command runs at a lower address",
	othersStarted:     "another command has started Java",
	restoreAnnounced:  "a command has announced the restore",
	checkedByRestorer: "the restore has checked this node",
}

func listFacts(set facts) string {
	var names []string
	for fact := facts(1); fact <= set; fact <<= 1 {
		if set.has(fact) {
			names = append(names, factNames[fact])
		}
	}
	return strings.Join(names, ", and ")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
