package world

import (
	"slices"
	"time"

	"parley/core/raft"
	"parley/sim/internal/coverage"
	"parley/sim/plan"
)

// NetworkFaults returns the feature that partitions the network and loses, duplicates or delays packets.
func NetworkFaults() Feature {
	return Feature{Name: "network faults", Faults: []FaultType{
		{plan.FaultSpec{Kind: plan.Partition, Aim: nobody, Lasting: 1}, func(w *World, f plan.Fault) {
			sides := w.dice.Draw(linkPurpose, 0, f.ID)
			w.cutLinks(f, func(a, b raft.ID) bool { return sides>>a&1 != sides>>b&1 })
		}},
		{plan.FaultSpec{Kind: plan.Groups, Aim: nobody}, (*World).partitionIntoGroups},
		{plan.FaultSpec{Kind: plan.Bridge, Aim: aimServerOrRole, Lasting: 1}, (*World).partitionWithBridge},
		{plan.FaultSpec{Kind: plan.Ring, Aim: nobody, Lasting: 1}, (*World).partitionIntoRing},
		{plan.FaultSpec{Kind: plan.OneWay, Aim: aimServerOrRole, Lasting: 1}, func(w *World, f plan.Fault) {
			w.cutLinks(f, func(from, _ raft.ID) bool { return from == w.serverOf(f).ID })
		}},
		{plan.FaultSpec{Kind: plan.Deaf, Aim: aimServerOrRole, Lasting: 1}, func(w *World, f plan.Fault) {
			w.cutLinks(f, func(_, to raft.ID) bool { return to == w.serverOf(f).ID })
		}},
		{plan.FaultSpec{Kind: plan.CutLink, Aim: aimLink, Lasting: 1}, func(w *World, f plan.Fault) {
			a := w.serverOf(f).ID
			b := w.otherEnd(f)
			bothWays := f.Arg&1 == 1
			w.cutLinks(f, func(from, to raft.ID) bool {
				isReverse := from == b && to == a
				return (from == a && to == b) || (bothWays && isReverse)
			})
		}},
		{plan.FaultSpec{Kind: plan.Flap, Aim: aimLink, Shortest: 200 * time.Millisecond}, (*World).flapLink},
		{plan.FaultSpec{Kind: plan.Isolate, Aim: aimLeader}, func(w *World, f plan.Fault) {
			w.isolate(w.serverOf(f), f)
		}},
		{plan.FaultSpec{Kind: plan.IsolateNext, Aim: aimSuccessor}, func(w *World, f plan.Fault) {
			w.isolate(w.serverOf(f), f)
		}},
		{plan.FaultSpec{Kind: plan.Clog, Aim: aimLinkScope}, func(w *World, f plan.Fault) {
			w.during(f, w.linkScope(f), func(l *link) { l.clogged++ }, w.unclog)
		}},
		{plan.FaultSpec{Kind: plan.Swizzle, Aim: nobody, Shortest: 200 * time.Millisecond}, (*World).clogLinksInTurn},
		{plan.FaultSpec{Kind: plan.LossBurst, Aim: aimLinkScope}, packetFaultBurst(func(wx *weather) *uint32 { return &wx.loss })},
		{plan.FaultSpec{Kind: plan.DupBurst, Aim: aimLinkScope}, packetFaultBurst(func(wx *weather) *uint32 { return &wx.dup })},
		{plan.FaultSpec{Kind: plan.LateBurst, Aim: aimLinkScope}, packetFaultBurst(func(wx *weather) *uint32 { return &wx.late })},
		{plan.FaultSpec{Kind: plan.SlowBurst, Aim: aimLinkScope}, (*World).addRandomPacketDelay},
		{plan.FaultSpec{Kind: plan.LateAcks, Aim: aimLeaderEarly, Shortest: time.Second, Longest: 4 * time.Second,
			Times: 2}, (*World).delayAcksToLeader},
		{plan.FaultSpec{Kind: plan.PeerReset, Aim: aimLinkScope}, (*World).resetPeers},

		{plan.FaultSpec{Kind: plan.StreamReset, Aim: aimRandomClient}, func(w *World, f plan.Fault) { w.clientOf(f).HangUp() }},
		{plan.FaultSpec{Kind: plan.ClientCut, Aim: aimClientCut}, (*World).cutClient},
		{plan.FaultSpec{Kind: plan.ClientSlow, Aim: aimRandomClient}, func(w *World, f plan.Fault) {
			c := w.clientOf(f)
			c.slow++
			w.After(time.Duration(f.For), "relief", f.ID, func() { c.slow-- })
		}},
	}}
}

// aimLeaderEarly targets the leader early in the fault phase, to leave time for a long fault.
func aimLeaderEarly(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimLeader(r, p, f)
	f.At = f.At / 2
	f.For = min(f.For, p.Chaos/4)
}

