package world

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// VoteFaults is the feature of faults that pick out the packets of elections.
func VoteFaults() Feature {
	return Feature{Name: "vote faults", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.LateVotes, Aim: nobody, Shortest: 300 * time.Millisecond}, func(w *World, f plan.Fault) {
			most := 3 * timing.ElectionBase
			w.during(f, everywhere, func(l *link) { l.weather.ballots += most }, func(l *link) { l.weather.ballots -= most })
			if lead := w.leader(); lead != nil {
				w.kill(lead, time.Duration(f.For))
			}
		}},
		{plan.FaultSpec{Kind: plan.Echo, Aim: nobody, Lasting: 1}, func(w *World, f plan.Fault) {
			w.during(f, everywhere, func(l *link) { l.weather.echoes++ }, func(l *link) { l.weather.echoes-- })
			if lead := w.leader(); lead != nil {
				w.stop(lead, time.Duration(f.For))
			}
		}},
	}}
}

func everywhere(*link) bool { return true }

// aboutVotes says that a packet asks for a vote, gives one, or orders somebody to stand.
func aboutVotes(m *replica.PeerMessage) bool {
	return m.Raft != nil && (m.Raft.Kind == raft.Vote || m.Raft.Kind == raft.VoteReply || m.Raft.Kind == raft.TimeoutNow)
}

// ballotLag is how much longer a packet takes for what it says.
func (w *World) ballotLag(l *link, p *packet) time.Duration {
	if l.weather.ballots == 0 || w.healed || w.Plan.Still || !aboutVotes(p.msg) {
		return 0
	}
	return p.roll.Between(0, l.weather.ballots)
}

// echo has a packet come again: soon, or some time in the second phases.
func (w *World) echo(l *link, p *packet) {
	if l.weather.echoes == 0 || w.Plan.Still || !aboutVotes(p.msg) {
		return
	}
	if p.msg.Raft.Kind == raft.TimeoutNow {
		order := *p
		order.msg = w.copy(p.msg) // the sender uses its own again
		w.echoOrder(l, order, 50)
		return
	}
	after := p.roll.Between(timing.ElectionBase/2, 10*timing.ElectionBase)
	if p.roll.UpTo(2) == 0 {
		after = time.Duration(w.Plan.Chaos) - w.now + p.roll.Between(0, time.Duration(1+len(w.Plan.Again))*2*time.Second)
	}
	w.stats.Late++
	again := *p
	again.which = tape.Late
	w.carry(after, l, &again)
}

// echoOrder gives an order to stand once more when who had it follows somebody else; it looks so many times.
// Most of them lead by then, and no order of an old leader can do anything to a new one.
func (w *World) echoOrder(l *link, p packet, times int) {
	w.After(p.roll.Between(timing.ElectionBase/2, 2*timing.ElectionBase), "echo", uint64(l.to), func() {
		switch s := w.server(l.to); {
		case s.Up && s.Status.Raft.Role.Kind == raft.Follower && s.Status.Raft.Role.Term > p.msg.Raft.Term:
			w.stats.Late++
			p.which = tape.Late
			w.carry(0, l, &p)
		case times > 0:
			w.echoOrder(l, p, times-1)
		}
	})
}
