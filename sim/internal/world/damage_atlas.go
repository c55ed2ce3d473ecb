package world

import (
	"slices"

	"parley/core/raft"
	"parley/core/row"
	"parley/sim/internal/check"
	"parley/sim/internal/disk"
)

// atlas knows which copy of what is damaged or missing where. Whoever wants to damage something asks
// it first, and it refuses what the protocol does not promise to survive: as long as a majority of
// disks is intact, what is committed has an intact copy, and a majority can go on without the rest.
// Checkers ask it, too: a copy that was there when it was acknowledged, and is damaged since, was
// promised honestly; and only who has damage may halt.
type atlas struct{ w *World }

// allows says whether the disk of s may be damaged. A plan that goes beyond may do anything: then
// right answers and loud halts are all that is asked for.
func (a atlas) allows(s *Server) bool {
	return s.member() && (a.w.Plan.Beyond || !a.undecided() && 2*a.lost(s) < a.fewestVoters(s, nil))
}

// allowsRemoval says whether those that are left would still have an intact majority.
func (a atlas) allowsRemoval(ids []raft.ID) bool {
	return a.w.Plan.Beyond || !a.undecided() && 2*a.lost(nil) < a.fewestVoters(nil, ids)
}

// lost counts the members that nobody can rely on, if also is one of them.
func (a atlas) lost(also *Server) int {
	return a.w.those(func(s *Server) bool { return s == also || a.unreliable(s) }).Size()
}

func (a atlas) unreliable(s *Server) bool {
	d := s.Disk.Durable() // a power cut may undo a repair
	return s.member() && (a.damaged(s) || d.Condemned || len(d.Scars) > 0)
}

// fewestVoters is how few there may come to be while all lost ones stay, if these are removed as well.
func (a atlas) fewestVoters(lost *Server, removed []raft.ID) int {
	c := a.w.Checks.Members()
	n := len(c.Voters)
	if c.Joint() {
		n = min(n, len(c.Old))
	}
	reliable := a.w.those(func(s *Server) bool { return c.Has(s.ID) && s != lost && !a.unreliable(s) })
	return max(1, n-(reliable&(check.GroupOf(a.w.operators.removing...)|check.GroupOf(removed...))).Size())
}

// allowsAstray says whether s may get a row that the log does not ask for. Whoever has it may hand it on in a
// snapshot, to any number of others. Whether anybody can then know who is right depends on who got what from
// whom (even); nothing else may be astray, and the voters must be an odd number that stays.
func (a atlas) allowsAstray(s *Server) bool {
	sound := len(a.w.Checks.Members().Voters)%2 == 1 && !slices.ContainsFunc(a.w.Servers, a.damaged) &&
		!slices.ContainsFunc(a.w.operators.removing, a.w.Checks.Members().Has)
	return (sound || a.w.Plan.Beyond) && a.allows(s)
}

// undecided says that some have rows that went astray and others do not, or may come to that: by a snapshot
// that is on its way, or a power cut.
func (a atlas) undecided() bool {
	return slices.ContainsFunc(a.w.astray, func(r row.Row) bool {
		first := a.w.members()[0].Disk.Holds(r)
		return slices.ContainsFunc(a.w.members(), func(o *Server) bool {
			return o.Disk.Holds(r) != first || o.Disk.Unsynced != nil || len(o.spools) > 0 || len(o.Disk.Staged.Data) > 0
		})
	})
}

// damaged says that a member's disk does not hold what its replica was told is saved, or holds other rows than the log makes.
func (a atlas) damaged(s *Server) bool {
	return s.member() && (a.broken(s) || s.Disk.Condemned || a.astray(s))
}

// broken says that a disk does not hold what its replica was told is saved.
func (a atlas) broken(s *Server) bool {
	return s.Halted != "" && s.Halted != notJoined && s.Halted != wasRemoved || s.Disk.Wiped || s.Disk.Foreign != 0 || s.RolledBack || len(s.Disk.Scars) > 0
}

// excuses says whether a replica has a reason to halt: a broken disk of its own or, in a plan that goes beyond, any
// rollback, because what a forgetful peer says contradicts what was. Wrong rows are none: who has them is refilled.
func (a atlas) excuses(s *Server) bool {
	return a.broken(s) || a.mayBeContradicted()
}

// mayBeContradicted reports whether a server was rolled back in a plan that does not keep a majority intact.
func (a atlas) mayBeContradicted() bool {
	return a.w.Plan.Beyond && slices.ContainsFunc(a.w.Servers, func(o *Server) bool { return o.RolledBack })
}

// repairable says that only rows and entries of a disk are damaged, and that its server has always had others to fetch them from.
func (a atlas) repairable(s *Server) bool {
	d := s.Disk
	staying := check.GroupOf(a.w.Checks.Members().Voters...) &^ check.GroupOf(a.w.operators.removing...)
	alone := staying&^check.GroupOf(s.ID) == 0 ||
		slices.ContainsFunc(a.w.Checks.Configs, func(c *raft.Members) bool { return check.SoleVoter(c, s.ID) })
	return !a.mayBeContradicted() && !alone && !d.Wiped && d.Foreign == 0 && !s.RolledBack && d.HeadIntact() == nil
}

// holds says whether the disk of s durably holds entry i, or did until it was damaged. It may be
// compacted away there.
func (a atlas) holds(s *Server, i raft.Index, chain raft.Chain) bool {
	has := func(d *disk.Image) bool {
		if scar := d.ScarAt(i); scar != nil {
			return scar.Mark.Chain == chain
		}
		e, ok := d.Entry(i)
		return ok && e.Chain == chain || d.Compact.Index >= i
	}
	return has(s.Disk.Durable()) || slices.ContainsFunc(s.had, has)
}

