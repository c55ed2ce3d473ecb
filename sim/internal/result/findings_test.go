package result

import (
	"testing"

	lin "parley/linearizability"
)

// The gravest finding leads, and "too little seen" excuses no other.
func TestGravestFindingLeads(t *testing.T) {
	vacuous := lin.Finding{Verdict: lin.Unknown, Rule: lin.RuleVacuous}
	budget := lin.Finding{Verdict: lin.Unknown, Rule: lin.RuleBudget}
	replay := lin.Finding{Verdict: lin.PositionContract, Rule: lin.RuleReplay}
	lost := lin.Finding{Verdict: lin.Illegal, Rule: lin.RuleLostAck}
	hole := lin.Finding{Verdict: lin.Illegal, Rule: lin.RuleHole}
	for _, c := range []struct {
		findings []lin.Finding
		want     lin.Finding
	}{
		{[]lin.Finding{vacuous, vacuous}, vacuous},
		{[]lin.Finding{vacuous, budget}, budget},
		{[]lin.Finding{budget, vacuous}, budget},
		{[]lin.Finding{vacuous, budget, replay}, replay},
		{[]lin.Finding{vacuous, replay, lost, hole, budget}, lost},
	} {
		r := &lin.Report{Verdict: c.want.Verdict, Findings: c.findings}
		if got := MostSevere(r); got.Rule != c.want.Rule || IsVacuous(r) != (got.Rule == lin.RuleVacuous) {
			t.Errorf("of %v, %q leads, and vacuous is %t", c.findings, got.Rule, IsVacuous(r))
		}
	}
}
