package client

import (
	"encoding/binary"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/watch"
	"parley/sim/internal/check"
	"parley/sim/internal/cluster"
	"parley/sim/internal/coverage"
	"parley/sim/internal/proofs"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// Client is one person with one device at a time: the production client machines, an outbox that
// survives crashes, a feed with its cursor, and a script. Devices come and go; what each leaves
// unanswered is recorded as unknown.
type Client struct {
	Cluster *cluster.Cluster
	Pool    *Pool
	Number  int
	Name    plan.Target
	life    int
	up      bool
	cut     [plan.MaxMachines]int // servers it does not reach, by place: faults that are on
	// refused counts those of the cuts that refuse connections instead of letting them hang.
	refused [plan.MaxMachines]int
	slow    int
	stall   stall

	// What its files hold: crashes leave it alone.
	dev     identity
	box     session.ClientRecovered
	cursor  uint64
	seen    session.Pos // of the last event; before the first, only the epoch of the cursor
	Placed  bool        // cursor is known: this device was attached before
	script  []plan.Op
	item    int    // the next one
	returns uint64 // how often it came back in the epilogue

	feedAnchor    session.Anchor // stored with the cursor
	ofLostHistory lostKnowledge  // the checker's
	// forgottenBefore is the first command number that a restored outbox can expect a response to.
	forgottenBefore uint64

	machine   *session.Client
	out       session.ClientOutput
	clock     cluster.Clock
	tickAt    time.Duration
	ticks     uint64
	saving    *session.Save
	streams   []*stream       // by place of the server
	replies   []replica.Reply // what the machine carries as bytes: places in here
	queries   map[uint64]replica.Query
	numbers   map[uint64]uint64       // of attempts
	shown     map[uint64]shownHistory // likewise
	voids     map[uint64]bool         // attempts that carry a Void
	open      map[uint64]*pending     // by ID of the Submit, Ask, …; looked up only
	lastID    uint64
	attempts  []openAttempt
	forwardTo raft.ID  // the leader to which followers are asked to forward commands; 0 for none
	retried   []uint64 // numbers taken up again after a crash

	user    // what it is about to do
	watcher *watch.Machine
	feed    feedState
	second  secondFeed
	seconds uint64
	fedBy   int            // the server that fed this device last, by place; -1: none
	places  map[uint64]int // where each number was sent last
	ops     []*pending     // every command of this device without an answer, for the history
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

// Roll is for what the client does in the how-manieth case of something.
func (c *Client) Roll(what string, nth uint64) *plan.Roll {
	return c.Cluster.Dice.Roll(cluster.OpPurpose, plan.HashText(what)^uint64(c.Number)<<48^nth)
}

// Abandon records that the commands without an answer will get none.
func (c *Client) Abandon(why string) {
	for _, e := range c.ops {
		if e.op != nil {
			c.Cluster.History.Unknown(e.op, why)
		}
	}
}

func (c *Client) drawDevice(nth uint64) identity {
	dev := identity{count: nth}
	for i := range 4 {
		x := c.Cluster.Dice.Draw(cluster.ClockPurpose, uint64(c.Number)<<32|1<<63, nth<<8|uint64(i))
		binary.BigEndian.PutUint64(dev.token[8*i:], x)
		if i < 2 {
			binary.BigEndian.PutUint64(dev.id[8*i:], plan.Mix(x))
		}
	}
	return dev
}

// newDevice draws another identity; nothing of the old one is of use.
func (c *Client) newDevice() {
	c.Abandon("device given up")
	c.endFeed("device given up")
	c.dev = c.drawDevice(c.dev.count + 1)
	if c.box.Pos.Epoch != c.Cluster.Epoch() && c.Cluster.Epoch() > 1 || c.Cluster.WentBack() {
		c.box.Pos = session.Pos{}
	}
	c.box = session.ClientRecovered{NextDSeq: 1, Pos: c.box.Pos, Server: c.box.Server}
	c.forgetCursor()
	c.recordDevice()
	c.ofLostHistory, c.again, c.ops, c.fedBy = lostKnowledge{}, false, nil, -1
	c.begin()
}

// begin makes a machine of what the outbox holds.
func (c *Client) begin() {
	cl := c.Cluster
	c.life++
	c.HangUp()
	c.streams = make([]*stream, len(cl.Servers))
	c.open, c.queries, c.saving, c.replies = map[uint64]*pending{}, map[uint64]replica.Query{}, nil, nil
	c.second, c.places = secondFeed{}, map[uint64]int{}
	c.numbers, c.shown, c.voids = map[uint64]uint64{}, map[uint64]shownHistory{}, map[uint64]bool{}
	c.lastID, c.retried, c.stall.calls = 0, nil, nil
	c.attempts = nil
	c.forwardTo = 0
	c.resting = false // the timer that would end a rest belongs to the life before
	r := cl.Dice.Roll(cluster.ClockPurpose, 1<<62|uint64(c.Number)<<32|uint64(c.life))
	c.clock = cl.NewClock(r.Between(0, time.Hour), r)
	cfg := session.ClientConfig{Servers: len(cl.Servers), Seed: r.Next(), Window: cl.Plan.Knobs.Window,
		Void: chat.EncodeCommand(chat.Void{}), Silence: c.silence(), FollowRestore: c.follows()}
	c.up = true
	c.tickAt = cluster.NoTick
	cl.Tape.Tell(tape.Fact{Kind: tape.FactBorn, On: tape.Client(c.Number), N: uint64(c.life)})
	c.machine = session.NewClient(cfg, c.box, c.clock.Local(cl.Now()))
	c.newWatcher()
	c.take(session.Tick{})
}

// Crash ends a life. What the outbox was writing is there or not.
func (c *Client) Crash() {
	if !c.up {
		return
	}
	if c.saving != nil {
		c.Cluster.Mark(coverage.ClientDiedSaving, c.Name)
		if c.Roll("crash", uint64(c.life)).UpTo(2) == 0 {
			c.stored(*c.saving)
		}
	}
	if len(c.box.Lines) > 0 {
		c.Cluster.Mark(coverage.ClientDiedOwing, c.Name)
	}
	c.crashWithdrawals()
	c.endFeed("crash")
	c.up = false
	c.Cluster.Tape.Tell(tape.Fact{Kind: tape.FactDied, On: tape.Client(c.Number)})
	c.HangUp()
	var kept []*pending
	for _, e := range c.ops {
		if e.op == nil {
			continue
		}
		if !slices.ContainsFunc(c.box.Lines, func(l session.Line) bool { return l.DSeq == e.dseq }) {
			c.Cluster.History.Fail(e.op, "crashed before it was in the outbox")
			continue
		}
		c.Cluster.History.Unknown(e.op, "crash")
		if slices.ContainsFunc(c.box.Lines, func(l session.Line) bool { return l.DSeq == e.dseq && l.Void }) {
			c.Cluster.History.Never(e.op) // it was refused, and the crash came before the caller was told
			continue
		}
		kept = append(kept, e)
	}
	c.ops = kept
	c.entering = c.awaitsLogin()
	// Reads die with the process; nobody saw their answers.
	c.abandonReads()
	c.asking, c.uploading, c.resting = false, false, false
	c.machine = nil
}

func (c *Client) awaitsLogin() bool {
	return slices.ContainsFunc(c.ops, func(e *pending) bool { return check.IsLogin(e.cmd) })
}

// Restart brings the client back with what its files hold. What it had asked for goes on by itself;
// if nothing was under way, the person does.
func (c *Client) Restart() {
	c.Cluster.Tape.Tell(tape.Fact{Kind: tape.FactBorn, On: tape.Client(c.Number), N: uint64(c.life) + 1})
	c.begin()
	c.startFeed()
	c.next()
}

func (c *Client) abandonReads() {
	for id := uint64(1); id <= c.lastID; id++ {
		if e := c.open[id]; e != nil && e.op != nil && e.cmd == nil {
			c.Cluster.History.Unknown(e.op, "crash")
		}
	}
}

// take steps the machine and does what it asks for.
func (c *Client) take(in session.ClientInput) {
	cl := c.Cluster
	if !c.up {
		return
	}
	c.recallOverdue()
	c.machine.Step(c.clock.Local(cl.Now()), in, &c.out)
	if err := c.machine.Check(); err != nil {
		cl.Fail("client", "c%d: %v", c.Number, err)
		return
	}
	cl.Trace.Add(c.machine.Hash())
	c.recordStep(in)
	out := c.out
	c.out = session.ClientOutput{}
	c.moments(&out)
	c.steps++
	if out.Save != nil {
		c.save(out.Save)
	}
	if c.saving == nil {
		c.confirmWithdrawals()
	}
	for i := range out.Sends {
		c.send(&out.Sends[i])
	}
	for i := range out.Done {
		c.checkOutcome(&out.Done[i])
		c.done(&out.Done[i])
	}
	for _, n := range out.Notes {
		c.note(n)
	}
	c.schedule()
}

func (c *Client) schedule() {
	d := c.machine.Deadline()
	if d == c.tickAt || d == session.Never {
		return
	}
	c.tickAt = d
	c.ticks++
	gen := c.ticks
	c.Later(c.clock.When(d, c.Cluster.Now()), "client-tick", func() {
		if c.ticks == gen {
			c.tickAt = cluster.NoTick
			c.take(session.Tick{})
		}
	})
}

// Later makes something happen to this life of the client.
func (c *Client) Later(d time.Duration, name string, do func()) {
	life := c.life
	c.Cluster.After(d, name, uint64(c.Number), func() {
		if c.up && c.life == life {
			do()
		}
	})
}

func (c *Client) save(s *session.Save) {
	if c.saving != nil {
		c.Cluster.Fail("client", "c%d started save %d while save %d was still in progress", c.Number, s.Seq, c.saving.Seq)
		return
	}
	c.saving = s
	c.draws.outbox++
	d := c.Roll("outbox", c.draws.outbox).Between(50*time.Microsecond, max(3*time.Millisecond, time.Duration(c.Cluster.Plan.Knobs.Outbox)))
	if s.History.Crossings > c.box.History.Crossings { // often slow, so that the feed meets the new history first
		r := c.Roll("crossing", c.draws.outbox)
		d += time.Duration(r.UpTo(3)) * r.Between(0, 500*time.Millisecond)
	}
	c.Later(d, "outbox", func() {
		c.steps++
		c.Cluster.Mark(coverage.OutboxUntold, c.Name) // a fault that waits for it strikes a nanosecond later: the save is there, or not quite
		c.Later(2, "outbox-stored", func() {
			c.saving = nil
			c.stored(*s)
			c.stepFeed(watch.Saved{Pos: s.Pos, Crossings: s.History.Crossings})
			c.take(session.StoredOutbox{Seq: s.Seq})
		})
	})
}

// stored is what an outbox file does with a Save.
func (c *Client) stored(s session.Save) {
	c.crossOutbox(&s)
	var file session.Journal
	file.Apply(&session.Save{Add: c.box.Lines})
	read, err := session.DecodeSave(s.Append(nil))
	if err != nil {
		c.Cluster.Fail("client", "c%d cannot read what it wrote to its outbox: %v", c.Number, err)
		return
	}
	file.Apply(read)
	for _, l := range slices.Backward(s.Add) { // numbers only grow: the last one moves first
		if e := c.lineOf(l); e != nil {
			c.numbered(e, l.DSeq)
		}
	}
	server := c.box.Server
	c.box = file.Recovered()
	c.box.Server = server
}

// send puts an attempt on the stream to its server.
func (c *Client) send(s *session.ClientSend) {
	c.checkNotWithdrawn(s)
	t := c.stream(s.Server)
	in := replica.Call{Conn: t.id, ID: s.ID, Device: c.dev.id, Token: c.dev.token, DSeq: s.DSeq, Through: s.Through,
		Pos: replica.Pos{Epoch: s.MinPos.Epoch, Index: raftIndex(s.MinPos.Index)}, Secret: s.Secret,
		Origin: string(c.Name), Anchor: s.Anchor}
	if s.Command != nil {
		cmd, err := chat.DecodeCommand(s.Command)
		if err != nil {
			c.Cluster.Fail("client", "c%d sent a request that cannot be decoded: %v", c.Number, err)
			return
		}
		in.Command, in.Invite = cmd, c.inviteFor(cmd)
	} else {
		in.Query = c.queries[binary.BigEndian.Uint64(s.Query)]
	}
	c.Cluster.Stats.Attempts++
	if s.DSeq != 0 {
		if was, again := c.places[s.DSeq]; again && was != s.Server {
			c.Cluster.Mark(coverage.RetriedElsewhere, c.Name)
		}
		c.places[s.DSeq] = s.Server
	}
	c.numbers[s.ID], c.shown[s.ID] = s.DSeq, shownHistory{s.MinPos.Epoch, s.Anchor}
	if _, void := in.Command.(chat.Void); void {
		c.voids[s.ID] = true
	}
	if c.overconfirms && in.Through+1 == in.DSeq {
		c.overconfirms, in.Through = false, in.DSeq+s.ID%100
	}
	t.sendCall(in, c.typed(&in, nil), c.forwardTo)
	c.noteAttempt(s, t)
}

func (c *Client) stream(place int) *stream {
	if t := c.streams[place]; t != nil {
		return t
	}
	t := c.Pool.dial(c, place)
	c.streams[place] = t
	return t
}

// HangUp breaks all connections.
func (c *Client) HangUp() {
	for _, t := range c.streams {
		if t != nil {
			t.breakOff()
		}
	}
}

// lost learns that a stream broke.
func (c *Client) lost(t *stream) {
	if c.streams[t.place] == t {
		c.streams[t.place] = nil
		c.stepFeed(watch.ServerDown{Server: t.place})
	}
	if c.second.stream == t {
		c.second = secondFeed{}
	}
	unsent := c.ruleOut(func(a openAttempt) bool { return a.stream == t && !t.isConnected })
	c.take(session.ServerDown{Server: t.place, Unsent: unsent})
}

// answered gives the machine a reply.
func (c *Client) answered(t *stream, r replica.Reply, forwarded bool) {
	c.Cluster.Checks.ReplyHeard(&r)
	if r.Code == string(replica.BadPassword) || r.Code == string(replica.Guesses) {
		c.Mistypes, c.retried = false, nil
	}
	if r.ID >= repeatsFrom {
		c.asideAnswered(&r)
		return
	}
	c.judgeReply(t.server, &r)
	c.noteRejection(&r)
	c.noteLeader(&r, forwarded)
	c.stepFeed(watch.Saw{Pos: r.Pos, Code: r.Code})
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

// typed is what a person types for a call: the right password or, after DoMistype, the one before. It also puts a proof into
// the call: the given one, or else the one that the account takes.
func (c *Client) typed(in *replica.Call, proof *proofs.Proof) cluster.Passwords {
	if !in.Secret && proof == nil {
		return cluster.Passwords{}
	}
	list, p := c.Cluster.Checks.Ledger.PasswordsFor(in), cluster.Passwords{Old: "wrong", New: check.NewPassword(in.Device, in.DSeq)}
	if n := len(list) - int(cluster.Bit(c.Mistypes)); n > 0 {
		p.Old = list[n-1].Text
	}
	if proof == nil {
		proof = c.Pool.SSO.UsualProof(in)
	}
	c.Pool.SSO.Show(in, proof, &p)
	return p
}

// UID is the account of the client's device, as it was told; 0: it was not.
func (c *Client) UID() chat.UID { return c.Cluster.Checks.Owners[c.dev.id] }

// knowsThreads is false for a third of the devices that know rooms. They attach as version 0.2 does.
func (c *Client) knowsThreads() bool {
	return c.knowsRooms() && (uint64(c.Number)+c.dev.count)%3 != 0
}

// knowsRooms is false for a device of the released version. Every other device of the fourth person attaches as one.
func (c *Client) knowsRooms() bool {
	return c.Pool.hasRooms && (c.Number != 3 || c.dev.count%2 == 0)
}
