package sim

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"time"

	"parley/core/chat"
	"parley/core/feed"
	"parley/core/replica"
	"parley/core/session"
)

// client is one person with one device at a time: the production client machine, an outbox that
// survives crashes, a feed with its cursor, and a script. Devices come and go; what each leaves
// unanswered is recorded as unknown.
type client struct {
	w    *world
	n    int
	name Target
	life int
	up   bool
	cut  [maxMachines]int // servers it does not reach, by place: faults that are on
	slow int

	// What its files hold: crashes leave it alone.
	dev     identity
	box     session.ClientRecovered
	cursor  uint64
	seen    session.Pos // of the last event
	placed  bool        // cursor is known: this device was attached before
	script  []Op
	item    int    // the next one
	returns uint64 // how often it came back in the epilogue

	feedAnchor    session.Anchor // stored with the cursor
	ofLostHistory lostKnowledge  // the checker's

	machine *session.Client
	out     session.ClientOutput
	clock   clock
	tickAt  time.Duration
	ticks   uint64
	saving  *session.Save
	streams []*stream       // by place of the server
	replies []replica.Reply // what the machine carries as bytes: places in here
	queries map[uint64]replica.Query
	numbers map[uint64]uint64       // of attempts
	shown   map[uint64]shownHistory // likewise
	voids   map[uint64]bool         // attempts that carry a Void
	open    map[uint64]*errand      // by ID of the Submit, Ask, …; looked up only
	lastID  uint64
	retried []uint64 // numbers taken up again after a crash

	persona // what it is about to do
	feed    subscription
	second  secondFeed
	seconds uint64
	fedBy   int            // the server that fed this device last, by place; -1: none
	places  map[uint64]int // where each number was sent last
	ops     []*errand      // every command of this device without an answer, for the history
	draws   draws
	steps   uint64 // of its machine and its files, in all its lives
}

// draws counts what a client has drawn for, so that each draw has an address.
type draws struct{ attach, ack, outbox uint64 }

// identity is a device: its id and the hash of its secret.
type identity struct {
	id    session.DeviceID
	token session.Token
	count uint64
}

// subscription is the feed as the client sees it.
type subscription struct {
	reader  feed.Reader
	sub     uint64 // the history's number of it; 0: not attached
	asked   uint64 // the client's own number of the last Attach
	stream  *stream
	over    bool // the device is done: no attaching any more
	marks   []chat.Mark
	acked   uint64
	waiting bool // an attach is about to be tried
}

func device(d session.DeviceID) string { return strconv.FormatUint(binary.BigEndian.Uint64(d[:8]), 16) }

// roll is for what the client does in the how-manieth case of something.
func (c *client) roll(what string, nth uint64) *roll {
	return c.w.dice.roll(diceOp, hashText(what)^uint64(c.n)<<48^nth)
}

// abandon records that the commands without an answer will get none.
func (c *client) abandon(why string) {
	for _, e := range c.ops {
		if e.op != nil {
			c.w.history.unknown(e.op, why)
			c.w.history.abandoned = append(c.w.history.abandoned, abandoned{e, c.dev.id})
		}
	}
}

// newDevice draws another identity; nothing of the old one is of use.
func (c *client) newDevice() {
	c.abandon("device given up")
	c.endFeed("device given up")
	c.dev.count++
	for i := range 4 {
		x := c.w.dice.draw(diceClock, uint64(c.n)<<32|1<<63, c.dev.count<<8|uint64(i))
		binary.BigEndian.PutUint64(c.dev.token[8*i:], x)
		if i < 2 {
			binary.BigEndian.PutUint64(c.dev.id[8*i:], mix(x))
		}
	}
	if c.box.Pos.Epoch != c.w.epoch && c.w.epoch > 1 || c.w.wentBack {
		c.box.Pos, c.seen = session.Pos{}, session.Pos{}
	}
	c.box = session.ClientRecovered{NextDSeq: 1, Pos: c.box.Pos, Server: c.box.Server}
	c.feedAnchor, c.ofLostHistory = session.Anchor{}, lostKnowledge{}
	c.w.tape.device(c)
	c.cursor, c.placed, c.again, c.ops, c.fedBy = 0, false, false, nil, -1
	c.begin()
}

