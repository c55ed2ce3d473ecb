package cluster

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/coverage"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// links are the directed links between servers, by the ids of their ends.
type links [plan.MaxMachines + 1][plan.MaxMachines + 1]link

// link carries packets one way. Its faults add up: it is open when the last of those that shut it is
// over.
type link struct {
	from, to raft.ID
	packets  uint64
	latest   uint64 // of those that arrived, the one that was sent last
	moves    int    // how often its ends have moved far apart

	shut, clogged int
	weather       weather
	held          []packet // while it is clogged, or shut and a stream

	// With a bounded capacity one packet leaves after the other.
	sending bool
	queued  []packet
	bytes   int // of queued

	// As a stream:
	conn   uint64        // the connection; what was sent through another is lost
	last   time.Duration // nothing arrives before
	deaf   time.Duration // what is sent before then is lost: there is no connection yet
	silent time.Duration // since when it has been shut

	troubled time.Duration // until when it lost or delayed packets
}

// weather is what an episode adds to the plan's settings, in parts per million of the packets.
type weather struct {
	loss, dup, late, slow uint32
	lag                   time.Duration // every packet takes so much longer …
	lagging               time.Duration // … which grew from nothing since then
	stretch               time.Duration // and up to so much more, drawn for each
	ballots               time.Duration // … and so much more if it is about votes
	echoes                int           // faults that have what is said about votes said again
}

// packet is a message on its way.
type packet struct {
	msg    *replica.PeerMessage
	nth    uint64 // through this link
	sent   time.Duration
	roll   plan.Roll
	from   int // the lives of its ends when it was sent
	to     int
	open   opening // of the sender's store
	conn   uint64
	moves  int  // of its link, that it knows of
	copied bool // shares nothing with its sender
	id     tape.PacketID
	which  tape.Copy
}

func (cl *Cluster) Link(from, to raft.ID) *link { return &cl.links[from][to] }

// moveApart makes the way longer for what is under way, too. So there is a silence longer than an election
// timeout, and who led from there does so no more: heartbeats that are late but steady would keep it.
func (l *link) moveApart() {
	l.moves++
	l.last += FarOff
}

// everyLink goes through the links that there are.
func (cl *Cluster) everyLink(do func(l *link)) {
	for _, a := range cl.Servers {
		for _, b := range cl.Servers {
			if a != b {
				do(cl.Link(a.ID, b.ID))
			}
		}
	}
}

func (cl *Cluster) Open(from, to raft.ID) bool {
	return !cl.Exiles.cut[from][to] && (cl.healed || cl.Link(from, to).shut == 0)
}

// ShutLink shuts a link once more, or ends one reason for which it is shut.
func (cl *Cluster) ShutLink(from, to raft.ID, by int) {
	l := cl.Link(from, to)
	if l.shut == 0 {
		l.silent = cl.now
	}
	l.shut += by
	cl.reopen(l)
}

// reopen lets go what a link held, if nothing holds it any more. A connection that was silent for
// long is given up half of the time.
func (cl *Cluster) reopen(l *link) {
	if !cl.healed && (l.shut > 0 || l.clogged > 0) {
		return
	}
	if cl.healed && l.last > cl.now+time.Second { // whose packets crawl is given up: what follows would wait behind them
		cl.resetLink(l)
		return
	}
	held := l.held
	l.held = nil
	l.Trouble(cl.now)
	if cl.healed && cl.Plan.Network.Streams && l.last > cl.now+time.Second {
		cl.resetLink(l) // what is still on its way would hold up all that follows, long after all healed
		return
	}
	if cl.Plan.Network.Streams && len(held) > 0 && cl.now-l.silent > time.Second && held[0].roll.UpTo(2) == 0 {
		cl.resetLink(l)
		return
	}
	if len(held) > 1 {
		cl.Mark(coverage.ClogReleased, cl.Server(l.to).Name)
	}
	for i := range held {
		cl.transmit(l, &held[i])
	}
}

// wireSize is about what a message takes on the wire.
func wireSize(msg *replica.PeerMessage) int {
	n := 60
	switch {
	case msg.Raft != nil:
		for i := range msg.Raft.Entries {
			n += 40 + len(msg.Raft.Entries[i].Data)
		}
	case msg.Chunk != nil:
		n += len(msg.Chunk.Data)
	case msg.Presence != nil:
		n += 40 * len(msg.Presence.Items)
	}
	return n
}

// enqueue waits for the link's turn. A queue that is full drops its oldest packet, or any.
func (cl *Cluster) enqueue(l *link, p *packet) {
	n := &cl.Plan.Network
	if !l.sending {
		cl.occupy(l, p)
		return
	}
	l.queued = append(l.queued, cl.keep(p))
	l.bytes += wireSize(p.msg)
	for l.bytes > n.Queue && len(l.queued) > 0 {
		victim := 0
		if n.DropAny {
			victim = p.roll.UpTo(len(l.queued))
		}
		l.bytes -= wireSize(l.queued[victim].msg)
		cl.lose(&l.queued[victim], false)
		l.queued = slices.Delete(l.queued, victim, victim+1)
		cl.Mark(coverage.LinkOverflow, cl.Server(l.to).Name)
	}
}

// occupy sends one packet, and the next when it is through.
func (cl *Cluster) occupy(l *link, p *packet) {
	l.sending = true
	took := time.Duration(wireSize(p.msg)) * time.Second / time.Duration(cl.Plan.Network.Rate)
	if took > cl.usualDelay()/2 {
		l.Trouble(cl.now + took)
	}
	next := cl.keep(p)
	cl.After(took, "sent", uint64(l.to), func() {
		l.sending = false
		cl.transmit(l, &next)
		if len(l.queued) > 0 {
			first := l.queued[0]
			l.queued = l.queued[1:]
			l.bytes -= wireSize(first.msg)
			cl.occupy(l, &first)
		}
	})
}

// keep makes a packet one that may wait: the sender may do what it likes with its own message.
func (cl *Cluster) keep(p *packet) packet {
	if !p.copied {
		p.msg, p.copied = cl.copy(p.msg), true
	}
	return *p
}

// resetLink breaks the connection of a link: what is under way is lost, and for a moment what follows.
func (cl *Cluster) resetLink(l *link) {
	l.conn++
	l.Trouble(cl.now)
	l.last = cl.now
	l.held, l.queued, l.bytes = nil, nil, 0
	r := cl.Dice.Roll(StreamPurpose, 1<<40|uint64(l.from)<<8|uint64(l.to)|l.conn<<41)
	l.deaf = cl.now + r.Between(0, 100*time.Millisecond)
}

// hint tells a server that a peer is gone, which may be wrong.
func (cl *Cluster) hint(s *Server, peer raft.ID, within time.Duration, r *plan.Roll) {
	if !s.Up {
		return
	}
	d := r.Between(time.Millisecond, within)
	s.Later(d, "peer-down", func() {
		if cl.Server(peer).Up {
			cl.Mark(coverage.WrongHint, s.Name)
		}
		s.Take(replica.PeerDown{Peer: peer})
	})
}

// Leftovers is how long what began before all healed may go on: a stream that carries more than a second of
// it is given up (Cluster.reopen), and a slow disk needed up to 700 ms.
const Leftovers = time.Second
