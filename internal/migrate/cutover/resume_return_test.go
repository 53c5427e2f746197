package cutover

import "testing"

// returnWith returns the situation of a return with some facts.
func returnWith(f facts) situation {
	s := situation{verb: returnVerb, phase: replaced, javaHere: f.has(javaHere), known: f &^ (rerun | javaHere)}
	if f.has(rerun) {
		s.phase = returning
	}
	return s
}

func TestReturnAnswers(t *testing.T) {
	for q, cases := range map[question]map[facts]answer{
		whetherFirewall: {0: no, withFirewall: yes, ruleRecorded: yes, rerun: no, instancesSaved: no, rerun | instancesSaved: yes},
		whetherDiscard:  {0: yes, withFirewall | instancesSaved: yes, rerun: no, ruleRecorded: no},
		howToClose: {
			0: saveAndClose, ruleRecorded | instancesSaved: yes, javaHere | instancesSaved: leaveOpen, javaHere | portsClosed: alreadyClosed,
		},
		whetherComplete: {0: no, portsClosed: yes, instancesSaved: no, othersStarted: no, instancesSaved | othersStarted: yes},
		whetherLoseData: {0: no, rerun: no, forced: yes, forced | withFirewall: no, forced | withFirewall | rerun: yes},
		whetherCatchUp:  {0: no, portsClosed: yes, portsClosed | restoreAnnounced: yes, portsClosed | checkedByRestorer: no},
		howToCatchUp: {
			0: no, restoreAnnounced: no, noServices: no, completionFound: no, markerFound: yes,
			javaServesClients: no, javaServesClients | noServices: yes,
			javaServesClients | restoreAnnounced: compareLists, javaServesClients | markerFound: compareLists,
			javaServesClients | restoredHere: compareLists, javaServesClients | noConfigs: compareLists,
			javaServesClients | completionFound: compareLists,
		},
	} {
		for f, want := range cases {
			if got := returnWith(f).answer(q); got != want {
				t.Errorf("%s If %s: got %q, want %q", q, listFacts(f), got, want)
			}
		}
	}
}

func TestTurn(t *testing.T) {
	for f, want := range map[facts]answer{
		isCoordinator | storeCurrent: yes,
		isCoordinator:                yes,
		storeCurrent | earlierRuns:   awaitEarlier,
		earlierRuns:                  awaitEarlier,
		storeCurrent:                 yes,
		0:                            leaveToCoordinator,
	} {
		for more, want := range map[facts]answer{
			0: want, restoredHere: want, javaServesClients: want,
			restoreAnnounced: alreadyRestored, markerFound: alreadyRestored, restoredHere | javaServesClients: restoredEarlier,
		} {
			if got := returnWith(f | more).answer(whoRestores); got != want {
				t.Errorf("if %s: got %q, want %q", listFacts(f|more), got, want)
			}
		}
		if got, want := returnWith(f).answer(whetherMayBeLate) == yes, f == isCoordinator; got != want {
			t.Errorf("if %s: looks for the marker: %t, want %t", listFacts(f), got, want)
		}
	}
}

func TestOnlyADecidingFactIsProbed(t *testing.T) {
	for f, want := range map[facts]bool{0: false, javaServesClients: true, javaServesClients | restoreAnnounced: false} {
		s := returnWith(f).probedFor(howToCatchUp, completionFound, func() bool { return true })
		if got := s.known.has(completionFound); got != want {
			t.Errorf("if %s: probed: %t, want %t", listFacts(f), got, want)
		}
	}
}
