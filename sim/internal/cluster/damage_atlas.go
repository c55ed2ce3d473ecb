package cluster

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
type atlas struct{ cluster *Cluster }

// Allows says whether the disk of s may be damaged. A plan that goes beyond may do anything: then
// right answers and loud halts are all that is asked for.
func (a atlas) Allows(s *Server) bool {
	return s.Member() && (a.cluster.Plan.Beyond || !a.Undecided() && 2*a.lost(s) < a.fewestVoters(s, nil))
}

// allowsRemoval says whether those that are left would still have an intact majority.
func (a atlas) allowsRemoval(ids []raft.ID) bool {
	return a.cluster.Plan.Beyond || !a.Undecided() && 2*a.lost(nil) < a.fewestVoters(nil, ids)
}

// lost counts the members that nobody can rely on, if also is one of them.
func (a atlas) lost(also *Server) int {
	return a.cluster.Those(func(s *Server) bool { return s == also || a.unreliable(s) }).Size()
}

func (a atlas) unreliable(s *Server) bool {
	d := s.Disk.Durable() // a power cut may undo a repair
	return s.Member() && (a.Damaged(s) || d.Condemned || len(d.Scars) > 0)
}

// fewestVoters is how few there may come to be while all lost ones stay, if these are removed as well.
func (a atlas) fewestVoters(lost *Server, removed []raft.ID) int {
	c := a.cluster.Checks.Members()
	n := len(c.Voters)
	if c.Joint() {
		n = min(n, len(c.Old))
	}
	reliable := a.cluster.Those(func(s *Server) bool { return c.Has(s.ID) && s != lost && !a.unreliable(s) })
	return max(1, n-(reliable&(check.GroupOf(a.cluster.Operators.removing...)|check.GroupOf(removed...))).Size())
}

// allowsAstray says whether s may get a row that the log does not ask for. Whoever has it may hand it on in a
// snapshot, to any number of others. Whether anybody can then know who is right depends on who got what from
// whom (even); nothing else may be astray, and the voters must be an odd number that stays.
func (a atlas) allowsAstray(s *Server) bool {
	sound := len(a.cluster.Checks.Members().Voters)%2 == 1 && !slices.ContainsFunc(a.cluster.Servers, a.Damaged) &&
		!slices.ContainsFunc(a.cluster.Operators.removing, a.cluster.Checks.Members().Has)
	return (sound || a.cluster.Plan.Beyond) && a.Allows(s)
}

// Undecided says that some have rows that went astray and others do not, or may come to that: by a snapshot
// that is on its way, or a power cut.
func (a atlas) Undecided() bool {
	return slices.ContainsFunc(a.cluster.astray, func(r row.Row) bool {
		first := a.cluster.Members()[0].Disk.Holds(r)
		return slices.ContainsFunc(a.cluster.Members(), func(o *Server) bool {
			return o.Disk.Holds(r) != first || o.Disk.Unsynced != nil || len(o.spools) > 0 || len(o.Disk.Staged.Data) > 0
		})
	})
}

// Damaged says that a member's disk does not hold what its replica was told is saved, or holds other rows than the log makes.
func (a atlas) Damaged(s *Server) bool {
	return s.Member() && (a.broken(s) || s.Disk.Condemned || a.Astray(s))
}

// broken says that a disk does not hold what its replica was told is saved.
func (a atlas) broken(s *Server) bool {
	return s.Halted != "" && s.Halted != NotJoined && s.Halted != WasRemoved || s.Disk.Wiped || s.Disk.Foreign != 0 || s.RolledBack || len(s.Disk.Scars) > 0
}

// Excuses says whether a replica has a reason to halt: a broken disk of its own or, in a plan that goes beyond, any
// rollback, because what a forgetful peer says contradicts what was. Wrong rows are none: who has them is refilled.
func (a atlas) Excuses(s *Server) bool {
	return a.broken(s) || a.mayBeContradicted()
}

// mayBeContradicted reports whether a server was rolled back in a plan that does not keep a majority intact.
func (a atlas) mayBeContradicted() bool {
	return a.cluster.Plan.Beyond && slices.ContainsFunc(a.cluster.Servers, func(o *Server) bool { return o.RolledBack })
}

// repairable says that only rows and entries of a disk are damaged, and that its server has always had others to fetch them from.
func (a atlas) repairable(s *Server) bool {
	d := s.Disk
	staying := check.GroupOf(a.cluster.Checks.Members().Voters...) &^ check.GroupOf(a.cluster.Operators.removing...)
	alone := staying&^check.GroupOf(s.ID) == 0 ||
		slices.ContainsFunc(a.cluster.Checks.Configs, func(c *raft.Members) bool { return check.SoleVoter(c, s.ID) })
	return !a.mayBeContradicted() && !alone && !d.Wiped && d.Foreign == 0 && !s.RolledBack && d.HeadIntact() == nil
}

// Holds says whether the disk of s durably holds entry i, or did until it was damaged. It may be
// compacted away there.
func (a atlas) Holds(s *Server, i raft.Index, chain raft.Chain) bool {
	has := func(d *disk.Image) bool {
		if scar := d.ScarAt(i); scar != nil {
			return scar.Mark.Chain == chain
		}
		e, ok := d.Entry(i)
		return ok && e.Chain == chain || d.Compact.Index >= i
	}
	return has(s.Disk.Durable()) || slices.ContainsFunc(s.had, has)
}

// Excused says that nothing more can be asked of this cluster: it went beyond what is survived, and no
// majority is left that has not halted, with one among them that could serve; or nobody can know whose rows are
// right.
func (a atlas) Excused() bool {
	return slices.ContainsFunc(a.cluster.astray, a.even) || a.stoppedByDamage() || a.stoppedForAbsent() ||
		a.cluster.Plan.Beyond && (a.lacksMajority() || slices.ContainsFunc(a.cluster.Servers, a.stopsWrites))
}

