package check

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/timing"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The "configuration" checker has its own model of the rules in docs/operating/servers.md. Each configuration that a
// leader appends must equal the model's result for the previous configuration and the request in that step, so tokens,
// addresses and replacements are never taken on trust. Each response to an operator must match the model for some
// configuration that was committed during the call.

// changeVerdict is the model's result for a membership change: either the next configuration or the reason for
// rejecting the change. If neither field is set, the change is already in effect.
type changeVerdict struct {
	nextConfig *raft.Members
	rejection  string
}

func rejectChange(format string, args ...any) changeVerdict {
	return changeVerdict{rejection: fmt.Sprintf(format, args...)}
}

// evaluateChange applies the rules to a change that is requested at the given date and feature level.
func evaluateChange(from *raft.Members, c *replica.Change, dateMs int64, level uint8) changeVerdict {
	switch c.Kind {
	case replica.Invite:
		return evaluateInvite(from, c.Ticket, dateMs)
	case replica.Join:
		return evaluateJoin(from, c, dateMs, level)
	case replica.Remove:
		switch gone := GroupOf(c.IDs...); {
		case slices.Max(c.IDs) >= from.Next:
			return rejectChange("%v was never a member", slices.Max(c.IDs))
		case gone&GroupOf(from.IDs()...) == 0:
			return changeVerdict{}
		case GroupOf(from.Voters...)&^gone == 0:
			return rejectChange("no voter would be left")
		}
		return changeVerdict{nextConfig: removeServers(from.Clone(), c.IDs...)}
	}
	if !slices.Contains(from.Voters, c.IDs[0]) {
		return rejectChange("%v is not a voter", c.IDs[0])
	}
	return changeVerdict{}
}

func evaluateInvite(from *raft.Members, t raft.Ticket, dateMs int64) changeVerdict {
	switch {
	case findJoinToken(from, t.Hash) != nil:
		return changeVerdict{}
	case t.InsteadOf != 0 && !from.Has(t.InsteadOf):
		return rejectChange("%v is not a member", t.InsteadOf)
	case t.InsteadOf == 0 && len(from.Voters) >= plan.MaxVoters:
		return rejectChange("the cluster has %d voters", plan.MaxVoters)
	}
	to := from.Clone()
	to.Tickets = slices.DeleteFunc(to.Tickets, func(old raft.Ticket) bool { return dateMs >= old.UntilMs })
	if to.Tickets = append(to.Tickets, t); len(to.Tickets) > raft.MaxTickets {
		to.Tickets = to.Tickets[1:]
	}
	return changeVerdict{nextConfig: to}
}

func evaluateJoin(from *raft.Members, c *replica.Change, dateMs int64, level uint8) changeVerdict {
	to := from.Clone()
	owner := KeyOwner(from, c.Server.Key)
	t := findJoinToken(to, c.Ticket.Hash)
	switch {
	case t == nil:
		return rejectChange("the token is unknown")
	case slices.Contains(t.UsedBy, c.Server.Key) && owner != 0 && !from.Votes(owner):
		return changeVerdict{}
	case slices.Contains(t.UsedBy, c.Server.Key):
		return rejectChange("this machine has already used the token")
	case !hasUsesLeft(*t):
		return rejectChange("the token is used up, or a removal cancelled it")
	case dateMs >= t.UntilMs:
		return rejectChange("the token expired %d ms ago", dateMs-t.UntilMs)
	case owner != 0:
		return rejectChange("the machine is already a member, as %v", owner)
	case c.Level < level:
		return rejectChange("the new server supports feature level %d, but level %d is active", c.Level, level)
	}
	t.UsedBy = append(t.UsedBy, c.Server.Key)
	newcomer := raft.Server{ID: from.Next, Address: c.Server.Address, Key: c.Server.Key, InsteadOf: t.InsteadOf}
	// If the server being replaced is a learner, it is removed immediately. If that learner was itself meant to replace
	// a voter, the new server takes over that role.
	if old := from.Server(t.InsteadOf); !from.Votes(t.InsteadOf) {
		newcomer.InsteadOf = old.InsteadOf
		if old.ID != 0 {
			removeServers(to, old.ID)
		}
	}
	for _, s := range to.Servers {
		if s.ID != newcomer.InsteadOf && sameAddress(s.Address, newcomer.Address) {
			return rejectChange("%v has the address %s", s.ID, s.Address)
		}
	}
	if len(to.Servers) >= raft.MaxServers {
		return rejectChange("the cluster has %d servers", raft.MaxServers)
	}
	to.Servers = append(to.Servers, newcomer)
	to.Next++
	return changeVerdict{nextConfig: to}
}

