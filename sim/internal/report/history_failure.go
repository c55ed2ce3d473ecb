package report

import (
	"cmp"
	"regexp"
	"strings"

	lin "parley/linearizability"
)

// The linearizability checker's findings are also the output of `parley check`, on which scripts depend. This file
// rewords them for failure reports.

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

var historyRewordings = []rewording{
	{regexp.MustCompile(`^line (\d+) +(.*), called at (\d+), answered at (\d+)$`),
		"got: $2 (sent at step $3, response at step $4; history line $1)"},
	{regexp.MustCompile(`^line (\d+) +(.*)`), "got: $2 (history line $1)"},
	{regexp.MustCompile(`^with +line (\d+): (.*)`), "with: $2 (history line $1)"},
	{regexp.MustCompile(`^but +line (\d+): (.*)`), "conflict: $2 (history line $1)"},
	{regexp.MustCompile(`^and +line (\d+): (.*)`), "evidence: $2 (history line $1)"},
	{regexp.MustCompile(`, answered at (\d+), before that was called`),
		", which completed at step $1, before the failing operation began"},
	{regexp.MustCompile(`never answered, but the answers before need it`),
		"which got no response, but must have taken effect"},
	{regexp.MustCompile(`^so +the answer was true until then; from then on it is (.*)`),
		"expected: $1, because the response was valid only before the conflicting operation"},
	{regexp.MustCompile(`^so +the answer was true at no moment before; it would be (.*)`),
		"expected: $1, and the actual response was not valid at any earlier point either"},
	{regexp.MustCompile(`^so +in no order do all of these come true: the answer to the first would be (.*)`),
		"expected: $1, and no order of these operations explains all their responses"},
	{regexp.MustCompile(`^core +(\d+) of (\d+) operations.*`), "the violation was narrowed down to $1 of $2 operations"},
	{regexp.MustCompile(`^(?:so|but|and|with|core)  +`), ""},
	{regexp.MustCompile(`\[(\d+) (\d+)\] seq (\d+)`), "message $3 of the conversation of accounts $1 and $2"},
	{regexp.MustCompile(`\b(of|reads) \[(\d+) (\d+)\]`), "$1 the conversation of accounts $2 and $3"},
}

// rewordHistoryFailure rewords the headline and the details of a violation of the given rule.
func rewordHistoryFailure(rule, head string, rest []string) (string, []string) {
	var details []string
	for _, text := range append([]string{strings.TrimPrefix(head, rule+": ")}, rest...) {
		details = append(details, reword(text, historyRewordings))
	}
	return cmp.Or(historyViolations[rule], `the clients' history violates the rule "`+rule+`"`), details
}
