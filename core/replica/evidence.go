package replica

import (
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/session"
)

// Evidence is stored data that the leader copies into a log entry for Apply.
//
// Commands such as edits and reactions depend on a message that may be years old, but Apply never reads the store. For
// a command with chat.Info.NeedsMessage, the leader therefore reads the message before proposing the command. Every
// replica then applies the same bytes. The difficulty is that other entries can be applied between the read and the
// command.
//
// The message's metadata never changes. The message can lose its text, but Apply remembers that for a day. With
// NeedsActivity, the leader also reads the message's activity (its reactions, pin and thread), which does change. That
// copy is still current when the entry is applied, for three reasons:
//
//   - The leader admits commands only after it has applied all entries of earlier terms.
//   - It proposes a command only when its log contains no unapplied command that changes the same activity. Whenever it
//     applies such a change, it updates the evidence of the commands that are waiting.
//   - If the entry is committed at all, the entries before it are exactly those that the leader had when it proposed
//     the entry (Raft's Log Matching Property).
//
// Changes to one message are therefore serialised, at one commit each. While a command waits for its evidence, later
// commands from the same device wait too, because the session table requires them in order.

// lookup tracks the leader's progress in reading the stored data that Apply needs for one command (its evidence), such
// as the message that the command edits.
type lookup struct {
	conversation chat.ConversationID
	seq          uint64
	index        uint64    // the message's log index, or 0 if it must be looked up first
	read         storeRead // the read in progress
	// needsActivity is true if the message's reactions, pin and thread must be read after the message itself.
	needsActivity bool
	// awaitingText holds the message while its current, edited text is being read.
	awaitingText  *chat.Message
	isThreadReply bool // whether the command replies in the message's thread
	// awaitingUserGroups holds the message while the user groups that it mentions are being read.
	awaitingUserGroups *chat.Message
	awaitsButton       bool // the button of a click is being read

	// count is used for a chat.MarkRead, which needs a count of the account's own messages instead of a single message.
	count ownMessageCounter
}

// lookupFor returns what the leader must read from the store before it proposes a command. The result is zero if Apply
// needs no stored data for the command or will reject it anyway.
func (m *Machine) lookupFor(c *Call) lookup {
	manage, _ := c.Command.(chat.ManageScheduled)
	sendsNow := manage.Op == chat.SendScheduledNow
	if !sendsNow && !chat.InfoOf(c.Command).NeedsMessage {
		return lookup{count: m.ownMessageCounterFor(c)}
	}
	uid, _, _ := m.chat.DeviceState(chat.DeviceID(c.Device))
	if c.Bot {
		uid, _ = m.access(c)
	}
	if response, isResponse := c.Command.(chat.RespondPublicly); isResponse { // the bot need not be a member
		return m.lookupOfMessage(response.User, response.AsSend(m.chat))
	}
	if sendsNow {
		return m.lookupOfMessage(uid, m.chat.Schedules().SendCommandOf(uid, manage.ID))
	}
	return m.lookupOfMessage(uid, c.Command)
}

// lookupOfMessage returns the lookup for the message that an account's command refers to, or zero if none is needed.
func (m *Machine) lookupOfMessage(uid chat.UID, cmd chat.Command) lookup {
	info := chat.InfoOf(cmd)
	if !info.NeedsMessage {
		return lookup{}
	}
	id := m.chat.ConversationToRead(uid, info.In, info.Seq)
	if id == 0 {
		return lookup{}
	}
	send, _ := cmd.(chat.Send)
	l := lookup{conversation: id, seq: info.Seq, needsActivity: info.NeedsActivity}
	l.isThreadReply = send.Placement != chat.InConversation
	if places := m.chat.Places(id, l.seq, l.seq); len(places) > 0 {
		l.index = places[0]
	}
	return l
}

// withEvidence splits a batch into the commands that can be proposed now and those that must wait, either for the store
// or for an earlier change to the same message. Later commands from the same device wait too, because Apply rejects
// command numbers that are out of order.
func (m *Machine) withEvidence(batch []waiting, out *Output) (ready, later []waiting) {
	first := 0
	// Most batches need no data from the store at all, and are returned without being copied.
	for first < len(batch) && batch[first].needsNoEvidence() {
		first++
	}
	ready = batch[:first]
	var pass evidencePass
	stopped := map[session.DeviceID]bool{}
	for i := first; i < len(batch); i++ {
		w := &batch[i]
		isReady := pass.gatherEvidence(m, w, stopped[w.call.Device], out)
		if isReady {
			w.evidence.Own = w.lookup.count.OwnCount
			ready = append(ready, *w)
		} else {
			stopped[w.call.Device] = true
			later = append(later, *w)
		}
	}
	return ready, later
}

// needsNoEvidence reports whether a command has nothing left to read or count, and changes no message's activity.
func (w *waiting) needsNoEvidence() bool {
	return w.lookup.seq == 0 && w.lookup.count.To == 0 && w.changes() == 0
}

