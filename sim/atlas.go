package sim

import (
	"slices"

	"parley/core/raft"
	"parley/core/row"
)

// atlas knows which copy of what is damaged or missing where. Whoever wants to damage something asks
// it first, and it refuses what the protocol does not promise to survive: as long as a majority of
// disks is intact, what is committed has an intact copy, and a majority can go on without the rest.
// Checkers ask it, too: a copy that was there when it was acknowledged, and is damaged since, was
// promised honestly; and only who has damage may halt.
type atlas struct{ w *world }

// allows says whether the disk of s may be damaged. A plan that goes beyond may do anything: then
// right answers and loud halts are all that is asked for.
func (a atlas) allows(s *server) bool {
	if a.w.plan.Beyond {
		return true
	}
	if a.undecided() {
		return false
	}
	lost := 0
	for _, o := range a.w.servers {
		if d := o.disk.durable(); o == s || a.damaged(o) || d.useless || len(d.scars) > 0 { // a power cut may undo a repair
			lost++
		}
	}
	return lost <= (len(a.w.servers)-1)/2
}

// allowsAstray says whether s may get a row that the log does not ask for. Whoever has it may hand it on in a
// snapshot, to any number of others. Whether anybody can then know who is right depends on who got what from
// whom (even); nothing else may be astray, and their number must be odd.
func (a atlas) allowsAstray(s *server) bool {
	sound := len(a.w.servers)%2 == 1 && !slices.ContainsFunc(a.w.servers, a.damaged)
	return (sound || a.w.plan.Beyond) && a.allows(s)
}

// undecided says that some have rows that went astray and others do not, or may come to that: by a snapshot
// that is on its way, or a power cut.
func (a atlas) undecided() bool {
	return slices.ContainsFunc(a.w.astray, func(r row.Row) bool {
		first := a.w.servers[0].disk.holds(r)
		return slices.ContainsFunc(a.w.servers, func(o *server) bool {
			return o.disk.holds(r) != first || o.disk.unsynced != nil || len(o.spools) > 0 || len(o.disk.stage.Data) > 0
		})
	})
}

// damaged says that a disk does not hold what its replica was told is saved, or holds other rows than the log makes.
func (a atlas) damaged(s *server) bool { return a.broken(s) || s.disk.useless || a.astray(s) }

// broken says that a disk does not hold what its replica was told is saved.
func (a atlas) broken(s *server) bool {
	return s.halted != "" || s.disk.wiped || s.disk.foreign != 0 || s.rolledBack || len(s.disk.scars) > 0
}

// excuses says whether a replica has a reason to halt: a broken disk of its own or, in a plan that goes beyond, of
// anybody's, because what a forgetful peer says contradicts what was. Wrong rows are none: who has them is refilled.
func (a atlas) excuses(s *server) bool {
	return a.broken(s) || a.w.plan.Beyond && slices.ContainsFunc(a.w.servers, a.broken)
}

// holds says whether the disk of s durably holds entry i, or did until it was damaged. It may be
// compacted away there.
func (a atlas) holds(s *server, i raft.Index, chain raft.Chain) bool {
	has := func(d *image) bool {
		if scar := d.scarAt(i); scar != nil {
			return scar.mark.Chain == chain
		}
		e, ok := d.entry(i)
		return ok && e.Chain == chain || d.compact.Index >= i
	}
	return has(s.disk.durable()) || s.had != nil && has(s.had)
}

// wouldTell says that there are others, and that all have seen s in a life after the boot-th.
func (a atlas) wouldTell(s *server, boot uint64) bool {
	return len(a.w.servers) > 1 && !slices.ContainsFunc(a.w.servers, func(o *server) bool { return o != s && o.knows(s.id).Boot <= boot })
}

// excused says that nothing more can be asked of this cluster: it went beyond what is survived, and no
// majority is left that has not halted, with one among them that could serve; or nobody can know whose rows are
// right.
func (a atlas) excused() bool {
	differ := func(s *server) bool { return s.up && s.status.Diverged }
	return slices.ContainsFunc(a.w.astray, a.even) ||
		a.w.plan.Beyond && (!slices.ContainsFunc(a.w.servers, a.couldServe) || slices.ContainsFunc(a.w.servers, differ))
}

// even says that nobody can know whether a row that went astray is right: neither those that have it nor those that
// have not are a majority. Who is outside the core may say anything, or nothing.
func (a atlas) even(r row.Row) bool {
	core := a.w.core()
	with, without := voices(core, r)
	return min(with, without) > 0 && 2*max(with, without) <= with+without+len(a.w.servers)-len(core)
}

// voices counts those that speak for a row and against it. A replica that has its rows from another has no voice of its
// own, and those that agree with nobody else have one together (core/replica/digests.go).
func voices(of []*server, r row.Row) (with, without int) {
	var own, copies [2]int // without the row, and with it
	for _, s := range of {
		side := bit(s.disk.holds(r))
		if s.status.Copy {
			copies[side] = 1
		} else {
			own[side]++
		}
	}
	return max(own[1], copies[1]), max(own[0], copies[0])
}

// readable says that somebody who has not halted could give others an entry.
func (a atlas) readable(i raft.Index) bool {
	return slices.ContainsFunc(a.w.standing(), func(s *server) bool {
		_, there := s.disk.entry(i)
		return there && s.disk.scarAt(i) == nil
	})
}

// couldServe says that a replica has rows, and could come to lead: a majority has not halted and can vote, and the rest
// of the log, if others have more of it, is still to be had.
func (a atlas) couldServe(s *server) bool {
	votes, newest := 0, s
	for _, o := range a.w.standing() {
		if slices.ContainsFunc(o.disk.scars, func(c scar) bool { return c.index > s.disk.last() && !a.readable(c.index) }) {
			continue // it is waiting for that entry, and says nothing
		}
		votes++
		if mine, its := newest.disk.lastTerm(), o.disk.lastTerm(); its > mine || its == mine && o.disk.last() > newest.disk.last() {
			newest = o
		}
	}
	return s.halted == "" && s.disk.spoilt() == "" && s.disk.hole() == 0 && 2*votes > len(a.w.servers) &&
		(newest == s || newest.disk.compact.Index <= s.disk.last() && a.holds(s, newest.disk.compact.Index, newest.disk.compact.Chain))
}
