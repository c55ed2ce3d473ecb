package cluster

import (
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

func everywhere(*link) bool { return true }

// aboutVotes says that a packet asks for a vote, gives one, or orders somebody to stand.
func aboutVotes(m *replica.PeerMessage) bool {
	return m.Raft != nil && (m.Raft.Kind == raft.Vote || m.Raft.Kind == raft.VoteReply || m.Raft.Kind == raft.TimeoutNow)
}

// ballotLag is how much longer a packet takes for what it says.
func (cl *Cluster) ballotLag(l *link, p *packet) time.Duration {
	if l.weather.ballots == 0 || cl.healed || cl.Plan.Still || !aboutVotes(p.msg) {
		return 0
	}
	return p.roll.Between(0, l.weather.ballots)
}

// echo has a packet come again: soon, or some time in the second phases.
func (cl *Cluster) echo(l *link, p *packet) {
	if l.weather.echoes == 0 || cl.Plan.Still || !aboutVotes(p.msg) {
		return
	}
	if p.msg.Raft.Kind == raft.TimeoutNow {
		order := *p
		order.msg = cl.copy(p.msg) // the sender uses its own again
		cl.echoOrder(l, order, 50)
		return
	}
	after := p.roll.Between(timing.ElectionBase/2, 10*timing.ElectionBase)
	if p.roll.UpTo(2) == 0 {
		after = time.Duration(cl.Plan.Chaos) - cl.now + p.roll.Between(0, time.Duration(1+len(cl.Plan.Again))*2*time.Second)
	}
	cl.Stats.Late++
	again := *p
	again.which = tape.Late
	cl.carry(after, l, &again)
}

// echoOrder gives an order to stand once more when who had it follows somebody else; it looks so many times.
// Most of them lead by then, and no order of an old leader can do anything to a new one.
func (cl *Cluster) echoOrder(l *link, p packet, times int) {
	cl.After(p.roll.Between(timing.ElectionBase/2, 2*timing.ElectionBase), "echo", uint64(l.to), func() {
		switch s := cl.Server(l.to); {
		case s.Up && s.Status.Raft.Role.Kind == raft.Follower && s.Status.Raft.Role.Term > p.msg.Raft.Term:
			cl.Stats.Late++
			p.which = tape.Late
			cl.carry(0, l, &p)
		case times > 0:
			cl.echoOrder(l, p, times-1)
		}
	})
}

// DelayVotes delays the packets of elections, and crashes the leader to cause one.
func (cl *Cluster) DelayVotes(f plan.Fault) {
	most := 3 * timing.ElectionBase
	cl.during(f, everywhere, func(l *link) { l.weather.ballots += most }, func(l *link) { l.weather.ballots -= most })
	if lead := cl.Leader(); lead != nil {
		cl.Kill(lead, time.Duration(f.For))
	}
}

// EchoVotes sends the packets of elections again later, and stops the leader to cause one.
func (cl *Cluster) EchoVotes(f plan.Fault) {
	cl.during(f, everywhere, func(l *link) { l.weather.echoes++ }, func(l *link) { l.weather.echoes-- })
	if lead := cl.Leader(); lead != nil {
		cl.Stop(lead, time.Duration(f.For))
	}
}
