package restores

import (
	"bytes"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/describe"
)

// This file checks the rules for devices from docs/reference/restores.md and core/session/epoch.go. Each restore or
// rollback starts a new history of the cluster. A pending command runs once in the new history, and the outcome that
// its caller receives is true. A device is notified of each data loss, switches to the newest history that it
// encounters, and never returns to an older one.

// command is a command that a user has submitted, with the outcome that the user has received.
type command struct {
	device            *device
	text              string
	respondingHistory *history // nil if there is no response, or a crash has lost it
	notApplied        bool     // the caller was told "not applied", or the command was not in the outbox at a crash
	isCancelled       bool     // the user has cancelled the command, so it may or may not run
	cancelID          uint64
	waiting           bool          // a caller is waiting for the outcome
	deadline          time.Duration // when the caller's wait times out; 0 if never
}

// deviceKnowledge is what a device has learned about the cluster's histories, of which each restore or rollback starts
// a new one. Each save of the device's outbox persists it.
type deviceKnowledge struct {
	history *history // the history whose command numbers the device uses, as far as it knows
	// lastServed is the last log position that the device was served since it last switched to another history.
	lastServed historyPoint
	// highestIndex is the highest log index in any response since the device last switched histories, even if no caller
	// saw it.
	highestIndex  raft.Index
	previousEpoch uint64 // the epoch that it most recently left
	// sawLostHistory is true if the device has seen a position of a lost history during or since its last switch of
	// histories.
	sawLostHistory  bool
	historySwitches uint64
}

// deviceFacts is the checks' state for one device.
type deviceFacts struct {
	commands                  []*command
	knowledge, savedKnowledge deviceKnowledge
	// switchUnsaved is true if the device has switched to another history, and no save of its outbox records that yet.
	switchUnsaved bool
	// reportedRollback is true if the device has reported a rollback since it last switched histories.
	reportedRollback bool
	rejectedBy       *history     // the last history that responded with E_OTHER_HISTORY
	sent             attempt      // the attempt whose response is being handled
	sentPosition     historyPoint // the position in its requests, if that came from a response since its restart
	// switchesBegun counts how often the device has begun to switch to another history since it restarted.
	switchesBegun int
	probing       bool // it has sent a probe for the next free number, and has no response yet
	// probeSent is true if the device has asked for its next free command number since it last switched histories.
	probeSent bool
	resumed   bool
	// avoidedServers is true for each server address that the device may be avoiding after a failure.
	avoidedServers []bool
}

// clientStep is one step of a device's session.Client.
type clientStep struct {
	in   session.ClientInput
	from *history // the history that responded; nil unless in is a response
	out  session.ClientOutput

	// The client's state before the step.
	pending []session.Line
	server  int
	epoch   uint64
}

// resetChecksAfterRestart resets the checks' state to what the outbox has saved, after a restart of the client.
func (d *device) resetChecksAfterRestart() {
	d.deviceFacts = deviceFacts{commands: d.commands, knowledge: d.savedKnowledge, savedKnowledge: d.savedKnowledge,
		avoidedServers: make([]bool, len(d.conns))}
	for _, c := range d.commands {
		c.waiting = false
		if slices.ContainsFunc(d.outbox.Lines, func(l session.Line) bool { return d.commandOf(l.Command) == c }) {
			c.respondingHistory = nil
		} else if c.respondingHistory == nil && !c.isCancelled {
			c.notApplied = true
		}
	}
}

// checkRun checks a command that a history has just committed. before is the index at which it ran before, or 0.
func (c *command) checkRun(h *history, before raft.Index) {
	switch d := c.device; {
	case before != 0:
		d.s.fail(d, "%s was applied twice in %v, as entries %d and %d", c.text, h, before, len(h.log))
	case c.notApplied:
		d.s.fail(d, "%s was applied in %v, but %v considered it not applied", c.text, h, d)
	}
}