// evidencePass tracks the resources that the earlier commands in a batch have claimed.
type evidencePass struct {
	// These count the commands that are waiting for a message to be read, and those that are waiting for a count of the
	// account's own messages.
	lookupsInProgress, countsInProgress int
	// messagesBeingChanged is the set of messages whose reactions, pin or thread may be changed by earlier commands or
	// unapplied entries. It is built on first use.
	messagesBeingChanged map[uint64]bool
}

// gatherEvidence reads as much as it can of the stored data that a command needs, and reports whether the command can
// be proposed now. deviceWaits means that an earlier command from the same device is blocked, in which case the message
// is only prefetched.
func (p *evidencePass) gatherEvidence(m *Machine, w *waiting, deviceWaits bool, out *Output) bool {
	if p.lookupsInProgress < m.cfg.Limits.Lookups {
		m.continueLookup(w, out)
	}
	if w.lookup.seq != 0 {
		p.lookupsInProgress++
		return false
	}
	if deviceWaits {
		return false
	}
	if w.lookup.count.inProgress() && p.countsInProgress < m.cfg.Limits.OwnMessageCounts {
		m.continueCount(w, out)
	}
	if w.lookup.count.inProgress() {
		p.countsInProgress++
		return false
	}
	return p.reserveMessage(m, w)
}

// reserveMessage reserves the message whose reactions, pin or thread a command may change, if there is one. It returns
// false while another change to them is in progress, because the copy that the leader has read would become stale.
func (p *evidencePass) reserveMessage(m *Machine, w *waiting) bool {
	message := w.changes()
	if message == 0 {
		return true
	}
	if m.relays.isUpdatingImport(m, w.evidence.Message.Conversation) {
		return false
	}
	if p.messagesBeingChanged == nil {
		p.messagesBeingChanged = m.door.messagesBeingChanged()
	}
	free := !p.messagesBeingChanged[message]
	p.messagesBeingChanged[message] = true
	return free
}

// changes returns the log index of the message whose reactions, pin or thread the command may change, or whose
// buttons it uses. It returns 0 if there is no such message or it has not been read yet.
func (w *waiting) changes() uint64 {
	if (!w.lookup.needsActivity && !w.reservesBlocks) || w.evidence.Message == nil {
		return 0
	}
	return w.evidence.Message.Index
}

// messagesBeingChanged returns the log indexes of the messages whose reactions, pin or thread may be changed by
// proposed but unapplied entries.
func (d *door) messagesBeingChanged() map[uint64]bool {
	set := map[uint64]bool{}
	for i := range d.placed {
		set[d.placed[i].changes] = true
	}
	return set
}

// changers returns the accounts whose commands in this batch change a message's reactions, pin or thread.
func (m *Machine) changers(batch []waiting) (list []chat.UID) {
	for i := range batch {
		if batch[i].changes() != 0 {
			list = append(list, m.who(&batch[i].call).uid)
		}
	}
	return list
}

// lastInLine moves the commands of the given accounts to the back of the queue. Accounts therefore take turns changing
// a message, and an account that is over its time quota doesn't block the others.
func (m *Machine) lastInLine(line []waiting, accounts []chat.UID) []waiting {
	if len(accounts) == 0 {
		return line
	}
	var first, last []waiting
	for i := range line {
		if slices.Contains(accounts, m.who(&line[i].call).uid) {
			last = append(last, line[i])
		} else {
			first = append(first, line[i])
		}
	}
	return append(first, last...)
}

// activityChanged passes a message's newly applied reactions, pin and thread to the queued commands that refer to that
// message. It replaces any version that they have read or are reading.
func (d *door) activityChanged(changed *chat.StoredActivity) {
	for i := 0; changed != nil && i < len(d.batch); i++ {
		if w := &d.batch[i]; w.lookup.needsActivity && w.changes() == changed.Message {
			w.setActivityEvidence(changed.Bytes)
		}
	}
}

func (w *waiting) setActivityEvidence(bytes string) {
	w.evidence.Activity = bytes
	w.lookup = lookup{needsActivity: true}
}

// continueLookup gathers the stored data that a command needs from the in-memory overlay of recent rows, until the data
// is complete or a read from the store has started.
func (m *Machine) continueLookup(w *waiting, out *Output) {
	for l := &w.lookup; l.seq != 0 && l.read.id == 0 && m.fatal == ""; {
		// An edit may have deleted the rows, so these two reads merge the overlay into the store's result.
		if l.awaitsButton {
			l.read = m.startRead(chat.BlocksRanges(l.conversation, l.seq, l.seq), out)
			return
		}
		if l.awaitingUserGroups != nil {
			l.read = m.startRead(chat.WithKeyCopies(chat.MentionRange(l.conversation, l.seq, l.seq)),
				out)
			return
		}
		ranges := []row.Range{chat.ThreadRange(l.conversation, l.seq, l.seq)}
		if w.evidence.Message != nil {
			ranges = chat.ActivityRanges(l.conversation, l.seq, l.seq)
		} else if l.awaitingText != nil {
			ranges = chat.RevisionRanges(l.conversation, l.seq, l.seq)
		} else if l.index != 0 {
			ranges[0] = chat.MessageAt(l.index)
		}
		if rows := m.overlay.merge(ranges[0], m.overlay.floor, nil); len(rows) > 0 {
			m.validate(w, viewOf(rows), out)
			continue
		}
		m.startLookupRead(l, ranges, out)
	}
}

