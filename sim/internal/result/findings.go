package result

import lin "parley/linearizability"

// Gravest returns the finding to report first, which is the first one with the worst verdict. A finding that too little
// was observed is chosen only if there is no other. The report must have at least one finding.
func Gravest(r *lin.Report) lin.Finding {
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
	return r.Verdict == lin.Unknown && Gravest(r).Rule == lin.RuleVacuous
}