// excused says that nothing more can be asked of this cluster: it went beyond what is survived, and no
// majority is left that has not halted, with one among them that could serve; or nobody can know whose rows are
// right.
func (a atlas) excused() bool {
	return slices.ContainsFunc(a.w.astray, a.even) || a.stoppedByDamage() || a.stoppedForAbsent() ||
		a.w.Plan.Beyond && (a.lacksMajority() || slices.ContainsFunc(a.w.Servers, a.stopsWrites))
}

// lacksMajority reports whether corruption leaves no majority that could serve. Where members change, that is assumed while
// half of the voters of a current or requested configuration are corrupt.
func (a atlas) lacksMajority() bool {
	if a.w.operators.active {
		return a.halfIsCorrupt()
	}
	return !slices.ContainsFunc(a.w.Servers, a.couldServe)
}

func (a atlas) halfIsCorrupt() bool { return 2*a.lost(nil) >= a.fewestVoters(nil, nil) }

// stopsWrites says that a server knows of a split, and that no leader takes writes all the same. Followers pass commands on
// whatever they know, so a split that only they have heard of excuses nothing.
func (a atlas) stopsWrites(s *Server) bool {
	k := a.w.Checks
	if !s.Up || !k.WritesStopped(s.ID) {
		return false
	}
	lead := a.w.leader()
	return lead == nil || a.w.exiles.holds(lead.ID) || lead.Status.Quarantine != "" || k.WritesStopped(lead.ID)
}

// even says that nobody can know whether a row that went astray is right: neither those that have it nor those that
// have not are a majority. Who is outside the core may say anything, or nothing.
func (a atlas) even(r row.Row) bool {
	core := a.w.voting(a.w.core())
	with, without := a.voices(core, r)
	stopped := slices.ContainsFunc(core, func(s *Server) bool { // by one that differed, and has left the core since
		return a.stopsWrites(s) && slices.ContainsFunc(a.w.voting(a.w.Servers), func(o *Server) bool {
			return o.Disk.Holds(r) != s.Disk.Holds(r) || a.w.exiles.holds(o.ID) && a.w.lastHeardDiffered(s, o, r)
		})
	})
	return (min(with, without) > 0 || stopped) && 2*max(with, without) <= with+without+len(a.w.voting(a.w.Servers))-len(core)
}

// stoppedByDamage says that writes have stopped for the digest of a damaged disk, and the core has too few voices to outvote it.
// A store that overwrites a lost row cannot take the old one out of its digest.
func (a atlas) stoppedByDamage() bool {
	if !a.w.damagedDigest || !slices.ContainsFunc(a.w.Servers, a.stopsWrites) {
		return false
	}
	core, originals, stopped := a.w.voting(a.w.core()), 0, false
	for _, s := range core {
		stopped = stopped || a.stopsWrites(s)
		if !a.w.Checks.RowsAreCopy(s.ID) {
			originals++
		}
	}
	return stopped && max(1, originals) <= len(a.w.voting(a.w.Servers))-len(core)
}

// stoppedForAbsent says that writes have stopped for a split which waits for an exile, or for a server that has stopped for good.
// The other voters have too few voices to settle it without them.
func (a atlas) stoppedForAbsent() bool {
	k := a.w.Checks
	if !slices.ContainsFunc(a.w.Servers, a.stopsWrites) {
		return false
	}
	voters := a.w.those(func(s *Server) bool { return k.Members().Votes(s.ID) })
	absent := a.w.those(func(s *Server) bool { return a.w.exiles.holds(s.ID) || s.Halted != "" })
	originals := a.w.those(func(s *Server) bool { return !k.RowsAreCopy(s.ID) })
	waiting := a.w.those(func(s *Server) bool { return a.stopsWrites(s) && k.SplitAwaits(&s.Server, voters&absent) })
	return voters&waiting&^absent != 0 && (voters&originals&^absent).Size() <= (voters&absent).Size()
}

// voices counts those that speak for a row and against it. A replica that has its rows from another has no voice of its
// own, and those that agree with nobody else have one together (core/replica/digests.go).
func (a atlas) voices(of []*Server, r row.Row) (with, without int) {
	var own, copies [2]int // without the row, and with it
	for _, s := range of {
		side := bit(s.Disk.Holds(r))
		if a.w.Checks.RowsAreCopy(s.ID) {
			copies[side] = 1
		} else {
			own[side]++
		}
	}
	return max(own[1], copies[1]), max(own[0], copies[0])
}

// readable says that somebody who has not halted could give others an entry.
func (a atlas) readable(i raft.Index) bool {
	return slices.ContainsFunc(a.w.standing(), func(s *Server) bool {
		_, there := s.Disk.Entry(i)
		return there && s.Disk.ScarAt(i) == nil
	})
}

// couldServe says that a replica has rows, and could come to lead: a majority has not halted and can vote, and the rest
// of the log, if others have more of it, is still to be had.
func (a atlas) couldServe(s *Server) bool {
	votes, newest := 0, s
	for _, o := range a.w.standing() {
		if slices.ContainsFunc(o.Disk.Scars, func(c disk.Scar) bool { return c.Index > s.Disk.Last() && !a.readable(c.Index) }) {
			continue // it is waiting for that entry, and says nothing
		}
		votes++
		if mine, its := newest.Disk.LastTerm(), o.Disk.LastTerm(); its > mine || its == mine && o.Disk.Last() > newest.Disk.Last() {
			newest = o
		}
	}
	return s.Halted == "" && s.Disk.RowDamage() == "" && s.Disk.Hole() == 0 && 2*votes > len(a.w.Servers) &&
		(newest == s || newest.Disk.Compact.Index <= s.Disk.Last() && a.holds(s, newest.Disk.Compact.Index, newest.Disk.Compact.Chain))
}
