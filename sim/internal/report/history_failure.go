package report

import (
	"cmp"
	"strings"

	lin "parley/linearizability"
	"parley/sim/internal/result"
)

// historyViolations says what it means to violate each rule of the linearizability checker.
var historyViolations = map[string]string{
	lin.RuleWellFormed:    "the recorded history is malformed",
	lin.RuleBudget:        "the linearizability check ran out of steps",
	lin.RuleNotJudged:     "the linearizability check reached no verdict",
	lin.RuleMissingPos:    "a response has no log index",
	lin.RuleSharedPos:     "two commands were acknowledged with the same log index",
	lin.RuleEntry:         "a response contradicts the committed log",
	lin.RuleRealTime:      "the log order of two operations contradicts their order in real time",
	lin.RuleReplay:        "a response differs from the result of replaying the operations in log order",
	lin.RuleSearch:        "the clients' operations are not linearizable",
	lin.RuleLostAck:       "an acknowledged write was lost",
	lin.RuleDuplicate:     "a message or a message number is duplicated",
	lin.RuleHole:          "a conversation has a gap in its message numbers",
	lin.RuleReorder:       "messages were reordered",
	lin.RulePhantom:       "a client saw something that was never written",
	lin.RuleOwnWrites:     "a read missed the client's own write",
	lin.RuleMonotonic:     "a read returned older data than an earlier read",
	lin.RuleResurrection:  "a deleted account or its ID was used again",
	lin.RuleLease:         "a session's lease expired too early",
	lin.RuleFeedAgreement: "a pushed event contradicts the log or another delivery",
	lin.RuleFeedEarly:     "an event was pushed before the operation that causes it",
	lin.RuleFeedGap:       "a client's event stream skipped an event",
	lin.RuleFeedOrder:     "a client's event stream is out of order",
	lin.RuleFeedRepeat:    "a client's event stream repeated an event",
	lin.RuleFeedComplete:  "an event was never pushed to a client",
}

// maxCoreLines limits how much of the linearizability checker's explanation a failure report shows.
const maxCoreLines = 8

// historyFailure returns the headline and the labelled details for the most serious finding of a report.
func historyFailure(r *lin.Report) (head string, details []string) {
	gravest := result.Gravest(r)
	details = []string{gravest.Text}
	if r.Core != nil {
		for _, line := range r.Core.Text[:min(len(r.Core.Text), maxCoreLines)] {
			label, text, _ := strings.Cut(line, " ")
			details = append(details, label+": "+strings.TrimSpace(text))
		}
	}
	return cmp.Or(historyViolations[gravest.Rule], `the clients' history violates the rule "`+gravest.Rule+`"`), details
}
