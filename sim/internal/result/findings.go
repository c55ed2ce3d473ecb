package result

import (
	"strings"

	lin "parley/linearizability"
)

// MostSevere returns the finding to report first, which is the first one with the worst verdict. A finding that too little
// was observed is chosen only if there is no other. The report must have at least one finding.
func MostSevere(r *lin.Report) lin.Finding {
	gravest := r.Findings[0]
	for _, f := range r.Findings {
		if f.Verdict > gravest.Verdict || (gravest.Rule == lin.RuleVacuous && f.Rule != lin.RuleVacuous) {
			gravest = f
		}
	}
	return gravest
}

// IsVacuous reports whether the linearizability checker has observed too little, and has found nothing else.
func IsVacuous(r *lin.Report) bool {
	return r.Verdict == lin.Unknown && MostSevere(r).Rule == lin.RuleVacuous
}

// InconclusiveText explains the verdict of an Inconclusive report.
const InconclusiveText = "the run has commands that Parley's checker has no rules for"

// Inconclusive returns the report for a history whose violations may be correct behaviour. Like a vacuous report, it
// doesn't fail a run, but it vouches for nothing.
func Inconclusive(stats lin.Stats) lin.Report {
	finding := lin.Finding{Verdict: lin.Unknown, Rule: lin.RuleVacuous, Text: InconclusiveText}
	return lin.Report{Verdict: lin.Unknown, Stats: stats, Findings: []lin.Finding{finding}}
}

// IsInconclusive reports whether Inconclusive created the report.
func IsInconclusive(r *lin.Report) bool {
	return IsVacuous(r) && r.Findings[0].Text == InconclusiveText
}

// Explanation returns the linearizability checker's explanation of a violation as lines of the form "label: text".
func Explanation(r *lin.Report) (lines []string) {
	if r.Core == nil {
		return nil
	}
	for _, line := range r.Core.Text {
		label, text, _ := strings.Cut(line, " ")
		lines = append(lines, label+": "+strings.TrimSpace(text))
	}
	return lines
}
