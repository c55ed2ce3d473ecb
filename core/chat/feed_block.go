package chat

import (
	"fmt"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// A feed is kept in blocks. The events of a whole one are a row of the feed table, written once; those
// behind the last whole block are the tail, and ride in the mailbox's row, which changes with every
// event anyway. Rows of a feed lie scattered, a page for each account, and used to be the dearest part
// of a message; now an event costs a sixteenth of one.
//
// Block b of an account has the events b·blockEvents+1 … (b+1)·blockEvents. The bytes of an event are
// its kind, one byte, then the numbers index, conversation, first, and how many follow that one. An EditEvent ends with Said,
// and a reaction event with Actor and Emoji. Two bits of the kind mark an edit with NewMention, and any other edit with a
// Date. Date comes last, where it is set.
const blockEvents = 16

const (
	newMentionBit = 0x80
	datedEditBit  = 0x40
)

// tailStart is the number of the event before the tail of a feed with so many events.
func tailStart(length uint64) uint64 { return length / blockEvents * blockEvents }

func appendEvent(b []byte, e *Event) []byte {
	isDatedEdit := e.Kind == EditEvent && !e.NewMention && e.Date != 0
	b = codec.AppendNumber(append(b, byte(e.Kind)|byte(newMentionBit*bit(e.NewMention)|datedEditBit*bit(isDatedEdit))), e.Index)
	b = codec.AppendNumber(b, uint64(e.Conversation))
	b = codec.AppendNumber(codec.AppendNumber(b, e.From), e.To-e.From)
	if e.Kind == EditEvent {
		b = codec.AppendNumber(b, e.Said)
	}
	if e.Kind.isReaction() {
		b = codec.AppendText(codec.AppendNumber(b, uint64(e.Actor)), e.Emoji)
	}
	if e.Kind.isReaction() || e.NewMention || isDatedEdit {
		b = codec.AppendNumber(b, codec.Zigzag(e.Date))
	}
	return b
}

// decodeEvents reads the events of an account from after+1 on, and demands that there are n.
func decodeEvents(uid UID, after uint64, n int, bytes string) ([]Event, error) {
	r := codec.Reader{Rest: []byte(bytes)}
	list := make([]Event, n)
	for i := range list {
		e := &list[i]
		*e = Event{Account: uid, N: after + uint64(i) + 1, Kind: EventKind(r.Byte()), Index: r.Number(),
			Conversation: ConversationID(r.Number()), From: r.Number()}
		e.To = e.From + r.Number()
		e.NewMention = e.Kind == EditEvent|newMentionBit
		isDatedEdit := e.Kind == EditEvent|datedEditBit
		if e.NewMention || isDatedEdit {
			e.Kind = EditEvent
		}
		if e.Kind == EditEvent {
			e.Said = r.Number()
		}
		if e.Kind.isReaction() {
			e.Actor = UID(r.Number())
			e.Emoji = r.Text()
		}
		if e.Kind.isReaction() || e.NewMention || isDatedEdit {
			e.Date = codec.Unzigzag(r.Number())
		}
		if e.Kind.Level() == 0 {
			r.Fail(codec.ErrUnknownKind)
		}
	}
	if err := r.End(); err != nil {
		return nil, fmt.Errorf("events of account %d after %d: %w", uid, after, err)
	}
	return list, nil
}

// insertBlock makes a row of the tail, which has just become a whole block.
func (s *State) insertBlock(a *account) row.Effect {
	v := s.cut(len(feedTable.Columns))
	v[0].Int, v[1].Int, v[2].Str = int64(a.uid), int64(a.length/blockEvents-1), s.texts.Copy(a.tail)
	return row.Effect{Op: row.Insert, Row: row.Row{Table: feedTable, Values: v}}
}

func (s *State) deleteBlock(uid UID, block uint64) row.Effect {
	v := s.cut(feedTable.Key)
	v[0].Int, v[1].Int = int64(uid), int64(block)
	return row.Effect{Op: row.Delete, Row: row.Row{Table: feedTable, Values: v}}
}

// FeedRange asks for the blocks that have the events from…to of an account, as far as they are whole.
func FeedRange(uid UID, from, to uint64) row.Range {
	return row.Range{Table: feedTable, Eq: int64(uid), From: int64((from - 1) / blockEvents), To: int64((to - 1) / blockEvents)}
}

// EventsOf gives the events that a row holds, of the feed table or, the tail, of the mailboxes'.
func EventsOf(r row.Row) ([]Event, error) {
	if r.Table == mailboxTable && len(r.Values) == len(mailboxTable.Columns) {
		length := uint64(r.Values[1].Int)
		after := tailStart(length)
		return decodeEvents(UID(r.Values[0].Int), after, int(length-after), r.Values[5].Str)
	}
	if err := fits(r, feedTable); err != nil {
		return nil, err
	}
	return decodeEvents(UID(r.Values[0].Int), uint64(r.Values[1].Int)*blockEvents, blockEvents, r.Values[2].Str)
}

// Tail gives those of the events from…to of an account that are in no block yet.
func (s *State) Tail(uid UID, from, to uint64) []Event {
	a := s.byUID(uid)
	after := tailStart(a.length)
	if to <= after {
		return nil
	}
	list, err := decodeEvents(uid, after, int(a.length-after), string(a.tail))
	if err != nil {
		panic("chat: " + err.Error()) // Load looks at what a store says
	}
	return list[max(from, after+1)-after-1 : to-after]
}