// sameAddress reports whether two addresses are equal, ignoring case and a trailing dot in the host name.
func sameAddress(a, b string) bool {
	a, portA, _ := strings.Cut(a, ":")
	b, portB, _ := strings.Cut(b, ":")
	sameLetter := func(x, y byte) bool { return x == y || (x|0x20 == y|0x20 && 'a' <= x|0x20 && x|0x20 <= 'z') }
	return portA == portB && slices.EqualFunc([]byte(strings.TrimSuffix(a, ".")),
		[]byte(strings.TrimSuffix(b, ".")), sameLetter)
}

// removeServers removes servers from c in place, and revokes all unused join tokens.
func removeServers(c *raft.Members, ids ...raft.ID) *raft.Members {
	c.Voters = (GroupOf(c.Voters...) &^ GroupOf(ids...)).IDs()
	c.Servers = slices.DeleteFunc(c.Servers, func(s raft.Server) bool { return slices.Contains(ids, s.ID) })
	for i := range c.Tickets {
		c.Tickets[i].Uses = uint8(len(c.Tickets[i].UsedBy))
	}
	return c
}

func hasUsesLeft(t raft.Ticket) bool { return len(t.UsedBy) < int(t.Uses) }

func findJoinToken(m *raft.Members, hash [32]byte) *raft.Ticket {
	if i := slices.IndexFunc(m.Tickets, func(t raft.Ticket) bool { return t.Hash == hash }); i >= 0 {
		return &m.Tickets[i]
	}
	return nil
}

// KeyOwner returns the member that has the given key, or 0.
func KeyOwner(c *raft.Members, key raft.Key) raft.ID {
	if i := slices.IndexFunc(c.Servers, func(s raft.Server) bool { return s.Key == key }); i >= 0 {
		return c.Servers[i].ID
	}
	return 0
}

// WouldAdmit returns the join request in a leader's input if the rules admit a new server for it, and nil otherwise.
func WouldAdmit(s *view.Server, in replica.Input) *replica.Change {
	c, dateMs, _ := changeRequested(s, in)
	if c == nil || c.Kind != replica.Join || evaluateChange(s.InForce(), c, dateMs, s.Status.Level).nextConfig == nil {
		return nil
	}
	return c
}

// changeRequested returns the membership change in an input, its date and the server that sent it. c is nil if the
// input contains no change.
func changeRequested(s *view.Server, in replica.Input) (c *replica.Change, dateMs int64, from raft.ID) {
	switch in := in.(type) {
	case replica.Peer:
		if r := in.Message.Change; r != nil {
			return &r.Change, r.DateMs, in.Message.From
		}
	case replica.Calls:
		if c, ok := in.List[0].Query.(replica.Change); ok {
			return new(c), in.List[0].Date, s.ID
		}
	}
	return nil, 0, 0
}

