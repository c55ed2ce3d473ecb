package sim

import (
	"bytes"
	"math/bits"
	"slices"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// The checker "configuration":
//
//   - Any two groups that could decide now have a server in common.
//   - Each replica has the last configuration of its log in force, after cuts, snapshots and restarts, too.
//   - A leader appends a configuration only when the one before and an entry of its own term are committed.
//   - Voters change through a joint configuration, nobody gets a vote without rows, and no id is used twice. No token outlives a removal.
//   - What an operator is told agrees with the committed log.
//
// It counts majorities by itself, as do the other checkers: core's way to count is under test.

// The marks of changes.
const (
	ConfigAppended        Mark = "configuration with the same voters appended"
	JointAppended         Mark = "joint configuration appended"
	FinalAppended         Mark = "final configuration appended"
	JointInherited        Mark = "election won in the joint state"
	ConfigCut             Mark = "configuration cut from a log"
	ConfigInstalled       Mark = "configuration taken from a snapshot"
	LearnerPromoted       Mark = "learner promoted"
	LeaderRemoved         Mark = "leader begins its own removal"
	BrokenRemoved         Mark = "dead or damaged voter removed"
	AddressChanged        Mark = "new address committed"
	ChangeRejected        Mark = "change of members rejected"
	ChangeWaitsForUpgrade Mark = "change of members waits for an upgrade"
	ChangedInChaos        Mark = "voters changed while faults were on"
	ChangedWithoutSome    Mark = "voters changed while some were outside the core"
)

func changeMarks() (list []markInfo) {
	for _, m := range []Mark{ConfigAppended, JointAppended, FinalAppended, JointInherited, ConfigCut, ConfigInstalled, LearnerPromoted,
		LeaderRemoved, BrokenRemoved, AddressChanged, ChangeRejected, ChangeWaitsForUpgrade, ChangedInChaos, ChangedWithoutSome, LowestLeads} {
		list = append(list, markInfo{m, false})
	}
	return append(list, markInfo{HigherLeads, true})
}

// group is a set of servers, a bit for each id.
type group uint16

func groupOf(ids ...raft.ID) (g group) {
	for _, id := range ids {
		g |= 1 << id
	}
	return g
}

// those are the servers of which something holds.
func (w *world) those(holds func(*server) bool) (g group) {
	for _, s := range w.servers {
		if holds(s) {
			g |= 1 << s.id
		}
	}
	return g
}

func (g group) size() int { return bits.OnesCount16(uint16(g)) }

func (g group) ids() (ids []raft.ID) {
	for ; g != 0; g &= g - 1 {
		ids = append(ids, raft.ID(bits.TrailingZeros16(uint16(g))))
	}
	return ids
}

// short gives how many of how many voters a group has in a half where that is no majority; of 0: there is no such half.
func (g group) short(c *raft.Members) (has, of int) {
	for _, half := range [...][]raft.ID{c.Voters, c.Old} {
		if has = (g & groupOf(half...)).size(); len(half) > 0 && 2*has <= len(half) {
			return has, len(half)
		}
	}
	return 0, 0
}

func (g group) decides(c *raft.Members) bool {
	_, of := g.short(c)
	return of == 0
}

// members is the last committed configuration.
func (k *checks) members() *raft.Members { return k.configs[len(k.configs)-1] }

// membersAt is the configuration as of a committed entry.
func (k *checks) membersAt(at raft.Index) *raft.Members {
	i := len(k.configs) - 1
	for k.configs[i].Index > at {
		i--
	}
	return k.configs[i]
}

// inForce is the configuration that a running replica counts by.
func (s *server) inForce() *raft.Members { return s.machine.Raft().Members() }

// configured looks at the configuration of a replica after a step.
func (k *checks) configured(s *server, st *raft.Status) {
	w, was, c := k.w, &k.order.seen[s.id-1], s.inForce()
	won := s.leads() != 0 && was.led != s.leads()
	if w.failure != nil || c == was.members && !won && (!w.operators.active || st.Last == was.last) {
		return
	}
	k.looked(ofConfiguration)
	if want := k.lastInLog(s, st); c.Index != want.Index || c != was.members && !bytes.Equal(c.Encode(), want.Encode()) {
		k.fail(ofConfiguration, "n%d counts by the configuration of entry %d, and its log has that of entry %d\nit has %v, the log %v", s.id, c.Index, want.Index, c, want)
	}
	if won || c != was.members {
		k.intersect()
	}
	w.markIf(won && c.Joint(), JointInherited, s.name)
	switch {
	case was.members == nil || c == was.members:
	case s.leads() != 0:
		k.appended(s, st, was.members, c)
	default:
		w.markIf(c.Index <= was.members.Index, ConfigCut, s.name)
		w.markIf(c.Index > was.last.Index && c.Index <= st.Compact.Index, ConfigInstalled, s.name)
	}
}

func (k *checks) lastInLog(s *server, st *raft.Status) *raft.Members {
	for i := st.Last.Index; i > st.Commit; i-- {
		if list, _ := s.machine.Raft().Entries(i, 0); list[0].Kind == raft.Configuration {
			c, _ := raft.MembersOf(&list[0])
			return c
		}
	}
	return k.membersAt(st.Commit)
}

// backers are those who could elect a replica now, by their logs, or acknowledge to it as a leader, by their terms.
func (k *checks) backers(s *server) group {
	if !s.up || s.machine.Raft() == nil || !s.inForce().Votes(s.id) {
		return 0
	}
	last := s.lastMark()
	return k.w.those(func(o *server) bool {
		d := o.disk.durable()
		return o.halted == "" && !o.rolledBack &&
			(d.hard.Term <= s.leads() || d.lastTerm() < last.Term || d.lastTerm() == last.Term && d.last() <= last.Index)
	})
}

// intersect tries to divide the servers so that each side could decide.
func (k *checks) intersect() {
	for i, a := range k.w.servers {
		ofA := k.backers(a)
		if ofA == 0 || !k.w.operators.active || !ofA.decides(a.inForce()) {
			continue
		}
		for _, b := range k.w.servers[:i] {
			ofB := k.backers(b)
			if ofB == 0 || slices.Equal(a.inForce().Voters, b.inForce().Voters) {
				continue
			}
			for side := ofA; side != 0; side = (side - 1) & ofA {
				if rest := ofB &^ side; side.decides(a.inForce()) && rest.decides(b.inForce()) {
					k.fail(ofConfiguration, "n%d and n%d could both decide, with no server in common\nn%[1]d with %[3]v, of %[4]v\nn%[2]d with %[5]v, of %[6]v",
						a.id, b.id, side.ids(), a.inForce(), rest.ids(), b.inForce())
					return
				}
			}
		}
	}
}

// appended looks at a configuration that a leader has just put into its log.
func (k *checks) appended(s *server, st *raft.Status, from, to *raft.Members) {
	w := k.w
	w.tape.tell(Fact{Kind: FactMembers, On: node(s.id), N: uint64(to.Index), Text: to.String()})
	same := *from
	same.Index = to.Index
	switch {
	case st.Commit < from.Index || from.Joint() && (to.Joint() || !slices.Equal(from.Voters, to.Voters)):
		k.fail(ofConfiguration, "n%d appends a configuration as entry %d while that of entry %d is under way, with commit %d", s.id, to.Index, from.Index, st.Commit)
	case st.Commit == 0 || k.ghost[st.Commit-1].Term != st.Role.Term:
		k.fail(ofConfiguration, "n%d appends a configuration as entry %d before it has committed anything of term %d", s.id, to.Index, st.Role.Term)
	case !slices.Equal(from.Voters, to.Voters) && !slices.Equal(from.Voters, to.Old):
		k.fail(ofConfiguration, "n%d changes the voters with entry %d, without the joint state", s.id, to.Index)
	case to.Next < from.Next || slices.ContainsFunc(to.IDs(), func(id raft.ID) bool { return id < from.Next && !from.Has(id) }):
		k.fail(ofConfiguration, "n%d uses an id again in entry %d", s.id, to.Index)
	case groupOf(from.IDs()...)&^groupOf(to.IDs()...) != 0 && slices.ContainsFunc(to.Tickets, unused):
		k.fail(ofConfiguration, "n%d removes a server with entry %d, which may still have a token to come back with", s.id, to.Index)
	case bytes.Equal(same.Encode(), to.Encode()):
		k.fail(ofConfiguration, "n%d appends the configuration of entry %d once more, as entry %d", s.id, from.Index, to.Index)
	case to.Joint():
		w.mark(JointAppended, s.name)
		w.markIf(!slices.Contains(to.Voters, s.id), LeaderRemoved, s.name)
	case from.Joint():
		w.mark(FinalAppended, s.name)
	default:
		w.mark(ConfigAppended, s.name)
	}
	for _, id := range to.Voters {
		if ops := &w.operators; w.server(id).older && !slices.Contains(ops.removing, id) && !slices.Contains(ops.replacing, id) {
			k.fail(ofLevels, "n%d appends a configuration as entry %d, and n%d, which is to stay, cannot read it", s.id, to.Index, id)
		}
		if o := w.server(id); !from.Votes(id) && o.disk.applied == 0 && !o.rolledBack {
			k.fail(ofConfiguration, "n%d gives n%d a vote with entry %d, before that has any rows", s.id, id, to.Index)
		}
	}
}

// reconfigured notes a configuration that was just committed.
func (k *checks) reconfigured(e *raft.Entry) {
	w, from := k.w, k.members()
	to, _ := raft.MembersOf(e) // a replica has read it
	w.markIf(from.Joint() && !w.healed, ChangedInChaos, "")
	for _, s := range w.members() {
		w.markIf(from.Votes(s.id) && !to.Has(s.id) && w.atlas.broken(s), BrokenRemoved, s.name)
		w.markIf(s.moved && from.Server(s.id).Address != s.self.Address && to.Server(s.id).Address == s.self.Address, AddressChanged, s.name)
		if !from.Votes(s.id) && to.Votes(s.id) {
			w.mark(LearnerPromoted, s.name)
			w.request(Fault{}, *s.joined, nil) // as if it had lost its directory, and still had token and key
		}
	}
	k.configs = append(k.configs, to)
}

// changeAnswered looks at an answer, if it is one that ends a change.
func (k *checks) changeAnswered(s *server, r *replica.Reply) {
	for _, call := range s.calls {
		c, ok := call.Query.(replica.Change)
		if ok && call.Conn == r.Conn && call.ID == r.ID && (r.Class == session.Applied || r.Class == session.Rejected) {
			k.changeDecided(s, call, &c, r)
		}
	}
}

func (k *checks) changeDecided(s *server, call *openCall, c *replica.Change, r *replica.Reply) {
	k.looked(ofConfiguration)
	before := k.membersAt(call.committed)
	since := k.configs[slices.Index(k.configs, before):]
	if r.Class == session.Rejected {
		k.w.mark(ChangeRejected, s.name)
		if !slices.ContainsFunc(since, func(m *raft.Members) bool { return mayReject(m, c, call.Date) }) {
			k.fail(ofConfiguration, "n%d rejects a change that the committed configuration allows\nasked to %s among %v, it says: %s", s.id, changeText(c), before, r.Why)
		}
		return
	}
	at, done := k.membersAt(r.Pos.Index), false
	switch c.Kind {
	case replica.Invite:
		done = ticketIn(at, c) != nil
	case replica.Join:
		id := replica.WithKey(at, c.Server.Key)
		if done = id != 0; before.Votes(id) {
			k.fail(ofConfiguration, "n%d lets an empty directory join as n%d, which has voted before", s.id, id)
		}
	case replica.Remove:
		done = !slices.ContainsFunc(c.IDs, at.Has)
	case replica.Lead:
		for i := max(1, call.committed); int(i) <= len(k.ghost); i++ {
			done = done || k.raft.leaders[k.ghost[i-1].Term] == c.IDs[0]
		}
	}
	if !done {
		k.fail(ofConfiguration, "n%d says that a change is in force with entry %d, and it is not\nit was asked to %s; there are %v", s.id, r.Pos.Index, changeText(c), at)
	}
}

func unused(t raft.Ticket) bool { return len(t.UsedBy) < int(t.Uses) }

func ticketIn(m *raft.Members, c *replica.Change) *raft.Ticket {
	if i := slices.IndexFunc(m.Tickets, func(t raft.Ticket) bool { return t.Hash == c.Ticket.Hash }); i >= 0 {
		return &m.Tickets[i]
	}
	return nil
}

// mayReject says that a configuration has a reason against what simulated operators ask.
func mayReject(m *raft.Members, c *replica.Change, dateMs int64) bool {
	switch old := c.Ticket.InsteadOf; c.Kind {
	case replica.Invite:
		return old != 0 && !m.Has(old) || old == 0 && len(m.Voters) == maxVoters
	case replica.Join:
		t, id := ticketIn(m, c), replica.WithKey(m, c.Server.Key)
		return t == nil || m.Votes(id) || id == 0 && (dateMs >= t.UntilMs || !unused(*t) || slices.Contains(t.UsedBy, c.Server.Key) || len(m.Servers) == raft.MaxServers)
	case replica.Remove:
		return slices.Max(c.IDs) >= m.Next || groupOf(m.Voters...)&^groupOf(c.IDs...) == 0
	}
	return !slices.Contains(m.Voters, c.IDs[0])
}