// begin makes a machine of what the outbox holds.
func (c *client) begin() {
	w := c.w
	c.life++
	c.hangUp()
	c.streams = make([]*stream, len(w.servers))
	c.open, c.queries, c.saving, c.replies = map[uint64]*errand{}, map[uint64]replica.Query{}, nil, nil
	c.second, c.places = secondFeed{}, map[uint64]int{}
	c.numbers, c.shown, c.voids = map[uint64]uint64{}, map[uint64]shownHistory{}, map[uint64]bool{}
	c.lastID, c.retried = 0, nil
	c.feed = subscription{reader: feed.Reader{Cursor: c.cursor}, over: c.feed.over}
	r := w.dice.roll(diceClock, 1<<62|uint64(c.n)<<32|uint64(c.life))
	c.clock = clock{start: r.between(0, time.Hour), since: w.now, ppm: int64(r.upTo(2*w.plan.Knobs.DriftPpm+1) - w.plan.Knobs.DriftPpm)}
	cfg := session.ClientConfig{Servers: len(w.servers), Seed: r.next(), Window: w.plan.Knobs.Window,
		Void: chat.EncodeCommand(chat.Void{}), Silence: 700 * time.Millisecond, FollowRestore: c.follows()}
	c.up = true
	c.tickAt = noTick
	w.tape.tell(Fact{Kind: FactBorn, On: person(c.n), N: uint64(c.life)})
	c.machine = session.NewClient(cfg, c.box, c.clock.local(w.now))
	c.take(session.Tick{})
}

// crash ends a life. What the outbox was writing is there or not.
func (c *client) crash() {
	if !c.up {
		return
	}
	if c.saving != nil {
		c.w.mark(ClientDiedSaving, c.name)
		if c.roll("crash", uint64(c.life)).upTo(2) == 0 {
			c.stored(*c.saving)
		}
	}
	if len(c.box.Lines) > 0 {
		c.w.mark(ClientDiedOwing, c.name)
	}
	c.endFeed("crash")
	c.up = false
	c.w.tape.tell(Fact{Kind: FactDied, On: person(c.n)})
	c.hangUp()
	var kept []*errand
	for _, e := range c.ops {
		if e.op == nil {
			continue
		}
		if !slices.ContainsFunc(c.box.Lines, func(l session.Line) bool { return l.DSeq == e.dseq }) {
			c.w.history.fail(e.op, "crashed before it was in the outbox")
			continue
		}
		c.w.history.unknown(e.op, "crash")
		if slices.ContainsFunc(c.box.Lines, func(l session.Line) bool { return l.DSeq == e.dseq && l.Void }) {
			c.w.history.never(e.op) // it was refused, and the crash came before the caller was told
			continue
		}
		kept = append(kept, e)
	}
	c.ops = kept
	c.entering = c.awaitsLogin()
	// Reads die with the process; nobody saw their answers.
	c.abandonReads()
	c.asking, c.resting = false, false
	c.machine = nil
}

func (c *client) awaitsLogin() bool {
	return slices.ContainsFunc(c.ops, func(e *errand) bool { return enters(e.cmd) })
}

func enters(cmd chat.Command) bool {
	switch cmd.(type) {
	case chat.Signup, chat.Login:
		return true
	}
	return false
}

// restart brings the client back with what its files hold. What it had asked for goes on by itself;
// if nothing was under way, the person does.
func (c *client) restart() {
	c.w.tape.tell(Fact{Kind: FactBorn, On: person(c.n), N: uint64(c.life) + 1})
	c.begin()
	c.reattach()
	c.next()
}

