package result

import lin "parley/linearizability"

// Gravest returns the finding that should lead: the first of the worst verdict. "Too little seen" leads only if there
// is no other. The report must have a finding.
func Gravest(r *lin.Report) lin.Finding {
	gravest := r.Findings[0]
	for _, f := range r.Findings {
		if f.Verdict > gravest.Verdict || (gravest.Rule == lin.RuleVacuous && f.Rule != lin.RuleVacuous) {
			gravest = f
		}
	}
	return gravest
}

// IsVacuous says that the judge has seen too little, and has found nothing else.
func IsVacuous(r *lin.Report) bool {
	return r.Verdict == lin.Unknown && Gravest(r).Rule == lin.RuleVacuous
}
