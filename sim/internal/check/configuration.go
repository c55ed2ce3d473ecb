package check

import (
	"bytes"
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
	"parley/sim/internal/view"
)

// The "configuration" checker verifies the safety of membership changes:
//
//   - Any two quorums that could make a decision now have a server in common.
//   - Each replica uses the last configuration in its log, even after truncations, snapshots and restarts.
//   - A leader appends a configuration only when the previous one and an entry of its own term are committed.
//   - Voters change through a joint configuration, a server becomes a voter only when it has the data, and no ID is
//     reused. Removing a server revokes all unused join tokens.
//   - Responses to operators agree with the committed log, and each configuration follows the rules in
//     configuration_rules.go.
//
// Like the other checkers, it computes majorities itself, because core's quorum logic is under test.

const ofConfiguration = "configuration"

func configurationChecker() Checker {
	return Checker{
		Name:   ofConfiguration,
		Demand: "any two quorums overlap, and membership changes happen one at a time and as reported to the operator",
		Begin: func(k *Checks) Hooks {
			return Hooks{Stepped: func(step view.Step) {
				k.checkActiveConfig(step.Server, step.In, &step.Server.Status.Raft)
				if k.w.MembersMayChange() && !k.reporter.Failed() {
					k.checkMembershipStep(step.Server, step.In)
				}
			}}
		},
	}
}

// Members returns the last committed configuration.
func (k *Checks) Members() *raft.Members { return k.Configs[len(k.Configs)-1] }

// MembersAt returns the configuration that was active at a committed entry.
func (k *Checks) MembersAt(at raft.Index) *raft.Members {
	i := len(k.Configs) - 1
	for k.Configs[i].Index > at {
		i--
	}
	return k.Configs[i]
}

// checkActiveConfig checks a replica's active configuration after a step.
func (k *Checks) checkActiveConfig(s *view.Server, in replica.Input, st *raft.Status) {
	w := k.w
	was := &k.order.seen[s.ID-1]
	c := s.InForce()
	won := s.LeaderTerm() != 0 && was.led != s.LeaderTerm()
	nothingNew := c == was.members && !won && (!w.MembersMayChange() || st.Last == was.last)
	if k.reporter.Failed() || nothingNew {
		return
	}
	k.Looked(ofConfiguration)
	if want := k.lastConfigInLog(s, st); c.Index != want.Index ||
		(c != was.members && !bytes.Equal(c.Encode(), want.Encode())) {
		k.fail(ofConfiguration,
			"n%d uses the configuration of entry %d, but the latest one in its log is entry %d\ngot %v, expected %v",
			s.ID, c.Index, want.Index, c, want)
	}
	if won || c != was.members {
		k.checkQuorumsIntersect()
	}
	k.markOn(won && c.Joint(), coverage.JointInherited, s.Name)
	switch {
	case was.members == nil || c == was.members:
	case s.LeaderTerm() != 0:
		k.checkAppendedConfig(s, in, st, was.members, c)
	default:
		k.markOn(c.Index <= was.members.Index, coverage.ConfigCut, s.Name)
		k.markOn(c.Index > was.last.Index && c.Index <= st.Compact.Index, coverage.ConfigInstalled, s.Name)
	}
}

func (k *Checks) lastConfigInLog(s *view.Server, st *raft.Status) *raft.Members {
	for i := st.Last.Index; i > st.Commit; i-- {
		if list, _ := s.Machine.Raft().Entries(i, 0); list[0].Kind == raft.Configuration {
			c, _ := raft.MembersOf(&list[0])
			return c
		}
	}
	return k.MembersAt(st.Commit)
}

// possibleSupporters returns the servers that could form a quorum for the given server now: those whose logs would let
// them vote for it, and those whose terms would let them acknowledge its entries as leader.
func (k *Checks) possibleSupporters(s *view.Server) ServerSet {
	if !s.Up || s.Machine.Raft() == nil || !s.InForce().Votes(s.ID) {
		return 0
	}
	last := s.Status.Raft.Last
	return k.serversWhere(func(o *view.Server) bool {
		d := o.Disk.Durable()
		if o.Halted != "" || o.HasLostData {
			return false
		}
		return d.Hard.Term <= s.LeaderTerm() || d.LastTerm() < last.Term ||
			(d.LastTerm() == last.Term && d.Last() <= last.Index)
	})
}

// checkQuorumsIntersect fails if the servers can be split into two disjoint sets that could each form a quorum.
func (k *Checks) checkQuorumsIntersect() {
	for i, a := range k.w.Servers() {
		ofA := k.possibleSupporters(a)
		if ofA == 0 || !k.w.MembersMayChange() || !ofA.Decides(a.InForce()) {
			continue
		}
		for _, b := range k.w.Servers()[:i] {
			ofB := k.possibleSupporters(b)
			if ofB == 0 || slices.Equal(a.InForce().Voters, b.InForce().Voters) {
				continue
			}
			for side := ofA; side != 0; side = (side - 1) & ofA {
				if rest := ofB &^ side; side.Decides(a.InForce()) && rest.Decides(b.InForce()) {
					k.fail(ofConfiguration,
						"n%d and n%d have quorums that don't overlap\nn%[1]d: quorum %[3]v of configuration %[4]v\nn%[2]d: quorum %[5]v of configuration %[6]v",
						a.ID, b.ID, side.IDs(), a.InForce(), rest.IDs(), b.InForce())
					return
				}
			}
		}
	}
}

