package world

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// MemberChanges returns the feature in which operators change the cluster's membership.
func MemberChanges() Feature {
	early := func(args ...uint64) func(*plan.Roll, *plan.Plan, *plan.Fault) {
		return func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
			aimServerOrRole(r, p, f)
			if r.UpTo(4) == 0 {
				f.On = plan.TheLeader
			}
			if len(p.Older) > 0 && r.UpTo(2) == 0 { // target an older server before it is upgraded
				f.On = plan.Target(fmt.Sprintf("n%d", p.Older[r.UpTo(len(p.Older))]))
				f.At = f.At / 8
			}
			f.At = f.At / plan.Span(1+r.UpTo(3))
			f.Arg = args[r.UpTo(len(args))]
		}
	}
	return Feature{Name: "member changes", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.AddServer, Changes: true, Chance: 600_000,
			Aim: func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
				f.At = f.At / 2
				f.Arg = uint64(r.UpTo(3))
			}}, func(w *World, f plan.Fault) { w.inviteSpareServers(f, 0, 2-int(f.Arg%2)) }},
		{plan.FaultSpec{Kind: plan.ReplaceServer, Changes: true, Chance: 700_000, Aim: early(0, 0, 1, 2)},
			(*World).replaceServer},
		{plan.FaultSpec{Kind: plan.RemoveServer, Changes: true, Few: true, Aim: early(0, 0, 1, 1, 2, 2, 3)},
			(*World).removeServer},
		{plan.FaultSpec{Kind: plan.MoveServer, Changes: true, Aim: aimServersToMove}, (*World).moveServer},
		{plan.FaultSpec{Kind: plan.LeadServer, Changes: true, Aim: aimRandomServer}, func(w *World, f plan.Fault) {
			w.requestMembershipChange(f, replica.Change{Kind: replica.Lead, IDs: []raft.ID{w.serverOf(f).ID}}, nil)
		}},
		{plan.FaultSpec{Kind: plan.CrashInChange, Changes: true, Aim: aimBetweenChangeSteps}, (*World).injectCrash},
		{plan.FaultSpec{Kind: plan.IsolateInChange, Changes: true, Aim: aimBetweenChangeSteps}, func(w *World, f plan.Fault) {
			w.isolate(w.serverOf(f), f)
		}},
	}}
}

// aimBetweenChangeSteps targets a leader that has just appended a configuration.
func aimBetweenChangeSteps(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
	f.On = plan.ThatOne
	f.At = 0
	f.Nth = r.LogUpTo(3)
	f.When = []plan.Mark{coverage.ConfigAppended, coverage.JointAppended, coverage.JointAppended,
		coverage.FinalAppended}[r.UpTo(4)]
}

// operators tracks the membership changes that operators have requested.
type operators struct {
	active   bool // this cluster's membership can change
	timed    bool // a fault-free timed change, sent only to members that know a leader
	open     []*changeRequest
	joins    []replica.Change // every join that was requested
	tokens   uint64           // the number of join tokens created
	machines int              // the number of machines that have asked to join
	count    uint64           // the total number of requests
	spares   int              // the number of spares that were given a token
	removing []raft.ID        // servers whose removal was requested
}

// changeRequest is a membership command that an operator retries.
type changeRequest struct {
	change     replica.Change
	onApplied  func(*raft.Members) // called when the change takes effect; may be nil
	onRejected func()              // called when the change is rejected; may be nil
	dateMs     int64               // if non-zero, overrides the server's wall clock during the call
	calls      []uint64
	last       replica.Reply // the last response that gave a reason for failing
}

const changeRetryInterval = 100 * time.Millisecond

