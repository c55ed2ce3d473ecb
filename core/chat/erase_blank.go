package chat

import (
	"cmp"
	"slices"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// The blanking pass removes erased content from rows in the middle of conversations (see erase.go). It covers the
// messages and reactions of erased accounts, and the original text of messages that were edited below feature level
// Teams.
//
// No index lists those rows, so the leader scans every conversation that may contain one. Each step is a BlankErased
// command, which carries the rows that the leader read and advances a replicated cursor. A step names the pass that it
// belongs to, and Apply ignores steps of other passes. If another account is erased during a pass, a second pass
// follows, because the cursor may already be beyond that account's messages.
//
// A step overwrites the row with a message's reactions, pin and thread summary, so it must not undo a concurrent
// reaction or reply. The leader rereads the batch if an unapplied entry may change one of those rows
// (core/replica/erase_sweep.go), and imports wait until the pass ends. Commands remove erased content from such a row
// in the same way before they change it, so a later command cannot bring erased reactions back.

// blankingPass is the progress of the background pass over all conversations that blanks erased text and reactions in the
// stored rows.
type blankingPass struct {
	// began is the log index of the entry that started the pass, or 0 if none is running.
	began  uint64
	cursor Cursor
	// needsAnotherPass is set if an account was erased during this pass, which may already have gone past its messages.
	needsAnotherPass bool
}

// Cursor is the position of the background pass that blanks erased content. All conversations with lower IDs are done,
// and so are the messages of Conversation up to Seq.
type Cursor struct {
	Conversation ConversationID
	Seq          uint64
}

func (c Cursor) before(other Cursor) bool {
	return cmp.Or(cmp.Compare(c.Conversation, other.Conversation), cmp.Compare(c.Seq, other.Seq)) < 0
}

func (er *Erasure) startBlankingPass(at Stamp) {
	if w := &er.walk; w.began == 0 {
		*w = blankingPass{began: at.Index}
	} else {
		w.needsAnotherPass = true
	}
	er.recordChange(at)
}

func (er *Erasure) nextBlankingBatch(walked SweepBatch, n uint64) SweepBatch {
	w := er.walk
	if walked.PassStartIndex == w.began && w.cursor.before(walked.NextCursor) {
		w.cursor = walked.NextCursor
	}
	for c := er.threadFrom(w.cursor.Conversation); c != nil; c = er.threadFrom(c.id + 1) {
		done := c.erasedPart().through
		if c.id == w.cursor.Conversation {
			done = max(done, w.cursor.Seq)
		}
		if done >= c.last || !er.mayNeedBlanking(c) {
			continue
		}
		p := SweepBatch{Conversation: c.id, From: done + 1, To: min(done+n, c.last), PassStartIndex: w.began}
		p.NextCursor = Cursor{c.id, p.To}
		// Messages that are sent from now on contain nothing to erase, so move to the next conversation.
		if p.To == c.last {
			p.NextCursor = Cursor{Conversation: c.id + 1}
		}
		return p
	}
	return SweepBatch{PassStartIndex: w.began}
}

// threadFrom returns the room or direct conversation with the lowest ID that is at least id, or nil.
func (er *Erasure) threadFrom(id ConversationID) (first *conversation) {
	s := er.s
	if i, _ := slices.BinarySearchFunc(s.conversations, id, compareConversation); i < len(s.conversations) {
		first = s.conversations[i]
	}
	if r := s.rooms.firstFrom(id); r != nil && (first == nil || r.thread.id < first.id) {
		first = &r.thread
	}
	return first
}

func (er *Erasure) mayNeedBlanking(c *conversation) bool {
	// Any erased account may have left content here, because neither a room's former members nor the users who reacted
	// in an imported conversation are known.
	if c.members[0] == nil || (er.s.imports.find(c.id) != nil && er.s.HasActivity(c.id)) {
		return c.edited || len(er.accounts) > 0
	}
	return c.edited || er.IsErased(c.members[0].uid) || er.IsErased(c.members[1].uid)
}

// BlankErased is the leader command for one step of the background pass that removes erased text and reactions from the
// stored rows. It contains the rows that the leader read, because Apply cannot read them.
type BlankErased struct {
	Walk     uint64    // log index at which the pass began
	Done     Cursor    // the cursor after this step; zero ends the pass
	Messages []Blanked // only the messages that contain something to erase
}

// Blanked is a message whose stored text or reactions a BlankErased command must erase.
type Blanked struct {
	// Message holds the message's metadata. Its text is left out.
	Message Message
	Text    bool // the message's row contains text that must be erased
	// Activity holds the message's encoded reactions, pin and thread summary, or is empty if they contain nothing to
	// erase. No earlier log entry that is still unapplied may change them.
	Activity string
}

func (BlankErased) info() Info {
	return Info{Kind: 76, Name: "blankerased", Level: Teams, From: FromLeader, Rate: Unlimited}
}

func (c BlankErased) fields(v *codec.Visitor) Command {
	v.Number(&c.Walk)
	v.Number(&c.Done.Conversation)
	v.Number(&c.Done.Seq)
	for i := range v.List(&c.Messages, 25) {
		item := &c.Messages[i]
		item.Message.fields(v, &item.Text)
		v.Text(&item.Activity)
	}
	return c
}

func (c BlankErased) apply(s *State, x execution) {
	w := &s.erasure.walk
	if c.Walk == 0 || c.Walk != w.began {
		return
	}
	for i := range c.Messages {
		s.erasure.blankMessage(&c.Messages[i], x.out)
	}
	switch {
	case c.Done != Cursor{}:
		w.cursor = c.Done
	case w.needsAnotherPass:
		*w = blankingPass{began: x.at.Index}
	default:
		*w = blankingPass{}
	}
	s.erasure.recordChange(x.at)
	x.out.Swept = true
}

func (er *Erasure) blankMessage(b *Blanked, out *Outcome) {
	s := er.s
	msg := b.Message
	c := s.threadOf(msg.Conversation)
	if c == nil || msg.Seq <= c.erasedPart().through || msg.Seq > c.last {
		return
	}
	if a, err := decodeActivity(b.Activity); err == nil && b.Activity != "" {
		left := er.withoutErasedActivity(a, er.ownerOf(&msg))
		stored := StoredActivity{Conversation: c.id, Seq: msg.Seq, Message: msg.Index,
			Bytes: string(left.appendTo(nil))}
		out.Effects = appendRowChanges(append(out.Effects, row.Effect{Op: row.Put, Row: stored.row()}),
			a.indexRows(&msg), left.indexRows(&msg))
	}
	switch {
	case !b.Text:
	case er.IsErased(er.ownerOf(&msg)):
		out.Effects = append(out.Effects, row.Effect{Op: row.Put, Row: MessageRow(msg)})
		s.files.removeAttachments(msg.Index, out)
		s.dropLayout(&msg, out)
		dropBlocks(s, &msg, out)
		s.interactions.cancelClicks(msg.Conversation, msg.Seq, msg.Seq)
		dropMentions(s, &msg, out)
		if c.edited {
			for _, t := range [...]*row.Table{editTable, editedTable, removalTable} {
				er.deleteRow(t, rowKey{uint64(c.id), msg.Seq}, out)
			}
		}
	case !s.edits.wasRecentlyDeleted(msg.Index):
		out.Effects = append(out.Effects, row.Effect{Op: row.Put, Row: MessageRow(msg.WithPlaceholderBody())})
	}
}

// BuildBlankErased builds the command that blanks the erased content in a range of messages, given those messages and
// the rows that SweepRanges selects. To bound its size, the command may cover only the start of the range.
func (er *Erasure) BuildBlankErased(p SweepBatch, messages []Message, rows []row.Row) (BlankErased, error) {
	activities, others, err := ActivitiesOf(rows)
	if err != nil {
		return BlankErased{}, err
	}
	edited := map[uint64]bool{}
	for _, r := range others {
		edited[keyOf(r)[1]] = true
	}
	c := BlankErased{Walk: p.PassStartIndex, Done: p.NextCursor}
	size := 0
	for _, msg := range messages {
		if size > MaxCommand/4 {
			c.Done = Cursor{p.Conversation, msg.Seq - 1}
			break
		}
		b := Blanked{
			Text: msg.Body != "" && (er.IsErased(er.ownerOf(&msg)) || (edited[msg.Seq] && msg.Body != ReplacedBody)),
		}
		if len(activities) > 0 && activities[0].Message == msg.Index {
			if left := er.withoutErasedActivity(activities[0].activity, er.ownerOf(&msg)); string(left.appendTo(nil)) !=
				activities[0].Bytes {
				b.Activity = activities[0].Bytes
			}
			activities = activities[1:]
		}
		b.Message = msg
		b.Message.Body = ""
		if b.Text || b.Activity != "" {
			c.Messages = append(c.Messages, b)
			size += len(b.Activity)
		}
	}
	return c, nil
}

// IsImportPaused reports whether imports must wait because the background pass that removes erased content is running.
// That pass writes back thread summaries as the leader read them, and would undo a reply imported in between.
func (er *Erasure) IsImportPaused() bool { return er.walk.began != 0 }
