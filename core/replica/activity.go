package replica

import (
	"cmp"
	"slices"

	"parley/core/chat"
	"parley/core/row"
)

// ActivityChange carries a message's current activity (its reactions, pin and thread). It is pushed to the members who
// are attached with Attach.Live at that moment. Unlike an event, it is not queued: a client that was offline gets the
// activity when it reads the history.
type ActivityChange struct {
	Conversation chat.ConversationID
	Seq          uint64
	Activity     chat.Activity
}

// pushActivity sends the reactions, pin or thread summary that the last applied entry changed, if any, to the connected
// accounts that may see the message.
func (m *Machine) pushActivity(out *Output) {
	changed := m.outcome.Activity
	if changed == nil || !m.feeds.anyLive {
		return
	}
	readers := []chat.UID{m.outcome.Actor}
	if !m.outcome.Unseen {
		readers = m.chat.Readers(changed.Conversation, changed.Seq, m.outcome.Actor)
	}
	for _, uid := range readers {
		if m.feeds.hub.Readers(uint64(uid)) > 0 {
			m.pushLive(uid,
				Push{Activity: &ActivityChange{changed.Conversation, changed.Seq, *m.chat.Activity(uid, changed)}}, out)
		}
	}
}

// pushLive sends a push to each of the account's event feeds that asked for live updates (Attach.Live).
func (m *Machine) pushLive(uid chat.UID, p Push, out *Output) {
	for _, sub := range m.feeds.hub.Subs(uint64(uid)) {
		if s := m.feeds.find(sub); s.live {
			p.Conn = s.conn
			p.Sub = s.client
			p.Pos = m.pos(m.applied)
			out.Pushes = append(out.Pushes, p)
		}
	}
}

// activityRanges returns the database row ranges that contain the reactions, pins and thread summaries of the given
// messages. Nearby messages share a range, because each range costs the store one SQL statement.
func (m *Machine) activityRanges(messages []row.Row) (ranges []row.Range) {
	const nearby = 16
	type span struct {
		id       chat.ConversationID
		from, to uint64
	}
	var spans []span
	for _, r := range messages {
		msg, err := chat.MessageOf(r)
		// A decoding error is reported later, when the row is decoded again.
		if err != nil || !m.chat.HasActivity(msg.Conversation) {
			continue
		}
		if last := len(spans) - 1; last >= 0 && spans[last].id == msg.Conversation && msg.Seq-spans[last].to <= nearby {
			spans[last].to = msg.Seq
		} else {
			spans = append(spans, span{msg.Conversation, msg.Seq, msg.Seq})
		}
	}
	for _, s := range spans {
		ranges = append(ranges, chat.ActivityRanges(s.id, s.from, s.to)...)
	}
	return ranges
}

// present returns a fetched message as the account should see it now, with its latest edit, mentions and activity. A
// deleted message keeps its thread but loses its reactions and pin.
func (m *Machine) present(f *fetch, uid chat.UID, msg chat.Message) chat.Message {
	msg = f.mentions.annotate(uid, m.chat.WithRevisions(msg, f.edits))
	msg.Blocks = f.blocks.Of(&msg)
	msg.Blocks = msg.BlocksFor(uid)
	if i, found := slices.BinarySearchFunc(f.activities, msg.Index, func(a chat.StoredActivity, index uint64) int {
		return cmp.Compare(a.Message, index)
	}); found {
		msg.Activity = m.chat.Activity(uid, &f.activities[i])
		if q, _ := f.call.Query.(History); q.AllReactors {
			msg.Activity.Reactions = m.chat.AllReactions(uid, &f.activities[i])
		}
		if msg.Unsent() {
			msg.Activity.Reactions = nil
			msg.Activity.PinnedBy = ""
		}
	}
	return msg
}

// messageSize estimates the size of a message in a response, in bytes.
func messageSize(msg *chat.Message) int {
	n := perMessage + len(msg.Body) + len(msg.MentionedAs) + len(msg.Blocks)
	for _, name := range msg.Files.Names() {
		n += perMessage + len(name)
	}
	if a := msg.Activity; a != nil {
		n += perMessage
		for _, r := range a.Reactions {
			n += perName * (1 + len(r.Names))
		}
	}
	return n
}
