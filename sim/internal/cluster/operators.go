package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/check"
	"parley/sim/internal/describe"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// Operators tracks the membership changes that operators have requested.
type Operators struct {
	*Cluster
	active       bool // this cluster's membership can change
	timed        bool // a scenario is timing changes; see SetTimed
	requests     []*changeRequest
	joins        []replica.Change // every join that was requested
	tokens       uint64           // the number of join tokens created
	machines     int              // the number of machines that have asked to join
	requestCount uint64           // the total number of requests
	spares       int              // the number of spares that were given a token
	removing     []raft.ID        // servers whose removal was requested
}

// changeRequest is a membership command that an operator retries.
type changeRequest struct {
	change     replica.Change
	onApplied  func(*raft.Members) // called when the change takes effect; may be nil
	OnRejected func()              // called when the change is rejected; may be nil
	DateMs     int64               // if non-zero, overrides the server's wall clock during the call
	calls      []uint64
	last       replica.Reply // the last response that gave a reason for failing
}

// ChangeRetryInterval is how often an operator repeats a membership command.
const ChangeRetryInterval = 100 * time.Millisecond

// RequestMembershipChange retries a change on random servers until it is applied or rejected. onApplied may be nil.
func (o *Operators) RequestMembershipChange(f plan.Fault, c replica.Change, onApplied func(*raft.Members)) *changeRequest {
	q := &changeRequest{change: c, onApplied: onApplied}
	o.requests = append(o.requests, q)
	o.requestCount++
	r := o.Dice.Roll(LifePurpose, plan.HashText("change")^f.ID<<16^o.requestCount)
	until := o.now + time.Duration(f.For)
	var again func()
	again = func() {
		expired := c.Kind == replica.Invite && timing.WallClockStart+o.now.Milliseconds() >= c.Ticket.UntilMs
		givesUp := c.Kind == replica.Lead && ((o.healed && !o.timed) || o.now > until)
		if expired || givesUp {
			o.endRequest(q)
		}
		if !slices.Contains(o.requests, q) {
			return
		}
		o.After(ChangeRetryInterval, "change", f.ID, again)
		running := o.Those(func(s *Server) bool {
			takesChanges := s.Up && !s.Paused
			return takesChanges && (!o.timed || (s.Member() && s.Status.Raft.Role.Leader != 0))
		})
		if running != 0 && o.Overrides.Monitor == nil {
			q.calls = append(q.calls, o.lastCallID+1)
			s := o.Server(running.IDs()[r.UpTo(running.Size())])
			if f.Kind == plan.MembershipMistake && len(q.calls) == 1 && running&check.GroupOf(o.ServerOf(f).ID) != 0 {
				s = o.ServerOf(f) // the fault may target a specific state of that server
			}
			s.callWithDate(q.DateMs, c)
		}
	}
	o.After(0, "change", f.ID, again)
	return q
}

// callWithDate sends a server a change with its wall clock temporarily set to dateMs, unless that is 0.
func (s *Server) callWithDate(dateMs int64, c replica.Change) {
	by := time.Duration(cmp.Or(dateMs, s.Date())-s.Date()) * time.Millisecond
	s.wall.ahead += by
	s.CallNow(replica.Call{Query: c})
	s.wall.ahead -= by
}

// probeDeposedLeaders asks every stale leader to transfer leadership to itself. It must not report success, because it
// has been replaced.
func (o *Operators) probeDeposedLeaders(successor *Server) {
	if !o.active || o.healed {
		return
	}
	for _, s := range o.Servers {
		if s != successor && s.Up && s.LeaderTerm() != 0 {
			s.Later(0, "change", func() {
				s.CallNow(replica.Call{Query: replica.Change{Kind: replica.Lead, IDs: []raft.ID{s.ID}}})
			})
		}
	}
}

func (o *Operators) endRequest(q *changeRequest) {
	o.requests = slices.DeleteFunc(o.requests, func(other *changeRequest) bool { return other == q })
}

// handleReplies passes a step's responses to the pending change requests.
func (o *Operators) handleReplies(s *Server) {
	for i := range s.Out.Replies {
		r := &s.Out.Replies[i]
		o.Checks.ChangeAnswered(&s.Server, r)
		at := slices.IndexFunc(o.requests, func(q *changeRequest) bool {
			return r.Conn == HugeNumber && slices.Contains(q.calls, r.ID)
		})
		if at < 0 {
			continue
		}
		switch q := o.requests[at]; {
		case r.Class == session.Applied || r.Class == session.Rejected:
			o.endRequest(q)
			if r.Class == session.Applied && q.onApplied != nil && o.failure == nil {
				q.onApplied(o.Checks.MembersAt(r.Pos.Index))
			}
			if r.Class == session.Rejected && q.OnRejected != nil {
				q.OnRejected()
			}
		case r.Why != "":
			q.last = *r
		}
	}
}