func (w *World) requestMembershipChange(f plan.Fault, c replica.Change, then func(*raft.Members)) *changeRequest {
	o := &w.operators
	q := &changeRequest{change: c, onApplied: then}
	o.open = append(o.open, q)
	o.count++
	r := w.dice.Roll(lifePurpose, plan.HashText("change")^f.ID<<16^o.count)
	until := w.now + time.Duration(f.For)
	var again func()
	again = func() {
		expired := c.Kind == replica.Invite && timing.WallClockStart+w.now.Milliseconds() >= c.Ticket.UntilMs
		givesUp := c.Kind == replica.Lead && ((w.healed && !o.timed) || w.now > until)
		if expired || givesUp {
			o.end(q)
		}
		if !slices.Contains(o.open, q) {
			return
		}
		w.After(changeRetryInterval, "change", f.ID, again)
		running := w.those(func(s *Server) bool {
			takesChanges := s.Up && !s.Paused
			return takesChanges && (!o.timed || (s.member() && s.Status.Raft.Role.Leader != 0))
		})
		if running != 0 && w.living == nil {
			q.calls = append(q.calls, w.calls+1)
			s := w.server(running.IDs()[r.UpTo(running.Size())])
			if f.Kind == plan.WrongChange && len(q.calls) == 1 && running&check.GroupOf(w.serverOf(f).ID) != 0 {
				s = w.serverOf(f) // the fault may target a specific state of that server
			}
			s.askAt(q.dateMs, c)
		}
	}
	w.After(0, "change", f.ID, again)
	return q
}

// askAt sends a server a change with its wall clock temporarily set to dateMs, unless that is 0.
func (s *Server) askAt(dateMs int64, c replica.Change) {
	by := time.Duration(cmp.Or(dateMs, s.date())-s.date()) * time.Millisecond
	s.wall.ahead += by
	s.ask(replica.Call{Query: c})
	s.wall.ahead -= by
}

// probeDeposedLeaders asks every stale leader to transfer leadership to itself. It must not report success, because it has been
// replaced.
func (w *World) probeDeposedLeaders(successor *Server) {
	if !w.operators.active || w.healed {
		return
	}
	for _, s := range w.Servers {
		if s != successor && s.Up && s.LeaderTerm() != 0 {
			s.later(0, "change", func() {
				s.ask(replica.Call{Query: replica.Change{Kind: replica.Lead, IDs: []raft.ID{s.ID}}})
			})
		}
	}
}

func (o *operators) end(q *changeRequest) {
	o.open = slices.DeleteFunc(o.open, func(other *changeRequest) bool { return other == q })
}

// answerOperators passes a step's responses to the pending change requests.
func (w *World) answerOperators(s *Server) {
	o := &w.operators
	for i := range s.Out.Replies {
		r := &s.Out.Replies[i]
		w.Checks.ChangeAnswered(&s.Server, r)
		at := slices.IndexFunc(o.open, func(q *changeRequest) bool {
			return r.Conn == farAhead && slices.Contains(q.calls, r.ID)
		})
		if at < 0 {
			continue
		}
		switch q := o.open[at]; {
		case r.Class == session.Applied || r.Class == session.Rejected:
			o.end(q)
			if r.Class == session.Applied && q.onApplied != nil && w.failure == nil {
				q.onApplied(w.Checks.MembersAt(r.Pos.Index))
			}
			if r.Class == session.Rejected && q.onRejected != nil {
				q.onRejected()
			}
		case r.Why != "":
			q.last = *r
		}
	}
}

// inviteSpareServers creates a join token and makes n spares join with it.
func (w *World) inviteSpareServers(f plan.Fault, insteadOf raft.ID, n int) {
	if !w.operators.timed {
		n = min(n, w.Plan.Spares-w.operators.spares)
	}
	if n == 0 {
		return
	}
	w.operators.spares += n
	token := w.newJoinToken(time.Hour, insteadOf, n)
	w.requestMembershipChange(f, token, func(*raft.Members) {
		for range n {
			join := w.newMachine(token)
			// Replace a broken server on the same machine, at the same address.
			if insteadOf != 0 && w.atlas.broken(w.server(insteadOf)) && !w.sharesAddress(w.server(insteadOf)) {
				join.Server.Address = w.server(insteadOf).Self.Address
			}
			w.join(f, join)
		}
	})
}

// sharesAddress reports whether another member has the same address as s. That can happen because a cluster doesn't
// know a founder's address until it is announced. The cluster then rejects that address for a replacement of either
// server.
func (w *World) sharesAddress(s *Server) bool {
	return slices.ContainsFunc(w.members(), func(o *Server) bool {
		return o != s && replica.SameAddress(o.Self.Address, s.Self.Address)
	})
}

func (w *World) replaceServer(f plan.Fault) {
	s := w.serverOf(f)
	switch {
	case f.Arg == 2:
		w.wipe(f)
	case f.Arg == 1 && w.mayDamage(s):
		s.Halted = "its machine is dead"
		s.crash()
	}
	w.inviteSpareServers(f, s.ID, 1)
}

