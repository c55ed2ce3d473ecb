// Package check contains the simulator's checkers. Each checker is registered in list.go and has a file with the name
// that appears in its failures. Files such as accounts_admin.go contain further rules for the checker named by their
// prefix.
//
// The simulation reports events to [Checks], which forwards them to each checker's [Hooks]. Checkers inspect all other
// state through a view.World. They cannot import package cluster, and must not modify the machines and disks that the
// view exposes.
//
// The ledger (ledger.go and package chatmodel) records the outcome of the committed log. Workloads also read it to
// choose meaningful operations.
package check

import (
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/session"
	"parley/core/store"
	"parley/sim/internal/tape"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Checker is a named set of rules. Each checker is declared in its own file and registered in list.go.
type Checker struct {
	Name   string      // the name that appears in failures
	Demand string      // the property that it checks, for failure reports
	Marks  []plan.Mark // the coverage points that its file declares
	// Begin is called at the start of a simulation run. It is called again after a restore or a rollback, and the
	// surviving entries are then committed and applied again. The checker's state should therefore be created by Begin.
	// Begin may be nil.
	Begin func(*Checks) Hooks
}

// Hooks are a checker's event handlers. Each may be nil.
type Hooks struct {
	// Output is called after every step, even if the replica is repairing its log or stops in this step.
	Output func(view.Step)
	// Stepped is called after Output, unless the replica is repairing its log or stops.
	Stepped func(view.Step)
	// Writing is called after the Stepped hook, for each database row that the replica's step is about to store.
	Writing func(*view.Server, row.Row)
	// Replying is called last, before the step's output is carried out. It is also called while the replica is
	// repairing its log, but not if the replica stops in this step.
	Replying  func(view.Step)
	Saved     func(*view.Server, store.Saved) // a disk has finished a save
	Committed func(*raft.Entry)               // called once per entry, before the ledger is updated
	// Applied is called once for each committed command that is executed, after the ledger (the checkers' expected
	// state) is updated.
	Applied  func(AppliedCommand)
	Answered func(Response)                        // a server responds to a call, even if no client is waiting
	Pushed   func(session.DeviceID, *replica.Push) // a device receives an event
	// Settled is called when all injected faults have healed and all replicas have applied the whole log.
	Settled func()
}

// AppliedCommand is a committed command that has just been applied to the ledger.
type AppliedCommand struct {
	Entry   *raft.Entry
	Command chat.Command  // an operator's command is wrapped in a chat.ByOperator
	Outcome *chat.Outcome // valid only during the hook
}

// Response is a response that is about to leave a server.
type Response struct {
	Server *view.Server
	Call   *OpenCall
	Reply  *replica.Reply
	Device *Device // the call's device; nil if it does not exist in the log
}

// Reporter receives the checkers' results. It is the only way in which checkers affect a simulation run.
type Reporter interface {
	Fail(checker, text string)
	Failed() bool
	Mark(plan.Mark, plan.Target)
	Tell(tape.Fact) // adds an event to the run's recording, if the run is recorded
}

// hookLists holds the non-nil hooks of all checkers, grouped by event.
type hookLists struct {
	output    []func(view.Step)
	stepped   []func(view.Step)
	writing   []func(*view.Server, row.Row)
	replying  []func(view.Step)
	saved     []func(*view.Server, store.Saved)
	committed []func(*raft.Entry)
	applied   []func(AppliedCommand)
	answered  []func(Response)
	pushed    []func(session.DeviceID, *replica.Push)
	settled   []func()
}

func (s *hookLists) add(h Hooks) {
	if h.Output != nil {
		s.output = append(s.output, h.Output)
	}
	if h.Stepped != nil {
		s.stepped = append(s.stepped, h.Stepped)
	}
	if h.Writing != nil {
		s.writing = append(s.writing, h.Writing)
	}
	if h.Replying != nil {
		s.replying = append(s.replying, h.Replying)
	}
	if h.Saved != nil {
		s.saved = append(s.saved, h.Saved)
	}
	if h.Committed != nil {
		s.committed = append(s.committed, h.Committed)
	}
	if h.Applied != nil {
		s.applied = append(s.applied, h.Applied)
	}
	if h.Answered != nil {
		s.answered = append(s.answered, h.Answered)
	}
	if h.Pushed != nil {
		s.pushed = append(s.pushed, h.Pushed)
	}
	if h.Settled != nil {
		s.settled = append(s.settled, h.Settled)
	}
}
