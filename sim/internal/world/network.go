package world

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
func (w *World) send(msg *replica.PeerMessage) {
	l := w.link(msg.From, msg.To)
	l.packets++
	w.stats.Packets++
	p := packet{msg: msg, id: w.name(msg), nth: l.packets, sent: w.now, conn: l.conn, from: w.server(msg.From).Life, open: w.server(msg.From).opening(), to: w.server(msg.To).Life}
	p.roll = *w.dice.Roll(linkPurpose, uint64(msg.From)<<32|uint64(msg.To)<<24|l.packets<<40)
	switch n := &w.Plan.Network; {
	case w.exiles.cut[msg.From][msg.To]:
		w.stats.Lost++
	case w.losesOwn(msg):
		w.lose(&p, false)
	case w.healed:
		w.transmit(l, &p)
	case n.Streams && w.now < l.deaf || !n.Streams && l.shut > 0:
		w.lose(&p, true)
	case l.shut > 0 || l.clogged > 0:
		l.held = append(l.held, w.keep(&p))
	case n.Rate > 0:
		w.enqueue(l, &p)
	default:
		w.transmit(l, &p)
	}
}

// transmit lets a packet meet what a link does to packets.
func (w *World) transmit(l *link, p *packet) {
	n, r := &w.Plan.Network, &p.roll
	if w.Plan.Network.Streams {
		w.stream(l, p)
		return
	}
	if !w.healed && w.chance(r, n.LossPpm+l.weather.loss, p.id, plan.Lose) {
		w.lose(p, false)
		return
	}
	w.carry(w.delay(l, r)+w.extra(p.id, plan.Slow)+w.ballotLag(l, p), l, p)
	if w.healed {
		return
	}
	if w.chance(r, n.DupPpm+l.weather.dup, p.id, plan.Double) {
		w.stats.Doubled++
		again := *p
		again.which = tape.Doubled
		w.carry(w.delay(l, r)+w.extra(p.id, plan.Double), l, &again)
	}
	if w.chance(r, n.LatePpm+l.weather.late, p.id, plan.Late) {
		w.stats.Late++
		again := *p
		again.which = tape.Late
		w.carry(w.later(w.keptFor(r), p.id), l, &again)
	}
	w.echo(l, p)
}

// stream sends a packet behind those before it. What would be lost is sent again by the transport: all
// that follows waits for it.
func (w *World) stream(l *link, p *packet) {
	d := w.delay(l, &p.roll) + w.extra(p.id, plan.Slow) + w.conditions.linkDelay(w.now, p)
	if !w.healed && !w.Plan.Still && p.roll.Ppm(w.Plan.Network.LossPpm+l.weather.loss) {
		d += p.roll.Between(20*time.Millisecond, 250*time.Millisecond)
		w.Mark(coverage.StreamStalled, w.server(l.to).Name)
	}
	l.last = max(l.last+1, w.now+d)
	w.carry(l.last-w.now, l, p)
}

// keptFor is how long a late copy is kept: a tenth of a second or a minute, all lengths alike.
func (w *World) keptFor(r *plan.Roll) time.Duration {
	most := time.Duration(w.Plan.Network.LateMax)
	if most == 0 {
		most = 5 * time.Second
	}
	scale := 100 * time.Millisecond << r.UpTo(10)
	return r.Between(min(100*time.Millisecond, most), min(2*scale, most))
}