// checkConfigFollowsRules verifies that a configuration which a leader has appended has a cause, and equals the model's
// result for that cause.
func (k *Checks) checkConfigFollowsRules(s *view.Server, in replica.Input, from, to *raft.Members) {
	c, dateMs, sender := changeRequested(s, in)
	level := k.levels.at(s.Status.Applied)
	want := from.Clone()
	cause := ""
	if f := &k.facts[s.ID]; f.diskFull || f.stateInvalid || k.isSameTransferOngoing(s, in) {
		k.fail(ofConfiguration,
			"n%d appended a configuration as entry %d when it should have been transferring leadership\ndisk full: %t; state discarded: %t; transfer target: %v",
			s.ID, to.Index, f.diskFull, f.stateInvalid, f.leader.transferTarget)
	}
	switch own := from.Server(s.ID); {
	case from.Joint():
		want.Servers = slices.DeleteFunc(want.Servers, func(o raft.Server) bool {
			return from.Votes(o.ID) && !slices.Contains(from.Voters, o.ID)
		})
		want.Old = nil
		cause = "leave the joint configuration"
	case to.Server(s.ID).Address != own.Address || to.Server(s.ID).Key != own.Key:
		want = withAddress(want, s.ID, s.Self)
		cause = "record its own address"
	case c == nil || c.Kind == replica.Lead:
		want = k.expectedPromotion(s, from, to)
		cause = "promote a learner"
		if want == nil {
			return
		}
	case c.Kind == replica.Announce && to.Server(sender) != from.Server(sender):
		want = withAddress(want, sender, c.Server)
		cause = fmt.Sprintf("record the address of %v", sender)
	case c.Kind == replica.Announce || (!slices.Equal(from.Voters, to.Voters) && c.Kind != replica.Remove):
		want = k.expectedPromotion(s, from, to)
		cause = "promote a learner"
		if want == nil {
			return
		}
	default:
		r := evaluateChange(from, c, dateMs, max(level, k.levelInLog(s)))
		want = r.nextConfig
		cause = describe.Change(c)
		if r.nextConfig == nil {
			k.fail(ofConfiguration,
				"n%d appended entry %d for a membership change that is invalid or already complete\nrequest: %s; members: %v; expected rejection: %s",
				s.ID, to.Index, cause, from, r.rejection)
			return
		}
	}
	if !from.Joint() {
		want.Level = level
		want = firstConfigOfChange(from, want)
	}
	want.Index = to.Index
	if !bytes.Equal(want.Encode(), to.Encode()) {
		k.fail(ofConfiguration,
			"n%d appended the wrong configuration as entry %d\npurpose: %s\nbefore: %s\nexpected: %s\ngot: %s",
			s.ID, to.Index, cause, describeConfig(from), describeConfig(want), describeConfig(to))
	}
	if to.Joint() {
		k.checkNewMajorityResponds(s, to)
	}
}

func withAddress(c *raft.Members, id raft.ID, to raft.Server) *raft.Members {
	if at := c.Place(id); at >= 0 {
		c.Servers[at].Address = to.Address
		c.Servers[at].Key = to.Key
	}
	return c
}

// firstConfigOfChange returns the first configuration that a leader must append to get from one membership to another.
// If the voters differ, it is a joint configuration in which the departing voters are still members.
func firstConfigOfChange(from, to *raft.Members) *raft.Members {
	if slices.Equal(from.Voters, to.Voters) {
		return to
	}
	to.Old = from.Voters
	for _, id := range (GroupOf(from.Voters...) &^ GroupOf(to.Voters...)).IDs() {
		to.Servers = append(to.Servers, from.Server(id))
	}
	slices.SortFunc(to.Servers, func(a, b raft.Server) int { return int(a.ID) - int(b.ID) })
	return to
}

