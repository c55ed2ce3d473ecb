package client

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/watch"
	"parley/realnet/wire"
)

// This file is the owner's side of a client: what happens goes into the machine, and what the
// machine asks for is done. Nothing here runs on any other goroutine.

// clientState belongs to the client's owner.
type clientState struct {
	machine *session.Client
	out     session.ClientOutput
	servers []place
	spare   []string        // servers of the cluster that are in no place
	members []string        // of the cluster, as the last server to greet said
	nodes   map[raft.ID]int // in which place a node is, as far as they have said
	ops     map[uint64]*op  // by their name in the machine
	nextOp  uint64

	hello      *wire.ServerHello // the one with the newest members
	former     []string          // addresses that members had, and have no more
	redialAt   time.Duration     // 0: never
	redials    int               // since the last hello
	left       string            // the address that has just lost its place, while the machine is told
	untried    int               // spare servers that have to fail before NoMajority is told
	renumbered map[uint64]uint64 // by the Save that is about to be made

	current *replica.Reply    // the reply that is being stepped
	answers map[uint64][]byte // settled, not yet dropped from the outbox file: by number
	opened  bool              // the device has used number 1
	born    time.Time         // when this client was made
	trouble error             // the last one: with a connection, or the reason that a server gave
	reach   reach

	forwarding forwarding
	undialable string // the address of the last connection that failed before the server's hello

	watcher   *watch.Machine
	watchOut  watch.Output
	feeds     []*Feed        // those that watcher runs
	storedFed session.Anchor // the anchor of the last feed, as the outbox had it at first

	dirty bool // among the owner's
	dead  bool
}

// place is a place for a server: an address, which may change, and the stream there if there is one.
type place struct {
	address string
	link    *clientLink
	lost    bool // it was tried in vain, or lost
	failing bool // its last link has failed, perhaps at an earlier address. reach has the errors
}

// op is a request that somebody waits for.
type op struct {
	request Request
	dseq    uint64
	command []byte // as the machine has it
	kept    uint64 // its number in the outbox, once it is there
	observe uint64 // its name for recorders; 0: it has not left yet
	retried *replica.Reply
}

// The things that happen to a client.
type (
	clientBorn   struct{}
	clientClosed struct{}
	started      struct{ op *op }
	stepped      struct{ in session.ClientInput }
	inspected    func(*Client)
)

// birth makes the machine from what the outbox holds. The owner does not know the client yet.
func (c *Client) birth() error {
	for _, address := range c.cfg.Servers {
		c.servers = append(c.servers, place{address: address})
	}
	c.born, c.renumbered = time.Now(), map[uint64]uint64{}
	c.nodes, c.ops, c.answers = map[raft.ID]int{}, map[uint64]*op{}, map[uint64][]byte{}
	if err := c.load(c.cfg.Hold); err != nil {
		return err
	}
	if box, ok := c.cfg.Store.(*OutboxFile); ok {
		c.storedFed = box.lastFed()
	}
	c.watcher = watch.New(watch.Config{Servers: len(c.servers), FollowRestore: c.cfg.FollowRestore, LastFed: c.storedFed,
		Backwards: c.cfg.Device[1]%2 == 1, Session: func() *session.Client { return c.machine }})
	return nil
}

func (clientBorn) happen(c *Client) {
	c.owner.clients[c] = struct{}{}
	c.step(session.Tick{})
}

func (e stepped) happen(c *Client) {
	if !c.dead {
		c.step(e.in)
	}
}

func (look inspected) happen(c *Client) { look(c) }

func (e started) happen(c *Client) {
	c.avoidLostServer()
	c.start(e.op)
}