// startLookupRead reads rows that are not in the overlay. The result is used as stored, because activityChanged
// delivers any later changes.
func (m *Machine) startLookupRead(l *lookup, ranges []row.Range, out *Output) {
	l.read = m.startRead(ranges, out)
	l.read.asStored = true
}

func (w *waiting) pending() *storeRead { return &w.lookup.read }

func (w *waiting) needs() need {
	if c := &w.lookup.count; c.inProgress() {
		return need{conversation: c.Conversation, from: c.countedThrough + 1}
	}
	return need{conversation: w.lookup.conversation, from: w.lookup.seq}
}

// overtaken is called if the message was erased during the read. The command then proceeds without it, because Apply
// needs no stored data for an erased message.
func (w *waiting) overtaken(*Machine, raft.Index) { w.lookup = lookup{} }

func (w *waiting) take(m *Machine, v view, _ *Output) {
	l := w.lookup
	var err error
	switch {
	case l.count.inProgress():
		m.handleCountRows(w, v.allStored())
	case l.awaitsButton:
		err = w.handleBlocksRows(v.current())
	case l.awaitingUserGroups != nil:
		err = w.handleUserGroupRows(v.current(), m.chat)
	default:
		err = w.advanceLookup(v.allStored(), m.chat)
	}
	if err != nil {
		m.stop("read message %d of conversation %d: %v; verify the store", l.seq, l.conversation, err)
	}
}

// advanceLookup handles the rows of the lookup's current stage: the message's log index, the message, its current text
// or its activity.
func (w *waiting) advanceLookup(rows []row.Row, s *chat.State) error {
	l := &w.lookup
	if l.index == 0 {
		places, err := chat.PlacesOf(rows, l.conversation, l.seq, l.seq)
		if err == nil {
			l.index = places[0]
		}
		return err
	}
	if w.evidence.Message != nil {
		list, _, err := chat.ActivitiesOf(rows)
		w.setActivityEvidence(append(list, chat.StoredActivity{})[0].Bytes)
		return err
	}
	if l.awaitingText != nil {
		msg := *l.awaitingText
		revisions, err := chat.RevisionsOf(rows)
		if len(revisions) > 0 { // otherwise the author has typed chat.ReplacedBody
			msg.Body = revisions[0].Body
		}
		w.handleMessageText(msg, s)
		return err
	}
	msg, err := decodeExpectedMessage(rows, l.conversation, l.seq)
	if (w.isReply() || s.Reports().NeedsText(w.call.Command)) && msg.Body == chat.ReplacedBody {
		l.awaitingText = &msg
	} else {
		w.handleMessageText(msg, s)
	}
	return err
}

func (w *waiting) isReply() bool { return w.lookup.isThreadReply }

// handleMessageText continues reading the data for a command once msg.Body holds as much of the message's text as the
// command needs.
func (w *waiting) handleMessageText(msg chat.Message, s *chat.State) {
	if w.needsUserGroups(&msg, s) {
		w.lookup.awaitingUserGroups = &msg
	} else {
		w.setMessageEvidence(msg, s)
	}
}

func (w *waiting) setMessageEvidence(msg chat.Message, s *chat.State) {
	if w.isReply() && !s.Erasure().IsErased(msg.Author) {
		w.evidence.Named = s.NamedIn(msg.Body)
	}
	w.evidence.Text = s.Reports().TextEvidence(w.call.Command, &msg)
	w.evidence.Unsent = msg.Unsent()
	msg.Body = ""
	w.evidence.Message = &msg
	w.reservesBlocks = w.usesBlocks(&msg, s)
	w.lookup.awaitsButton = w.reservesBlocks
	if !w.lookup.needsActivity && !w.lookup.awaitsButton {
		w.lookup = lookup{}
	}
}

// Apply rejects an edit that would change the meaning of a vote (core/chat/activity_reaction.go). It needs the message's current
// reactions and text for that. An edit reserves its message as a reaction does, so no vote or other edit
// can come between the proposal and the entry. The following code keeps the text current while the edit waits to be proposed.

// restartEditLookups makes the queued edits of a message read it again, because its text has just changed.
func (m *Machine) restartEditLookups(edited *chat.Message) {
	for i := 0; edited != nil && i < len(m.door.batch); i++ {
		w := &m.door.batch[i]
		if _, isEdit := w.call.Command.(chat.Edit); isEdit && w.hasLookedUp(edited) {
			w.evidence = chat.Evidence{}
			w.lookup = m.lookupFor(&w.call)
		}
	}
}

// hasLookedUp reports whether the leader has read a message for this command, or is reading it.
func (w *waiting) hasLookedUp(msg *chat.Message) bool {
	return w.changes() == msg.Index || (w.lookup.conversation == msg.Conversation && w.lookup.seq == msg.Seq)
}
