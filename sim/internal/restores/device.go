package restores

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

const (
	requestTimeout = 150 * time.Millisecond // after this time, a client tries the next server
	maxOutboxLines = 12
)

// device is a simulated client with its own account, an outbox that survives crashes, and a user who sends messages to
// themselves.
type device struct {
	s     *scenario
	name  string
	id    session.DeviceID
	token session.Token
	// followsRestores is true if the device continues with a restored or rolled-back cluster instead of stopping
	// (session.ClientConfig.FollowRestore).
	followsRestores    bool
	window             int
	outbox             session.ClientRecovered
	signedUp           bool // its signup has succeeded
	isUnknownToCluster bool // a cluster that does not know the device has rejected its sign-in

	incarnation  int
	machine      *session.Client
	conns        []*connection // by address
	tickAt       time.Duration
	saving       *pendingSave
	lastID       uint64
	login        uint64 // ID of the sign-in in progress, or 0
	finalCommand *command

	dropResponsesUntil, slowUntil, disconnectedUntil time.Duration
	slowAddress                                      int

	deviceFacts
}

// pendingSave is a write to the outbox that has not completed yet.
type pendingSave struct {
	outbox    session.ClientRecovered
	knowledge deviceKnowledge
}

func (d *device) String() string { return d.name }

func (s *scenario) newDevice() *device {
	n := len(s.accounts)
	d := &device{s: s, name: fmt.Sprint("d", n), id: session.DeviceID{1, byte(n), byte(n >> 8)},
		token:           session.Token{1, byte(n)},
		followsRestores: !s.oneIn(6), window: []int{2, 8, 64}[s.random.UpTo(3)],
		outbox: session.ClientRecovered{Server: s.newest.site*s.voters + s.random.UpTo(s.voters)}}
	s.accounts = append(s.accounts, d.name)
	d.start()
	d.submit(session.Submit{First: true}, func(text string) chat.Command {
		return chat.Signup{Name: d.name, Token: chat.Token(d.token), Label: text}
	})
	return d
}

// start creates the session.Client from the saved outbox.
func (d *device) start() {
	s := d.s
	d.incarnation++
	d.conns = make([]*connection, sites*s.voters)
	d.saving = nil
	d.login = 0
	d.finalCommand = nil
	d.tickAt = -1
	d.resetChecksAfterRestart()
	box := d.outbox
	box.Current = s.oneIn(2)
	d.machine = session.NewClient(session.ClientConfig{Servers: len(d.conns), Seed: s.random.Next(),
		Void: chat.EncodeCommand(chat.Void{}), Window: d.window,
		Silence: requestTimeout, BackoffMin: 10 * time.Millisecond, BackoffMax: 80 * time.Millisecond,
		FollowRestore: d.followsRestores, Date: s.date()}, box, s.now)
	if d.knowledge.history != nil {
		d.checkEpochOrder()
	}
	d.step(session.Tick{}, nil)
	d.scheduleUserAction()
}

// crash restarts the client. A pending save may or may not have completed.
func (d *device) crash() {
	s := d.s
	if d.saving != nil && (s.oneIn(2) || d.outbox.NextDSeq == 0) {
		d.completeSave()
	}
	s.log(d, "%v crashes; its outbox has %d lines, at entry %d of epoch %d",
		d, len(d.outbox.Lines), d.outbox.Pos.Index, d.outbox.Pos.Epoch)
	s.markIf(d.knowledge.historySwitches > d.savedKnowledge.historySwitches, crashDuringSwitch)
	d.dropConnections()
	d.start()
}

// afterUnlessRestarted schedules do, unless the client has restarted by then.
func (d *device) afterUnlessRestarted(delay time.Duration, do func()) {
	incarnation := d.incarnation
	d.s.after(delay, func() {
		if d.incarnation == incarnation {
			do()
		}
	})
}

