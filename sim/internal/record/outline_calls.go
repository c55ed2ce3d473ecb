package record

import (
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/tape"
	"parley/sim/internal/view"
)

// This file records in the outline how a call's entries pass through logs, disks and elections.

func positionOf(e *raft.Entry) tape.Position { return tape.Position{Index: e.Index, Term: e.Term} }

// entriesArrived records the first arrival of each entry at a server.
func (o *Outliner) entriesArrived(on, from tape.Who, entries []raft.Entry) {
	for i := range entries {
		call := o.callIn(&entries[i])
		entry := positionOf(&entries[i])
		if call != nil && !hasArrived(call, on, entry) {
			o.add(call, tape.Hop{Kind: tape.HopArrival, On: on, Peer: from, Sent: o.sentBy(from), Entry: entry})
		}
	}
}

// hasArrived reports whether a server has received an entry and not lost it since.
func hasArrived(call *tape.Call, on tape.Who, entry tape.Position) bool {
	for _, h := range slices.Backward(call.Hops) {
		if h.On == on && h.Entry == entry {
			return h.Kind != tape.HopLoss && h.Kind != tape.HopDrop
		}
	}
	return false
}

// SaveBegun records the entries that a save appends or drops.
func (o *Outliner) SaveBegun(s *view.Server, save *store.Save) {
	on := tape.Node(s.ID)
	for i := save.CutFrom; i > 0 && i <= s.Disk.Last(); i++ {
		e, ok := s.Disk.Entry(i)
		if ok && !slices.ContainsFunc(save.Append, func(a raft.Entry) bool { return a.Chain == e.Chain }) {
			o.add(o.callIn(&e), tape.Hop{Kind: tape.HopDrop, On: on, Entry: positionOf(&e)})
		}
	}
	for _, e := range save.Append {
		call := o.callIn(&e)
		o.add(call, tape.Hop{Kind: tape.HopSave, On: on, Entry: positionOf(&e)})
		if call != nil && !call.Has(tape.HopCommit) && !slices.Contains(o.savedCalls, call) {
			o.savedCalls = append(o.savedCalls, call)
		}
	}
}

// SaveInterrupted records whether the in-flight save survived a crash.
func (o *Outliner) SaveInterrupted(s *view.Server, kept bool) {
	kind := tape.HopLoss
	if kept {
		kind = tape.HopKept
	}
	for _, e := range s.Disk.InFlight.Append {
		o.add(o.callIn(&e), tape.Hop{Kind: kind, On: tape.Node(s.ID), Entry: positionOf(&e)})
	}
}

func (o *Outliner) recordCommits() {
	log := o.checks.Log
	for i := o.committed; i < len(log); i++ {
		e := &log[i]
		call := o.callIn(e)
		on := o.tape.WhoOf(o.tape.Here())
		o.byEntry[uint64(e.Index)] = call
		hop := tape.Hop{Kind: tape.HopCommit, On: on, Entry: positionOf(e), Disks: o.disksWith(e)}
		o.annotateIndirectCommit(&hop, &log[len(log)-1])
		o.add(call, hop)
	}
	o.committed = len(log) // this can decrease after a restore
}

func (o *Outliner) disksWith(e *raft.Entry) (servers []tape.Who) {
	for _, s := range o.run.Servers() {
		if held, ok := s.Disk.Durable().Entry(e.Index); ok && held.Chain == e.Chain {
			servers = append(servers, tape.Node(s.ID))
		}
	}
	return servers
}

// recordElection records which calls a new leader's log contains. A call is tracked until the first election after its commit.
func (o *Outliner) recordElection(s *view.Server) {
	if n := len(o.Phases); n > 0 && o.Phases[n-1].Name == "epilogue" { // the epilogue may have replaced the cluster
		return
	}
	term := s.Status.Raft.Role.Term
	if term < o.leaderTerm { // late votes elected a leader that has already been replaced
		return
	}
	o.leaderTerm = term
	var own tape.Position
	if last := s.Status.Raft.Last; last.Term == term {
		own = tape.Position{Index: last.Index, Term: term}
	}
	for _, call := range o.savedCalls {
		if entry, known := entryOf(s, call); known {
			o.add(call, tape.Hop{Kind: tape.HopNewLeader, On: tape.Node(s.ID), Entry: entry, LeaderEntry: own})
		}
	}
	o.savedCalls = slices.DeleteFunc(o.savedCalls, func(c *tape.Call) bool {
		return c.Has(tape.HopCommit) || c.Outcome != tape.Unanswered
	})
}

// entryOf returns the position of a call in the server's log, or zero if it is absent. known is false if that part of
// the log is compacted.
func entryOf(s *view.Server, call *tape.Call) (entry tape.Position, known bool) {
	known = true
	for _, h := range call.Hops {
		if h.Kind != tape.HopSave || h.Entry.Index > s.Status.Raft.Last.Index {
			continue
		}
		mark, ok := s.Machine.Raft().Mark(h.Entry.Index)
		if ok && mark.Term == h.Entry.Term {
			return h.Entry, true
		}
		known = known && ok
	}
	return tape.Position{}, known
}

// recordVoteRequest records that a server rejected a candidate whose log is behind its own. It skips duplicates.
func (o *Outliner) recordVoteRequest(s *view.Server, from raft.ID, ask *raft.Message) {
	last := s.Status.Raft.Last
	isBehind := ask.LogTerm < last.Term || (ask.LogTerm == last.Term && ask.Index < last.Index)
	refuses := slices.ContainsFunc(s.Out.Sends, func(m replica.PeerMessage) bool {
		return m.To == from && m.Raft != nil && m.Raft.Reject
	})
	r := tape.RefusedVote{Step: o.tape.Here(), Sent: o.sentBy(tape.Node(from)), Voter: tape.Node(s.ID),
		Candidate: tape.Node(from), PreVote: ask.Kind == raft.PreVote,
		VoterLog:     tape.Position{Index: last.Index, Term: last.Term},
		CandidateLog: tape.Position{Index: ask.Index, Term: ask.LogTerm}}
	isRepeat := slices.ContainsFunc(o.RefusedVotes, func(q tape.RefusedVote) bool {
		return q.Voter == r.Voter && q.Candidate == r.Candidate && q.CandidateLog == r.CandidateLog
	})
	if isBehind && refuses && !isRepeat {
		o.RefusedVotes = append(o.RefusedVotes, r)
	}
}