// aimLink targets a server and one of its peers. The lowest bit of Arg selects both directions.
func aimLink(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimServerOrRole(r, p, f)
	f.Arg = uint64(r.UpTo(2 * plan.MaxVoters))
}

// otherEnd returns the peer that f.Arg selects.
func (w *World) otherEnd(f plan.Fault) raft.ID {
	n := uint64(len(w.Servers))
	return raft.ID((uint64(w.serverOf(f).ID)-1+1+f.Arg>>1%max(1, n-1))%n + 1)
}

// aimLinkScope targets a set of links. The lowest two bits of Arg select the links, and the rest is a rate per million
// packets.
func aimLinkScope(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimServerOrRole(r, p, f)
	f.Arg = uint64(r.LogUpTo(900_000))<<2 | uint64(r.UpTo(4))
}

// linkScope returns a filter for the links that f.Arg selects: to the server, from it, both, or all links.
func (w *World) linkScope(f plan.Fault) func(l *link) bool {
	id := w.serverOf(f).ID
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
func (w *World) during(f plan.Fault, which func(l *link) bool, begin, end func(l *link)) {
	var hit []*link
	w.everyLink(func(l *link) {
		if which(l) {
			hit = append(hit, l)
			begin(l)
		}
	})
	w.After(time.Duration(f.For), "relief", f.ID, func() {
		for _, l := range hit {
			end(l)
		}
	})
}

// cutLinks cuts the selected links for the duration of f.
func (w *World) cutLinks(f plan.Fault, cut func(from, to raft.ID) bool) {
	w.during(f, func(l *link) bool { return cut(l.from, l.to) },
		func(l *link) { w.shutLink(l.from, l.to, 1) }, func(l *link) { w.shutLink(l.from, l.to, -1) })
}

// isolate cuts a server off from its peers.
func (w *World) isolate(s *Server, f plan.Fault) {
	w.cutLinks(f, func(a, b raft.ID) bool { return a == s.ID || b == s.ID })
}

// shuffled returns the servers in a random order that depends on the fault.
func (w *World) shuffled(f plan.Fault) []*Server {
	r := w.dice.Roll(linkPurpose, 1<<56|f.ID)
	all := slices.Clone(w.Servers)
	for i := range all {
		j := i + r.UpTo(len(all)-i)
		all[i], all[j] = all[j], all[i]
	}
	return all
}

func (w *World) partitionIntoGroups(f plan.Fault) {
	r := w.dice.Roll(linkPurpose, 1<<57|f.ID)
	k := 3 + r.UpTo(3)
	group := map[raft.ID]int{}
	for i, s := range w.shuffled(f) {
		group[s.ID] = i % k
	}
	w.cutLinks(f, func(a, b raft.ID) bool { return group[a] != group[b] })
}

// partitionWithBridge splits the other servers into two halves that can reach the fault's target but not each other.
func (w *World) partitionWithBridge(f plan.Fault) {
	middle := w.serverOf(f).ID
	side := map[raft.ID]int{}
	n := 0
	for _, s := range w.shuffled(f) {
		if s.ID != middle {
			n++
			side[s.ID] = n % 2
		}
	}
	w.cutLinks(f, func(a, b raft.ID) bool { return a != middle && b != middle && side[a] != side[b] })
	w.markAfterFault(f, coverage.BridgeHealed, w.server(middle))
}

// partitionIntoRing arranges the servers in a circle, in which each reaches just enough neighbours to form a majority.
func (w *World) partitionIntoRing(f plan.Fault) {
	n := len(w.Servers)
	place := map[raft.ID]int{}
	for i, s := range w.shuffled(f) {
		place[s.ID] = i
	}
	reach := (n/2 + 1) / 2
	w.cutLinks(f, func(a, b raft.ID) bool {
		d := (place[a] - place[b] + n) % n
		return min(d, n-d) > reach
	})
	w.markAfterFault(f, coverage.RingHealed, w.Servers[0])
}

func (w *World) markAfterFault(f plan.Fault, m plan.Mark, s *Server) {
	w.After(time.Duration(f.For), "relief", f.ID, func() {
		if !w.healed {
			w.Mark(m, s.Name)
		}
	})
}

func (w *World) flapLink(f plan.Fault) {
	a := w.serverOf(f).ID
	b := w.otherEnd(f)
	r := w.dice.Roll(linkPurpose, 1<<58|f.ID)
	period := r.Between(20*time.Millisecond, 300*time.Millisecond)
	end := w.now + time.Duration(f.For)
	if a == b {
		return
	}
	var turn func(by int)
	turn = func(by int) {
		w.shutLink(a, b, by)
		w.shutLink(b, a, by)
		if by < 0 && (w.now >= end || w.healed) {
			w.Mark(coverage.FlapEnded, w.server(a).Name)
			return
		}
		w.After(r.Between(period/2, period), "flap", f.ID, func() { turn(-by) })
	}
	turn(1)
}

func (w *World) unclog(l *link) {
	l.clogged--
	w.reopen(l)
}

// clogLinksInTurn clogs the links of a random half of the servers one by one, and unclogs them in a different order.
func (w *World) clogLinksInTurn(f plan.Fault) {
	chosen := w.shuffled(f)
	chosen = chosen[:(len(chosen)+1)/2]
	r := w.dice.Roll(linkPurpose, 1<<59|f.ID)
	half := time.Duration(f.For) / 2
	for _, s := range chosen {
		part := f
		begin := r.Between(0, half)
		part.For = plan.Span(r.Between(half, time.Duration(f.For)) - begin)
		w.After(begin, "swizzle", f.ID, func() {
			w.during(part, func(l *link) bool { return l.from == s.ID || l.to == s.ID },
				func(l *link) { l.clogged++ }, w.unclog)
		})
	}
}

// packetFaultBurst returns a fault handler that temporarily raises the rate of one kind of packet fault.
func packetFaultBurst(which func(*weather) *uint32) func(*World, plan.Fault) {
	return func(w *World, f plan.Fault) {
		ppm := uint32(f.Arg >> 2 % 1_000_001)
		w.during(f, w.linkScope(f), func(l *link) { *which(&l.weather) += ppm }, func(l *link) {
			*which(&l.weather) -= ppm
		})
	}
}

// addRandomPacketDelay temporarily adds a long, independent random delay to each packet.
func (w *World) addRandomPacketDelay(f plan.Fault) {
	most := time.Duration(f.Arg>>2%1_000_001) * 2 * time.Microsecond
	w.during(f, w.linkScope(f), func(l *link) { l.weather.stretch += most }, func(l *link) { l.weather.stretch -= most })
}

// delayAcksToLeader increases the delay of packets to the leader so gradually that it stays leader, and then drops its outgoing
// packets. For a while, it still receives acknowledgements from peers that already follow a new leader. See
// https://github.com/etcd-io/etcd/issues/20418 for how this can cause stale reads.
func (w *World) delayAcksToLeader(f plan.Fault) {
	s := w.serverOf(f)
	lag := time.Duration(f.For)
	slow := f
	slow.For = plan.Span(3 * lag)
	w.during(slow, func(l *link) bool { return l.to == s.ID },
		func(l *link) {
			l.weather.lag = max(l.weather.lag, lag)
			l.weather.lagging = w.now
		},
		func(l *link) { l.weather.lag = 0 })
	w.After(lag, "cut", f.ID, func() {
		if w.healed || !s.Up {
			return
		}
		cut := f
		cut.For = plan.Span(2 * lag)
		w.Mark(coverage.StaleLeaderIsolated, s.Name)
		w.cutLinks(cut, func(from, _ raft.ID) bool { return from == s.ID })
	})
}

// resetPeers breaks connections between servers. With datagram links nothing is lost, but both ends may still be told
// of a disconnect.
func (w *World) resetPeers(f plan.Fault) {
	in := w.linkScope(f)
	w.everyLink(func(l *link) {
		if !in(l) {
			return
		}
		if w.Plan.Network.Streams {
			w.resetLink(l)
			w.Mark(coverage.PeerStreamReset, w.server(l.to).Name)
		}
		r := w.dice.Roll(linkPurpose, 1<<60|f.ID<<8|uint64(l.from)<<4|uint64(l.to))
		w.hint(w.server(l.to), l.from, 30*time.Millisecond, r)
		w.hint(w.server(l.from), l.to, 300*time.Millisecond, r)
	})
}

// aimClientCut targets a client, and takes it completely offline in one fault of four.
func aimClientCut(r *plan.Roll, p *plan.Plan, f *plan.Fault) {
	aimRandomClient(r, p, f)
	if f.ID%4 == 0 {
		f.Arg = 1<<plan.MaxMachines - 1
	}
}

// cutClient keeps a client from reaching the servers in the bits of Arg, n1 being the lowest. Without an Arg, it draws
// some servers but not all.
func (w *World) cutClient(f plan.Fault) {
	c := w.clientOf(f)
	r := w.dice.Roll(linkPurpose, 1<<61|f.ID)
	left := r.UpTo(len(w.Servers))
	for place := range w.Servers {
		spared := place == left || r.UpTo(3) == 0
		if f.Arg != 0 {
			spared = f.Arg>>place&1 == 0
		}
		if spared {
			continue
		}
		c.cut[place]++
		w.After(time.Duration(f.For), "relief", f.ID, func() {
			c.cut[place]--
			if t := c.streams[place]; t != nil && t.gap {
				t.breakOff() // the stream has lost data during the fault
			}
		})
	}
}
