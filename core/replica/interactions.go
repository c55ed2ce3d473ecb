package replica

import (
	"time"

	"parley/core/chat"
	"parley/core/row"
)

// This file serves buttons and slash commands. core/chat/interaction.go explains how they are delivered.
//
// The leader reads a clicked button from the store, so the client cannot choose its value. That copy must still be
// current when the click is applied. As with reactions (evidence.go), the leader therefore proposes a click only while
// its log contains no unapplied edit of the message, and discards the copy when it applies one.

// ListSlashCommands asks for the slash commands that the account may run.
type ListSlashCommands struct{}

// SlashCommandList is the response to ListSlashCommands.
type SlashCommandList struct{ Commands []chat.SlashCommand }

func (ListSlashCommands) price(*Machine) (messages, bytes int) {
	return 0, chat.MaxSlashCommands * listItemBytes
}

func (ListSlashCommands) answer(m *Machine, a asking) {
	m.respondWithList(a, Reply{SlashCommands: &SlashCommandList{m.chat.SlashCommands().For(a.uid)}})
}

// ListPrivate asks for the account's private replies, notices and forms. Push.NotifyChanged tells the client when to ask
// again.
type ListPrivate struct{}

// PrivateList is the response to ListPrivate.
type PrivateList struct{ Items []chat.PrivateItem }

func (ListPrivate) price(m *Machine) (messages, bytes int) {
	if m.chat.PrivateItems().IsEmpty() {
		return 0, 0
	}
	return 0, 2 * (chat.MaxPrivateBytes + m.chat.Sizes().PrivateItems*perMessage)
}

func (ListPrivate) answer(m *Machine, a asking) {
	list := &PrivateList{m.chat.PrivateItems().For(a.uid)}
	m.shares.chargeRead(m, a.fetch.place, time.Duration(list.size())*costOfReading)
	m.respondNow(a, Reply{PrivateItems: list})
}

func (l *PrivateList) size() (n int) {
	for i := range l.Items {
		n += perMessage + l.Items[i].Bytes()
	}
	return n
}

// usesBlocks reports whether a command reads the buttons of a message. An edit reserves its message in any case.
func (w *waiting) usesBlocks(msg *chat.Message, s *chat.State) bool {
	_, isClick := w.call.Command.(chat.Interact)
	return isClick && s.MayHaveBlocks(msg)
}

// handleBlocksRows completes the evidence for a click.
func (w *waiting) handleBlocksRows(rows []row.Row) error {
	blocks, _, err := chat.BlocksOf(rows)
	w.evidence.Text = blocks.EncodeClickedButton(w.evidence.Message.Index, w.call.Command.(chat.Interact))
	w.lookup = lookup{}
	return err
}

// messageEdited discards the buttons that the leader has read for queued clicks on a message, so that Apply rejects those
// clicks. A read that is still in progress returns the new buttons.
func (d *door) messageEdited(msg *chat.Message) {
	for i := 0; msg != nil && i < len(d.batch); i++ {
		w := &d.batch[i]
		if _, isClick := w.call.Command.(chat.Interact); isClick && w.changes() == msg.Index {
			w.evidence.Text = ""
		}
	}
}

// blocksRanges returns the ranges that contain the blocks of the fetched messages that may have some. Nearby messages
// share a range, because each range costs the store a statement.
func (f *fetch) blocksRanges(s *chat.State) (ranges []row.Range) {
	const nearby = 16
	var first, last chat.Message
	flush := func() {
		if first.Seq != 0 {
			ranges = append(ranges, chat.BlocksRanges(first.Conversation, first.Seq, last.Seq)...)
		}
	}
	for _, stored := range f.got {
		// A decoding error is reported later, when the row is decoded again.
		msg, err := chat.MessageOf(stored)
		if err != nil || !s.MayHaveBlocks(&msg) {
			continue
		}
		if msg.Conversation != last.Conversation || msg.Seq-last.Seq > nearby {
			flush()
			first = msg
		}
		last = msg
	}
	flush()
	return ranges
}

// missesBlocks reports whether a fetch must read the edits and blocks again, because a conversation got its first edit
// during the read. The blocks may then belong to a revision that wasn't requested.
func (f *fetch) missesBlocks(s *chat.State) bool {
	for _, stored := range f.got {
		msg, _ := chat.MessageOf(stored)
		if !s.MayHaveBlocks(&msg) || !s.Edits().HasEdits(msg.Conversation) {
			continue
		}
		if !f.hasRequested(chat.EditRange(msg.Conversation, msg.Seq, msg.Seq)) ||
			!f.hasRequested(chat.BlocksRanges(msg.Conversation, msg.Seq, msg.Seq)[0]) {
			return true
		}
	}
	return false
}

// isExemptFromRate reports whether a bot's command bypasses send-rate. Users' clicks already count against their own
// limit, and must not use up that of the bot.
func isExemptFromRate(cmd chat.Command) bool {
	switch c := cmd.(type) {
	case chat.ChangeForm:
		return c.Op >= chat.AnswerWithPush
	case chat.RespondPublicly:
		return c.EchoOf != 0
	}
	_, exempt := cmd.(chat.HandleInteraction)
	return exempt
}

// interactionExpirer is the leader's background task to delete expired interactions, which tells their users if they
// have failed.
type interactionExpirer struct {
	retryAt time.Duration // the earliest time for another proposal
}

func (e *interactionExpirer) runDue(m *Machine, out *Output) {
	if m.now >= e.deadline(m) {
		e.retryAt = m.now + proposalRetryDelay
		proposeBackgroundStep(m, chat.ExpireInteractions{}, out)
	}
}

func (e *interactionExpirer) deadline(m *Machine) time.Duration {
	expires, exists := m.chat.Interactions().NextExpiry()
	if !exists || !m.decides() {
		return never
	}
	return max(m.now+time.Duration(expires-m.clusterNow(m.now)), m.now, e.retryAt)
}
