package world

import (
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
)

// The linearizability checker has no rules for some effects, such as a new guest's removal from rooms
// (check.Ledger.FirstUnmodeled). It gets the clients' history up to the moment at which the first such entry commits. No
// client can have seen the entry by then, so that prefix must be linearizable. The chat model checks the whole run.
//
// In an unrestricted run only Porcupine's verdict counts, so the history continues up to the first entry that its model
// has no rule for (check.Ledger.FirstBeyondPorcupine).

// historyCut is the end of the part of a history that can be checked. The zero value means that all of it can.
type historyCut struct {
	entry  raft.Index
	events int // the number of events that were recorded before the entry committed
	sends  int // the number of acknowledged sends that were dropped with the rest of the history
}

// recordOperators records the commands of operators that have taken effect, and the cut if its entry has committed.
func (w *World) recordOperators() {
	r := &w.history
	list := w.Checks.TakeOperatorCommands()
	end := w.Checks.Ledger.FirstUnmodeled
	if w.Unrestricted() {
		end = w.Checks.Ledger.FirstBeyondPorcupine
	}
	if r.closed {
		return
	}
	if r.out != nil {
		end = 0
	}
	for _, c := range list {
		if end == 0 || c.At < end {
			r.procs++
			r.answer(r.begin(r.procs, c.Call), &replica.Reply{Class: session.Applied, Pos: replica.Pos{Index: c.At}, Result: c.Result})
		}
	}
	if end != 0 && r.cut.entry == 0 {
		r.cut = historyCut{entry: end, events: len(r.h.Events)}
	}
}

// dropAfterCut removes what was recorded after the cut. Commands that were in progress then keep their outcome if they
// precede the cut in the log, or never took effect.
func (r *recorder) dropAfterCut() {
	if r.cut.entry == 0 {
		return
	}
	r.cut.sends = countSendsFrom(r.h.Events, r.cut.entry)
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

// countSendsFrom counts the acknowledged sends at or after a log position.
func countSendsFrom(events []lin.Event, from raft.Index) (n int) {
	isSend := map[uint64]bool{}
	for i := range events {
		switch e := &events[i]; {
		case e.E == lin.Inv:
			isSend[e.ID] = e.Op == lin.OpSend || (e.Op == lin.OpRoom && e.Kind == lin.RoomSend)
		case isSend[e.ID] && e.Code == "" && e.Pos >= uint64(from):
			n++
		}
	}
	return n
}