func (w *World) delay(l *link, r *plan.Roll) time.Duration {
	n := &w.Plan.Network
	delays, lag := n.PeerDelays(), time.Duration(0)
	d := delays.Draw(r)
	if w.Plan.Still {
		d = time.Duration(n.DelayMin)
	}
	if w.healed { // nobody is that far away any more
		d = min(d, healedFar)
	}
	if w.even {
		d = min(time.Duration(delays.Max), timing.ElectionBase/10)
	}
	d += w.exiles.lag(l.from, l.to)
	if w.healed {
		return d
	}
	if l.weather.lag > 0 { // which no dice decide
		lag = min(l.weather.lag, w.now-l.weather.lagging)
	}
	if w.Plan.Still {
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
func (w *World) carry(d time.Duration, l *link, p *packet) {
	if d > w.usualDelay() && p.which != tape.Late {
		l.trouble(w.now + d)
	}
	p.copied = true
	c := w.newDelivery()
	c.packet, c.link = *p, l
	c.msg, c.moves = w.copy(p.msg), l.moves
	w.tape.sent(c.msg, c.id, c.which, d)
	w.After(d, "packet", uint64(l.to), c.do)
}

// A delivery is the event in which a packet arrives. No event is more frequent, so each is used again.
type delivery struct {
	packet
	link *link
	do   func()
}

func (w *World) newDelivery() *delivery {
	if last := len(w.deliveries) - 1; last >= 0 {
		c := w.deliveries[last]
		w.deliveries = w.deliveries[:last]
		return c
	}
	c := new(delivery)
	c.do = func() {
		w.arrive(c.link, &c.packet)
		w.deliveries = append(w.deliveries, c)
	}
	return c
}

func (w *World) arrive(l *link, p *packet) {
	if further := l.moves - p.moves; further > 0 {
		p.moves = l.moves
		l.trouble(w.now + time.Duration(further)*farOff)
		c := w.newDelivery()
		c.packet, c.link = *p, l
		w.After(time.Duration(further)*farOff, "packet", uint64(l.to), c.do)
		return
	}
	s := w.server(l.to)
	cut := w.Plan.Network.Streams && p.conn != l.conn || !w.Plan.Network.Streams && !w.open(l.from, l.to)
	w.tape.arrived(p.msg, p.id, p.which, s.Up && !cut)
	if cut || !s.Up || !w.linked(w.server(l.from), s, p.from, p.open) || !s.takes(p) {
		l.trouble(w.now)
		return
	}
	if p.msg.Raft != nil {
		s.knows(l.from).hear(p.msg.Raft, w.now)
		w.Checks.Arriving(&s.Server, p.msg.Raft, p.sent)
	}
	w.arrived(s, l, p)
	w.noteLateTransfer(p)
	s.take(replica.Peer{Message: p.msg})
	w.haunts(s, p)
}

// copy makes a message its receiver's own, as the codec of the run does it.
func (w *World) copy(msg *replica.PeerMessage) *replica.PeerMessage {
	if w.codec == nil {
		return copyMessage(msg)
	}
	c, err := w.codec(msg)
	if err != nil {
		w.fail("codec", "a message from n%d to n%d did not survive encoding and decoding: %v", msg.From, msg.To, err)
		return copyMessage(msg)
	}
	return c
}

// lose drops a packet, because its link is shut or by accident.
func (w *World) lose(p *packet, shut bool) {
	w.link(p.msg.From, p.msg.To).trouble(w.now)
	w.stats.Lost++
	w.tape.lost(p.msg, p.id, shut)
}

func copyMessage(msg *replica.PeerMessage) *replica.PeerMessage {
	c := *msg
	switch {
	case msg.Raft != nil:
		m := *msg.Raft
		m.Entries = copyEntries(m.Entries)
		m.Order = slices.Clone(m.Order)
		c.Raft = &m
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
func (w *World) usualDelay() time.Duration { return 2 * time.Duration(w.Plan.Network.DelayMax) }

// clear says that a link has neither lost nor delayed a packet since a time.
func (w *World) clear(from, to raft.ID, since time.Duration) bool {
	l := w.link(from, to)
	return l.troubled < since && w.open(from, to) && len(l.held)+len(l.queued) == 0
}

// trouble notes that a link is not as it should be until a time.
func (l *link) trouble(until time.Duration) { l.troubled = max(l.troubled, until) }
