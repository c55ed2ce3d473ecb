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

// This file injects joins that may fail. Their operators can't predict whether the cluster will admit the machine,
// because clocks jump and others race for the same token. Package check verifies each decision. Every admitted machine
// is started, as long as the run has a server slot left.

// The operator mistakes that plan.WrongChange selects.
const (
	tokenOfAnother = iota
	sameJoinAgain
	memberWithNewToken
	addressOfMember
	// Joining at the address of the server that is being replaced is valid, and so not really a mistake.
	addressOfReplaced
	unknownToken
	transferToAnyServer // including a learner, or a server that is being removed
	removeNonMember     // remove an unknown or already removed server together with a member
	tooManyTokens
	mistakeKinds
)

// WrongJoins returns the feature that injects failed joins and other operator mistakes.
func WrongJoins() Feature {
	withArg := func(n int) func(*plan.Roll, *plan.Plan, *plan.Fault) {
		return func(r *plan.Roll, _ *plan.Plan, f *plan.Fault) {
			f.At = f.At / 2
			f.Arg = uint64(r.UpTo(n))
		}
	}
	aMistake := func(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
		aimServerOrRole(r, p, f)
		if r.UpTo(3) > 0 {
			moments := []plan.Mark{coverage.NewcomerStarts, coverage.NewcomerStarts, coverage.TransferBegun,
				coverage.JointAppended}
			f.On = plan.ThatOne
			f.When = moments[r.UpTo(len(moments))]
			f.Nth = r.LogUpTo(3)
			f.At = 0
		}
		f.Arg = uint64(r.UpTo(2*mistakeKinds-1) % mistakeKinds) // the last kind is slow, so it is half as frequent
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
		{plan.FaultSpec{Kind: plan.WrongChange, Changes: true, Times: 2, Aim: aMistake}, (*World).makeOperatorMistake},
		{plan.FaultSpec{Kind: plan.LostNewcomer, Changes: true, Few: true, Chance: 300_000, Shortest: time.Second,
			Aim: aNewcomer}, func(w *World, f plan.Fault) {
			s := w.serverOf(f)
			w.isolate(s, f)
			w.replaceWith(f, s, w.Checks.Members().Server(s.ID).InsteadOf)
		}},
	}}
}

// newJoinToken returns the change that creates a unique join token.
func (w *World) newJoinToken(life time.Duration, insteadOf raft.ID, uses int) replica.Change {
	w.operators.tokens++
	t := raft.Ticket{UntilMs: timing.WallClockStart + (w.now + life).Milliseconds(),
		InsteadOf: insteadOf, Uses: uint8(uses)}
	binary.LittleEndian.PutUint64(t.Hash[:], w.operators.tokens)
	return replica.Change{Kind: replica.Invite, Ticket: t}
}

// newMachine returns a join request from a new machine that presents the given token.
func (w *World) newMachine(token replica.Change) replica.Change {
	w.operators.machines++
	return replica.Change{Kind: replica.Join, Ticket: raft.Ticket{Hash: token.Ticket.Hash}, Level: chat.NewestLevel,
		Server: machineIdentity(w.Plan.Voters + w.operators.machines)}
}

// join retries a join request until it is accepted or rejected, and starts the machine if it is accepted.
func (w *World) join(f plan.Fault, join replica.Change) *changeRequest {
	w.operators.joins = append(w.operators.joins, join)
	return w.requestMembershipChange(f, join, func(c *raft.Members) { w.startNewcomer(c, &join) })
}