// injectDeviceFault may drop or delay the device's responses, possibly until after the cluster has been replaced.
func (d *device) injectDeviceFault() {
	s := d.s
	until := s.now + s.random.Between(50*time.Millisecond, 400*time.Millisecond)
	switch s.random.UpTo(12) {
	case 0:
		d.fenceByOtherDevice()
	case 1: // a signup whose response will be lost
		d = d.replace()
		d.afterUnlessRestarted(s.random.Between(5*time.Millisecond, 20*time.Millisecond),
			func() { d.dropResponsesUntil = until })
		s.after(until-s.now, d.dropConnections)
	case 2, 3, 4, 5:
		d.dropResponsesUntil = until
		s.after(until-s.now, d.dropConnections)
	case 6, 7, 8, 9:
		d.slowUntil = until
		d.slowAddress = d.machine.Server()
	}
	d.afterUnlessRestarted(s.random.Between(0, 60*time.Millisecond), func() {
		if d.machine.Stopped() == string(chat.Fenced) && !d.isUnknownToCluster {
			d.logIn()
		}
		d.write()
	})
}

func (d *device) fenceByOtherDevice() {
	if d.followsRestores && d.signedUp {
		d.s.log(d, "another device takes over from %v", d)
		d.s.logInElsewhere(d.name)
	}
}

// replace replaces the device with a new one that has a new account.
func (d *device) replace() *device {
	s := d.s
	s.log(d, "%v is given up", d)
	d.dropConnections()
	d.incarnation++
	next := s.newDevice()
	s.devices[slices.Index(s.devices, d)] = next
	return next
}

func (d *device) scheduleUserAction() {
	d.afterUnlessRestarted(d.s.random.Between(10*time.Millisecond, 250*time.Millisecond), func() {
		d.scheduleUserAction()
		d.checkTimeLimits()
		d.runUserAction()
	})
}

// runUserAction performs the user's next action.
func (d *device) runUserAction() {
	s := d.s
	pending := d.machine.Outbox()
	switch stopped := d.machine.Stopped(); {
	case stopped == string(chat.Fenced) && !d.isUnknownToCluster:
		d.logIn()
	case stopped == string(replica.WrongEpoch) && d.machine.Pos().Epoch == s.newest.epoch &&
		d.rejectedBy.epoch == s.newest.epoch:
		if s.faultsEnded && !d.signedUp && len(pending) == 0 { // its signup was rejected
			d.replace()
		} else if s.faultsEnded {
			s.log(d, "%v is resumed", d)
			s.markIf(true, resumedAfterRollback)
			d.resumed = true
			d.step(session.Resume{}, nil)
		}
	case stopped != "":
		d.replace()
	case !d.signedUp:
	case s.faultsEnded:
		if d.machine.Idle() && !d.isIdle() {
			d.finalCommand = d.send(0)
		}
	case len(pending) > 0 && s.oneIn(8):
		d.cancelCommand(pending[s.random.UpTo(len(pending))])
	case len(pending) > 0 && s.oneIn(2):
		d.retryAll()
	case s.oneIn(20):
		d.fenceByOtherDevice()
	case s.oneIn(12):
		d.crash()
	case s.oneIn(6):
		d.dropConnections()
		// The client moves to another server, which may belong to another cluster.
		d.step(session.ServerDown{Server: d.machine.Server()}, nil)
	case s.oneIn(3):
		d.read()
	default:
		d.write()
	}
}

// isIdle reports whether the newest cluster has responded to the device's last command, and nothing is pending.
func (d *device) isIdle() bool {
	return d.finalCommand != nil && d.finalCommand.respondingHistory == d.s.newest.history && d.machine.Idle() &&
		d.machine.Stopped() == ""
}

func (d *device) read() {
	if d.signedUp {
		d.lastID++
		d.step(session.Ask{ID: d.lastID, Query: []byte{0}, Timeout: 5 * requestTimeout}, nil)
	}
}

// write submits a burst of commands, with or without a timeout.
func (d *device) write() {
	s := d.s
	for range s.random.LogUpTo(5) {
		if d.signedUp && d.machine.Stopped() == "" && len(d.machine.Outbox()) < maxOutboxLines {
			d.send(time.Duration(s.random.UpTo(2)) * s.random.Between(0, 4*requestTimeout))
		}
	}
}

func (d *device) send(timeout time.Duration) *command {
	return d.submit(session.Submit{Timeout: timeout}, func(text string) chat.Command {
		return chat.Send{To: d.name, Body: text}
	})
}

