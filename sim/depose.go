package sim

import (
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// Depose has a leader hear no peer any more, just when it has proposed a command. Its callers stay. Among other faults it
// rarely lives until it learns what became of their commands, so a world that had this fault repeats it at its end.
const Depose FaultKind = "depose"

func deposeFaults() []family {
	return []family{{kind: Depose, chance: 250_000, shortest: 500 * time.Millisecond, aim: at(CommandProposed, 20), strike: func(w *world, f Fault) {
		w.sever(f, func(_, to raft.ID) bool { return to == w.serverOf(f).id })
	}}}
}

// depose leaves a leader with commands that its successor commits, and with more that nobody else gets. It learns which are
// which from a snapshot or, in one world of three, from a log that stays shorter than its own was. The checkers "answers" and
// "latency" see what it tells the callers.
func (w *world) depose() {
	plan := w.plan
	defer func() { w.plan = plan }()
	compacts := w.dice.roll(diceLife, hashText("depose")).upTo(3) > 0
	if w.plan.Knobs = plan.Knobs.plainReplicas(); compacts {
		w.plan.Knobs.KeepEntries = 1
	}
	if w.restartAll(); !w.calm() {
		return
	}
	old, d := w.leader(), w.checks.ledger.open(0)[0]
	w.announce("n%d is cut off from its peers, with commands under way", old.id)
	for i := range uint64(6) {
		for _, s := range w.servers {
			w.exiles.cut[s.id][old.id], w.exiles.cut[old.id][s.id] = true, i > 0
		}
		next := uint64(len(d.decisions)) + 1
		old.ask(replica.Call{Device: d.id, Token: d.token, DSeq: next + i, Through: next - 1, Command: chat.Void{}})
		w.run(w.now + healedFar)
	}
	w.runUntil(5*time.Second, func() bool { return w.succeeded(old) })
	if lead, end := w.leader(), old.status.Raft.Last.Index; compacts && lead != nil {
		w.load(lead, func() bool { return lead.status.Raft.Last.Index <= end })
		w.runUntil(5*time.Second, func() bool { return lead.status.Raft.Compact.Index > end })
	}
	w.pardon()
	if !w.runUntil(time.Minute, func() bool { return len(old.calls) == 0 || !old.up }) && len(old.calls) > 0 {
		w.checks.fail(ofAnswers, "n%d has been back with its peers for a minute, and has not answered %v", old.id, old.calls[0])
	}
}