func (w *World) startNewcomer(c *raft.Members, join *replica.Change) {
	s := w.server(check.KeyOwner(c, join.Server.Key))
	if s.Halted != notJoined {
		return
	}
	s.Self = c.Server(s.ID)
	s.knownMembers = c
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

// startAdmittedServer is called when a configuration adds a server. It starts the machine even if its operator gave up, or saw a
// later retry rejected.
func (w *World) startAdmittedServer(c *raft.Members, id raft.ID) {
	key := c.Server(id).Key
	w.After(4*changeRetryInterval, "admitted", uint64(id), func() {
		if w.server(id).Halted != notJoined {
			return
		}
		if slices.ContainsFunc(w.operators.open, func(q *changeRequest) bool { return q.change.Server.Key == key }) {
			w.startAdmittedServer(c, id)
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

// noMachineFor reports whether an input would make a leader admit more servers than the run has slots for. If so, it
// cancels the operator's request.
func (w *World) noMachineFor(s *Server, in replica.Input) bool {
	if !w.operators.active || s.LeaderTerm() == 0 || int(s.InForce().Next) <= w.Plan.Voters+w.Plan.Spares ||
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

// afterUnlessHealed calls do after d, unless the fault phase is over by then.
func (w *World) afterUnlessHealed(d time.Duration, f plan.Fault, do func()) {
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
	token := w.newJoinToken(life, 0, 1)
	if f.Arg >= 2 {
		w.requestMembershipChange(f, token, func(*raft.Members) {
			w.join(f, w.newMachine(token)).dateMs = token.Ticket.UntilMs + int64(f.Arg%3) - 1
		})
		return
	}
	w.requestMembershipChange(f, token, nil)
	w.afterUnlessHealed(wait, f, func() { w.join(f, w.newMachine(token)) })
}

// joinOlder joins a server with an older version. If it is rejected, it is upgraded and retries with the same token.
func (w *World) joinOlder(f plan.Fault) {
	token := w.newJoinToken(time.Hour, 0, 1)
	w.requestMembershipChange(f, token, func(*raft.Members) {
		join := w.newMachine(token)
		older := join
		older.Level = previousLevel
		w.After(0, "change", f.ID, func() {
			if lead := w.leader(); f.Arg >= 3 && !w.healed && lead != nil {
				lead.ask(replica.Call{Query: replica.Require{Level: chat.NewestLevel}})
				if lead.Up {
					lead.ask(replica.Call{Query: older})
				}
			}
			w.join(f, older).onRejected = func() { w.join(f, join) }
		})
	})
}

func (w *World) makeOperatorMistake(f plan.Fault) {
	s := w.serverOf(f)
	r := w.dice.Roll(lifePurpose, plan.HashText("wrong change")^f.ID)
	earlier := replica.Change{}
	if joins := w.operators.joins; s.Joined != nil {
		earlier = *s.Joined
	} else if len(joins) > 0 {
		earlier = joins[len(joins)-r.LogUpTo(len(joins))]
	}
	withToken := func(mistake func(*raft.Server)) {
		token := w.newJoinToken(time.Hour, 0, 1)
		w.requestMembershipChange(f, token, func(*raft.Members) {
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
		w.join(f, w.newMachine(w.newJoinToken(time.Hour, 0, 1)))
	case transferToAnyServer:
		w.requestMembershipChange(f, replica.Change{Kind: replica.Lead, IDs: []raft.ID{s.ID}}, nil)
	case removeNonMember:
		other := raft.ID(plan.MaxMachines + 1)
		if gone := w.those(func(o *Server) bool { return o.Halted == wasRemoved }); gone != 0 {
			other = gone.IDs()[0]
		}
		w.remove(f, other, s.ID)
	case tooManyTokens:
		w.inviteMany(f, raft.MaxTickets+1)
	}
}

// replaceWith replaces a server with a machine at the address of member addressOf, or at a new address if that is 0.
func (w *World) replaceWith(f plan.Fault, old *Server, addressOf raft.ID) {
	token := w.newJoinToken(time.Hour, old.ID, 1)
	w.requestMembershipChange(f, token, func(*raft.Members) {
		join := w.newMachine(token)
		if addressOf != 0 {
			join.Server.Address = w.server(addressOf).Self.Address
		}
		w.join(f, join)
	})
}

// inviteMany creates n unused join tokens in sequence.
func (w *World) inviteMany(f plan.Fault, n int) {
	if n > 0 && !w.healed {
		w.requestMembershipChange(f, w.newJoinToken(time.Hour, 0, 1), func(*raft.Members) { w.inviteMany(f, n-1) })
	}
}

// machineIdentity returns the initial address and the key of machine n. The cluster assigns a spare's ID.
func machineIdentity(n int) raft.Server {
	s := raft.Server{Address: fmt.Sprintf("host%d:2056", n)}
	binary.BigEndian.PutUint64(s.Key[:], uint64(n))
	return s
}
