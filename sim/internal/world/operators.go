package world

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// MemberChanges is the feature of what operators do to the members.
func MemberChanges() Feature {
	early := func(args ...uint64) func(*plan.Roll, *plan.Plan, *plan.Fault) {
		return func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
			if someServer(r, p, f); r.UpTo(4) == 0 {
				f.On = plan.TheLeader
			}
			f.At, f.Arg = f.At/plan.Span(1+r.UpTo(3)), args[r.UpTo(len(args))]
		}
	}
	between := func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
		f.On, f.At, f.Nth = plan.ThatOne, 0, r.LogUpTo(3)
		f.When = []plan.Mark{coverage.ConfigAppended, coverage.JointAppended, coverage.JointAppended, coverage.FinalAppended}[r.UpTo(4)]
	}
	return Feature{Name: "member changes", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.AddServer, Changes: true, Chance: 600_000,
			Aim: func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) { f.At, f.Arg = f.At/2, uint64(r.UpTo(3)) }}, func(w *World, f plan.Fault) { w.invite(f, 0, 2-int(f.Arg%2)) }},
		{plan.FaultSpec{Kind: plan.ReplaceServer, Changes: true, Chance: 700_000, Aim: early(0, 0, 1, 2)}, (*World).replaceServer},
		{plan.FaultSpec{Kind: plan.RemoveServer, Changes: true, Few: true, Aim: early(0, 0, 1)}, (*World).removeServer},
		{plan.FaultSpec{Kind: plan.MoveServer, Changes: true, Aim: someServer}, (*World).moveServer},
		{plan.FaultSpec{Kind: plan.LeadServer, Changes: true, Aim: aServer}, func(w *World, f plan.Fault) {
			w.request(f, replica.Change{Kind: replica.Lead, IDs: []raft.ID{w.serverOf(f).ID}}, nil)
		}},
		{plan.FaultSpec{Kind: plan.CrashInChange, Changes: true, Aim: between}, (*World).strikeCrash},
		{plan.FaultSpec{Kind: plan.IsolateInChange, Changes: true, Aim: between}, func(w *World, f plan.Fault) { w.isolate(w.serverOf(f), f) }},
	}}
}

// operators is what they have begun.
type operators struct {
	active    bool // the members of this cluster may change
	open      []*changeRequest
	count     uint64    // of all requests
	spares    int       // that were given a token
	removing  []raft.ID // all whose removal was asked for …
	replacing []raft.ID // … or whose replacement
}

// changeRequest is a command that an operator repeats.
type changeRequest struct {
	change replica.Change
	then   func(*raft.Members) // it is in force; may be nil
	calls  []uint64
	last   replica.Reply // that named an obstacle
}

const askChangeEvery = 100 * time.Millisecond

func (w *World) request(f plan.Fault, c replica.Change, then func(*raft.Members)) {
	o, q := &w.operators, &changeRequest{change: c, then: then}
	o.open, o.count = append(o.open, q), o.count+1
	r, until := w.dice.Roll(lifePurpose, plan.HashText("change")^f.ID<<16^o.count), w.now+time.Duration(f.For)
	var again func()
	again = func() {
		if c.Kind == replica.Lead && (w.healed || w.now > until) {
			o.end(q)
		}
		if !slices.Contains(o.open, q) {
			return
		}
		w.After(askChangeEvery, "change", f.ID, again)
		running := w.those(func(s *Server) bool { return s.Up && !s.Older && !s.Paused })
		if running != 0 && w.living == nil {
			q.calls = append(q.calls, w.calls+1)
			w.server(running.IDs()[r.UpTo(running.Size())]).ask(replica.Call{Query: c})
		}
	}
	w.After(0, "change", f.ID, again)
}

// askDeposed asks each leader that does not know of its successor yet to go on leading. It must not say that it does.
func (w *World) askDeposed(successor *Server) {
	for _, s := range w.Servers {
		if w.operators.active && !w.healed && s != successor && s.Up && !s.Older && s.Leads() != 0 {
			s.later(0, "change", func() { s.ask(replica.Call{Query: replica.Change{Kind: replica.Lead, IDs: []raft.ID{s.ID}}}) })
		}
	}
}

func (o *operators) end(q *changeRequest) {
	o.open = slices.DeleteFunc(o.open, func(other *changeRequest) bool { return other == q })
}

// answerOperators gives them what a step has answered.
func (w *World) answerOperators(s *Server) {
	o := &w.operators
	for i := range s.Out.Replies {
		r := &s.Out.Replies[i]
		w.Checks.ChangeAnswered(&s.Server, r)
		at := slices.IndexFunc(o.open, func(q *changeRequest) bool { return r.Conn == farAhead && slices.Contains(q.calls, r.ID) })
		if at < 0 {
			continue
		}
		switch q := o.open[at]; {
		case r.Class == session.Applied || r.Class == session.Rejected:
			o.end(q)
			if r.Class == session.Applied && q.then != nil && w.failure == nil {
				q.then(w.Checks.MembersAt(r.Pos.Index))
			}
		case r.Why != "":
			q.last = *r
			w.MarkIf(r.Code == string(replica.OlderServer), coverage.ChangeWaitsForUpgrade, s.Name)
		}
	}
}