// InviteSpareServers creates a join token and makes n spares join with it. insteadOf is the server to replace, or 0.
func (o *Operators) InviteSpareServers(f plan.Fault, insteadOf raft.ID, n int) {
	if !o.timed {
		n = min(n, o.Plan.Spares-o.spares)
	}
	if n == 0 {
		return
	}
	o.spares += n
	token := o.NewJoinToken(time.Hour, insteadOf, n)
	o.RequestMembershipChange(f, token, func(*raft.Members) {
		for range n {
			join := o.NewMachine(token)
			// Replace a broken server on the same machine, at the same address.
			if insteadOf != 0 && o.Atlas.broken(o.Server(insteadOf)) && !o.sharesAddress(o.Server(insteadOf)) {
				join.Server.Address = o.Server(insteadOf).Self.Address
			}
			o.Join(f, join)
		}
	})
}

// sharesAddress reports whether another member has the same address as s. That can happen because a cluster doesn't
// know a founder's address until it is announced. The cluster then rejects that address for a replacement of either
// server.
func (o *Operators) sharesAddress(s *Server) bool {
	return slices.ContainsFunc(o.Members(), func(o *Server) bool {
		return o != s && replica.SameAddress(o.Self.Address, s.Self.Address)
	})
}

// Remove requests the removal of servers, unless the rest would have no intact majority.
func (o *Operators) Remove(f plan.Fault, ids ...raft.ID) {
	if o.Atlas.allowsRemoval(ids) {
		o.removing = append(o.removing, ids...)
		o.RequestMembershipChange(f, replica.Change{Kind: replica.Remove, IDs: ids}, nil)
	}
}

// DescribeUnfinishedChange describes a membership change that hasn't finished, or returns "".
func (o *Operators) DescribeUnfinishedChange() string {
	c := o.Checks.Members()
	working := slices.DeleteFunc(o.Core(), func(s *Server) bool { return o.Atlas.broken(s) })
	if open := o.requests; len(open) > 0 {
		return fmt.Sprintf("an operator is still trying to %s; last response: %q",
			describe.Change(&open[0].change), open[0].last.Why)
	}
	if c.Joint() {
		return fmt.Sprintf("the configuration is still joint: %v", c)
	}
	for _, s := range o.Servers {
		if s.Halted == NotJoined && s.ID < c.Next {
			return fmt.Sprintf("n%d was admitted, but has not started", s.ID)
		}
		if s.Up && !s.Member() && o.Exiles == (faultyMinority{}) && slices.ContainsFunc(working, s.canDial) {
			return fmt.Sprintf("n%d was removed, but is still running", s.ID)
		}
	}
	learners := 0
	for _, s := range working {
		switch known := c.Server(s.ID); {
		case !s.Up || s.Machine.Raft() == nil || s.Machine.Raft().Members().Index != c.Index || s.Joining():
			return fmt.Sprintf("n%d has not caught up with the configuration of entry %d", s.ID, c.Index)
		case known.Address != s.Self.Address && (c.Index > 0 || s.Moved):
			return fmt.Sprintf("n%d is at %s, but the configuration says %q", s.ID, s.Self.Address, known.Address)
		case !c.Votes(s.ID):
			learners++
			if voters := len(c.Voters) + learners; c.Votes(known.InsteadOf) ||
				(voters%2 == 1 && voters <= plan.MaxVoters) {
				return fmt.Sprintf("n%d has not been promoted to voter in %v", s.ID, c)
			}
		}
	}
	return ""
}

// handleNewConfigs reacts to newly committed configurations. configs[0] is the one that preceded them. A new server
// that is promoted or removed asks to join again, as if it had lost its directory but kept its token and key.
func (o *Operators) handleNewConfigs(configs []*raft.Members) {
	for i, to := range configs[1:] {
		from := configs[i]
		if to.Next > from.Next {
			o.startAdmittedServer(to, from.Next)
		}
		for _, s := range o.Servers {
			getsVote := !from.Votes(s.ID) && to.Votes(s.ID)
			if s.Joined != nil && from.Has(s.ID) && (getsVote || !to.Has(s.ID)) {
				o.Join(plan.Fault{}, *s.Joined)
			}
		}
	}
}

// SetTimed says whether a scenario is measuring how long changes take. Requests then go only to members that know a
// leader, and the plan's number of spares doesn't limit joins.
func (o *Operators) SetTimed(isTimed bool) { o.timed = isTimed }

// IsTimed reports whether a scenario is measuring how long changes take.
func (o *Operators) IsTimed() bool { return o.timed }

// Active reports whether the cluster's membership can change.
func (o *Operators) Active() bool { return o.active }

// Joins returns every join that was requested.
func (o *Operators) Joins() []replica.Change { return o.joins }

// SparesUsed returns the number of spares that were given a token.
func (o *Operators) SparesUsed() int { return o.spares }