// lacksMajority reports whether corruption leaves no majority that could serve. Where members change, that is assumed while
// half of the voters of a current or requested configuration are corrupt.
func (a atlas) lacksMajority() bool {
	if a.cluster.Operators.active {
		return a.HalfIsCorrupt()
	}
	return !slices.ContainsFunc(a.cluster.Servers, a.couldServe)
}

func (a atlas) HalfIsCorrupt() bool { return 2*a.lost(nil) >= a.fewestVoters(nil, nil) }

// stopsWrites says that a server knows of a split, and that no leader takes writes all the same. Followers pass commands on
// whatever they know, so a split that only they have heard of excuses nothing.
func (a atlas) stopsWrites(s *Server) bool {
	k := a.cluster.Checks
	if !s.Up || !k.WritesStopped(s.ID) {
		return false
	}
	lead := a.cluster.Leader()
	return lead == nil || a.cluster.Exiles.Holds(lead.ID) || lead.Status.Quarantine != "" || k.WritesStopped(lead.ID)
}

// even says that nobody can know whether a row that went astray is right: neither those that have it nor those that
// have not are a majority. Who is outside the core may say anything, or nothing.
func (a atlas) even(r row.Row) bool {
	core := a.cluster.Voting(a.cluster.Core())
	with, without := a.voices(core, r)
	stopped := slices.ContainsFunc(core, func(s *Server) bool { // by one that differed, and has left the core since
		return a.stopsWrites(s) && slices.ContainsFunc(a.cluster.Voting(a.cluster.Servers), func(o *Server) bool {
			return o.Disk.Holds(r) != s.Disk.Holds(r) || a.cluster.Exiles.Holds(o.ID) && a.cluster.lastHeardDiffered(s, o, r)
		})
	})
	return (min(with, without) > 0 || stopped) && 2*max(with, without) <= with+without+len(a.cluster.Voting(a.cluster.Servers))-len(core)
}

// stoppedByDamage says that writes have stopped for the digest of a damaged disk, and the core has too few voices to outvote it.
// A store that overwrites a lost row cannot take the old one out of its digest.
func (a atlas) stoppedByDamage() bool {
	if !a.cluster.damagedDigest || !slices.ContainsFunc(a.cluster.Servers, a.stopsWrites) {
		return false
	}
	core, originals, stopped := a.cluster.Voting(a.cluster.Core()), 0, false
	for _, s := range core {
		stopped = stopped || a.stopsWrites(s)
		if !a.cluster.Checks.RowsAreCopy(s.ID) {
			originals++
		}
	}
	return stopped && max(1, originals) <= len(a.cluster.Voting(a.cluster.Servers))-len(core)
}

// stoppedForAbsent says that writes have stopped for a split which waits for an exile, or for a server that has stopped for good.
// The other voters have too few voices to settle it without them.
func (a atlas) stoppedForAbsent() bool {
	k := a.cluster.Checks
	if !slices.ContainsFunc(a.cluster.Servers, a.stopsWrites) {
		return false
	}
	voters := a.cluster.Those(func(s *Server) bool { return k.Members().Votes(s.ID) })
	absent := a.cluster.Those(func(s *Server) bool { return a.cluster.Exiles.Holds(s.ID) || s.Halted != "" })
	originals := a.cluster.Those(func(s *Server) bool { return !k.RowsAreCopy(s.ID) })
	waiting := a.cluster.Those(func(s *Server) bool { return a.stopsWrites(s) && k.SplitAwaits(&s.Server, voters&absent) })
	return voters&waiting&^absent != 0 && (voters&originals&^absent).Size() <= (voters&absent).Size()
}

// voices counts those that speak for a row and against it. A replica that has its rows from another has no voice of its
// own, and those that agree with nobody else have one together (core/replica/digests.go).
func (a atlas) voices(of []*Server, r row.Row) (with, without int) {
	var own, copies [2]int // without the row, and with it
	for _, s := range of {
		side := Bit(s.Disk.Holds(r))
		if a.cluster.Checks.RowsAreCopy(s.ID) {
			copies[side] = 1
		} else {
			own[side]++
		}
	}
	return max(own[1], copies[1]), max(own[0], copies[0])
}

// readable says that somebody who has not halted could give others an entry.
func (a atlas) readable(i raft.Index) bool {
	return slices.ContainsFunc(a.cluster.Standing(), func(s *Server) bool {
		_, there := s.Disk.Entry(i)
		return there && s.Disk.ScarAt(i) == nil
	})
}

// couldServe says that a replica has rows, and could come to lead: a majority has not halted and can vote, and the rest
// of the log, if others have more of it, is still to be had.
func (a atlas) couldServe(s *Server) bool {
	votes, newest := 0, s
	for _, o := range a.cluster.Standing() {
		if slices.ContainsFunc(o.Disk.Scars, func(c disk.Scar) bool { return c.Index > s.Disk.Last() && !a.readable(c.Index) }) {
			continue // it is waiting for that entry, and says nothing
		}
		votes++
		if mine, its := newest.Disk.LastTerm(), o.Disk.LastTerm(); its > mine || its == mine && o.Disk.Last() > newest.Disk.Last() {
			newest = o
		}
	}
	return s.Halted == "" && s.Disk.RowDamage() == "" && s.Disk.Hole() == 0 && 2*votes > len(a.cluster.Servers) &&
		(newest == s || newest.Disk.Compact.Index <= s.Disk.Last() && a.Holds(s, newest.Disk.Compact.Index, newest.Disk.Compact.Chain))
}
