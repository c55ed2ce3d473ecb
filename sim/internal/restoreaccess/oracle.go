// Package restoreaccess checks that access after a restore is the intersection of the backup and the later data.
//
// A run applies random actions of users, administrators and operators to a chat state, and restores it to a random
// earlier point. It then makes the same attempts on three states: the backup, the later state and the restored state.
// An attempt must succeed after the restore exactly if it succeeds in both of the others. The oracle knows nothing about
// how the states are compared, and uses only the commands and reads of a server.
//
//	actions.go    what happens before and after the backup
//	attempts.go   what is tried, and the few attempts that are excused
//	cluster.go    a state with a log position, and the ways to sign in to it
//	restore.go    the restore itself
package restoreaccess

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/sim/plan"
)

// Result is the outcome of a run.
type Result struct {
	Findings []Finding
	// Revoked lists the kinds of attempt that the backup allowed and the later state refused, and Kept those that both
	// allowed. They show what the run has tested.
	Revoked, Kept []string
	Trace         []string // the successful actions, and the changes that the restore has reported
}

// Finding is an attempt with the wrong outcome after the restore.
type Finding struct {
	Kind    string // such as "sign in with a password"
	Subject string // the user and the credential
	Problem string
}

func (f Finding) String() string { return fmt.Sprintf("%s (%s): %s", f.Kind, f.Subject, f.Problem) }

// Run runs the simulation for a seed.
func Run(seed uint64) Result {
	w := newSimulation(plan.Dice(seed).Roll(0, 0))
	w.runActions(40 + w.random.UpTo(120))
	w.backUp()
	w.runActions(1 + w.random.UpTo(pick(w, 10, 60, 120)))

	var r Result
	w.live.raiseLevel(chat.FloorLevel) // a server does this before it serves anyone
	backup := w.backup.clone()
	backup.raiseLevel(chat.FloorLevel)
	restored, err := w.restore()
	if err == nil {
		err = restored.state.Check()
	}
	if err != nil {
		r.Findings = append(r.Findings, Finding{"restore", "the operator", err.Error()})
	} else {
		for _, a := range w.attempts(backup, restored.cluster) {
			r.checkAttempt(a, backup, restored.cluster)
		}
		r.checkAdminCanSignIn(w, restored)
	}
	r.Trace = w.trace
	return r
}

func (r *Result) checkAttempt(a accessAttempt, backup, restored *cluster) {
	report := func(problem string) { r.Findings = append(r.Findings, Finding{a.kind, a.subject, problem}) }
	worked := backup.allows(a)
	works := restored.allows(a)
	switch {
	case !worked:
		if works {
			report("works after the restore, although the backup refuses it")
		}
	case a.laterState == nil || !a.laterState.allows(a):
		r.Revoked = appendUnique(r.Revoked, a.kind)
		if works && a.laterState == nil {
			report("may happen a second time")
		} else if works {
			report("works after the restore, although the later state refuses it")
		}
	case !a.mayFail:
		r.Kept = appendUnique(r.Kept, a.kind)
		if !works {
			report("fails after the restore, although both states allow it")
		}
	}
}

// checkAdminCanSignIn tries the reset link that the operator gets if no administrator can sign in.
func (r *Result) checkAdminCanSignIn(w *simulation, restored restoredCluster) {
	code := w.newHash()
	name := restored.resetAdmin(code)
	i := slices.IndexFunc(w.people, func(p *person) bool { return p.name == name })
	if i < 0 { // no link was needed, or it is for a new account
		return
	}
	const kind = "use the operator's reset link"
	r.Kept = appendUnique(r.Kept, kind)
	c := restored.cluster
	for _, proof := range append(w.people[i].secondFactors(1<<40), w.enrolment(c, false, true)) {
		// Under mandatory SSO, the link is used with SSO instead.
		if c.useReset(name, code, w.newDevice(), "new", proof) || c.out.Result.Code == chat.LinkNeeded {
			return
		}
	}
	r.Findings = append(r.Findings, Finding{kind, name, "no administrator can sign in: " + string(c.out.Result.Code)})
}

func appendUnique(list []string, s string) []string {
	if slices.Contains(list, s) {
		return list
	}
	return append(list, s)
}
