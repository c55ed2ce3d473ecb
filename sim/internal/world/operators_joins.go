package world

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/check"
	"parley/sim/internal/coverage"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// Joins that go wrong. These operators do not know whether the cluster will admit their machine: clocks jump, and
// others race for the same token. The rules decide (configuration_rules.go in package check). Whoever is admitted runs,
// as long as the world has a machine left.

// The mistakes of plan.WrongChange.
const (
	tokenOfAnother = iota
	sameJoinAgain
	memberWithNewToken
	addressOfMember
	addressOfReplaced // no mistake
	unknownToken
	leadByAnybody  // be it a learner, or a server that is being removed
	removeStranger // or a server that is gone, together with a member
	tooManyTokens
	mistakes
)

// WrongJoins is the feature of joins that go wrong, and of other mistakes of operators.
func WrongJoins() Feature {
	withArg := func(n int) func(*plan.Roll, *plan.Plan, *plan.Fault) {
		return func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
			f.At = f.At / 2
			f.Arg = uint64(r.UpTo(n))
		}
	}
	aMistake := func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
		someServer(r, p, f)
		if r.UpTo(3) > 0 {
			moments := []plan.Mark{coverage.NewcomerStarts, coverage.NewcomerStarts, coverage.TransferBegun,
				coverage.JointAppended}
			f.On = plan.ThatOne
			f.When = moments[r.UpTo(len(moments))]
			f.Nth = r.LogUpTo(3)
			f.At = 0
		}
		f.Arg = uint64(r.UpTo(2*mistakes-1) % mistakes) // the last one is slow, and half as frequent
	}
	aNewcomer := func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
		f.On = plan.ThatOne
		f.When = coverage.NewcomerStarts
		f.Nth = r.LogUpTo(3)
		f.At = 0
	}
	return Feature{Name: "wrong joins", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.LateJoin, Changes: true, Few: true, Shortest: 300 * time.Millisecond,
			Aim: withArg(5)}, (*World).joinLate},
		{plan.FaultSpec{Kind: plan.OlderJoin, Changes: true, Few: true, Aim: withArg(6)}, (*World).joinOlder},
		{plan.FaultSpec{Kind: plan.WrongChange, Changes: true, Times: 2, Aim: aMistake}, (*World).askWrongly},
		{plan.FaultSpec{Kind: plan.LostNewcomer, Changes: true, Few: true, Chance: 300_000, Shortest: time.Second,
			Aim: aNewcomer}, func(w *World, f plan.Fault) {
			s := w.serverOf(f)
			w.isolate(s, f)
			w.replaceWith(f, s, w.Checks.Members().Server(s.ID).InsteadOf)
		}},
	}}
}

// token makes one that no other has.
func (w *World) token(life time.Duration, insteadOf raft.ID, uses int) replica.Change {
	w.operators.tokens++
	t := raft.Ticket{UntilMs: timing.WallClockStart + (w.now + life).Milliseconds(),
		InsteadOf: insteadOf, Uses: uint8(uses)}
	binary.LittleEndian.PutUint64(t.Hash[:], w.operators.tokens)
	return replica.Change{Kind: replica.Invite, Ticket: t}
}

// newMachine is the join of a machine that nobody has seen, with the token of a change.
func (w *World) newMachine(token replica.Change) replica.Change {
	w.operators.machines++
	return replica.Change{Kind: replica.Join, Ticket: raft.Ticket{Hash: token.Ticket.Hash}, Level: chat.NewestLevel,
		Server: machineNumber(w.Plan.Voters + w.operators.machines)}
}

// join asks until a machine is admitted or refused, and starts it.
func (w *World) join(f plan.Fault, join replica.Change) *changeRequest {
	w.operators.joins = append(w.operators.joins, join)
	return w.request(f, join, func(c *raft.Members) { w.startNewcomer(c, &join) })
}

func (w *World) startNewcomer(c *raft.Members, join *replica.Change) {
	s := w.server(check.KeyOwner(c, join.Server.Key))
	if s.Halted != notJoined {
		return
	}
	s.Self = c.Server(s.ID)
	s.view = c
	s.Halted = ""
	s.Joined = join
	s.Self.ID = 0
	s.Self.InsteadOf = 0
	if join.Level < chat.NewestLevel && !w.healed {
		w.installOlder(s, chat.NewestLevel-join.Level)
	}
	w.After(0, "birth", uint64(s.ID), s.start)
	w.Mark(coverage.NewcomerStarts, s.Name)
}

// admit is for the configuration that adds a server. Its operator may have given up, or have heard a refusal of a later
// try. Then the machine is started all the same.
func (w *World) admit(c *raft.Members, id raft.ID) {
	key := c.Server(id).Key
	w.After(4*askChangeEvery, "admitted", uint64(id), func() {
		if w.server(id).Halted != notJoined {
			return
		}
		if slices.ContainsFunc(w.operators.open, func(q *changeRequest) bool { return q.change.Server.Key == key }) {
			w.admit(c, id)
			return
		}
		for _, join := range slices.Backward(w.operators.joins) {
			if join.Server.Key == key {
				w.startNewcomer(c, &join)
				return
			}
		}
	})
}