// start gives a request to the machine.
func (c *Client) start(o *op) {
	if c.dead {
		o.request.done(Outcome{Err: ErrClosed})
		return
	}
	if o.request.Key != "" && o.request.Command != nil {
		if done, err := c.startNamed(o); done || err != nil {
			if err != nil {
				o.request.done(Outcome{Err: err})
			}
			return
		}
	}
	id := c.nextOp + 1
	in, err := c.input(id, o)
	if err != nil {
		o.request.done(Outcome{Err: err})
		return
	}
	c.nextOp, c.ops[id] = id, o
	c.step(in)
}

func (r *Request) done(o Outcome) {
	if r.Done != nil {
		r.Done(o)
	}
}

func (r *Request) secrets(device [32]byte) wire.Secrets {
	return wire.Secrets{Device: device, Password: r.Password, NewPassword: r.NewPassword, Invite: string(r.Invite), Way: r.Way, Proof: r.Proof}
}

// input is what the machine needs to know of a request.
func (c *Client) input(id uint64, o *op) (session.ClientInput, error) {
	r := &o.request
	if err := wire.Check(r.Command, r.Query, new(r.secrets(c.cfg.Secret))); err != nil {
		return nil, err
	}
	switch {
	case r.Command != nil:
		return c.submit(id, o), nil
	case r.Query != nil:
		return session.Ask{ID: id, Query: oneQuery, Timeout: r.Timeout}, nil
	case r.Void != 0:
		o.dseq = r.Void
		return session.Void{ID: id, DSeq: r.Void, Withdraw: r.Withdraw}, nil
	case r.Retry != 0:
		o.dseq = r.Retry
		return session.Retry{ID: id, DSeq: r.Retry, Timeout: r.Timeout}, nil
	}
	return nil, errors.New("a request asks for nothing")
}

// oneQuery stands for every query: the machine only needs to know that there is one.
var oneQuery = []byte{1}

// submit says what of a command matters to its number.
func (c *Client) submit(id uint64, o *op) session.Submit {
	r := &o.request
	o.command = chat.EncodeCommand(r.Command)
	in := session.Submit{
		ID: id, Command: o.command, Timeout: r.Timeout, Patient: r.Patient, Persist: c.cfg.Store != nil,
		Secret: r.Password != "" || r.NewPassword != "" || len(r.Invite) > 0 || r.Way != chat.ByPassword,
	}
	info := chat.InfoOf(r.Command)
	in.First = info.FirstContact && !(c.opened && info.WhenFenced) // a device that is open logs in again under its next number
	in.Alone = info.ChecksPassword || info.SetsPassword || r.Way != chat.ByPassword
	in.Again = info.ChecksPassword || info.FirstContact
	in.Ahead = info.WhenFenced
	return in
}

func (c *Client) tick(now time.Duration) {
	c.redial(now)
	if at := c.machine.Deadline(); at <= now {
		c.step(session.Tick{})
	}
	c.stepFeeds(watch.Tick{})
}

// deadline is when tick is next worth calling, 0: never.
func (c *Client) deadline() time.Duration {
	if c.dead {
		return 0
	}
	at := min(c.machine.Deadline(), c.watcher.Deadline(), cmp.Or(c.redialAt, session.Never))
	if at == session.Never {
		return 0
	}
	return max(at, 1)
}

// step feeds the machine and does what it asks.
func (c *Client) step(in session.ClientInput) {
	c.owner.touch(c) // something to send, or another deadline
	for in != nil {
		now := c.owner.clock()
		c.recall(now)
		c.machine.Step(now, in, &c.out)
		in = nil
		for i := range c.out.Notes {
			c.note(&c.out.Notes[i])
		}
		for i := range c.out.Sends {
			c.send(&c.out.Sends[i])
		}
		for i := range c.out.Done {
			c.done(&c.out.Done[i])
		}
		if save := c.out.Save; save != nil {
			in = c.save(save)
		}
	}
}

