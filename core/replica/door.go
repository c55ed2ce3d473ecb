package replica

import (
	"maps"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/session"
	"parley/core/store"
)

// door is where calls come in. A command passes it in stages: leader? device known? password right?
// Then it is proposed, and waits for its own entry. What is refused here leaves no trace in the log.
// Refusals that depend on the state (an unknown device, a wrong password) are given only after a
// read index was granted: a leader deposed without knowing it must not turn anybody away.
type door struct {
	held    []held                  // no leader, or one not ready: tried again
	batch   []waiting               // to be proposed at the end of this Step
	waiting map[ask]callers         // proposed: who gets the answer
	placed  []placed                // proposed here, by index
	secrets map[uint64]waiting      // a password is being checked or hashed
	proofs  []pendingProof          // the same for other proofs
	nextID  uint64                  // of Verify, Hash and CheckProof
	rates   map[usage]time.Duration // when the account's bucket will be full again
	origins map[string]contacts     // the same for first contacts, by address
	guesses map[guesser]guessed     // the same for wrong passwords

	maxBuckets int // Limits.RateBuckets

	broadcastUntil time.Duration // when the last pause after a broadcast ends
}

type held struct {
	call    Call
	until   time.Duration
	charged bool // against a rate, before
}

// waiting is a command on its way through the door.
type waiting struct {
	call     Call
	until    time.Duration // when holding it makes no sense any more
	charged  bool
	size     int    // of the command's bytes
	finger   uint64 // their fingerprint
	evidence chat.Evidence
	guesses  []guesser // whom it costs a guess if its password is wrong
	lookup   lookup    // what is still to be read for the evidence
	// reservesBlocks is set once the command is known to read a message's buttons: see interactions.go.
	reservesBlocks bool
	// address is the email address that the client sent in a Login, if any: see admission_passwords.go.
	address string

	post *chat.Post // that carries the command, if no device gives it: see relay_bot_commands.go
	own  ownEntry   // that goes into the log in its place, if no device gives it: see scheduler.go
}

func (w *waiting) ask() ask { return ask{w.call.Device, w.call.DSeq, w.finger} }

// first tells whether a device begins with this command.
func (w *waiting) first() bool {
	return w.call.DSeq == 1 && chat.InfoOf(w.call.Command).FirstContact
}

// origin is the address of a first contact.
func (w *waiting) origin() string {
	if !w.first() {
		return ""
	}
	return w.call.Origin
}

func (m *Machine) call(now time.Duration, c *Call, out *Output) {
	if c.Date != 0 { // a clock that was ahead may be corrected
		m.date = c.Date
	}
	for _, restrict := range [...]func(chat.Command) (chat.Command, bool){chat.WithoutRemovedOption, chat.WithoutBackupChange} {
		if cmd, changed := restrict(c.Command); changed {
			c = new(*c)
			c.Command = cmd
		}
	}
	who, info := m.who(c), chat.InfoOf(c.Command)
	m.shares.saw(who.uid, now)
	why, known := m.turns.asks(who, key{c.Conn, c.ID}, said(c, &info)+m.fanOut(who.uid, &info), &m.cfg)
	switch {
	case known:
	case m.watch.isStalled():
		m.refuse(c, string(Unavailable), out)
	case why != "":
		m.reply(c, Reply{Class: session.NotApplied, Code: string(Busy), Pos: m.pos(m.applied), AfterMs: busyAfter.Milliseconds(), Why: why}, out)
	case c.Command == nil && c.Query == nil:
		why := m.cfg.Raft.ID.String() + " runs an older version that does not support this request: upgrade it first"
		m.reply(c, Reply{Class: session.NotApplied, Code: string(OlderServer), Pos: m.pos(m.applied), Why: why}, out)
	case c.Pos.Epoch != 0 && c.Pos.Epoch != m.cfg.Epoch:
		m.refuse(c, string(WrongEpoch), out)
	case m.refuseLost(c, false, out), m.levels.requestsRaise(m, c, out):
	case c.Query != nil:
		m.query(now, c, out)
	case info.From.Any(chat.FromClients) && !m.lacks(c, out):
		m.admit(now, held{call: *c, until: now + m.cfg.HoldCalls}, out)
	}
}

// said is how many bytes a command keeps in memory, about.
func said(c *Call, info *chat.Info) int {
	if c.Command == nil {
		return 0
	}
	return perMessage + info.Bytes
}

// admit is the first stage. A call that nobody can take now is held until then.
func (m *Machine) admit(now time.Duration, h held, out *Output) {
	c := &h.call
	w := waiting{call: *c, until: h.until, charged: h.charged}
	m.resolveAddress(&w)
	m.command = chat.AppendCommand(m.command[:0], w.call.Command)
	w.size = len(m.command)
	w.finger = chat.Fingerprint(m.command)
	if w.size > chat.MaxCommand { // nobody could read it back from the log
		m.refuse(c, string(chat.TooLarge), out)
		return
	}
	if r, ok := m.known(&w); ok {
		m.reply(c, r, out)
		return
	}
	switch {
	case m.role.Leader != 0 && !m.leads() || m.resigning:
		m.redirect(c, out)
	case !m.leads() || !m.ready || m.raft.Transferring() != 0:
		m.hold(now, h, out)
	case m.room.wants(c.Command):
		m.refuseFor(c, NoSpace, spaceAfter, out)
	case m.comparing.split:
		m.refuseFor(c, Differ, time.Second, out)
	case m.lacks(c, out): // it was held while nobody here could know
	case m.judge(c.Anchor) != anchorHolds:
		m.confirm(now, w, string(WrongEpoch))
	default:
		m.identify(now, &w, out)
	}
}