// expectedPromotion returns the configuration that results from promoting the learners that are voters in to. It
// returns nil if the promotion violates a rule.
func (k *Checks) expectedPromotion(s *view.Server, from, to *raft.Members) *raft.Members {
	gained := (GroupOf(to.Voters...) &^ GroupOf(from.Voters...)).IDs()
	want := from.Clone()
	want.Voters = (GroupOf(from.Voters...) | GroupOf(gained...)).IDs()
	replacing := slices.ContainsFunc(gained, func(id raft.ID) bool { return from.Votes(from.Server(id).InsteadOf) })
	switch {
	case len(gained) == 0:
		k.fail(ofConfiguration,
			"n%d appended a configuration as entry %d that nobody requested\nbefore: %s\nappended: %s",
			s.ID, to.Index, describeConfig(from), describeConfig(to))
	case replacing && len(gained) > 1:
		k.fail(ofConfiguration,
			"n%d promoted %v in entry %d, but a replacement must be promoted alone and take over the old server's vote",
			s.ID, gained, to.Index)
	case replacing:
		removeServers(want, from.Server(gained[0]).InsteadOf)
	case len(want.Voters)%2 == 0:
		k.fail(ofConfiguration,
			"n%d promoted %v in entry %d, which makes the number of voters even, expected an odd number",
			s.ID, gained, to.Index)
	}
	for _, id := range gained {
		if ready := k.facts[s.ID].leader.learnerReadyAt[id]; ready == 0 || k.w.LocalTime(s) >= ready+readinessLifetime {
			k.fail(ofConfiguration,
				"n%d promoted n%d in entry %d, although that server has not reported being ready in the last %v",
				s.ID, id, to.Index, readinessLifetime)
		} else if why := k.whyUnavailable(s, id); why != "" {
			k.fail(ofConfiguration, "n%d promoted n%d in entry %d, although that server may delay commits: %s",
				s.ID, id, to.Index, why)
		}
	}
	if k.reporter.Failed() {
		return nil
	}
	return want
}

// readinessLifetime is how long a learner's report that it is ready remains valid.
const readinessLifetime = time.Second

// checkNewMajorityResponds verifies that a majority of the new voters has recently responded. If they were down, the
// cluster could no longer commit anything.
func (k *Checks) checkNewMajorityResponds(s *view.Server, to *raft.Members) {
	var answering ServerSet
	reasons := ""
	for _, id := range to.Voters {
		if why := k.whyUnavailable(s, id); why != "" {
			reasons += fmt.Sprintf("\n%v: %s", id, why)
		} else {
			answering |= GroupOf(id)
		}
	}
	if 2*answering.Size() <= len(to.Voters) {
		k.fail(ofConfiguration,
			"n%d changed the voters to %v in entry %d, although no majority of them is responding%s",
			s.ID, to.Voters, to.Index, reasons)
	}
}

// changeResponseTimeout is how long a replica waits for the leader's response to a forwarded membership change,
// allowing for the slowest clock.
const changeResponseTimeout = timing.HoldCalls * (1_000_000 + 2*timing.MaxDriftPpm) / 1_000_000

// changeResponseLimit returns how long an operator's membership change may wait for a response. On slow links, that is
// three times the read latency that the measured delays could cause.
func (k *Checks) changeResponseLimit(s *view.Server) time.Duration {
	return max(changeResponseTimeout,
		min(ScaleByMillionths(3*k.recentReadLatency(s), slowestClock), timing.LongestReadWait))
}

