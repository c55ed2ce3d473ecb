package sim

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// What operators do to the members. A plan lists it among its faults, so it is aimed, triggered and shrunk as they are. Operators
// do not wait for each other. Each repeats its command on any server until it is in force or rejected, also after all has healed.
const (
	AddServer     FaultKind = "add-server"     // one token, with which two spares join; with an odd Arg, one
	ReplaceServer FaultKind = "replace-server" // a spare joins instead of a server, which runs on (Arg 0), is dead (1) or wiped (2)
	RemoveServer  FaultKind = "remove-server"  // with Arg 1, together with the next member
	MoveServer    FaultKind = "move-server"    // a server is stopped, and comes back at another address
	LeadServer    FaultKind = "lead"           // a server is to lead; the operator gives up when the time is over

	CrashInChange   FaultKind = "crash-in-change"   // a leader dies between two steps of a change
	IsolateInChange FaultKind = "isolate-in-change" // … or is cut off from its peers
)

func changeFaults() []family {
	early := func(args ...uint64) func(*roll, *Plan, *Fault) {
		return func(r *roll, p *Plan, f *Fault) {
			if someServer(r, p, f); r.upTo(4) == 0 {
				f.On = TheLeader
			}
			f.At, f.Arg = f.At/Span(1+r.upTo(3)), args[r.upTo(len(args))]
		}
	}
	between := func(r *roll, _ *Plan, f *Fault) {
		f.On, f.At, f.Nth = ThatOne, 0, r.logUpTo(3)
		f.When = []Mark{ConfigAppended, JointAppended, JointAppended, FinalAppended}[r.upTo(4)]
	}
	return []family{
		{kind: AddServer, changes: true, chance: 600_000, strike: func(w *world, f Fault) { w.invite(f, 0, 2-int(f.Arg%2)) },
			aim: func(r *roll, _ *Plan, f *Fault) { f.At, f.Arg = f.At/2, uint64(r.upTo(3)) }},
		{kind: ReplaceServer, changes: true, chance: 700_000, aim: early(0, 0, 1, 2), strike: (*world).replaceServer},
		{kind: RemoveServer, changes: true, few: true, aim: early(0, 0, 1), strike: (*world).removeServer},
		{kind: MoveServer, changes: true, aim: someServer, strike: (*world).moveServer},
		{kind: LeadServer, changes: true, aim: aServer, strike: func(w *world, f Fault) {
			w.request(f, replica.Change{Kind: replica.Lead, IDs: []raft.ID{w.serverOf(f).id}}, nil)
		}},
		{kind: CrashInChange, changes: true, aim: between, strike: (*world).strikeCrash},
		{kind: IsolateInChange, changes: true, aim: between, strike: func(w *world, f Fault) { w.isolate(w.serverOf(f), f) }},
	}
}

// drawSpares gives spares to three plans in ten. Only those draw changes.
func drawSpares(r *roll) int {
	if !r.ppm(300_000) {
		return 0
	}
	return 2 + r.upTo(4)
}

// changes says that the members may change.
func (p *Plan) changes() bool {
	return slices.ContainsFunc(p.Faults, func(f Fault) bool {
		return slices.Contains([]FaultKind{AddServer, ReplaceServer, RemoveServer, MoveServer, LeadServer}, f.Kind)
	})
}