// known answers what is settled already, if the caller may know.
func (m *Machine) known(w *waiting) (Reply, bool) {
	c := &w.call
	if m.unfit() {
		return Reply{}, false
	}
	if s := m.sessions.Authenticate(c.Device, c.Token); s != session.Known && s != session.Tombstoned {
		return Reply{}, false
	}
	v, ok := m.sessions.Recorded(m.request(w))
	if !ok {
		return Reply{}, false
	}
	r := m.settled(v, m.pos(m.applied))
	r.Result = m.told(c.Device, r.Result)
	if w.address != "" {
		r.Name = m.signedInName(&r)
	}
	return r, true
}

func (m *Machine) request(w *waiting) session.Request {
	c := &w.call
	return session.Request{Device: c.Device, DSeq: c.DSeq, Through: c.Through, Fingerprint: w.finger}
}

// identify is the second stage: which device is this, and may it?
func (m *Machine) identify(now time.Duration, w *waiting, out *Output) {
	c := &w.call
	standing := m.sessions.Authenticate(c.Device, c.Token)
	switch {
	case standing == session.Known:
		if !w.charged {
			if after := m.paceCommand(now, c); after > 0 {
				m.refuseFor(c, Rate, after, out)
				return
			}
			w.charged = true
		}
		m.prove(now, w, out)
	case standing == session.Stranger && w.first() && session.Token(chat.InfoOf(c.Command).Token) == c.Token:
		if !w.charged {
			if !m.hidesName(w) && m.tooManyLogins(now, c, out) {
				return
			}
			if code, after := m.rateContact(now, c.Origin); code != "" {
				m.refuseFor(c, code, after, out)
				return
			}
			w.charged = true
		}
		m.prove(now, w, out)
	default:
		m.confirm(now, *w, string(session.NoSession))
	}
}

// busyAfter is when asking again is worth while, if the queue for passwords was full.
const busyAfter = 200 * time.Millisecond

// enqueue is the last stage: the command is proposed at the end of the Step, unless the same one is
// under way already.
func (m *Machine) enqueue(w waiting, out *Output) {
	if w.call.Secret {
		out.Forget = append(out.Forget, Forget{w.call.Conn, w.call.ID})
	}
	if m.door.waiting == nil {
		m.door.waiting = map[ask]callers{}
	}
	if m.isStoreBehind() {
		m.busy(&w, out)
		return
	}
	a := w.ask()
	who := caller{w.call.Conn, w.call.ID, w.origin(), w.call.Token, w.address != ""}
	those := m.door.waiting[a]
	m.door.waiting[a] = those.and(who)
	if !those.some {
		w.lookup = m.lookupFor(&w.call)
		w.evidence.UnknownZone = w.call.UnknownZone && chat.ZoneOf(w.call.Command) != ""
		m.door.batch = append(m.door.batch, w)
	}
}

// propose gives raft what has gathered, in one piece.
func (m *Machine) propose(now time.Duration, out *Output) {
	d := &m.door
	if len(d.batch) == 0 {
		return
	}
	batch, later := d.batch, []waiting(nil)
	if m.leads() {
		var unread []waiting
		batch, unread = m.withEvidence(batch, out)
		served := m.changers(batch)
		batch, later = m.shares.share(m, batch)
		later = m.lastInLine(append(later, unread...), served)
	}
	if d.batch = later; len(batch) == 0 {
		return
	}
	m.offerPushKey(batch)
	m.stepRaft(now, raft.Propose{Data: m.entries(batch)}, out)
	p := m.rout.Proposed
	if p.Refused != raft.NotRefused {
		m.unplaced(now, batch, p.Refused, out)
		return
	}
	for i := range batch {
		d.placed = append(d.placed, placed{p.First + raft.Index(i), batch[i].ask(), m.role.Term, batch[i].changes()})
	}
	clear(batch)
	d.batch = append(batch[:0], d.batch...) // for the next one: it is large, and nobody else has it
}

