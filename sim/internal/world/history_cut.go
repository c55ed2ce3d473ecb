package world

import (
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/sim/internal/check"
)

// The linearizability checker has no rules for some effects, such as a new guest's removal from rooms
// (check.Ledger.FirstUnmodeled). It gets the clients' history up to the moment at which the first such entry commits. No
// client can have seen the entry by then, so that prefix must be linearizable. The chat model checks the whole run.

// historyCut is the end of the part of a history that can be checked. The zero value means that all of it can.
type historyCut struct {
	entry  raft.Index
	events int // the number of events that were recorded before the entry committed
}

// operated records the commands of operators that have taken effect, and the cut if the list contains it.
func (r *recorder) operated(list []check.OperatorCommand) {
	if r.closed {
		return
	}
	var end raft.Index
	if i := slices.IndexFunc(list, func(c check.OperatorCommand) bool { return c.Unmodeled }); i >= 0 && r.out == nil {
		end = list[i].At
	}
	for _, c := range list {
		if !c.Unmodeled && (end == 0 || c.At < end) {
			r.procs++
			r.answer(r.begin(r.procs, c.Call), &replica.Reply{Class: session.Applied, Pos: replica.Pos{Index: c.At}, Result: c.Result})
		}
	}
	if end != 0 && r.cut.entry == 0 {
		r.cut = historyCut{end, len(r.h.Events)}
	}
}

// dropAfterCut removes what was recorded after the cut. Commands that were in progress then keep their outcome if they
// precede the cut in the log, or never took effect.
func (r *recorder) dropAfterCut() {
	if r.cut.entry == 0 {
		return
	}
	later := r.h.Events[r.cut.events:]
	r.h.Events = slices.Clone(r.h.Events[:r.cut.events])
	isCommand := map[uint64]bool{}
	for _, e := range r.h.Events {
		if e.E == lin.Inv && !e.IsRead() {
			isCommand[e.ID] = true
		}
	}
	for _, e := range later {
		if (e.E == lin.Entry || isCommand[e.ID]) && e.Pos < uint64(r.cut.entry) {
			r.put(e)
		}
	}
	r.phase(lin.PhaseWhole)
}