func (d *device) logIn() {
	if d.login == 0 {
		d.login = d.lastID + 1
		d.submit(session.Submit{Ahead: true, Alone: true}, func(text string) chat.Command {
			return chat.Login{Name: d.name, Token: chat.Token(d.token), Label: text, Takeover: true}
		})
	}
}

func (d *device) submit(in session.Submit, with func(text string) chat.Command) *command {
	d.lastID++
	c := &command{device: d, text: fmt.Sprintf("%v.%d", d, d.lastID), waiting: true}
	if in.Timeout > 0 {
		c.deadline = d.s.now + in.Timeout
	}
	in.ID = d.lastID
	in.Persist = true
	in.Command = chat.EncodeCommand(with(c.text))
	d.s.commands[c.text] = c
	d.commands = append(d.commands, c)
	d.s.log(d, "%v gives %s, with a time limit of %v", d, c.text, in.Timeout)
	d.step(in, nil)
	return c
}

func (d *device) cancelCommand(l session.Line) {
	if c := d.commandOf(l.Command); c != nil && !c.isCancelled && !l.First && !l.Alone {
		d.lastID++
		d.s.log(d, "%v voids %s", d, c.text)
		c.isCancelled = true
		c.cancelID = d.lastID
		d.step(session.Void{ID: d.lastID, DSeq: l.DSeq, Withdraw: true}, nil)
	}
}

// retryAll asks for the outcome of each pending command that no caller is waiting for, with a short timeout.
func (d *device) retryAll() {
	for _, l := range d.machine.Outbox() {
		isOrdinary := !l.First && !l.Alone
		if c := d.commandOf(l.Command); c != nil && !c.waiting && !c.isCancelled && isOrdinary {
			d.lastID++
			timeout := d.s.random.Between(time.Millisecond, requestTimeout/2)
			d.s.log(d, "%v asks after %s, with a time limit of %v", d, c.text, timeout)
			c.waiting = true
			c.deadline = d.s.now + timeout
			d.step(session.Retry{ID: d.lastID, DSeq: l.DSeq, Timeout: timeout}, nil)
		}
	}
}

// injectFaultAfterSwitch may crash the device, or cut it off so that its commands time out before they reach the new
// cluster.
func (d *device) injectFaultAfterSwitch() {
	switch s := d.s; s.random.UpTo(4) {
	case 0:
		d.afterUnlessRestarted(s.random.Between(0, 20*time.Millisecond), d.crash)
	case 1:
		s.log(d, "%v is cut off", d)
		d.disconnectedUntil = s.now + requestTimeout
		d.dropConnections()
		d.afterUnlessRestarted(0, d.retryAll)
	}
}

// commandOf returns the submitted command with the given encoding, or nil for a Void.
func (d *device) commandOf(encoded []byte) *command {
	c, _ := chat.DecodeCommand(encoded)
	return d.s.commands[textOf(c)]
}

func (d *device) handleReply(c *connection, r *replica.Reply) {
	sent := c.attempts[r.ID]
	leader := -1
	d.sent = sent
	if r.Leader != 0 {
		leader = c.server.site*d.s.voters + int(r.Leader) - 1
	}
	if d.s.isTracing {
		d.s.log(d, "%v answers %s with %s at entry %d",
			c.server, describeRequest(sent.number), describeResponse(r.Code, r.Expected), r.Pos.Index)
	}
	d.step(session.Answered{Server: c.address,
		Reply: session.Reply{ID: r.ID, DSeq: sent.number, Class: r.Class, Code: r.Code, Leader: leader,
			Expected: r.Expected, AfterMs: r.AfterMs, Pos: session.Pos{Epoch: r.Pos.Epoch, Index: uint64(r.Pos.Index)},
			Replayed: r.Replayed, Check: r.Check}},
		c.server.history)
}

// describeRequest names a request for the scenario's trace.
func describeRequest(number uint64) string {
	switch number {
	case 0:
		return "a read"
	case probeCommandNumber:
		return "the probe for a free number"
	}
	return fmt.Sprint("number ", number)
}