func (d *device) check(st *clientStep) {
	s := d.s
	if err := d.machine.Check(); err != nil {
		s.fail(d, "%v: %v", d, err)
	}
	crossings := d.knowledge.historySwitches
	for _, n := range st.out.Notes {
		d.checkClientEvent(st, n)
	}
	switch in := st.in.(type) {
	case session.Answered:
		d.checkResponse(st, in)
	case session.ServerDown:
		d.avoidedServers[in.Server] = true
	}
	for i := range st.out.Done {
		d.checkOutcome(st, &st.out.Done[i])
	}
	if d.knowledge.historySwitches > crossings {
		d.checkNoCallerBlocked()
		d.checkEpochOrder()
	}
	if d.switchUnsaved && st.out.Save == nil && d.saving == nil {
		s.fail(d, "%v switched to %v, but did not save the switch", d, d.knowledge.history)
	}
	if d.switchUnsaved && st.out.Save != nil {
		d.switchUnsaved = false
		d.checkSwitchKeepsCommands(st)
	}
}

func (d *device) checkClientEvent(st *clientStep, n session.ClientNote) {
	s := d.s
	switch n.Kind {
	case session.WentBack:
		s.log(d, "%v notes a rollback", d)
		d.reportedRollback = true
		if !st.from.rolledBack && (d.knowledge.history == nil || !d.knowledge.history.rolledBack) {
			s.fail(d, "%v reported that %v was rolled back, but there was no rollback", d, st.from)
		}
	case session.Restored:
		d.checkHistorySwitch(st)
	case session.Halted:
		s.log(d, "%v stops with %s", d, n.Code)
		unknown := n.Code == string(session.NoSession) && st.from != nil && st.from.lastCommandNumbers[d.id] == 0
		s.markIf(unknown, unknownAfterSwitch)
		shouldGoOn := d.followsRestores || d.resumed || len(s.histories) == 1
		if !unknown && n.Code != string(chat.Fenced) && shouldGoOn {
			s.fail(d, "%v stopped with %s, but should have continued with %v", d, n.Code, s.newest)
		}
	}
}

// checkHistorySwitch checks the step in which a device switches to another history.
func (d *device) checkHistorySwitch(st *clientStep) {
	s := d.s
	from := d.knowledge.history
	to := st.from
	s.log(d, "%v crosses to %v", d, to)
	switch {
	case !d.followsRestores && !d.resumed:
		s.fail(d, "%v switched to %v without being told to follow it", d, to)
	case from != nil && (to.number < from.number || (to == from && !d.knowledge.sawLostHistory)):
		s.fail(d, "%v switched from %v to %v, which is not newer", d, from, to)
	case to.lastCommandNumbers[d.id] == 0 &&
		!slices.ContainsFunc(st.pending, func(l session.Line) bool { return l.First }):
		s.fail(d, "%v switched to %v, which does not know the device and may be an unrelated cluster", d, to)
	case to.epoch == st.epoch && !d.reportedRollback:
		s.fail(d, "%v switched to %v without reporting the rollback", d, to)
	}
	after := d.machine.Outbox()
	for _, l := range st.pending {
		c := d.commandOf(l.Command)
		i := slices.IndexFunc(after, func(a session.Line) bool { return bytes.Equal(a.Command, l.Command) })
		if c == nil || i < 0 {
			continue
		}
		moved := after[i].DSeq != l.DSeq
		s.markIf(to.executedAt[c.text] != 0, decidedBeforeSwitch)
		s.markIf(moved, renumberedBySwitch)
		told := func(n session.ClientNote) bool {
			return n.Kind == session.Renumbered && n.DSeq == l.DSeq && n.To == after[i].DSeq
		}
		if moved && !slices.ContainsFunc(st.out.Notes, told) {
			s.fail(d, "%v renumbered %s from %d to %d without telling its caller", d, c.text, l.DSeq, after[i].DSeq)
		}
	}
	s.markIf(d.machine.Stopped() == string(chat.Fenced), fencedDeviceSwitches)
	s.markIf(from != nil && from.hasWrongClockEpoch && !to.hasWrongClockEpoch, leftWrongClockEpoch)
	d.knowledge = deviceKnowledge{history: to, previousEpoch: d.knowledge.previousEpoch,
		historySwitches: d.knowledge.historySwitches + 1,
		sawLostHistory:  d.switchedWithLostPosition(st)}
	if to.epoch != st.epoch {
		d.knowledge.previousEpoch = st.epoch
	}
	d.switchUnsaved = true
	d.reportedRollback = false
	d.probeSent = false
}