func (w *World) removeServer(f plan.Fault) {
	ids := []raft.ID{w.serverOf(f).ID}
	members := w.Checks.Members().IDs()
	if next := members[(slices.Index(members, ids[0])+1)%len(members)]; f.Arg == 1 && next != ids[0] {
		ids = append(ids, next)
	}
	if f.Arg < 2 {
		w.remove(f, ids...)
		return
	}
	voters := w.voting(w.shuffled(f))
	minority := (len(voters) - 1) / 2
	others := slices.DeleteFunc(voters, func(s *Server) bool { return s.ID == ids[0] || s == w.leader() })
	f.For += plan.Span(3 * timing.ElectionBase)
	for _, s := range others[:min(minority, len(others))] {
		if f.Arg == 2 {
			w.isolate(s, f)
		} else {
			w.fillDisk(plan.Fault{ID: f.ID, On: s.Name, For: f.For, Arg: hardSpace - 1})
		}
	}
	w.afterUnlessHealed(2*timing.ElectionBase, f, func() { w.remove(f, ids...) })
}

func (w *World) remove(f plan.Fault, ids ...raft.ID) {
	if w.atlas.allowsRemoval(ids) {
		w.operators.removing = append(w.operators.removing, ids...)
		w.requestMembershipChange(f, replica.Change{Kind: replica.Remove, IDs: ids}, nil)
	}
}

// aimServersToMove targets a server, or several together in one fault of three.
func aimServersToMove(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimServerOrRole(r, p, f)
	if f.ID%3 == 0 {
		f.Arg = f.ID / 3 % uint64(p.Voters)
	}
}

func (w *World) moveServer(f plan.Fault) {
	for i := range int(min(f.Arg, uint64(len(w.Servers)-1))) + 1 {
		s := w.Servers[(int(w.serverOf(f).ID)-1+i)%len(w.Servers)]
		if s.Halted != "" {
			continue
		}
		w.kill(s, time.Duration(f.For))
		s.Self.Address = fmt.Sprintf("host%d-%d:2056", s.ID, f.ID)
		s.Moved = true
	}
}

// changeLimit is the time allowed for all pending changes once a majority is healthy.
const changeLimit = time.Minute

// finishChanges requires all requested membership changes to finish.
func (w *World) finishChanges() {
	if !w.operators.active || w.failure != nil {
		return
	}
	w.Checks.Looked("liveness")
	before := w.Checks.Members()
	giveUp := w.throttleRetries(w.giveUpFiles)
	if !w.runUntil(changeLimit, func() bool { giveUp(); return w.atlas.excused() || w.unfinishedChange() == "" }) {
		w.fail("liveness", "a membership change did not finish within %v, with %s: %s",
			changeLimit, w.wrong(), w.unfinishedChange())
	}
	w.MarkIf(len(w.core()) < len(w.members()) && !slices.Equal(before.Voters, w.Checks.Members().Voters),
		coverage.ChangedWithoutSome, "")
}

// unfinishedChange describes a membership change that hasn't finished, or returns "".
func (w *World) unfinishedChange() string {
	c := w.Checks.Members()
	working := slices.DeleteFunc(w.core(), func(s *Server) bool { return w.atlas.broken(s) })
	if open := w.operators.open; len(open) > 0 {
		return fmt.Sprintf("an operator is still trying to %s; last response: %q",
			describe.Change(&open[0].change), open[0].last.Why)
	}
	if c.Joint() {
		return fmt.Sprintf("the configuration is still joint: %v", c)
	}
	for _, s := range w.Servers {
		if s.Halted == notJoined && s.ID < c.Next {
			return fmt.Sprintf("n%d was admitted, but has not started", s.ID)
		}
		if s.Up && !s.member() && w.exiles == (faultyMinority{}) && slices.ContainsFunc(working, s.canDial) {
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
func (w *World) handleNewConfigs(configs []*raft.Members) {
	for i, to := range configs[1:] {
		from := configs[i]
		if to.Next > from.Next {
			w.startAdmittedServer(to, from.Next)
		}
		for _, s := range w.Servers {
			getsVote := !from.Votes(s.ID) && to.Votes(s.ID)
			if s.Joined != nil && from.Has(s.ID) && (getsVote || !to.Has(s.ID)) {
				w.join(plan.Fault{}, *s.Joined)
			}
		}
	}
}
