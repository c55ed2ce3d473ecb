package sim

import "parley/sim/internal/shrink"

// ShrinkOptions say what to make small, and how candidates are tried.
type ShrinkOptions struct {
	Plan Plan // it fails

	// Try runs trials, in any order and many at once if it likes, and gives their results in the order of
	// the trials. What stands behind the first good one need not be run, and stays the zero Result. A
	// list that is shorter ends the search. Nil: one after the other.
	Try func(trials []Trial, good func(Result) bool) []Result

	Options Options // of the run that failed: its codec, and the checks and faults of one's own

	Most int           // trials; 0: 4000, and no more events in all than a minute of processor time has
	Told func(*Shrunk) // is called after every step forward; may be nil
}

// Trial is a candidate: a plan, and how many events its run may take.
type Trial struct {
	Plan    Plan
	Events  uint64
	Options Options // what else holds for the run
}

// Run runs a trial. Whatever happens inside is a result.
func (t Trial) Run() Result {
	t.Options.Events = t.Events
	return RunWith(t.Plan, t.Options)
}

// Shrink looks for the smallest plan that fails as the given one does. It is the same search every
// time, however trials are run. A plan that does not fail comes back as it is.
func Shrink(o ShrinkOptions) Shrunk {
	if o.Try == nil {
		o.Try = inTurn
	}
	try := func(candidates []shrink.Candidate, good func(Result) bool) []Result {
		var trials []Trial
		for _, c := range candidates {
			trials = append(trials, Trial{Plan: c.Plan, Events: c.Events, Options: o.Options})
		}
		return o.Try(trials, good)
	}
	record := func(p Plan) *Tape { return o.Options.Case(p).Tape }
	return shrink.Search{Plan: o.Plan, Try: try, Check: o.Options.catalog().Check, Record: record, Most: o.Most, Told: o.Told}.Run()
}

func inTurn(trials []Trial, good func(Result) bool) []Result {
	out := make([]Result, len(trials))
	for i, t := range trials {
		if out[i] = t.Run(); good(out[i]) {
			break
		}
	}
	return out
}