// checkAppendedConfig checks a configuration that a leader has just appended to its log.
func (k *Checks) checkAppendedConfig(s *view.Server, in replica.Input, st *raft.Status, from, to *raft.Members) {
	k.reporter.Tell(tape.Fact{Kind: tape.FactMembers, On: tape.Node(s.ID), N: uint64(to.Index), Text: to.String()})
	same := *from
	same.Index = to.Index
	switch {
	case st.Commit < from.Index || (from.Joint() && (to.Joint() || !slices.Equal(from.Voters, to.Voters))):
		k.fail(ofConfiguration,
			"n%d appended a configuration as entry %d before the previous one, entry %d, was complete (commit %d)",
			s.ID, to.Index, from.Index, st.Commit)
	case st.Commit == 0 || k.Log[st.Commit-1].Term != st.Role.Term:
		k.fail(ofConfiguration,
			"n%d appended a configuration as entry %d before committing an entry in its own term %d",
			s.ID, to.Index, st.Role.Term)
	case !slices.Equal(from.Voters, to.Voters) && !slices.Equal(from.Voters, to.Old):
		k.fail(ofConfiguration, "n%d changed the voters in entry %d without a joint configuration", s.ID, to.Index)
	case to.Next < from.Next || slices.ContainsFunc(to.IDs(), func(id raft.ID) bool {
		return id < from.Next && !from.Has(id)
	}):
		k.fail(ofConfiguration, "n%d reused a server ID in entry %d\nbefore: %s\nappended: %s",
			s.ID, to.Index, describeConfig(from), describeConfig(to))
	case GroupOf(from.IDs()...)&^GroupOf(to.IDs()...) != 0 && slices.ContainsFunc(to.Tickets, hasUsesLeft):
		k.fail(ofConfiguration,
			"n%d removed a server in entry %d, but kept a join token with which that server could rejoin",
			s.ID, to.Index)
	case bytes.Equal(same.Encode(), to.Encode()):
		k.fail(ofConfiguration, "n%d appended the configuration of entry %d again, unchanged, as entry %d",
			s.ID, from.Index, to.Index)
	case to.Joint():
		k.reporter.Mark(coverage.JointAppended, s.Name)
		k.markOn(!slices.Contains(to.Voters, s.ID), coverage.LeaderRemoved, s.Name)
	case from.Joint():
		k.reporter.Mark(coverage.FinalAppended, s.Name)
	default:
		k.reporter.Mark(coverage.ConfigAppended, s.Name)
	}
	if k.reporter.Failed() {
		return
	}
	k.checkConfigFollowsRules(s, in, from, to)
	if k.reporter.Failed() {
		return
	}
	for _, id := range to.Voters {
		if o := k.server(id); !from.Votes(id) && o.Disk.Applied == 0 && !o.HasLostData {
			k.fail(ofConfiguration, "n%d promoted n%d to voter in entry %d before that server had any state",
				s.ID, id, to.Index)
		}
	}
}

// recordCommittedConfig records a configuration that has just been committed.
func (k *Checks) recordCommittedConfig(e *raft.Entry) {
	w := k.w
	from := k.Members()
	to, _ := raft.MembersOf(e) // cannot fail, because a replica has already decoded it
	k.markOn(from.Joint() && !w.Healed(), coverage.ChangedInChaos, "")
	for _, s := range w.Members() {
		k.markOn(from.Votes(s.ID) && !to.Has(s.ID) && w.Broken(s), coverage.BrokenRemoved, s.Name)
		k.markOn(s.Moved && from.Server(s.ID).Address != s.Self.Address && to.Server(s.ID).Address == s.Self.Address,
			coverage.AddressChanged, s.Name)
		if !from.Votes(s.ID) && to.Votes(s.ID) {
			k.reporter.Mark(coverage.LearnerPromoted, s.Name)

		}
	}
	k.Configs = append(k.Configs, to)
}

// ChangeAnswered checks a response if it is the final response to a membership change.
func (k *Checks) ChangeAnswered(s *view.Server, r *replica.Reply) {
	isFinal := r.Class == session.Applied || r.Class == session.Rejected
	for _, call := range k.Calls[s.ID] {
		c, ok := call.Query.(replica.Change)
		if ok && call.Conn == r.Conn && call.ID == r.ID && isFinal {
			k.checkFinalChangeResponse(s, call, &c, r)
		}
	}
}

func (k *Checks) checkFinalChangeResponse(s *view.Server, call *OpenCall, c *replica.Change, r *replica.Reply) {
	k.Looked(ofConfiguration)
	before := k.MembersAt(call.commitAtArrival)
	k.checkChangeResponse(s, call, c, r)
	if r.Class == session.Rejected {
		k.reporter.Mark(coverage.ChangeRejected, s.Name)
		return
	}
	at := k.MembersAt(r.Pos.Index)
	done := false
	switch c.Kind {
	case replica.Invite:
		done = findJoinToken(at, c.Ticket.Hash) != nil
	case replica.Join:
		id := KeyOwner(at, c.Server.Key)
		done = id != 0
		if before.Votes(id) {
			k.fail(ofConfiguration, "n%d let an empty data directory join as n%d, although that ID has already voted",
				s.ID, id)
		}
	case replica.Remove:
		done = !slices.ContainsFunc(c.IDs, at.Has)
	case replica.Lead:
		for i := max(1, call.commitAtArrival); int(i) <= len(k.Log); i++ {
			done = done || k.raft.leaders[k.Log[i-1].Term] == c.IDs[0]
		}
	}
	if !done {
		k.fail(ofConfiguration,
			"n%d reported a membership change as complete at entry %d, but it is not\nrequest: %s; members: %v",
			s.ID, r.Pos.Index, describe.Change(c), at)
	}
}