// machines is how many servers a world has room for.
func (p *Plan) machines() int {
	if p.changes() {
		return p.Voters + p.Spares
	}
	return p.Voters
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

func (w *world) request(f Fault, c replica.Change, then func(*raft.Members)) {
	o, q := &w.operators, &changeRequest{change: c, then: then}
	o.open, o.count = append(o.open, q), o.count+1
	r, until := w.dice.roll(diceLife, hashText("change")^f.ID<<16^o.count), w.now+time.Duration(f.For)
	var again func()
	again = func() {
		if c.Kind == replica.Lead && (w.healed || w.now > until) {
			o.end(q)
		}
		if !slices.Contains(o.open, q) {
			return
		}
		w.after(askChangeEvery, "change", f.ID, again)
		running := w.those(func(s *server) bool { return s.up && !s.older && !s.paused })
		if running != 0 && w.living == nil {
			q.calls = append(q.calls, w.calls+1)
			w.server(running.ids()[r.upTo(running.size())]).ask(replica.Call{Query: c})
		}
	}
	w.after(0, "change", f.ID, again)
}

// askDeposed asks each leader that does not know of its successor yet to go on leading. It must not say that it does.
func (w *world) askDeposed(successor *server) {
	for _, s := range w.servers {
		if w.operators.active && !w.healed && s != successor && s.up && !s.older && s.leads() != 0 {
			s.later(0, "change", func() { s.ask(replica.Call{Query: replica.Change{Kind: replica.Lead, IDs: []raft.ID{s.id}}}) })
		}
	}
}

func (o *operators) end(q *changeRequest) {
	o.open = slices.DeleteFunc(o.open, func(other *changeRequest) bool { return other == q })
}

// answerOperators gives them what a step has answered.
func (w *world) answerOperators(s *server) {
	o := &w.operators
	for i := range s.out.Replies {
		r := &s.out.Replies[i]
		w.checks.changeAnswered(s, r)
		at := slices.IndexFunc(o.open, func(q *changeRequest) bool { return r.Conn == farAhead && slices.Contains(q.calls, r.ID) })
		if at < 0 {
			continue
		}
		switch q := o.open[at]; {
		case r.Class == session.Applied || r.Class == session.Rejected:
			o.end(q)
			if r.Class == session.Applied && q.then != nil && w.failure == nil {
				q.then(w.checks.membersAt(r.Pos.Index))
			}
		case r.Why != "":
			q.last = *r
			w.markIf(r.Code == string(replica.OlderServer), ChangeWaitsForUpgrade, s.name)
		}
	}
}

// invite makes a token, and has so many spares join with it.
func (w *world) invite(f Fault, insteadOf raft.ID, n int) {
	n = min(n, w.plan.Spares-w.operators.spares)
	if n == 0 {
		return
	}
	first := w.operators.spares
	w.operators.spares += n
	ticket := raft.Ticket{Hash: [32]byte{byte(first + 1)}, UntilMs: birthday + (w.now + time.Hour).Milliseconds(), InsteadOf: insteadOf, Uses: uint8(n)}
	w.request(f, replica.Change{Kind: replica.Invite, Ticket: ticket}, func(*raft.Members) {
		for spare := range n {
			join := replica.Change{Kind: replica.Join, Ticket: raft.Ticket{Hash: ticket.Hash}, Level: chat.NewestLevel,
				Server: machineNumber(w.plan.Voters + first + spare + 1)}
			w.request(f, join, func(c *raft.Members) {
				s := w.server(replica.WithKey(c, join.Server.Key))
				s.self, s.view, s.halted, s.joined = join.Server, c, "", &join
				w.after(0, "birth", uint64(s.id), s.start)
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

func (w *world) replaceServer(f Fault) {
	s := w.serverOf(f)
	switch {
	case f.Arg == 2:
		w.wipe(f)
	case f.Arg == 1 && w.mayDamage(s):
		s.halted = "its machine is dead"
		s.crash()
	}
	w.operators.replacing = append(w.operators.replacing, s.id)
	w.invite(f, s.id, 1)
}

func (w *world) removeServer(f Fault) {
	ids, members := []raft.ID{w.serverOf(f).id}, w.checks.members().IDs()
	if next := members[(slices.Index(members, ids[0])+1)%len(members)]; f.Arg == 1 && next != ids[0] {
		ids = append(ids, next)
	}
	if w.atlas.allowsRemoval(ids) {
		w.operators.removing = append(w.operators.removing, ids...)
		w.request(f, replica.Change{Kind: replica.Remove, IDs: ids}, nil)
	}
}

func (w *world) moveServer(f Fault) {
	if s := w.serverOf(f); s.halted == "" && !s.older {
		w.kill(s, time.Duration(f.For))
		s.self.Address, s.moved = fmt.Sprintf("host%d-%d", s.id, f.ID), true
	}
}

// changeLimit is how long all changes together may take once a majority works.
const changeLimit = time.Minute

// finishChanges demands that what operators have begun comes to its end.
func (w *world) finishChanges() {
	if !w.operators.active || w.failure != nil {
		return
	}
	w.checks.looked(ofLiveness)
	before := w.checks.members()
	if !w.runUntil(changeLimit, func() bool { return w.atlas.excused() || w.unfinishedChange() == "" }) {
		w.fail("liveness", "a change of members does not end in %v, with %s: %s", changeLimit, w.wrong(), w.unfinishedChange())
	}
	w.markIf(len(w.core()) < len(w.members()) && !slices.Equal(before.Voters, w.checks.members().Voters), ChangedWithoutSome, "")
}

// unfinishedChange says what is still to be done.
func (w *world) unfinishedChange() string {
	c := w.checks.members()
	working := slices.DeleteFunc(w.core(), func(s *server) bool { return w.atlas.broken(s) })
	mayWait := w.checks.levels.at(raft.Index(len(w.checks.ghost))) < chat.Members && w.upgrades() && len(working) < len(c.Servers)
	for _, q := range w.operators.open {
		if !mayWait || q.last.Code != string(replica.OlderServer) { // else somebody is away who has not said which version it runs
			return fmt.Sprintf("an operator still asks to %s, and heard last: %q", changeText(&q.change), q.last.Why)
		}
	}
	if c.Joint() {
		return fmt.Sprintf("the joint state stays: %v", c)
	}
	for _, s := range w.servers {
		if s.up && !s.member() && w.exiles == (exiles{}) && slices.ContainsFunc(working, s.finds) {
			return fmt.Sprintf("n%d was removed, and runs on", s.id)
		}
	}
	learners := 0
	for _, s := range working {
		switch known := c.Server(s.id); {
		case !s.up || s.machine.Raft() == nil || s.machine.Raft().Members().Index != c.Index || s.joining():
			return fmt.Sprintf("n%d has not caught up with the configuration of entry %d", s.id, c.Index)
		case known.Address != s.self.Address && (c.Index > 0 || s.moved && !mayWait):
			return fmt.Sprintf("n%d is at %s, and the configuration says %q", s.id, s.self.Address, known.Address)
		case !c.Votes(s.id):
			learners++
			if voters := len(c.Voters) + learners; c.Votes(known.InsteadOf) || voters%2 == 1 && voters <= maxVoters {
				return fmt.Sprintf("n%d gets no vote among %v", s.id, c)
			}
		}
	}
	return ""
}

func changeText(c *replica.Change) string {
	switch c.Kind {
	case replica.Invite:
		if id := c.Ticket.InsteadOf; id != 0 {
			return fmt.Sprintf("invite a server instead of %v", id)
		}
		return "invite " + count(int(c.Ticket.Uses), "server")
	case replica.Join:
		return "let " + c.Server.Address + " join"
	case replica.Remove:
		return fmt.Sprintf("remove %v", c.IDs)
	}
	return fmt.Sprintf("let %v lead", c.IDs)
}
