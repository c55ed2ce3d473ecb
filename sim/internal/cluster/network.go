package cluster

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/coverage"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// The fault model of links between servers. As datagrams packets are delayed, lost, doubled, overtaken
// or arrive again much later, across terms and lives. As streams they arrive in order, or the
// connection breaks and all that was under way is lost; the two ends learn of it at different times.
// Either way a link may be shut, one way or both, clogged, or too narrow.
//
// A packet is never altered. The servers talk through TCP, whose checksum is not the last word, and
// through HTTP/2 and protobuf, which refuse most of what passes it; but a flipped bit in a term or an
// index would decode as another term or index, and no consensus protocol without checksums of its own
// survives a peer that lies. That belongs to the transport (TLS), not here. What decoders do with
// garbage is the matter of the fuzz tests of realnet/wire.

// send puts a message on its link.
func (cl *Cluster) send(msg *replica.PeerMessage) {
	l := cl.Link(msg.From, msg.To)
	l.packets++
	cl.Stats.Packets++
	p := packet{msg: msg, id: cl.name(msg), nth: l.packets, sent: cl.now, conn: l.conn, from: cl.Server(msg.From).Life, open: cl.Server(msg.From).opening(), to: cl.Server(msg.To).Life}
	p.roll = *cl.Dice.Roll(LinkPurpose, uint64(msg.From)<<32|uint64(msg.To)<<24|l.packets<<40)
	switch n := &cl.Plan.Network; {
	case cl.Exiles.cut[msg.From][msg.To]:
		cl.Stats.Lost++
	case cl.losesOwn(msg):
		cl.lose(&p, false)
	case cl.healed:
		cl.transmit(l, &p)
	case n.Streams && cl.now < l.deaf || !n.Streams && l.shut > 0:
		cl.lose(&p, true)
	case l.shut > 0 || l.clogged > 0:
		l.held = append(l.held, cl.keep(&p))
	case n.Rate > 0:
		cl.enqueue(l, &p)
	default:
		cl.transmit(l, &p)
	}
}

// transmit lets a packet meet what a link does to packets.
func (cl *Cluster) transmit(l *link, p *packet) {
	n, r := &cl.Plan.Network, &p.roll
	if cl.Plan.Network.Streams {
		cl.stream(l, p)
		return
	}
	if !cl.healed && cl.chance(r, n.LossPpm+l.weather.loss, p.id, plan.Lose) {
		cl.lose(p, false)
		return
	}
	cl.carry(cl.Delay(l, r)+cl.extra(p.id, plan.Slow)+cl.ballotLag(l, p), l, p)
	if cl.healed {
		return
	}
	if cl.chance(r, n.DupPpm+l.weather.dup, p.id, plan.Double) {
		cl.Stats.Doubled++
		again := *p
		again.which = tape.Doubled
		cl.carry(cl.Delay(l, r)+cl.extra(p.id, plan.Double), l, &again)
	}
	if cl.chance(r, n.LatePpm+l.weather.late, p.id, plan.Late) {
		cl.Stats.Late++
		again := *p
		again.which = tape.Late
		cl.carry(cl.later(cl.keptFor(r), p.id), l, &again)
	}
	cl.echo(l, p)
}

// stream sends a packet behind those before it. What would be lost is sent again by the transport: all
// that follows waits for it.
func (cl *Cluster) stream(l *link, p *packet) {
	d := cl.Delay(l, &p.roll) + cl.extra(p.id, plan.Slow) + cl.Overrides.Conditions.linkDelay(cl.now, p)
	if !cl.healed && !cl.Plan.Still && p.roll.Ppm(cl.Plan.Network.LossPpm+l.weather.loss) {
		d += p.roll.Between(20*time.Millisecond, 250*time.Millisecond)
		cl.Mark(coverage.StreamStalled, cl.Server(l.to).Name)
	}
	l.last = max(l.last+1, cl.now+d)
	cl.carry(l.last-cl.now, l, p)
}

// keptFor is how long a late copy is kept: a tenth of a second or a minute, all lengths alike.
func (cl *Cluster) keptFor(r *plan.Roll) time.Duration {
	most := time.Duration(cl.Plan.Network.LateMax)
	if most == 0 {
		most = 5 * time.Second
	}
	scale := 100 * time.Millisecond << r.UpTo(10)
	return r.Between(min(100*time.Millisecond, most), min(2*scale, most))
}

func (cl *Cluster) Delay(l *link, r *plan.Roll) time.Duration {
	n := &cl.Plan.Network
	delays, lag := n.PeerDelays(), time.Duration(0)
	d := delays.Draw(r)
	if cl.Plan.Still {
		d = time.Duration(n.DelayMin)
	}
	if cl.healed { // nobody is that far away any more
		d = min(d, HealedFar)
	}
	if cl.Overrides.Even {
		d = min(time.Duration(delays.Max), timing.ElectionBase/10)
	}
	d += cl.Exiles.Lag(l.from, l.to)
	if cl.healed {
		return d
	}
	if l.weather.lag > 0 { // which no dice decide
		lag = min(l.weather.lag, cl.now-l.weather.lagging)
	}
	if cl.Plan.Still {
		return d + lag
	}
	if r.Ppm(n.SlowPpm + l.weather.slow) {
		d *= time.Duration(1 + r.UpTo(100))
	}
	if l.weather.stretch > 0 {
		d += r.Between(0, l.weather.stretch)
	}
	return d + lag
}

