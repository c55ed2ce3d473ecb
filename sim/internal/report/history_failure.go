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

// historyFailure returns the headline and the details of a violation that the linearizability checker has found. lines
// are those of the failure's text. They have the explanation if the violation is in the final phase, which has no Report.
func historyFailure(r *result.Result, lines []string) (head string, details []string) {
	rule := r.Failure.Rule
	lines[0] = strings.TrimPrefix(lines[0], rule+": ")
	if len(r.Report.Findings) > 0 {
		lines = append([]string{result.MostSevere(&r.Report).Text}, result.Explanation(&r.Report)...)
	}
	return cmp.Or(historyViolations[rule], `the clients' history violates the rule "`+rule+`"`), lines
}