// send is one attempt of the machine.
func (c *Client) send(s *session.ClientSend) {
	if c.dead {
		return // an earlier one of the same step ended it
	}
	o := c.ops[s.For]
	call := replica.Call{
		Device: c.cfg.Device, DSeq: s.DSeq, Through: s.Through,
		Pos: replicaPos(s.MinPos), Anchor: s.Anchor,
	}
	secrets := wire.Secrets{Device: c.cfg.Secret}
	var err error
	switch {
	case s.Query != nil && o == nil:
		return // nobody waits
	case s.Query != nil:
		call.Query, call.Stale = o.request.Query, o.request.Stale
	case o != nil && o.request.Command != nil:
		call.Command = o.request.Command
	default:
		call.Command, err = chat.DecodeCommand(s.Command)
	}
	if s.Secret && o != nil {
		secrets = o.request.secrets(c.cfg.Secret)
	}
	if err == nil {
		c.observeSend(s, o, &call)
		err = c.useLink(s.Server).call(s.ID, &call, &secrets)
	}
	if err != nil {
		c.shut(fmt.Errorf("command %d of the outbox: %w", s.DSeq, err))
		return
	}
	c.owner.touch(c)
}

// done is the machine's word on a request.
func (c *Client) done(d *session.Outcome) {
	o := c.ops[d.ID]
	out := Outcome{DSeq: d.DSeq, Reply: c.reply(d), Withdrawn: d.Withdrawn}
	if d.Withdrawn && d.Reply.Code == string(session.SeqReused) && !c.awaitsVoid(d.DSeq) {
		out.Reply = out.Reply.Decided()
	}
	switch d.Reply.Class {
	case session.Unknown:
		out.Err = &UnknownError{d.DSeq, d.Reply.Code, c.cause(d.Reply.Code)}
	case session.NotApplied:
		out.Err = &NotAppliedError{d.Reply.Code, d.Reply.AfterMs, c.cause(d.Reply.Code)}
	}
	switch session.Code(d.Reply.Code) {
	case session.Window, session.Misuse: // another process was told, and has confirmed it
		c.fromOutbox(&out)
		if out.Err != nil && d.Reply.Class == session.Unknown && c.cfg.Store != nil {
			c.answers[d.DSeq] = doubt
		}
	}
	isVoided := d.Withdrawn && d.Reply.Code == string(session.Voided)
	if (out.Err == nil || isVoided) && d.DSeq != 0 {
		c.opened = true
		if c.cfg.Store != nil {
			c.answers[d.DSeq] = encodeAnswer(answerToCommand(o, out.Reply))
		}
	}
	if o == nil {
		c.late(d, &out)
		return
	}
	delete(c.ops, d.ID)
	c.observeUnsentRetry(o, d)
	c.observeDone(o, &out)
	o.request.done(out)
}

// answerToCommand is what became of a command: of one that was voided, the Void tells.
func answerToCommand(o *op, r replica.Reply) *replica.Reply {
	switch {
	case o == nil || o.request.Void == 0:
	case r.Code == "":
		r.Class, r.Code = session.NotApplied, string(session.Voided)
	case r.Code == string(session.SeqReused):
		r = r.Decided()
	}
	return &r
}

// late is an answer for which nobody waits.
func (c *Client) late(d *session.Outcome, out *Outcome) {
	cmd, _ := chat.DecodeCommand(d.Command) // it was sent, so it can be read
	if out.Err != nil {
		switch session.Code(d.Reply.Code) {
		case session.Window, session.Outdated: // there is none, and will be none: the outbox or the cluster was restored from a backup
			c.tell(Note{Kind: Settled, DSeq: d.DSeq, Reply: &out.Reply, Command: cmd})
		}
		return
	}
	c.record(Observation{Kind: LateAnswer, DSeq: d.DSeq, Reply: out.Reply})
	c.tell(Note{Kind: Settled, DSeq: d.DSeq, Reply: &out.Reply, Command: cmd})
}