// state says what the client is doing, for people.
func (c *client) state() string {
	stopped := ""
	if c.machine != nil {
		stopped = c.machine.Stopped()
	}
	return fmt.Sprintf("c%d: up %t, member %t, entering %t, item %d of %d, asking %t, resting %t, stopped %q, %d commands without an answer, outbox %d",
		c.n, c.up, c.member, c.entering, c.item, len(c.script), c.asking, c.resting, stopped, len(c.ops), len(c.box.Lines))
}

func (c *client) abandonReads() {
	for id := uint64(1); id <= c.lastID; id++ {
		if e := c.open[id]; e != nil && e.op != nil && e.cmd == nil {
			c.w.history.unknown(e.op, "crash")
		}
	}
}

// take steps the machine and does what it asks for.
func (c *client) take(in session.ClientInput) {
	w := c.w
	if !c.up {
		return
	}
	c.machine.Step(c.clock.local(w.now), in, &c.out)
	if err := c.machine.Check(); err != nil {
		w.fail("client", "c%d: %v", c.n, err)
		return
	}
	w.trace.client(c, in)
	w.tape.took(c, in)
	out := c.out
	c.out = session.ClientOutput{}
	c.moments(&out)
	c.steps++
	if out.Save != nil {
		c.save(out.Save)
	}
	for i := range out.Sends {
		c.send(&out.Sends[i])
	}
	for i := range out.Done {
		c.done(&out.Done[i])
	}
	for _, n := range out.Notes {
		c.note(n)
	}
	c.schedule()
}

func (c *client) schedule() {
	d := c.machine.Deadline()
	if d == c.tickAt || d == session.Never {
		return
	}
	c.tickAt = d
	c.ticks++
	gen := c.ticks
	c.later(c.clock.when(d, c.w.now), "client-tick", func() {
		if c.ticks == gen {
			c.tickAt = noTick
			c.take(session.Tick{})
		}
	})
}

// later makes something happen to this life of the client.
func (c *client) later(d time.Duration, name string, do func()) {
	life := c.life
	c.w.after(d, name, uint64(c.n), func() {
		if c.up && c.life == life {
			do()
		}
	})
}

func (c *client) save(s *session.Save) {
	if c.saving != nil {
		c.w.fail("client", "c%d: save %d while %d is out", c.n, s.Seq, c.saving.Seq)
		return
	}
	c.saving = s
	c.draws.outbox++
	d := c.roll("outbox", c.draws.outbox).between(50*time.Microsecond, max(3*time.Millisecond, time.Duration(c.w.plan.Knobs.Outbox)))
	c.later(d, "outbox", func() {
		c.steps++
		c.w.mark(OutboxUntold, c.name) // a fault that waits for it strikes a nanosecond later: the save is there, or not quite
		c.later(2, "outbox-stored", func() {
			c.saving = nil
			c.stored(*s)
			c.take(session.StoredOutbox{Seq: s.Seq})
		})
	})
}

// stored is what an outbox file does with a Save.
func (c *client) stored(s session.Save) {
	c.crossOutbox(&s)
	drop := func(dseq uint64) {
		c.box.Lines = slices.DeleteFunc(c.box.Lines, func(l session.Line) bool { return l.DSeq == dseq })
	}
	for _, d := range s.Settle {
		drop(d)
	}
	for _, l := range s.Add {
		drop(l.DSeq)
		c.box.Lines = append(c.box.Lines, l)
	}
	slices.SortFunc(c.box.Lines, func(a, b session.Line) int { return int(int64(a.DSeq) - int64(b.DSeq)) })
	for _, l := range slices.Backward(s.Add) { // numbers only grow: the last one moves first
		if e := c.lineOf(l); e != nil {
			c.numbered(e, l.DSeq)
		}
	}
	c.box.NextDSeq, c.box.Through, c.box.Pos, c.box.History = s.Next, s.Through, s.Pos, s.History
}