// switchedWithLostPosition reports whether the cluster was rolled back while the device was switching histories. The
// device keeps the highest position that it received in the meantime, so it may detect that rollback later and switch
// again.
func (d *device) switchedWithLostPosition(st *clientStep) bool {
	p := d.sentPosition
	to := st.from
	answer := st.in.(session.Answered).Reply.Pos
	shownBeforeRollback := p.in != nil && p.in.epoch == to.epoch && p.in.number < to.number
	return shownBeforeRollback && d.machine.Pos().Index == uint64(p.index) && uint64(p.index) > answer.Index
}

// checkNoCallerBlocked verifies that a fenced device which has just switched to another history keeps no caller waiting
// for a command that it will not send.
func (d *device) checkNoCallerBlocked() {
	pending := d.machine.Outbox()
	// A pending sign-in will release the other commands.
	if d.machine.Stopped() == "" || slices.ContainsFunc(pending, func(l session.Line) bool { return l.Alone }) {
		return
	}
	for _, l := range pending {
		if c := d.commandOf(l.Command); c != nil && c.waiting && !c.isCancelled {
			d.s.fail(d, "%v held back %s, but left its caller waiting", d, c.text)
		}
	}
}

// checkEpochOrder verifies, for every pair of clusters, that the device knows which one supersedes the other. Its I/O
// layer relies on that for event feeds and connections.
func (d *device) checkEpochOrder() {
	k := &d.knowledge
	knownFalse := func(h *history) bool {
		if !h.hasWrongClockEpoch {
			return false
		}
		return h.epoch > uint64(d.s.date()) || h.epoch == k.history.epoch ||
			(h.epoch == k.previousEpoch && h.epoch > k.history.epoch)
	}
	for _, a := range d.s.histories {
		for _, b := range d.s.histories {
			want := a.number > b.number && a.epoch != b.epoch
			switch {
			case a.epoch == k.previousEpoch && (b.epoch == k.history.epoch || a.epoch > k.history.epoch):
				want = false // a device never returns to the epoch that it left
			case a.hasWrongClockEpoch && a.number < b.number, b.hasWrongClockEpoch && (!want || !knownFalse(b)):
				continue // the device cannot know the order
			}
			if got := d.machine.Supersedes(a.epoch, b.epoch); got != want {
				d.s.fail(d, "%v follows %v, and is wrong about whether %v succeeds %v: got %t", d, k.history, a, b, got)
			}
		}
	}
}

// checkAttempt verifies that a device sends nothing else while it is asking for its next free command number, and that
// it always sends its newest anchor, the log checksum that reveals a rollback.
func (d *device) checkAttempt(a *session.ClientSend) {
	seen := d.knowledge.lastServed
	switch {
	case a.DSeq == probeCommandNumber:
		if !d.probeSent {
			d.switchesBegun++
		}
		d.probing = true
		d.probeSent = true
	case d.probing:
		d.s.fail(d, "%v sent command %d while still asking for the next free sequence number", d, a.DSeq)
	case a.Anchor.Index == 0 && a.MinPos.Index != 0:
		d.s.fail(d, "%v sent no anchor (log checksum), so a log that ends before entry %d could serve it",
			d, a.MinPos.Index)
	case !d.probeSent && seen.in != nil && (a.Anchor.Index < uint64(seen.index) || a.Anchor.Check == 0):
		d.s.fail(d, "%v has seen entry %d of %v, but sent the wrong anchor (log checksum) %s",
			d, seen.index, seen.in, describe.Value(a.Anchor))
	}
}

// probeCommandNumber is the command number of the no-op (chat.Void) with which a device asks for its next free number.
const probeCommandNumber = 1 << 62

// checkTimeLimits verifies that no caller waits beyond its timeout, allowing for a late timer and two saves.
func (d *device) checkTimeLimits() {
	for _, c := range d.commands {
		if c.waiting && c.deadline != 0 && d.s.now > c.deadline+100*time.Millisecond {
			d.s.fail(d, "%s has timed out, but its caller is still waiting", c.text)
		}
	}
}