func describeResponse(code string, expected uint64) string {
	if expected != 0 {
		return fmt.Sprintf("%s, expecting %d,", code, expected)
	}
	return cmp.Or(code, "done")
}

// step passes an input to the client and carries out its output. If the input is a response, from is the history that
// sent it.
func (d *device) step(in session.ClientInput, from *history) {
	s := d.s
	if s.Failure != "" {
		return
	}
	step := clientStep{in: in, from: from, pending: d.machine.Outbox(), server: d.machine.Server(),
		epoch: d.machine.Pos().Epoch}
	d.machine.Step(s.now, in, &step.out)
	d.check(&step)
	if step.out.Save != nil {
		d.save(step.out.Save)
	}
	if slices.ContainsFunc(step.out.Notes, func(n session.ClientNote) bool { return n.Kind == session.Restored }) {
		d.injectFaultAfterSwitch()
	}
	for i := range step.out.Sends {
		d.checkAttempt(&step.out.Sends[i])
		d.sendAttempt(&step.out.Sends[i])
	}
	for _, o := range step.out.Done {
		d.signedUp = d.signedUp || o.Reply.Class == session.Applied
		if o.ID == d.login && o.ID != 0 {
			d.login = 0
			d.isUnknownToCluster = o.Reply.Code == string(session.NoSession)
			d.afterUnlessRestarted(0, func() {
				if o.Reply.Class == session.Applied && d.login == 0 && d.machine.Stopped() == string(chat.Fenced) {
					d.step(session.Resume{}, nil)
				}
			})
		}
	}
	if at := d.machine.Deadline(); at != d.tickAt && at != session.Never {
		d.tickAt = at
		// Timers fire late, so a response may arrive when a timeout is already due.
		d.afterUnlessRestarted(max(at-s.now, 0)+s.random.Between(0, 20*time.Millisecond), func() {
			if d.tickAt == at {
				d.tickAt = -1
				d.step(session.Tick{}, nil)
			}
		})
	}
}

func (d *device) sendAttempt(a *session.ClientSend) {
	call := replica.Call{ID: a.ID, Device: d.id, Token: d.token, DSeq: a.DSeq, Through: a.Through,
		Pos: replica.Pos{Epoch: a.MinPos.Epoch, Index: raft.Index(a.MinPos.Index)}, Anchor: a.Anchor}
	if a.Command == nil {
		call.Query = replica.Whoami{}
	} else {
		c, err := chat.DecodeCommand(a.Command)
		d.s.must(err)
		call.Command = c
	}
	conn := d.connect(a.Server)
	if d.s.isTracing && conn.server != nil {
		d.s.log(d, "%v sends %s to %v, showing epoch %d, entry %d and an anchor at %d",
			d, strings.TrimSpace(describeRequest(a.DSeq)+" "+textOf(call.Command)),
			conn.server, a.MinPos.Epoch, a.MinPos.Index, a.Anchor.Index)
	}
	conn.send(call)
}

// save applies a Save to the outbox, as an outbox file would.
func (d *device) save(v *session.Save) {
	box := d.outbox
	box.Lines = slices.DeleteFunc(slices.Clone(box.Lines), func(l session.Line) bool {
		return slices.Contains(v.Settle, l.DSeq) ||
			slices.ContainsFunc(v.Add, func(a session.Line) bool { return a.DSeq == l.DSeq })
	})
	box.Lines = append(box.Lines, v.Add...)
	slices.SortFunc(box.Lines, func(a, b session.Line) int { return cmp.Compare(a.DSeq, b.DSeq) })
	box.NextDSeq = v.Next
	box.Through = v.Through
	box.Pos = v.Pos
	box.History = v.History
	box.Server = d.machine.Server()
	d.checkSave(&box)
	d.saving = &pendingSave{box, d.knowledge}
	d.afterUnlessRestarted(d.s.random.Between(0, 15*time.Millisecond), func() {
		d.completeSave()
		d.step(session.StoredOutbox{Seq: v.Seq}, nil)
	})
}

func (d *device) completeSave() {
	d.outbox = d.saving.outbox
	d.savedKnowledge = d.saving.knowledge
	d.saving = nil
}
