package cutover

// The phase does not say how far an earlier return has come with the firewall and with Java's services. So its
// steps ask the questions below, with the [situation] at that moment. This file is pure.

// question is a decision within a return. Its value is its name in ADR 23.
type question string

const (
	whetherFirewall  question = "use the firewall?"
	whetherDiscard   question = "discard the files of an earlier return?"
	howToClose       question = "close the ports?"
	whetherMayBeLate question = "look for the marker?"
	whoRestores      question = "give Java the services?"
	whetherComplete  question = "give it the ephemeral instances too?"
	whetherLoseData  question = "go on if Java stays incomplete?"
	whetherCatchUp   question = "catch up before opening the ports?"
	howToCatchUp     question = "has this node caught up?"
)

// answer is the outcome of a question. Its value is its name in ADR 23.
type answer string

const (
	yes answer = "yes"
	no  answer = "no"

	alreadyClosed answer = "they are closed"
	leaveOpen     answer = "no: that would end the registrations of Java's clients"
	saveAndClose  answer = "yes, and save the ephemeral instances"

	restoredEarlier    answer = "an earlier run has done that"
	alreadyRestored    answer = "another machine has done that"
	awaitEarlier       answer = "wait"
	leaveToCoordinator answer = "leave that to the coordinator"

	compareLists answer = "once it lists what that member lists"
)

// returnRules answers the questions. The first row that matches applies, and the last row of each question always does.
var returnRules = []struct {
	question question
	when     facts // all of these must hold
	answer   answer
}{
	{whetherFirewall, withFirewall, yes},
	{whetherFirewall, ruleRecorded, yes},
	{whetherFirewall, rerun | instancesSaved, yes},
	{whetherFirewall, always, no},

	// A replacement that ends a return leaves that return's files behind.
	{whetherDiscard, rerun, no},
	{whetherDiscard, ruleRecorded, no},
	{whetherDiscard, always, yes},

	{howToClose, portsClosed, alreadyClosed},
	{howToClose, javaHere, leaveOpen},
	// After a reboot, Nactor's own snapshot is worse than the saved instances.
	{howToClose, instancesSaved, yes},
	{howToClose, always, saveAndClose},

	// Another machine may have taken the coordinator's place long ago, which only the marker tells.
	{whetherMayBeLate, storeCurrent, no},
	{whetherMayBeLate, isCoordinator, yes},
	{whetherMayBeLate, always, no},

	// Once clients reach Java, its data is newer than Nactor's.
	{whoRestores, restoredHere | javaServesClients, restoredEarlier},
	{whoRestores, restoreAnnounced, alreadyRestored},
	{whoRestores, markerFound, alreadyRestored},
	{whoRestores, earlierRuns, awaitEarlier},
	{whoRestores, storeCurrent, yes},
	// The operator must have a machine on which a rerun restores the services, so the coordinator's store always counts.
	{whoRestores, isCoordinator, yes},
	{whoRestores, always, leaveToCoordinator},

	{whetherComplete, portsClosed, yes},
	// After a reboot this machine may be open, while others still keep their clients out.
	{whetherComplete, instancesSaved | othersStarted, yes},
	{whetherComplete, always, no},

	// In a first run, --force may be meant for one of the checks, so it must not open the ports early.
	{whetherLoseData, forced | rerun, yes},
	{whetherLoseData, withFirewall, no},
	{whetherLoseData, forced, yes},
	{whetherLoseData, always, no},

	{whetherCatchUp, checkedByRestorer, no},
	{whetherCatchUp, portsClosed, yes},
	{whetherCatchUp, always, no},

	// An open port may be that of a machine that has rebooted, so its lists count only with evidence of a restore.
	{howToCatchUp, javaServesClients | noServices, yes},
	{howToCatchUp, javaServesClients | restoreAnnounced, compareLists},
	{howToCatchUp, javaServesClients | markerFound, compareLists},
	{howToCatchUp, javaServesClients | restoredHere, compareLists},
	{howToCatchUp, javaServesClients | noConfigs, compareLists},
	{howToCatchUp, javaServesClients | completionFound, compareLists},
	{howToCatchUp, javaServesClients, no},
	{howToCatchUp, markerFound, yes},
	{howToCatchUp, always, no},
}

// answer returns the answer to a question.
func (s situation) answer(q question) answer {
	_, a := findAnswer(q, s.facts())
	return a
}

func findAnswer(q question, found facts) (when facts, _ answer) {
	for _, r := range returnRules {
		if r.question == q && found.has(r.when) {
			return r.when, r.answer
		}
	}
	return always, no
}

// probedFor adds a fact that takes requests to find out. It calls probe only if the fact would decide a question.
func (s situation) probedFor(q question, fact facts, probe func() bool) situation {
	if when, _ := findAnswer(q, s.facts()|fact); when.has(fact) {
		s.known.set(fact, probe())
	}
	return s
}