// checkSwitchKeepsCommands verifies that the outbox save which records a switch of histories drops no commands, because
// the I/O layer could not tell which outbox lines were dropped.
func (d *device) checkSwitchKeepsCommands(st *clientStep) {
	if before, after := countCommands(st.pending), countCommands(d.machine.Outbox()); after < before &&
		len(st.out.Done) == 0 {
		d.s.fail(d, "%v dropped %d commands in the Save that switches it to %v", d, before-after, d.knowledge.history)
	}
}

func countCommands(lines []session.Line) (n int) {
	for i := range lines {
		if !lines[i].Void {
			n++
		}
	}
	return n
}

// checkResponse records a response, and checks how the device reacts to a server of another history.
func (d *device) checkResponse(st *clientStep, in session.Answered) {
	s := d.s
	r := &in.Reply
	d.probing = d.probing && r.DSeq != probeCommandNumber
	if d.knowledge.history == nil && d.machine.Pos().Epoch != 0 {
		d.knowledge.history = st.from
	}
	if pos, _ := d.machine.Shown(); pos == r.Pos {
		d.sentPosition = historyPoint{st.from, raft.Index(pos.Index)}
	}
	// A device keeps only the highest anchor. If responses from two histories are reordered, it may come from either.
	if k, index := &d.knowledge, raft.Index(r.Pos.Index); r.Check != 0 && index >= k.highestIndex &&
		(k.historySwitches == 0 || st.from.number >= k.history.number) {
		k.highestIndex = index
		if k.lastServed.in != st.from {
			k.lastServed = historyPoint{}
		}
	}
	// Rejections count too, because a device cannot tell a late rejection from a lost history from evidence of another
	// rollback.
	if k := &d.knowledge; k.history != nil && st.from.epoch == k.history.epoch && st.from.number < k.history.number {
		k.sawLostHistory = k.sawLostHistory || d.sent.switchesBegun == d.switchesBegun
	}
	if shown, _ := d.machine.Shown(); r.Pos.Epoch != shown.Epoch { // regardless of the error code
		d.avoidedServers[in.Server] = true
	}
	if r.Code != string(replica.WrongEpoch) {
		return
	}
	d.rejectedBy = st.from
	if !d.followsRestores {
		if !d.resumed && r.DSeq == 0 && r.Pos.Epoch == st.epoch && d.machine.Stopped() == "" {
			s.fail(d, "%v was told that %v was rolled back, but did not stop", d, st.from)
		}
		return
	}
	d.avoidedServers[in.Server] = true
	if own := d.knowledge.history; own != nil && st.from.number < own.number && st.from.epoch != own.epoch {
		s.markIf(d.knowledge.historySwitches > 0, oldServerAnswers)
		if st.server == in.Server && d.machine.Server() == in.Server && slices.Contains(d.avoidedServers, false) {
			s.fail(d, "%v follows %v, but stayed connected to a server of %v", d, own, st.from)
		}
	}
}

var classNames = [...]string{session.Unknown: "unknown", session.Applied: "applied", session.Rejected: "rejected",
	session.NotApplied: "not applied"}