// invite makes a token, and has so many spares join with it.
func (w *World) invite(f plan.Fault, insteadOf raft.ID, n int) {
	n = min(n, w.Plan.Spares-w.operators.spares)
	if n == 0 {
		return
	}
	first := w.operators.spares
	w.operators.spares += n
	ticket := raft.Ticket{Hash: [32]byte{byte(first + 1)}, UntilMs: timing.WallClockStart + (w.now + time.Hour).Milliseconds(), InsteadOf: insteadOf, Uses: uint8(n)}
	w.request(f, replica.Change{Kind: replica.Invite, Ticket: ticket}, func(*raft.Members) {
		for spare := range n {
			join := replica.Change{Kind: replica.Join, Ticket: raft.Ticket{Hash: ticket.Hash}, Level: chat.NewestLevel,
				Server: machineNumber(w.Plan.Voters + first + spare + 1)}
			w.request(f, join, func(c *raft.Members) {
				s := w.server(replica.WithKey(c, join.Server.Key))
				s.Self, s.view, s.Halted, s.Joined = join.Server, c, "", &join
				w.After(0, "birth", uint64(s.ID), s.start)
			})
		}
	})
}

// machineNumber gives the first address and the key of a machine. Which id a spare gets is up to the cluster.
func machineNumber(n int) raft.Server {
	s := raft.Server{Address: fmt.Sprintf("host%d", n)}
	binary.BigEndian.PutUint64(s.Key[:], uint64(n))
	return s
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
	w.operators.replacing = append(w.operators.replacing, s.ID)
	w.invite(f, s.ID, 1)
}

func (w *World) removeServer(f plan.Fault) {
	ids, members := []raft.ID{w.serverOf(f).ID}, w.Checks.Members().IDs()
	if next := members[(slices.Index(members, ids[0])+1)%len(members)]; f.Arg == 1 && next != ids[0] {
		ids = append(ids, next)
	}
	if w.atlas.allowsRemoval(ids) {
		w.operators.removing = append(w.operators.removing, ids...)
		w.request(f, replica.Change{Kind: replica.Remove, IDs: ids}, nil)
	}
}

func (w *World) moveServer(f plan.Fault) {
	if s := w.serverOf(f); s.Halted == "" && !s.Older {
		w.kill(s, time.Duration(f.For))
		s.Self.Address, s.Moved = fmt.Sprintf("host%d-%d", s.ID, f.ID), true
	}
}

// changeLimit is how long all changes together may take once a majority works.
const changeLimit = time.Minute

// finishChanges demands that what operators have begun comes to its end.
func (w *World) finishChanges() {
	if !w.operators.active || w.failure != nil {
		return
	}
	w.Checks.Looked("liveness")
	before := w.Checks.Members()
	if !w.runUntil(changeLimit, func() bool { return w.atlas.excused() || w.unfinishedChange() == "" }) {
		w.fail("liveness", "a change of members does not end in %v, with %s: %s", changeLimit, w.wrong(), w.unfinishedChange())
	}
	w.MarkIf(len(w.core()) < len(w.members()) && !slices.Equal(before.Voters, w.Checks.Members().Voters), coverage.ChangedWithoutSome, "")
}

// unfinishedChange says what is still to be done.
func (w *World) unfinishedChange() string {
	c := w.Checks.Members()
	working := slices.DeleteFunc(w.core(), func(s *Server) bool { return w.atlas.broken(s) })
	mayWait := w.Checks.Level() < chat.Members && w.upgrades() && len(working) < len(c.Servers)
	for _, q := range w.operators.open {
		if !mayWait || q.last.Code != string(replica.OlderServer) { // else somebody is away who has not said which version it runs
			return fmt.Sprintf("an operator still asks to %s, and heard last: %q", describe.Change(&q.change), q.last.Why)
		}
	}
	if c.Joint() {
		return fmt.Sprintf("the joint state stays: %v", c)
	}
	for _, s := range w.Servers {
		if s.Up && !s.member() && w.exiles == (exiles{}) && slices.ContainsFunc(working, s.finds) {
			return fmt.Sprintf("n%d was removed, and runs on", s.ID)
		}
	}
	learners := 0
	for _, s := range working {
		switch known := c.Server(s.ID); {
		case !s.Up || s.Machine.Raft() == nil || s.Machine.Raft().Members().Index != c.Index || s.Joining():
			return fmt.Sprintf("n%d has not caught up with the configuration of entry %d", s.ID, c.Index)
		case known.Address != s.Self.Address && (c.Index > 0 || s.Moved && !mayWait):
			return fmt.Sprintf("n%d is at %s, and the configuration says %q", s.ID, s.Self.Address, known.Address)
		case !c.Votes(s.ID):
			learners++
			if voters := len(c.Voters) + learners; c.Votes(known.InsteadOf) || voters%2 == 1 && voters <= plan.MaxVoters {
				return fmt.Sprintf("n%d gets no vote among %v", s.ID, c)
			}
		}
	}
	return ""
}

// rejoinPromoted has each server that got its vote with one of these configurations ask to join again, as if it had lost its
// directory and still had token and key. The first configuration is the one before.
func (w *World) rejoinPromoted(configs []*raft.Members) {
	for i, to := range configs[1:] {
		for _, s := range w.Servers {
			if from := configs[i]; from.Has(s.ID) && s.Halted != notJoined && !from.Votes(s.ID) && to.Votes(s.ID) {
				w.request(plan.Fault{}, *s.Joined, nil)
			}
		}
	}
}