// noMachineFor says that an input would have a leader admit one server more than the world has. Its operator gives up.
func (w *World) noMachineFor(s *Server, in replica.Input) bool {
	if !w.operators.active || s.Leads() == 0 || int(s.InForce().Next) <= w.Plan.Voters+w.Plan.Spares ||
		w.operators.timed {
		return false
	}
	c := check.WouldAdmit(&s.Server, in)
	if c == nil {
		return false
	}
	w.operators.open = slices.DeleteFunc(w.operators.open, func(q *changeRequest) bool {
		return q.change.Server.Key == c.Server.Key
	})
	return true
}

// beforeHealing lets an operator begin something later, unless the chaos is over by then.
func (w *World) beforeHealing(d time.Duration, f plan.Fault, do func()) {
	w.After(d, "change", f.ID, func() {
		if !w.healed {
			do()
		}
	})
}

func (w *World) joinLate(f plan.Fault) {
	life := time.Hour
	wait := 4 * time.Duration(f.For)
	if f.Arg == 0 {
		life = time.Duration(f.For)
		wait = time.Duration(f.For)
	}
	token := w.token(life, 0, 1)
	if f.Arg >= 2 {
		w.request(f, token, func(*raft.Members) {
			w.join(f, w.newMachine(token)).dateMs = token.Ticket.UntilMs + int64(f.Arg%3) - 1
		})
		return
	}
	w.request(f, token, nil)
	w.beforeHealing(wait, f, func() { w.join(f, w.newMachine(token)) })
}

// joinOlder upgrades a newcomer that is refused, and tries again with the same token.
func (w *World) joinOlder(f plan.Fault) {
	token := w.token(time.Hour, 0, 1)
	w.request(f, token, func(*raft.Members) {
		join := w.newMachine(token)
		older := join
		older.Level = olderLevel(uint8(f.Arg%3)+uint8(f.ID%3), f.ID%6 == 3)
		w.After(0, "change", f.ID, func() {
			if lead := w.leader(); f.Arg >= 3 && !w.healed && lead != nil && !lead.Older {
				lead.ask(replica.Call{Query: replica.Require{Level: chat.NewestLevel}})
				if lead.Up {
					lead.ask(replica.Call{Query: older})
				}
			}
			w.join(f, older).refused = func() { w.join(f, join) }
		})
	})
}

func (w *World) askWrongly(f plan.Fault) {
	s := w.serverOf(f)
	r := w.dice.Roll(lifePurpose, plan.HashText("wrong change")^f.ID)
	earlier := replica.Change{}
	if joins := w.operators.joins; s.Joined != nil {
		earlier = *s.Joined
	} else if len(joins) > 0 {
		earlier = joins[len(joins)-r.LogUpTo(len(joins))]
	}
	withToken := func(mistake func(*raft.Server)) {
		token := w.token(time.Hour, 0, 1)
		w.request(f, token, func(*raft.Members) {
			join := w.newMachine(token)
			mistake(&join.Server)
			w.join(f, join)
		})
	}
	switch f.Arg {
	case tokenOfAnother:
		w.join(f, w.newMachine(earlier))
	case sameJoinAgain:
		if earlier.Kind != 0 {
			w.join(f, earlier)
		}
	case memberWithNewToken:
		withToken(func(m *raft.Server) { m.Key = s.Self.Key })
	case addressOfMember:
		spellings := []string{s.Self.Address, strings.Replace(s.Self.Address, "host", "HosT", 1),
			strings.Replace(s.Self.Address, ":", ".:", 1)}
		withToken(func(m *raft.Server) { m.Address = spellings[r.UpTo(len(spellings))] })
	case addressOfReplaced:
		w.replaceWith(f, s, s.ID)
	case unknownToken:
		w.join(f, w.newMachine(w.token(time.Hour, 0, 1)))
	case leadByAnybody:
		w.request(f, replica.Change{Kind: replica.Lead, IDs: []raft.ID{s.ID}}, nil)
	case removeStranger:
		other := raft.ID(plan.MaxMachines + 1)
		if gone := w.those(func(o *Server) bool { return o.Halted == wasRemoved }); gone != 0 {
			other = gone.IDs()[0]
		}
		w.remove(f, other, s.ID)
	case tooManyTokens:
		w.inviteMany(f, raft.MaxTickets+1)
	}
}

// replaceWith replaces a server by a machine that has the address of a member, or one of its own if that is 0.
func (w *World) replaceWith(f plan.Fault, old *Server, addressOf raft.ID) {
	w.operators.replacing = append(w.operators.replacing, old.ID)
	token := w.token(time.Hour, old.ID, 1)
	w.request(f, token, func(*raft.Members) {
		join := w.newMachine(token)
		if addressOf != 0 {
			join.Server.Address = w.server(addressOf).Self.Address
		}
		w.join(f, join)
	})
}

// inviteMany makes tokens that nobody uses, one after the other.
func (w *World) inviteMany(f plan.Fault, n int) {
	if n > 0 && !w.healed {
		w.request(f, w.token(time.Hour, 0, 1), func(*raft.Members) { w.inviteMany(f, n-1) })
	}
}

// machineNumber gives the first address and the key of a machine. Which id a spare gets is up to the cluster.
func machineNumber(n int) raft.Server {
	s := raft.Server{Address: fmt.Sprintf("host%d:2056", n)}
	binary.BigEndian.PutUint64(s.Key[:], uint64(n))
	return s
}