// checkOutcome checks the outcome that a caller receives.
func (d *device) checkOutcome(st *clientStep, o *session.Outcome) {
	s := d.s
	c := d.commandOf(o.Command)
	r := &o.Reply
	decided := r.Class == session.Applied || r.Class == session.Rejected
	if decided {
		d.checkServed(st.from, r)
	}
	if c == nil {
		return
	}
	s.log(d, "%v tells the caller of %s: %v %s", d, c.text, classNames[r.Class], r.Code)
	s.markIf(r.Code == string(session.Timeout) && d.knowledge.historySwitches > 0, timeoutAfterSwitch)
	ofVoid := o.ID != 0 && o.ID == c.cancelID
	c.waiting = c.waiting && ofVoid
	switch {
	case o.ID == d.login && o.ID != 0 && !decided && r.Code == string(chat.Fenced):
		s.fail(d, "%v held back the sign-in that would lift its fence", d)
	case r.Code == string(session.Window):
		s.fail(d, "%v lost the response to %s", d, c.text)
	case ofVoid && decided:
		if ran := st.from.executedAt[c.text] != 0; ran != (r.Code == string(session.SeqReused)) {
			s.fail(d, "the Void of %s returned %q, which contradicts the log (applied in %v: %t)",
				c.text, r.Code, st.from, ran)
		}
	case ofVoid, c.isCancelled && (r.Code == string(session.Voided) || r.Code == string(session.SeqReused)):
	case decided && uint64(st.from.executedAt[c.text]) != r.Pos.Index:
		s.fail(d, "%s got the response %q at entry %d, but in %v it is entry %d",
			c.text, r.Code, r.Pos.Index, st.from, st.from.executedAt[c.text])
	case decided:
		c.respondingHistory = st.from
	case r.Class == session.NotApplied && !c.isCancelled:
		c.notApplied = true
		for _, h := range s.histories {
			if at := h.executedAt[c.text]; at != 0 {
				s.fail(d, "%v reported %s as not applied (%s), but it is entry %d of %v", d, c.text, r.Code, at, h)
			}
		}
	}
}

// checkServed checks a response that the device has accepted as final.
func (d *device) checkServed(h *history, r *session.Reply) {
	k := &d.knowledge
	seen := d.sent.seen
	index := raft.Index(r.Pos.Index)
	switch {
	case k.historySwitches > 0 && h.number < k.history.number:
		d.s.fail(d, "%v has switched to %v, but accepted a response from %v", d, k.history, h)
	case h.epoch != k.history.epoch:
		if !r.Replayed && d.sent.epoch != 0 { // a signup without an epoch may have reached any cluster
			d.s.fail(d, "%v uses the sequence numbers of %v, but was served by %v", d, k.history, h)
		}
	case !r.Replayed && seen.in != nil && h.number > seen.in.number && h.hasLost(seen):
		d.s.fail(d, "%v has seen the lost entry %d of %v, but continued with %v without being told of the rollback",
			d, seen.index, seen.in, h)
	case index >= k.highestIndex && r.Check != 0:
		k.lastServed = historyPoint{h, index}
	}
}

// checkSave checks the outbox that a Save will produce. It must contain exactly the pending commands, and belong
// entirely to one history.
func (d *device) checkSave(box *session.ClientRecovered) {
	commands := func(lines []session.Line) []session.Line {
		return slices.DeleteFunc(lines, func(l session.Line) bool { return l.Void })
	}
	same := func(a, b session.Line) bool { return a.DSeq == b.DSeq && bytes.Equal(a.Command, b.Command) }
	stored := commands(slices.Clone(box.Lines))
	pending := commands(d.machine.Outbox())
	switch k := &d.knowledge; {
	case !slices.EqualFunc(stored, pending, same):
		d.s.fail(d, "%v has %v pending, but its saved outbox would contain %v",
			d, d.describeOutbox(pending), d.describeOutbox(stored))
	case box.History.Crossings != k.historySwitches:
		d.s.fail(d, "%v has switched clusters %d times, but saved %d", d, k.historySwitches, box.History.Crossings)
	case box.History.Left != k.previousEpoch:
		d.s.fail(d, "%v has left epoch %d, but saved %d", d, k.previousEpoch, box.History.Left)
	case k.history != nil && box.Pos.Epoch != k.history.epoch:
		d.s.fail(d, "%v uses the sequence numbers of %v, but saved them with epoch %d", d, k.history, box.Pos.Epoch)
	}
}

func (d *device) describeOutbox(lines []session.Line) (list []any) {
	for _, l := range lines {
		list = append(list, l.DSeq, d.commandOf(l.Command).text)
	}
	return list
}

// checkNothingDropped verifies that every command of an idle device has an outcome.
func (d *device) checkNothingDropped() {
	for _, c := range d.commands {
		if c.respondingHistory == nil && !c.notApplied && !c.isCancelled {
			d.s.fail(d, "%v dropped %s without a response", d, c.text)
		}
	}
}
