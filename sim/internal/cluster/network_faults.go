package cluster

import (
	"time"

	"parley/core/raft"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// This file has the faults that change the state of links. Package fault decides when they are injected.

// linkScope returns a filter for the links that f.Arg selects: to the server, from it, both, or all links.
func (cl *Cluster) linkScope(f plan.Fault) func(l *link) bool {
	id := cl.ServerOf(f).ID
	return func(l *link) bool {
		switch f.Arg & 3 {
		case 0:
			return l.to == id
		case 1:
			return l.from == id
		case 2:
			return l.to == id || l.from == id
		}
		return true
	}
}

// during calls begin on the selected links now, and end on them when the fault ends.
func (cl *Cluster) during(f plan.Fault, which func(l *link) bool, begin, end func(l *link)) {
	var hit []*link
	cl.everyLink(func(l *link) {
		if which(l) {
			hit = append(hit, l)
			begin(l)
		}
	})
	cl.After(time.Duration(f.For), "relief", f.ID, func() {
		for _, l := range hit {
			end(l)
		}
	})
}

// CutLinks cuts the selected links for the duration of f.
func (cl *Cluster) CutLinks(f plan.Fault, cut func(from, to raft.ID) bool) {
	cl.during(f, func(l *link) bool { return cut(l.from, l.to) },
		func(l *link) { cl.ShutLink(l.from, l.to, 1) }, func(l *link) { cl.ShutLink(l.from, l.to, -1) })
}

// Isolate cuts a server off from its peers.
func (cl *Cluster) Isolate(s *Server, f plan.Fault) {
	cl.CutLinks(f, func(a, b raft.ID) bool { return a == s.ID || b == s.ID })
}

func (cl *Cluster) unclog(l *link) {
	l.clogged--
	cl.reopen(l)
}

// ClogLinksInTurn clogs the links of a random half of the servers one by one, and unclogs them in a different order.
func (cl *Cluster) ClogLinksInTurn(f plan.Fault) {
	chosen := cl.Shuffled(f)
	chosen = chosen[:(len(chosen)+1)/2]
	r := cl.Dice.Roll(LinkPurpose, 1<<59|f.ID)
	half := time.Duration(f.For) / 2
	for _, s := range chosen {
		part := f
		begin := r.Between(0, half)
		part.For = plan.Span(r.Between(half, time.Duration(f.For)) - begin)
		cl.After(begin, "swizzle", f.ID, func() {
			cl.during(part, func(l *link) bool { return l.from == s.ID || l.to == s.ID },
				func(l *link) { l.clogged++ }, cl.unclog)
		})
	}
}

// AddRandomPacketDelay temporarily adds a long, independent random delay to each packet.
func (cl *Cluster) AddRandomPacketDelay(f plan.Fault) {
	most := time.Duration(f.Arg>>2%1_000_001) * 2 * time.Microsecond
	cl.during(f, cl.linkScope(f), func(l *link) { l.weather.stretch += most }, func(l *link) { l.weather.stretch -= most })
}

// DelayAcksToLeader increases the delay of packets to the leader so gradually that it stays leader, and then drops its
// outgoing packets. For a while, it still receives acknowledgements from peers that already follow a new leader. See
// https://github.com/etcd-io/etcd/issues/20418 for how this can cause stale reads.
func (cl *Cluster) DelayAcksToLeader(f plan.Fault) {
	s := cl.ServerOf(f)
	lag := time.Duration(f.For)
	slow := f
	slow.For = plan.Span(3 * lag)
	cl.during(slow, func(l *link) bool { return l.to == s.ID },
		func(l *link) {
			l.weather.lag = max(l.weather.lag, lag)
			l.weather.lagging = cl.now
		},
		func(l *link) { l.weather.lag = 0 })
	cl.After(lag, "cut", f.ID, func() {
		if cl.healed || !s.Up {
			return
		}
		cut := f
		cut.For = plan.Span(2 * lag)
		cl.Mark(coverage.StaleLeaderIsolated, s.Name)
		cl.CutLinks(cut, func(from, _ raft.ID) bool { return from == s.ID })
	})
}

// ResetPeers breaks connections between servers. With datagram links nothing is lost, but both ends may still be told
// of a disconnect.
func (cl *Cluster) ResetPeers(f plan.Fault) {
	in := cl.linkScope(f)
	cl.everyLink(func(l *link) {
		if !in(l) {
			return
		}
		if cl.Plan.Network.Streams {
			cl.resetLink(l)
			cl.Mark(coverage.PeerStreamReset, cl.Server(l.to).Name)
		}
		r := cl.Dice.Roll(LinkPurpose, 1<<60|f.ID<<8|uint64(l.from)<<4|uint64(l.to))
		cl.hint(cl.Server(l.to), l.from, 30*time.Millisecond, r)
		cl.hint(cl.Server(l.from), l.to, 300*time.Millisecond, r)
	})
}

// ClogLinks makes the links that f selects hold their packets back for the duration of f.
func (cl *Cluster) ClogLinks(f plan.Fault) {
	cl.during(f, cl.linkScope(f), func(l *link) { l.clogged++ }, cl.unclog)
}

// DropPackets drops packets at the rate and on the links that f selects.
func (cl *Cluster) DropPackets(f plan.Fault) {
	cl.raiseRate(f, func(l *link) *uint32 { return &l.weather.loss })
}

// DuplicatePackets duplicates packets at the rate and on the links that f selects.
func (cl *Cluster) DuplicatePackets(f plan.Fault) {
	cl.raiseRate(f, func(l *link) *uint32 { return &l.weather.dup })
}

// ResendPacketsLate sends late copies of packets at the rate and on the links that f selects.
func (cl *Cluster) ResendPacketsLate(f plan.Fault) {
	cl.raiseRate(f, func(l *link) *uint32 { return &l.weather.late })
}

// raiseRate raises the rate of one kind of packet fault for the duration of f.
func (cl *Cluster) raiseRate(f plan.Fault, rate func(*link) *uint32) {
	ppm := uint32(f.Arg >> 2 % 1_000_001)
	cl.during(f, cl.linkScope(f), func(l *link) { *rate(l) += ppm }, func(l *link) { *rate(l) -= ppm })
}

// ReopenLinks releases the packets that links held back during their faults.
func (cl *Cluster) ReopenLinks() { cl.everyLink(cl.reopen) }

// ExtraLossPpm returns the packets per million that active faults drop.
func (l *link) ExtraLossPpm() uint32 { return l.weather.loss }

// LastArrival returns when the last packet that was sent on the link's stream arrives.
func (l *link) LastArrival() time.Duration { return l.last }
