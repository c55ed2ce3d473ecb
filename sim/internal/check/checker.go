// Package check contains the simulator's checkers. Each checker is registered in list.go and has a file with the name
// that appears in its failures. Files such as accounts_admin.go contain further rules for the checker named by their
// prefix.
//
// The simulation reports events to [Checks], which forwards them to each checker's [Hooks]. Checkers inspect all other
// state through a view.World. They cannot import package world, and must not modify the machines and disks that the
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
	"parley/sim/internal/tape"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Checker is a set of rules under one name. Its file declares it, and list.go has a line for it.
type Checker struct {
	Name   string      // under which it fails
	Demand string      // what it wants to be true, for cards
	Marks  []plan.Mark // that its file declares
	// Begin is called when a world begins. After a restore or a rollback it is called again, and the entries that stay
	// are committed and applied anew. So the checker's state belongs in what Begin makes. It may be nil.
	Begin func(*Checks) Hooks
}

// Hooks are the events that a checker wants to see. Each may be nil.
type Hooks struct {
	// after every step, also of a replica that repairs its log or stops with this step
	Output  func(view.Step)
	Stepped func(view.Step)             // then, unless it does either
	Writing func(*view.Server, row.Row) // for each row that such a step is about to store
	// last, before the output is carried out; also while a replica repairs its log
	Replying  func(view.Step)
	Saved     func(*view.Server, replica.Saved)     // a disk has finished a save
	Committed func(*raft.Entry)                     // once for each entry, before the ledger has it
	Applied   func(Applied)                         // once for each command that runs, when the ledger has it
	Answered  func(Answer)                          // a server answers a call, whether or not anybody waits
	Pushed    func(session.DeviceID, *replica.Push) // a device is shown an event
	Settled   func()                                // all has healed, and all replicas have applied the whole log
}

// Applied is a committed command that has just run on the ledger.
type Applied struct {
	Entry   *raft.Entry
	Command chat.Command  // of an operator: a chat.ByOperator
	Outcome *chat.Outcome // valid during the hook
}

// Answer is a reply that is about to leave a server.
type Answer struct {
	Server *view.Server
	Call   *OpenCall
	Reply  *replica.Reply
	Device *Device // that the call names; nil: the log has none
}

// Findings takes what checkers find. It is the only way in which they act on a world.
type Findings interface {
	Fail(checker, text string)
	Failed() bool
	Mark(plan.Mark, plan.Target)
	Tell(tape.Fact) // adds to the tape, if there is one
}

// subscribers are the hooks of all checkers that are not nil, by event.
type subscribers struct {
	output    []func(view.Step)
	stepped   []func(view.Step)
	writing   []func(*view.Server, row.Row)
	replying  []func(view.Step)
	saved     []func(*view.Server, replica.Saved)
	committed []func(*raft.Entry)
	applied   []func(Applied)
	answered  []func(Answer)
	pushed    []func(session.DeviceID, *replica.Push)
	settled   []func()
}

func (s *subscribers) add(h Hooks) {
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
