package replica

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
)

// What a notification says, and what the leader must know for that: texts from the store, and the local time.

const (
	// A device gets one summary if more conversations than maxSingle are due, or several of which one has waited for lateAfter delays.
	maxSingle = 3
	lateAfter = 30

	maxNotifiedText = 4000 // bytes; no payload holds more
	maxTexts        = 256  // that are kept, and that are fetched at once
)

// contentOf says what to send for the alerts that are due. It is not complete while the text has to be fetched.
func (n *notifier) contentOf(m *Machine, uid chat.UID, due []*chat.Alert) (c Content, complete bool) {
	var conversations []chat.ConversationID
	for _, alert := range due {
		if !slices.Contains(conversations, alert.Conversation) {
			conversations = append(conversations, alert.Conversation)
		}
	}
	late := m.clusterNow(m.now)-due[0].Time >= lateAfter*m.chat.WebPush().DelayNs()
	if n := len(conversations); n > maxSingle || (n > 1 && late) {
		return Content{Kind: OfSummary, Index: due[len(due)-1].Message, Messages: len(due), Conversations: n}, true
	}
	due = slices.DeleteFunc(due, func(alert *chat.Alert) bool { return alert.Conversation != conversations[0] })
	alert := due[len(due)-1]
	c = Content{
		Kind: OfMessage, Conversation: alert.Conversation, Seq: alert.Seq, Index: alert.Message, Messages: len(due), Conversations: 1,
		Room: m.chat.RoomName(alert.Conversation), Author: m.chat.AuthorLabel(alert.Author),
	}
	if alert.Author == 0 && c.Room == "" { // a reminder, or news of a scheduled message
		c.Author = "Parley"
	}
	if alert.Reasons.InThread {
		c.Root = alert.Root
	}
	if m.chat.NotifySettings(uid).HideText {
		return c, true
	}
	text, ok := n.texts.get(alert)
	c.Date = text.date
	c.Text = text.body
	return c, ok
}

// messageTexts are those that the leader has fetched for notifications. An entry that edits a message removes its text.
type messageTexts struct {
	list   []messageText // the oldest first
	wanted []chat.Alert  // in this round
	asked  []chat.Alert  // by …
	read   storeRead     // … this one
}

type messageText struct {
	message uint64
	date    int64
	body    string
}

// get gives the text of an alert's message, or notes that it is wanted.
func (t *messageTexts) get(alert *chat.Alert) (messageText, bool) {
	if i := slices.IndexFunc(t.list, func(text messageText) bool { return text.message == alert.Message }); i >= 0 {
		return t.list[i], true
	}
	if len(t.wanted) < maxTexts && !slices.ContainsFunc(t.wanted, func(a chat.Alert) bool { return a.Message == alert.Message }) {
		t.wanted = append(t.wanted, *alert)
	}
	return messageText{}, false
}

func (t *messageTexts) forget(edited *chat.Message) {
	if edited != nil {
		t.list = slices.DeleteFunc(t.list, func(text messageText) bool { return text.message == edited.Index })
	}
}

// rangesOf asks for an alert's message, and then for its newest text.
func rangesOf(alert *chat.Alert) []row.Range {
	return append([]row.Range{chat.MessageAt(alert.Message)}, chat.RevisionRanges(alert.Conversation, alert.Seq, alert.Seq)...)
}

// fetchTexts asks the store for the texts that this round has missed.
func (n *notifier) fetchTexts(m *Machine, out *Output) {
	t := &n.texts
	if m.chat.AlertCount() == 0 {
		t.list = nil
	}
	wanted := t.wanted
	t.wanted = nil
	if len(wanted) == 0 || t.read.id != 0 {
		return
	}
	var ranges []row.Range
	for i := range wanted {
		ranges = append(ranges, rangesOf(&wanted[i])...)
	}
	t.asked = wanted
	t.read = m.startRead(ranges, out)
}

// The notifier is a reader whose texts are validated one by one. The next round asks again for those that it still misses.
func (n *notifier) reader() reader                 { return n }
func (n *notifier) pending() *storeRead            { return &n.texts.read }
func (n *notifier) needs() need                    { return need{} }
func (n *notifier) overtaken(*Machine, raft.Index) {}

func (n *notifier) take(m *Machine, v view, _ *Output) {
	t := &n.texts
	asked := t.asked
	t.asked = nil
	n.lookAt = 0
	for _, alert := range asked {
		own, ok := v.next(m, len(rangesOf(&alert)), need{conversation: alert.Conversation, from: alert.Seq})
		if !ok {
			continue
		}
		msg, err := revisedMessage(m, own.current())
		if err != nil {
			m.stop("read message %d of conversation %d: %v; verify the store", alert.Seq, alert.Conversation, err)
			return
		}
		body := strings.ToValidUTF8(msg.Body[:min(len(msg.Body), maxNotifiedText)], "")
		t.list = append(t.list, messageText{alert.Message, msg.Date, strings.Clone(body)})
	}
	t.list = slices.Delete(t.list, 0, max(len(t.list)-maxTexts, 0))
}

// revisedMessage reads the rows of rangesOf.
func revisedMessage(m *Machine, rows []row.Row) (chat.Message, error) {
	if len(rows) == 0 {
		return chat.Message{}, errRowMissing
	}
	msg, err := chat.MessageOf(rows[0])
	revisions, revisionErr := chat.RevisionsOf(rows[1:])
	return m.chat.Revised(msg, revisions), cmp.Or(err, revisionErr)
}

// isSilent says whether an account's alerts have to wait: for the end of a pause or of quiet hours, or for the clock.
func isSilent(m *Machine, uid chat.UID) bool {
	settings := m.chat.NotifySettings(uid)
	if settings.PausedUntil == 0 && !settings.HasQuietHours() {
		return false
	}
	date, offset, known := m.wall.localTime(m, settings.Zone, settings.OffsetMin)
	return !known || settings.Silent(date, offset)
}

// clockRead has the alerts looked at that wait for a local time.
func (n *notifier) clockRead() { n.lookAt = 0 }