// send puts an attempt on the stream to its server.
func (c *client) send(s *session.ClientSend) {
	t := c.stream(s.Server)
	in := replica.Call{Conn: t.id, ID: s.ID, Device: c.dev.id, Token: c.dev.token, DSeq: s.DSeq, Through: s.Through,
		Pos: replica.Pos{Epoch: s.MinPos.Epoch, Index: raftIndex(s.MinPos.Index)}, Secret: s.Secret,
		Origin: string(c.name), Anchor: s.Anchor}
	if s.Command != nil {
		cmd, err := chat.DecodeCommand(s.Command)
		if err != nil {
			c.w.fail("client", "c%d sends what cannot be read: %v", c.n, err)
			return
		}
		in.Command, in.Invite = cmd, c.inviteFor(cmd)
	} else {
		in.Query = c.queries[binary.BigEndian.Uint64(s.Query)]
	}
	c.w.stats.Attempts++
	if s.DSeq != 0 {
		if was, again := c.places[s.DSeq]; again && was != s.Server {
			c.w.mark(RetriedElsewhere, c.name)
		}
		c.places[s.DSeq] = s.Server
	}
	c.numbers[s.ID], c.shown[s.ID] = s.DSeq, shownHistory{s.MinPos.Epoch, s.Anchor}
	if _, void := in.Command.(chat.Void); void {
		c.voids[s.ID] = true
		c.sentVoid(s)
	}
	if c.overconfirms && in.Through+1 == in.DSeq {
		c.overconfirms, in.Through = false, in.DSeq+s.ID%100
	}
	if t.server.older && replica.NeedsRooms(in.Command, in.Query) { // the real client knows that from the server's hello
		c.later(0, "older", func() {
			c.answered(t, replica.Reply{ID: s.ID, Class: session.NotApplied, Code: string(replica.OlderServer)})
		})
		return
	}
	typed := c.typed(&in)
	t.toServer(func() replica.Input {
		if in.Secret {
			t.server.passwords[call{in.Conn, in.ID}] = typed
		}
		in.Date = t.server.date()
		return replica.Calls{List: []replica.Call{in}}
	})
}

func (c *client) stream(place int) *stream {
	if t := c.streams[place]; t != nil {
		return t
	}
	t := c.w.dial(c, place)
	c.streams[place] = t
	return t
}

// hangUp breaks all connections.
func (c *client) hangUp() {
	for _, t := range c.streams {
		if t != nil {
			t.breakOff()
		}
	}
}

// lost learns that a stream broke.
func (c *client) lost(t *stream) {
	if c.streams[t.place] == t {
		c.streams[t.place] = nil
	}
	if c.second.stream == t {
		c.second = secondFeed{}
	}
	if c.feed.stream == t {
		c.endFeed("reset")
		c.reattach()
	}
	c.take(session.ServerDown{Server: t.place})
}

// answered gives the machine a reply.
func (c *client) answered(t *stream, r replica.Reply) {
	c.w.checks.answers(&r)
	if r.Code == string(replica.BadPassword) || r.Code == string(replica.Guesses) {
		c.mistypes, c.retried = false, nil
	}
	if r.ID >= repeatsFrom {
		c.asideAnswered(&r)
		return
	}
	c.judgeReply(t.server, &r)
	c.replies = append(c.replies, r)
	leader := -1
	if r.Leader != 0 {
		leader = int(r.Leader) - 1
	}
	c.take(session.Answered{Server: t.place, Reply: session.Reply{
		ID: r.ID, DSeq: c.numbers[r.ID], Class: r.Class, Code: r.Code, Leader: leader, Expected: r.Expected, AfterMs: r.AfterMs,
		Pos: session.Pos{Epoch: r.Pos.Epoch, Index: uint64(r.Pos.Index)}, Replayed: r.Replayed, Check: r.Check,
		Body: binary.BigEndian.AppendUint64(nil, uint64(len(c.replies)-1)),
	}})
}