// carry delivers a copy after a time. What crosses a link shares no memory with who sent it.
func (cl *Cluster) carry(d time.Duration, l *link, p *packet) {
	if d > cl.usualDelay() && p.which != tape.Late {
		l.Trouble(cl.now + d)
	}
	p.copied = true
	c := cl.newDelivery()
	c.packet, c.link = *p, l
	c.msg, c.moves = cl.copy(p.msg), l.moves
	cl.tape.sent(c.msg, c.id, c.which, d)
	cl.After(d, "packet", uint64(l.to), c.do)
}

// A delivery is the event in which a packet arrives. No event is more frequent, so each is used again.
type delivery struct {
	packet
	link *link
	do   func()
}

func (cl *Cluster) newDelivery() *delivery {
	if last := len(cl.deliveries) - 1; last >= 0 {
		c := cl.deliveries[last]
		cl.deliveries = cl.deliveries[:last]
		return c
	}
	c := new(delivery)
	c.do = func() {
		cl.arrive(c.link, &c.packet)
		cl.deliveries = append(cl.deliveries, c)
	}
	return c
}

func (cl *Cluster) arrive(l *link, p *packet) {
	if further := l.moves - p.moves; further > 0 {
		p.moves = l.moves
		l.Trouble(cl.now + time.Duration(further)*FarOff)
		c := cl.newDelivery()
		c.packet, c.link = *p, l
		cl.After(time.Duration(further)*FarOff, "packet", uint64(l.to), c.do)
		return
	}
	s := cl.Server(l.to)
	cut := cl.Plan.Network.Streams && p.conn != l.conn || !cl.Plan.Network.Streams && !cl.Open(l.from, l.to)
	cl.tape.arrived(p.msg, p.id, p.which, s.Up && !cut)
	if cut || !s.Up || !cl.linked(cl.Server(l.from), s, p.from, p.open) || !s.takes(p) {
		l.Trouble(cl.now)
		return
	}
	if p.msg.Raft != nil {
		s.Knows(l.from).hear(p.msg.Raft, cl.now)
		cl.Checks.Arriving(&s.Server, p.msg.Raft, p.sent)
	}
	cl.arrived(s, l, p)
	if m := cl.Overrides.Monitor; m != nil {
		m.Arriving(p.msg.Raft, p.sent)
	}
	s.Take(replica.Peer{Message: p.msg})
	if m := cl.Overrides.Monitor; m != nil {
		m.Arrived(s, p.msg.Raft, p.which)
	}
}

// copy makes a message its receiver's own, as the codec of the run does it.
func (cl *Cluster) copy(msg *replica.PeerMessage) *replica.PeerMessage {
	if cl.codec == nil {
		return copyMessage(msg)
	}
	c, err := cl.codec(msg)
	if err != nil {
		cl.Fail("codec", "a message from n%d to n%d did not survive encoding and decoding: %v", msg.From, msg.To, err)
		return copyMessage(msg)
	}
	return c
}

// lose drops a packet, because its link is shut or by accident.
func (cl *Cluster) lose(p *packet, shut bool) {
	cl.Link(p.msg.From, p.msg.To).Trouble(cl.now)
	cl.Stats.Lost++
	cl.tape.lost(p.msg, p.id, shut)
}

func copyMessage(msg *replica.PeerMessage) *replica.PeerMessage {
	if msg.Raft != nil { // most packets, so both parts share one allocation
		c := &struct {
			peer replica.PeerMessage
			raft raft.Message
		}{*msg, *msg.Raft}
		c.raft.Entries = copyEntries(c.raft.Entries)
		c.raft.Order = slices.Clone(c.raft.Order)
		c.peer.Raft = &c.raft
		return &c.peer
	}
	c := *msg
	switch {
	case msg.Presence != nil:
		p := *msg.Presence
		p.Items, p.Lost = slices.Clone(p.Items), slices.Clone(p.Lost)
		for i := range p.Items {
			p.Items[i].Marks = slices.Clone(p.Items[i].Marks)
		}
		c.Presence = &p
	case msg.Chunk != nil:
		ch := *msg.Chunk
		ch.Data = slices.Clone(ch.Data)
		if ch.Members != nil {
			ch.Members = ch.Members.Clone()
		}
		c.Chunk = &ch
	case msg.Change != nil:
		r := *msg.Change
		r.Change.IDs = slices.Clone(r.Change.IDs)
		c.Change = &r
	case msg.Changed != nil:
		c.Changed = new(*msg.Changed)
	case msg.ChunkAck != nil:
		a := *msg.ChunkAck
		c.ChunkAck = &a
	case msg.Digests != nil:
		d := *msg.Digests
		d.Of = slices.Clone(d.Of)
		c.Digests = &d
	case msg.Refill != nil:
		r := *msg.Refill
		c.Refill = &r
	case msg.Operator != nil:
		o := *msg.Operator
		c.Operator = &o
	case msg.Typist != nil:
		c.Typist = new(*msg.Typist)
	case msg.Survey != nil:
		c.Survey = new(*msg.Survey)
	case msg.History != nil:
		c.History = new(*msg.History)
	case msg.Raise != nil:
		c.Raise = new(*msg.Raise)
	case msg.Clock != nil:
		c.Clock = new(*msg.Clock)
	case msg.Files != nil:
		r := *msg.Files
		r.Lacks, r.Holds, r.Put = slices.Clone(r.Lacks), slices.Clone(r.Holds), slices.Clone(r.Put)
		c.Files = &r
	case msg.Reserve != nil:
		c.Reserve = new(*msg.Reserve)
	case msg.Relay != nil:
		c.Relay = copyRelay(msg.Relay)
	case msg.Missing != nil:
		q := *msg.Missing
		c.Missing = &q
	case msg.Entries != nil:
		e := *msg.Entries
		e.List = copyEntries(e.List)
		c.Entries = &e
	}
	return &c
}

