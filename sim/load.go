package sim

import (
	"cmp"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// StallUnderLoad has the disk of a leader hang, while commands keep coming as long as it leads. People would pause, and wait
// for their answers.
//
// The checker "hung-disk": a leader whose disk hangs stays no longer than hungLimit, though its followers could carry it.
const StallUnderLoad FaultKind = "stall-under-load"

// hungLimit is the longest patience with a disk, a transfer that was under way and one of its own, of two timeouts each, and
// one timeout to spare.
const hungLimit = (longestPatience + 5*electionBase) * (1_000_000 + maxDriftPpm) / 1_000_000

// loadEvery is the time between two commands of a load.
const loadEvery = 5 * time.Millisecond

func loadFaults() []family {
	return []family{
		{kind: StallUnderLoad, aim: at(CommandProposed, 4), chance: 250_000, once: true, shortest: hungLimit + electionBase, longest: hungLimit + time.Second,
			strike: func(w *world, f Fault) {
				s := w.serverOf(f)
				s.stall(f)
				w.load(s, func() bool { return s.stalled > 0 && !w.checks.members().Alone(s.id) })
			}},
	}
}

// load gives a server commands without a gap, as long as it leads and something holds. Each becomes an entry and changes
// nothing, for its number is far ahead of its device's.
func (w *world) load(s *server, while func() bool) {
	open := w.checks.ledger.open(0)
	if !s.up || s.leads() == 0 || len(open) == 0 || !while() {
		return
	}
	s.later(loadEvery, "load", func() { w.load(s, while) })
	if d := open[w.calls%uint64(len(open))]; !s.paused {
		s.void(d, farAhead+w.calls)
	}
}

// void gives a server a Void of a device under a number.
func (s *server) void(d *deviceRecord, dseq uint64) {
	s.ask(replica.Call{Device: d.id, Token: d.token, DSeq: dseq, Command: chat.Void{}})
}

// ask gives a server a call at once. Only the checkers hear the answer.
func (s *server) ask(c replica.Call) {
	s.w.calls++
	c.Conn, c.ID, c.Date = farAhead, s.w.calls, s.date()
	s.take(replica.Calls{List: []replica.Call{c}})
}

// hanging looks how long a leader has waited for its disk. One without room or rows hands over anyway, as soon as it can.
func (k *checks) hanging(s *server) {
	w, st := k.w, &s.status
	saved, written := s.machine.Raft().Stored()
	waits := s.stalled > 0 && s.disk.inFlight != nil && max(written, st.Raft.Commit) > saved
	if !waits || s.leads() == 0 || s.inForce().Alone(s.id) || st.Full || st.Quarantine != "" {
		s.hung = 0
		return
	}
	k.looked(ofHungDisk)
	s.hung = cmp.Or(s.hung, w.now)
	open := w.now - max(s.hung, s.saveAt)
	w.stats.HungHeat = max(w.stats.HungHeat, int(100*open/hungLimit))
	if open > hungLimit {
		k.fail(ofHungDisk, "n%d still leads term %d, though its disk has hung for %v: its log goes up to entry %d, on the disk up to %d",
			s.id, s.leads(), open.Round(time.Millisecond), st.Raft.Last.Index, saved)
	}
}
