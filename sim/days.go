package sim

import (
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// DaysPass has Arg hours pass at once on the monotonic clock of the leader, from which cluster time comes.
//
// While clients wait for answers, less than a week passes in all: beyond that nothing is promised to them. But a world that had
// this fault grows old at its end, by some months, so that tombstones expire and idle devices are closed.
const DaysPass FaultKind = "days-pass"

func dayFaults() []family {
	return []family{{kind: DaysPass, chance: 250_000,
		aim: func(r *roll, p *Plan, f *Fault) {
			at(CommandProposed, 4)(r, p, f)
			f.Arg = uint64(r.logUpTo(100))
		},
		strike: func(w *world, f Fault) {
			by := min(time.Duration(f.Arg%1000)*time.Hour, answersKept-day-w.aged)
			w.aged += by
			w.serverOf(f).leap(by)
		},
	}}
}

// leap moves the clock of a server on. A command comes before the next tick, so that an entry has the new time even if the
// leader then misses its followers and steps down.
func (s *server) leap(by time.Duration) {
	if open := s.w.checks.ledger.open(0); s.up && !s.paused && len(open) > 0 && by > 0 {
		s.w.say(node(s.id), "sees %d hours pass", by/time.Hour)
		s.clock.start, s.tickAt = s.clock.start+by, noTick
		s.trouble(0)
		s.void(open[0], farAhead+s.w.calls)
	}
}

// growOld lets days and weeks pass. Each time a replica restarts, every device asks for its last answer again, and every other
// one that is open gives a new command.
func (w *world) growOld() {
	k, r := &w.checks, w.dice.roll(diceClock, hashText("old"))
	w.restartAll() // no feed is reported any more
	deserted := raft.Index(len(k.ghost))
	for _, by := range []time.Duration{answersKept - w.aged - time.Hour, r.between(2*time.Hour, answersKept), 10 * answersKept, 3 * answersKept} {
		if !w.calm() {
			return
		}
		w.announce("the cluster grows older")
		w.leader().leap(by)
		w.run(w.now + heartbeat)
		standing := w.standing()
		w.kill(standing[r.upTo(len(standing))], time.Millisecond)
		if !w.calm() {
			return
		}
		lead := w.leader()
		for i, d := range k.ledger.all {
			if last := uint64(len(d.decisions)); lead.up {
				lead.ask(replica.Call{Device: d.id, Token: d.token, DSeq: last + bit(d.closed == 0 && i%2 == 0), Through: last - 1,
					Command: chat.Void{}, Origin: device(d.id)})
			}
		}
	}
	if !w.runUntil(time.Minute, func() bool { return k.overdue(deserted) == "" }) {
		k.fail(ofAccounts, "%s", k.overdue(deserted))
	}
	s := w.standing()[0]
	if w.runUntil(time.Minute, func() bool { return s.status.Durable == s.status.Applied }) {
		k.reloaded(s)
	} else if s.up {
		k.fail(ofDigest, "n%d has not written the rows of entry %d in a quiet minute", s.id, s.status.Applied)
	}
	if w.calm() {
		k.equal()
	}
}

// overdue names a device that is open though nobody has used it for too long. Up to the entry deserted it may have listened.
func (k *checks) overdue(deserted raft.Index) string {
	for _, d := range k.ledger.open(0) {
		if idle := k.between(max(d.used, deserted), raft.Index(len(k.ghost))); idle > devicesKept+day {
			return fmt.Sprintf("device %s is still open, %v after it was last used", device(d.id), idle.Round(time.Second))
		}
	}
	return ""
}