// copyRelay goes through the bytes of the commands, which is the simplest way to share none of their lists.
func copyRelay(r *replica.Relay) *replica.Relay {
	c := &replica.Relay{}
	if r.Post != nil {
		c.Post = new(*r.Post)
	}
	for _, msg := range r.Messages {
		cmd, _ := chat.DecodeCommand(chat.EncodeCommand(msg))
		c.Messages = append(c.Messages, cmd.(chat.ImportMessage))
	}
	return c
}

func copyEntries(list []raft.Entry) []raft.Entry {
	list = slices.Clone(list)
	for i := range list {
		list[i].Data = slices.Clone(list[i].Data)
	}
	return list
}

// sayingOf names a packet by what it says.
func sayingOf(m *replica.PeerMessage) plan.Saying {
	s := plan.Saying{From: m.From, To: m.To}
	switch {
	case m.Raft != nil:
		s.Kind, s.Term, s.Index = m.Raft.Kind.String(), m.Raft.Term, m.Raft.Index
		if m.Raft.Reject {
			s.Kind += "-no"
		}
		if m.Raft.Kind == raft.Append && len(m.Raft.Entries) == 0 {
			s.Kind = "heartbeat"
		}
	case m.Presence != nil:
		s.Kind = "presence"
	case m.Survey != nil && m.Survey.Report != nil:
		s.Kind, s.Term, s.Index = "survey-reply", m.Survey.Report.Term, m.Survey.Report.Last.Index
	case m.Survey != nil && m.Survey.Notice != nil:
		s.Kind = "pledge-notice"
	case m.Survey != nil:
		s.Kind = "survey"
	case m.History != nil:
		s.Kind, s.Index = "history-check", raft.Index(m.History.Entry)
	case m.Raise != nil:
		s.Kind = "raise-poll"
	case m.Clock != nil && m.Clock.Answer:
		s.Kind = "clock-reply"
	case m.Clock != nil:
		s.Kind = "clock"
	case m.Typist != nil:
		s.Kind = "typist"
	case m.Files != nil:
		s.Kind, s.Index = "files", m.Files.Applied
	case m.Reserve != nil:
		s.Kind = "reserve"
	case m.Relay != nil:
		s.Kind = "relay"
	case m.Chunk != nil:
		s.Kind, s.Term, s.Index = "chunk", m.Chunk.Mark.Term, m.Chunk.Mark.Index
	case m.ChunkAck != nil:
		s.Kind, s.Term, s.Index = "chunk-ack", m.ChunkAck.Mark.Term, m.ChunkAck.Mark.Index
	case m.Digests != nil:
		s.Kind, s.Index = "digests", m.Digests.Index
	case m.Refill != nil:
		s.Kind, s.Index = "refill", m.Refill.At
	case m.Operator != nil:
		s.Kind = "operator"
	case m.Change != nil:
		s.Kind = "change"
	case m.Changed != nil:
		s.Kind, s.Index = "changed", m.Changed.Index
	case m.Missing != nil:
		s.Kind, s.Index = "missing", m.Missing.From
	case m.Entries != nil:
		s.Kind, s.Index = "entries", m.Entries.From
	}
	return s
}

// usualDelay is the longest that a packet takes on a link that counts as healthy.
func (cl *Cluster) usualDelay() time.Duration { return 2 * time.Duration(cl.Plan.Network.DelayMax) }

// clear says that a link has neither lost nor delayed a packet since a time.
func (cl *Cluster) clear(from, to raft.ID, since time.Duration) bool {
	l := cl.Link(from, to)
	return l.troubled < since && cl.Open(from, to) && len(l.held)+len(l.queued) == 0
}

// Trouble notes that a link is not as it should be until a time.
func (l *link) Trouble(until time.Duration) { l.troubled = max(l.troubled, until) }

// HealedFar is the longest way between two replicas after all has healed.
const HealedFar = timing.ElectionBase / 10
