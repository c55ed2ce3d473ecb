package world

import (
	"slices"
	"strings"

	lin "parley/linearizability"
	"parley/sim/internal/check"
	"parley/sim/internal/cluster"
	"parley/sim/internal/result"
	"parley/sim/plan"
)

// This file checks the clients' histories for linearizability, and assembles the run's result.

// Result checks the history and returns the outcome of the run.
func (w *World) Result() result.Result {
	if w.loadCluster != nil {
		return w.loadResult()
	}
	w.ReportProgress(0)
	w.Trace.End(w.View().Servers())
	r := result.Result{Plan: w.Plan, Pinned: w.Plan, Trace: uint64(w.Trace), Stopped: w.StateBeforeFailure()}
	r.Pinned.Faults = w.pinned
	r.Pinned.Unstruck = w.uninjectedKinds()
	result.SetSkipped(&r, w.Pool.Skipped())
	result.SetSuccesses(&r, slices.Clone(w.Checks.Counts.Successes[:]))
	pinExiles(&r.Pinned, w.ExilesByPhase())
	for _, c := range w.Pool.Clients[:w.Plan.Clients] {
		r.Begun = append(r.Begun, min(c.OpsBegun(), len(w.Plan.Script(c.Number))))
	}
	w.closeHistory()
	r.History = w.History.Contents()
	r.History.Meta = w.historyMeta()
	r.Report = w.checkHistory(r.History)
	w.Stats.Porcupine = r.Report.Counts
	if failed := w.checkEpilogueHistories(); failed != nil {
		r.History = failed
		r.Report = lin.Report{}
	}
	w.explainer.RecordFailureContext(r.History, w.isCheckingEarlierLog())
	r.Stats = w.Statistics()
	r.Failure = w.Failure()
	if f := r.Failure; f != nil && f.Checker == cluster.StoppedByCaller {
		r.Stopped = w.Dump() + w.Pool.DumpClients()
		r.Failure = nil
	}
	if f := r.Failure; f != nil && f.Checker == cluster.OutsideGuarantees {
		r.Failure = nil
	}
	return r
}

// checkHistory checks a history with Porcupine and the audits, unless they are disabled, and fails the run if it is
// illegal. An unknown verdict is only counted.
//
// A replica that halts or panics shows that something is wrong, but often not the cause. A violation in the history
// therefore replaces such a failure. Any other earlier failure skips the check.
func (w *World) checkHistory(h *lin.History) lin.Report {
	halt := w.Failure()
	checkers := slices.DeleteFunc([]string{check.Porcupine, check.AuditChecker}, func(name string) bool {
		return slices.Contains(w.Without, name)
	})
	if len(checkers) == 0 || (halt != nil && halt.Checker != "halt" && halt.Checker != "invariant") {
		return lin.Report{}
	}
	for _, name := range checkers {
		w.Checks.Looked(name)
	}
	report := lin.Check(h, lin.Options{Budget: check.PorcupineBudget, AssumeComplete: true,
		NoAudits: !slices.Contains(checkers, check.AuditChecker)})
	for _, f := range report.Findings {
		checker := check.AuditChecker
		if f.Rule == lin.RuleSearch {
			checker = check.Porcupine
		}
		if f.Verdict != lin.Illegal || !slices.Contains(checkers, checker) {
			continue
		}
		// Split the message, because failure reports truncate long lines.
		text := strings.NewReplacer(": ", "\n", ", but ", "\nbut ", ", although ", "\nalthough ", "; ", "\n").Replace(f.Text)
		if halt != nil {
			halt.Text = text + "\n" + halt.Checker + ": " + halt.Text
			halt.Checker = checker
		} else {
			w.Fail(checker, "%s", text)
		}
		w.Failure().Rule = f.Rule
		break
	}
	return report
}

// epilogueHistory is a finished history, which is checked at the end of the run.
type epilogueHistory struct {
	*lin.History
	calls int // the number of calls that servers responded to
	// logGeneration is the value of World.logGeneration while this history was recorded.
	logGeneration int
}

// checkEpilogueHistories checks the epilogue's histories. It returns the first that fails, or nil.
func (w *World) checkEpilogueHistories() *lin.History {
	for _, h := range w.epilogueHistories {
		if w.Failed() {
			break
		}
		w.checkedLogGeneration = h.logGeneration
		w.Stats.EpilogueCalls += h.calls
		w.Stats.EpiloguePorcupine.Add(w.checkHistory(h.History).Counts)
		if w.Failed() {
			w.Failure().Text = strings.Replace(w.Failure().Text+"\n", "\n", ", in the history of the final phase\n", 1)
			return h.History
		}
	}
	return nil
}

// historyMeta returns the header of a history, which tells the linearizability checker which rules apply.
func (w *World) historyMeta() lin.Meta {
	login := lin.LoginExclusive
	if w.Plan.Multi {
		login = lin.LoginMulti
	}
	return lin.Meta{Clock: lin.ClockEvent, Positions: lin.PositionsEvery, Seed: w.Plan.Seed & (1<<53 - 1),
		Rules: lin.Rules{Login: login, Expiry: lin.ExpiryLogged}}
}

// closeHistory ends the history, after the clients have abandoned their pending calls.
func (w *World) closeHistory() {
	if w.History.Closed() {
		return
	}
	for _, c := range w.Pool.Clients {
		c.Abandon("the world ended")
	}
	w.History.Finish()
}

// pinExiles writes into p which servers actually stayed faulty in each liveness phase, and removes the phases that the
// run didn't reach.
func pinExiles(p *plan.Plan, exilesByPhase [][]plan.Exile) {
	p.Again = slices.Clone(p.Again[:min(len(p.Again), max(0, len(exilesByPhase)-1))])
	p.Liveness.Exiles = nil
	for i, exiles := range exilesByPhase {
		if i == 0 {
			p.Liveness.Exiles = exiles
		} else {
			p.Again[i-1].Exiles = exiles
		}
	}
}

// isCheckingEarlierLog reports whether the history that is being checked belongs to a log that has since been replaced.
func (w *World) isCheckingEarlierLog() bool { return w.checkedLogGeneration != w.logGeneration }
