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
	return s.member() && (a.w.plan.Beyond || !a.undecided() && 2*a.lost(s) < a.fewestVoters(s, nil))
}

// allowsRemoval says whether those that are left would still have an intact majority.
func (a atlas) allowsRemoval(ids []raft.ID) bool {
	return a.w.plan.Beyond || !a.undecided() && 2*a.lost(nil) < a.fewestVoters(nil, ids)
}

// lost counts the members that nobody can rely on, if also is one of them.
func (a atlas) lost(also *server) int {
	return a.w.those(func(s *server) bool { return s == also || a.unreliable(s) }).size()
}

func (a atlas) unreliable(s *server) bool {
	d := s.disk.durable() // a power cut may undo a repair
	return s.member() && (a.damaged(s) || d.useless || len(d.scars) > 0)
}

// fewestVoters is how few there may come to be while all lost ones stay, if these are removed as well.
func (a atlas) fewestVoters(lost *server, removed []raft.ID) int {
	c := a.w.checks.members()
	n := len(c.Voters)
	if c.Joint() {
		n = min(n, len(c.Old))
	}
	reliable := a.w.those(func(s *server) bool { return c.Has(s.id) && s != lost && !a.unreliable(s) })
	return max(1, n-(reliable&(groupOf(a.w.operators.removing...)|groupOf(removed...))).size())
}

// allowsAstray says whether s may get a row that the log does not ask for. Whoever has it may hand it on in a
// snapshot, to any number of others. Whether anybody can then know who is right depends on who got what from
// whom (even); nothing else may be astray, and the voters must be an odd number that stays.
func (a atlas) allowsAstray(s *server) bool {
	sound := len(a.w.checks.members().Voters)%2 == 1 && !slices.ContainsFunc(a.w.servers, a.damaged) &&
		!slices.ContainsFunc(a.w.operators.removing, a.w.checks.members().Has)
	return (sound || a.w.plan.Beyond) && a.allows(s)
}

// undecided says that some have rows that went astray and others do not, or may come to that: by a snapshot
// that is on its way, or a power cut.
func (a atlas) undecided() bool {
	return slices.ContainsFunc(a.w.astray, func(r row.Row) bool {
		first := a.w.members()[0].disk.holds(r)
		return slices.ContainsFunc(a.w.members(), func(o *server) bool {
			return o.disk.holds(r) != first || o.disk.unsynced != nil || len(o.spools) > 0 || len(o.disk.stage.Data) > 0
		})
	})
}

// damaged says that a member's disk does not hold what its replica was told is saved, or holds other rows than the log makes.
func (a atlas) damaged(s *server) bool {
	return s.member() && (a.broken(s) || s.disk.useless || a.astray(s))
}

// broken says that a disk does not hold what its replica was told is saved.
func (a atlas) broken(s *server) bool {
	return s.halted != "" && s.halted != notJoined && s.halted != wasRemoved || s.disk.wiped || s.disk.foreign != 0 || s.rolledBack || len(s.disk.scars) > 0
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
	return len(a.w.servers) > 1 && !slices.ContainsFunc(a.w.servers, func(o *server) bool {
		return o != s && o.halted != wasRemoved && o.knows(s.id).Boot <= boot
	})
}

// excused says that nothing more can be asked of this cluster: it went beyond what is survived, and no
// majority is left that has not halted, with one among them that could serve; or nobody can know whose rows are
// right. Where members change, a plan that goes beyond is held to safety alone.
func (a atlas) excused() bool {
	differ := func(s *server) bool { return s.up && s.status.Diverged }
	return slices.ContainsFunc(a.w.astray, a.even) || a.stoppedByDamage() ||
		a.w.plan.Beyond && (a.w.operators.active || !slices.ContainsFunc(a.w.servers, a.couldServe) || slices.ContainsFunc(a.w.servers, differ))
}

// even says that nobody can know whether a row that went astray is right: neither those that have it nor those that
// have not are a majority. Who is outside the core may say anything, or nothing.
func (a atlas) even(r row.Row) bool {
	core := a.w.voting(a.w.core())
	with, without := voices(core, r)
	stopped := slices.ContainsFunc(core, func(s *server) bool { // by one that differed, and has left the core since
		return s.up && s.status.Diverged && slices.ContainsFunc(a.w.voting(a.w.servers), func(o *server) bool {
			return o.disk.holds(r) != s.disk.holds(r) || a.w.exiles.holds(o.id) && a.w.lastHeardDiffered(s, o, r)
		})
	})
	return (min(with, without) > 0 || stopped) && 2*max(with, without) <= with+without+len(a.w.voting(a.w.servers))-len(core)
}

// stoppedByDamage says that writes have stopped for the digest of a damaged disk, and the core has too few voices to outvote it.
// A store that overwrites a lost row cannot take the old one out of its digest.
func (a atlas) stoppedByDamage() bool {
	if !a.w.damagedDigest {
		return false
	}
	core, originals, stopped := a.w.voting(a.w.core()), 0, false
	for _, s := range core {
		stopped = stopped || s.up && s.status.Diverged
		if !s.status.Copy {
			originals++
		}
	}
	return stopped && max(1, originals) <= len(a.w.voting(a.w.servers))-len(core)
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