// entries gives commands the bytes that the log holds of them: all in one block, as the log keeps and
// drops them together.
func (m *Machine) entries(batch []waiting) [][]byte {
	size := 0
	for i := range batch {
		size += store.EntryHead + batch[i].size + len(batch[i].evidence.Hash) + len(batch[i].evidence.Activity)
	}
	data, block := make([][]byte, len(batch)), make([]byte, 0, size)
	for i := range batch {
		w := &batch[i]
		if w.own.Command != nil {
			data[i] = m.scheduler.entryOf(m, w)
			continue
		}
		if w.post != nil {
			data[i] = m.relays.entryOf(m, w)
			continue
		}
		m.command = chat.AppendCommand(m.command[:0], w.call.Command)
		e := store.Entry{Level: m.chat.Level(), Date: m.date, Numbered: true, Request: m.request(w), Command: m.command}
		w.evidence.Invite = w.call.Invite
		if w.evidence != (chat.Evidence{}) {
			e.Evidence = chat.AppendEvidence(nil, w.evidence)
		}
		at := len(block)
		block = e.AppendTo(block)
		data[i] = block[at:len(block):len(block)]
	}
	return data
}

// unplaced sees to commands that raft did not take.
func (m *Machine) unplaced(now time.Duration, batch []waiting, why raft.Refusal, out *Output) {
	for i := range batch {
		w := &batch[i]
		for c := range m.door.take(w.ask()).all {
			w.call.Conn, w.call.ID = c.conn, c.id
			if c.origin != "" {
				w.call.Origin = c.origin
			}
			switch {
			case why == raft.Busy:
				m.busy(w, out)
			case why == raft.NoRoom:
				m.askForBallast(w.call.Command, out)
				m.door.traceless(w.origin())
				m.refuseFor(&w.call, NoSpace, spaceAfter, out)
			case why == raft.Transferring && !w.call.Secret && !m.resigning:
				m.hold(now, held{w.call, w.until, w.charged}, out)
			default:
				m.door.traceless(w.origin())
				m.redirect(&w.call, out)
			}
		}
	}
}

func (m *Machine) hold(now time.Duration, h held, out *Output) {
	if now >= h.until {
		m.redirect(&h.call, out)
		return
	}
	m.door.held = append(m.door.held, h)
}

// retryCalls tries held calls again, each time something may have changed.
func (m *Machine) retryCalls(now time.Duration, out *Output) {
	d := &m.door
	if len(d.held) == 0 {
		return
	}
	if m.role.Leader == 0 || m.leads() && (!m.ready || m.raft.Transferring() != 0) {
		n := 0
		for n < len(d.held) && d.held[n].until <= now {
			m.redirect(&d.held[n].call, out)
			n++
		}
		d.held = slices.Delete(d.held, 0, n)
		return
	}
	again := d.held
	d.held = nil
	for i := range again {
		m.admit(now, again[i], out)
	}
}

func (d *door) deadline() time.Duration {
	if len(d.held) == 0 {
		return never
	}
	return d.held[0].until
}

// redirect sends a caller to the leader, or away if none is known.
func (m *Machine) redirect(c *Call, out *Output) {
	r := Reply{Class: session.NotApplied, Code: string(NotLeader), Leader: m.role.Leader, Pos: m.pos(m.applied)}
	switch {
	case m.leads() && m.resigning:
		r.Leader = 0
	case m.role.Leader == 0 || m.leads():
		r.Code, r.Leader = string(Unavailable), 0
	}
	m.reply(c, r, out)
}

func (m *Machine) refuse(c *Call, code string, out *Output) {
	m.reply(c, Reply{Class: session.NotApplied, Code: code, Pos: m.pos(m.applied)}, out)
}

func (m *Machine) refuseFor(c *Call, code Code, after time.Duration, out *Output) {
	m.reply(c, Reply{Class: session.NotApplied, Code: string(code), Pos: m.pos(m.applied),
		AfterMs: max(1, after.Milliseconds())}, out)
}

// busy asks a caller to come again, which costs nobody anything.
func (m *Machine) busy(w *waiting, out *Output) {
	m.door.traceless(w.origin())
	m.refuseFor(&w.call, Busy, busyAfter, out)
}

func (m *Machine) reply(c *Call, r Reply, out *Output) {
	r.Conn, r.ID = c.Conn, c.ID
	if r.Class == session.Applied && r.Name == "" {
		r.Name = m.trueName(c.Device, c.Command)
	}
	if r.Code == string(session.NoSession) {
		r.Why = m.endedBy(c.Device, c.Token)
	}
	if r.Class != session.NotApplied && !c.Stale { // only then was the client's anchor judged
		r.Check = m.checkAt(r.Pos.Index)
	}
	m.turns.deliver(m, r, out)
	if c.Secret {
		out.Forget = append(out.Forget, Forget{c.Conn, c.ID})
	}
}

// owes tells whether callers wait for an answer.
func (d *door) owes() bool {
	return len(d.held)+len(d.batch)+len(d.placed)+len(d.secrets)+len(d.proofs) > 0
}

func (d *door) clone() door {
	c := *d
	c.held, c.batch, c.placed = slices.Clone(d.held), slices.Clone(d.batch), slices.Clone(d.placed)
	c.proofs = slices.Clone(d.proofs)
	c.waiting, c.secrets = maps.Clone(d.waiting), maps.Clone(d.secrets)
	c.rates, c.origins, c.guesses = maps.Clone(d.rates), maps.Clone(d.origins), maps.Clone(d.guesses)
	return c
}