// reply is the answer in full: the machine sees only what it needs.
func (c *Client) reply(d *session.Outcome) replica.Reply {
	if r := c.current; r != nil && r.ID == d.Reply.ID && string(r.Code) == d.Reply.Code {
		return *r
	}
	r := replica.Reply{
		ID: d.Reply.ID, Class: d.Reply.Class, Code: d.Reply.Code, AfterMs: d.Reply.AfterMs,
		Pos:      replica.Pos{Epoch: d.Reply.Pos.Epoch, Index: raft.Index(d.Reply.Pos.Index)},
		Expected: d.Reply.Expected, Replayed: d.Reply.Replayed,
	}
	if len(d.Reply.Body) > 0 {
		r.Result, _ = chat.DecodeResult(d.Reply.Body)
	} else if c.current != nil && c.current.ID == d.Reply.ID { // a command's own answer has settled its Void
		r.Result = c.current.Result
	}
	return r
}

// note is the machine's news in words for people.
func (c *Client) note(n *session.ClientNote) {
	switch n.Kind {
	case session.Renumbered: // it counts once it is saved
		c.renumbered[n.DSeq] = n.To
		return
	case session.Restored:
		return
	case session.ServerFound:
		c.untried = 0
	case session.NoMajority:
		if c.left != "" {
			c.untried = max(len(c.spare), 1)
			return
		}
	}
	kinds := map[session.ClientNoteKind]NoteKind{
		session.ServerLost: ServerLost, session.ServerFound: ServerBack, session.NoMajority: NoMajority,
		session.NeedsSecret: NeedsPassword, session.Halted: Halted, session.WentBack: WentBack,
	}
	told := Note{Kind: kinds[n.Kind], Kept: n.Kept, DSeq: n.DSeq, Code: n.Code}
	if n.Kind == session.ServerLost || n.Kind == session.ServerFound {
		told.Server = c.servers[n.Server].address
	}
	if n.Kind == session.NoMajority {
		told.Cause = c.reach.obstacle()
		told.Unreachable = c.unreachable()
	}
	for _, i := range n.Trying {
		told.Trying = append(told.Trying, c.servers[i].address)
	}
	if n.Kind == session.ServerLost && c.left != "" {
		told.Server, told.Trying = c.left, append(told.Trying, told.Server)
	}
	c.tell(told)
}

func (c *Client) tell(n Note) {
	select {
	case c.notes <- n:
	default:
	}
}

func (c *Client) pending() (list []PendingLine) {
	for _, line := range c.machine.Outbox() {
		list = append(list, pendingLine(line))
	}
	return list
}

func pendingLine(line session.Line) PendingLine {
	p := PendingLine{DSeq: line.DSeq, Secret: line.Secret, Void: line.Void, Withdrawn: line.Withdrawn}
	if cmd, err := chat.DecodeCommand(line.Command); err == nil {
		p.Command = cmd
	}
	return p
}

func (clientClosed) happen(c *Client) {
	if !c.dead {
		if c.cfg.Store != nil { // what is settled but waits for company is saved now
			c.machine.Step(c.owner.clock()+time.Second, session.Tick{}, &c.out)
			if save := c.out.Save; save != nil {
				_ = c.cfg.Store.Save(save, c.answers)
			}
			c.keepAnchors()
		}
		c.shut(ErrClosed)
	}
	delete(c.owner.clients, c)
	select {
	case <-c.closed:
	default:
		close(c.closed)
	}
}

// shut ends everything but the goroutine's knowledge of c.
func (c *Client) shut(err error) {
	if c.dead {
		return
	}
	c.dead = true
	for i := range c.servers {
		if l := c.servers[i].link; l != nil {
			l.close()
		}
	}
	for _, id := range slices.Sorted(maps.Keys(c.ops)) {
		o := c.ops[id]
		out := Outcome{DSeq: o.dseq, Err: err}
		c.observeDone(o, &Outcome{DSeq: o.dseq, Err: &UnknownError{DSeq: o.dseq}})
		o.request.done(out)
	}
	c.ops = nil
	for len(c.feeds) > 0 {
		c.feeds[len(c.feeds)-1].stop(err)
	}
}
