package fault

import (
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// This file injects joins that may fail. The simulated operator can't predict whether the cluster will admit a machine,
// because clocks jump and machines race for the same token, so package check verifies each decision. Every admitted
// machine is started, as long as the run has a spare left.

// The operator mistakes that plan.MembershipMistake selects.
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

// MembershipMistakes returns the feature that injects failed joins and other operator mistakes.
func MembershipMistakes() world.Feature {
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
	return world.Feature{Name: "wrong joins", Faults: []world.FaultType{
		{Spec: plan.FaultSpec{Kind: plan.LateJoin, Changes: true, AtMostTwo: true, Shortest: 300 * time.Millisecond,
			Aim: withArg(5)}, Inject: joinLate},
		{Spec: plan.FaultSpec{Kind: plan.OlderJoin, Changes: true, AtMostTwo: true, Aim: withArg(6)}, Inject: joinOlder},
		{Spec: plan.FaultSpec{Kind: plan.MembershipMistake, Changes: true, Times: 2, Aim: aMistake},
			Inject: makeOperatorMistake},
		{Spec: plan.FaultSpec{Kind: plan.LostJoiner, Changes: true, AtMostTwo: true, Chance: 300_000, Shortest: time.Second,
			Aim: aNewcomer}, Inject: func(w *world.World, f plan.Fault) {
			s := w.ServerOf(f)
			w.Isolate(s, f)
			replaceWith(w, f, s, w.Checks.Members().Server(s.ID).InsteadOf)
		}},
	}}
}

// joinLate makes a machine join long after its token was created. f.Arg selects whether the token is about to expire
// (0), is still valid (1), or is within a millisecond of its expiry on the server's clock (2 to 4).
func joinLate(w *world.World, f plan.Fault) {
	life := time.Hour
	wait := 4 * time.Duration(f.For)
	if f.Arg == 0 {
		life = time.Duration(f.For)
		wait = time.Duration(f.For)
	}
	token := w.Operators.NewJoinToken(life, 0, 1)
	if f.Arg >= 2 {
		w.Operators.RequestMembershipChange(f, token, func(*raft.Members) {
			w.Operators.Join(f, w.Operators.NewMachine(token)).DateMs = token.Ticket.UntilMs + int64(f.Arg%3) - 1
		})
		return
	}
	w.Operators.RequestMembershipChange(f, token, nil)
	afterUnlessHealed(w, wait, f, func() { w.Operators.Join(f, w.Operators.NewMachine(token)) })
}

// joinOlder joins a server with an older version. If it is rejected, it is upgraded and retries with the same token.
func joinOlder(w *world.World, f plan.Fault) {
	token := w.Operators.NewJoinToken(time.Hour, 0, 1)
	w.Operators.RequestMembershipChange(f, token, func(*raft.Members) {
		join := w.Operators.NewMachine(token)
		older := join
		older.Level = cluster.PreviousLevel
		w.After(0, "change", f.ID, func() {
			if lead := w.Leader(); f.Arg >= 3 && !w.Healed() && lead != nil {
				lead.CallNow(replica.Call{Query: replica.Require{Level: chat.NewestLevel}})
				if lead.Up {
					lead.CallNow(replica.Call{Query: older})
				}
			}
			w.Operators.Join(f, older).OnRejected = func() { w.Operators.Join(f, join) }
		})
	})
}

func makeOperatorMistake(w *world.World, f plan.Fault) {
	s := w.ServerOf(f)
	r := w.Dice.Roll(cluster.LifePurpose, plan.HashText("wrong change")^f.ID)
	earlier := replica.Change{}
	if joins := w.Operators.Joins(); s.Joined != nil {
		earlier = *s.Joined
	} else if len(joins) > 0 {
		earlier = joins[len(joins)-r.LogUpTo(len(joins))]
	}
	withToken := func(mistake func(*raft.Server)) {
		token := w.Operators.NewJoinToken(time.Hour, 0, 1)
		w.Operators.RequestMembershipChange(f, token, func(*raft.Members) {
			join := w.Operators.NewMachine(token)
			mistake(&join.Server)
			w.Operators.Join(f, join)
		})
	}
	switch f.Arg {
	case tokenOfAnother:
		w.Operators.Join(f, w.Operators.NewMachine(earlier))
	case sameJoinAgain:
		if earlier.Kind != 0 {
			w.Operators.Join(f, earlier)
		}
	case memberWithNewToken:
		withToken(func(m *raft.Server) { m.Key = s.Self.Key })
	case addressOfMember:
		spellings := []string{s.Self.Address, strings.Replace(s.Self.Address, "host", "HosT", 1),
			strings.Replace(s.Self.Address, ":", ".:", 1)}
		withToken(func(m *raft.Server) { m.Address = spellings[r.UpTo(len(spellings))] })
	case addressOfReplaced:
		replaceWith(w, f, s, s.ID)
	case unknownToken:
		w.Operators.Join(f, w.Operators.NewMachine(w.Operators.NewJoinToken(time.Hour, 0, 1)))
	case transferToAnyServer:
		w.Operators.RequestMembershipChange(f, replica.Change{Kind: replica.Lead, IDs: []raft.ID{s.ID}}, nil)
	case removeNonMember:
		other := raft.ID(plan.MaxMachines + 1)
		if gone := w.Those(func(o *cluster.Server) bool { return o.Halted == cluster.WasRemoved }); gone != 0 {
			other = gone.IDs()[0]
		}
		w.Operators.Remove(f, other, s.ID)
	case tooManyTokens:
		createUnusedTokens(w, f, raft.MaxTickets+1)
	}
}

// replaceWith replaces a server with a machine at the address of member addressOf, or at a new address if that is 0.
func replaceWith(w *world.World, f plan.Fault, old *cluster.Server, addressOf raft.ID) {
	token := w.Operators.NewJoinToken(time.Hour, old.ID, 1)
	w.Operators.RequestMembershipChange(f, token, func(*raft.Members) {
		join := w.Operators.NewMachine(token)
		if addressOf != 0 {
			join.Server.Address = w.Server(addressOf).Self.Address
		}
		w.Operators.Join(f, join)
	})
}

// createUnusedTokens creates n unused join tokens in sequence.
func createUnusedTokens(w *world.World, f plan.Fault, n int) {
	if n > 0 && !w.Healed() {
		w.Operators.RequestMembershipChange(f, w.Operators.NewJoinToken(time.Hour, 0, 1), func(*raft.Members) { createUnusedTokens(w, f, n-1) })
	}
}
