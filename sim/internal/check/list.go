package check

import (
	"fmt"
	"slices"
	"strings"

	"parley/sim/plan"
)

// checkers lists all checkers. They run in this order, and a simulation run reports the first failure.
var checkers = [...]func() Checker{
	orderChecker,
	raftChecker,
	completenessChecker,
	durableAckChecker,
	configurationChecker,
	digestChecker,
	quarantineChecker,
	repairChecker,
	exactlyOnceChecker,
	feedChecker,
	freshnessChecker,
	snapshotsChecker,
	replayChecker,
	positionChecker,
	incarnationChecker,
	haltChecker,
	invariantChecker,
	livenessChecker,
	chatterChecker,
	historyChecker,
	levelsChecker,
	answersChecker,
	accountsChecker,
	claimsChecker,
	latencyChecker,
	hungDiskChecker,
	stalledDiskChecker,
	restoreChecker,
	certificatesChecker,
	teamSettingsChecker,
	filesChecker,
	notificationsChecker,
	erasureChecker,
	importsChecker,
	programsChecker,
	porcupineChecker,
	signInChecker,
	availabilityChecker,
	laterChecker,
	emailChecker,
	revocationChecker,
	limitsChecker,
	interactionsChecker,
}

// Evaluations counts how often each checker has evaluated a rule. A checker with a count of zero cannot have found
// anything.
type Evaluations [len(checkers)]uint64

// Of returns how often the named checker has evaluated a rule.
func (e *Evaluations) Of(name string) uint64 {
	if i := slices.Index(Names(), name); i >= 0 {
		return e[i]
	}
	return 0
}

func (e *Evaluations) String() string {
	var parts []string
	for i, name := range Names() {
		parts = append(parts, fmt.Sprintf("%s %d", name, e[i]))
	}
	return strings.Join(parts, ", ")
}

// Names returns the names of all checkers.
func Names() (names []string) {
	for _, checker := range checkers {
		names = append(names, checker().Name)
	}
	return names
}

// Marks returns the coverage points that the checkers declare.
func Marks() (marks []plan.Mark) {
	for _, checker := range checkers {
		marks = append(marks, checker().Marks...)
	}
	return marks
}

// Demand describes the property that the named checker verifies. It also covers the other names under which a
// simulation run can fail.
func Demand(name string) string {
	if i := slices.Index(Names(), name); i >= 0 {
		return checkers[i]().Demand
	}
	switch name {
	case "codec":
		return "a message decodes to the value that was encoded"
	case "disk":
		return "a replica sends its store only valid requests"
	case "client":
		return "a client follows the protocol and receives only responses that it understands"
	case "recovery":
		return "a server can recover everything that it saved"
	case "crash":
		return "no code panics"
	case "budget":
		return "a run finishes within its event budget"
	}
	return "the rules of checker " + name
}