// checkMembershipStep checks how a replica's step defers or forwards a membership change, and checks the configuration
// from which its I/O layer sets up peer connections.
func (k *Checks) checkMembershipStep(s *view.Server, in replica.Input) {
	if given := s.Machine.Members(); given.Index != k.MembersAt(given.Index).Index ||
		given.Index < k.MembersAt(s.Status.Raft.Commit).Index {
		k.fail(ofConfiguration,
			"n%d set its peer connections from the configuration of entry %d, expected the latest one that it knows to be committed",
			s.ID, given.Index)
	}
	for _, call := range k.Calls[s.ID] {
		if _, change := call.Query.(replica.Change); change && k.w.Now()-max(call.arrivedAt, s.WokeAt) > k.changeResponseLimit(s) {
			k.fail(ofConfiguration,
				"n%d has not responded to an operator for more than %v, when it should have reported an unknown outcome",
				s.ID, k.changeResponseLimit(s))
		}
	}
	c, dateMs, _ := changeRequested(s, in)
	for i := range s.Out.Replies {
		// A response with AfterMs means only that the caller has too many open calls.
		if r := &s.Out.Replies[i]; c != nil && r.AfterMs == 0 && k.isChangeResponse(s, r) && r.ID == firstCallID(in) {
			k.checkDeferredChange(s, c, dateMs, replica.Code(r.Code), r.Why)
		}
	}
	for i := range s.Out.Sends {
		switch p := &s.Out.Sends[i]; {
		case p.Changed != nil && c != nil && c.Kind != replica.Announce:
			k.checkDeferredChange(s, c, dateMs, p.Changed.Code, p.Changed.Why)
		case p.Change == nil:
		case p.Change.Change.Kind == replica.Announce:
			if said := p.Change.Change.Server; said.Address != s.Self.Address || said.Key != s.Self.Key {
				k.fail(ofConfiguration, "n%d announced the address %q, but its address is %q",
					s.ID, said.Address, s.Self.Address)
			}
		case c == nil || p.Change.DateMs != dateMs || p.Change.Change.Level != c.Level:
			k.fail(ofConfiguration,
				"n%d forwarded a membership change with a different date or feature level from the operator's request",
				s.ID)
		}
	}
}

// firstCallID returns the ID of the first call in an input, or 0 if it has none.
func firstCallID(in replica.Input) uint64 {
	if calls, ok := in.(replica.Calls); ok {
		return calls.List[0].ID
	}
	return 0
}

// isChangeResponse reports whether r is the response to an operator's membership change.
func (k *Checks) isChangeResponse(s *view.Server, r *replica.Reply) bool {
	return slices.ContainsFunc(k.Calls[s.ID], func(c *OpenCall) bool {
		_, change := c.Query.(replica.Change)
		return change && c.Conn == r.Conn && c.ID == r.ID
	})
}

// checkChangeResponse verifies that the rules produce the response r for some configuration that was committed during
// the call.
func (k *Checks) checkChangeResponse(s *view.Server, call *OpenCall, c *replica.Change, r *replica.Reply) {
	before := k.MembersAt(call.commitAtArrival)
	level := k.levels.at(raft.Index(len(k.Log)))
	for _, m := range k.Configs[slices.Index(k.Configs, before):] {
		if is := evaluateChange(m, c, call.Date, level); is.nextConfig == nil &&
			(is.rejection != "") == (r.Class == session.Rejected) &&
			(!m.Joint() || c.Kind == replica.Lead) {
			k.markOn(c.Kind == replica.Join && is.rejection != "", coverage.JoinRefused, s.Name)
			return
		}
	}
	if r.Class == session.Rejected {
		k.fail(ofConfiguration, "n%d rejects a change that the rules allow\nasked to %s, it says: %s\ncommitted: %s",
			s.ID, describe.Change(c), r.Why, describeConfig(before))
		return
	}
	k.fail(ofConfiguration,
		"n%d says that a change is in force, and it is not, or must be refused\nit was asked to %s: %s\ncommitted: %s",
		s.ID, describe.Change(c), evaluateChange(k.Members(), c, call.Date, level).rejection, describeConfig(k.Members()))
}

// describeConfig formats all fields of a configuration except its keys.
func describeConfig(c *raft.Members) string {
	text := fmt.Sprintf("%v, level %d, next %v", c, c.Level, c.Next)
	for _, s := range c.Servers {
		text += fmt.Sprintf("; %v at %q", s.ID, s.Address)
		if s.InsteadOf != 0 {
			text += fmt.Sprintf(" instead of %v", s.InsteadOf)
		}
	}
	for _, t := range c.Tickets {
		text += fmt.Sprintf("; token %x used %d of %d times, until %d ms",
			t.Hash[:3], len(t.UsedBy), t.Uses, t.UntilMs-timing.WallClockStart)
	}
	return text
}
