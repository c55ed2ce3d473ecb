package replica

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/row"
)

// Each reader is told whether a message mentions them. A new text brings that with its outcome, and a stored one has it
// in a row that is read with its edits.

// mentionCopies are the copies of a new text that its readers get. Those who are told the same share one, so it is
// encoded once.
type mentionCopies []*chat.Message

// copyFor returns the message of the entry just applied, as an account is to get it. shared is the copy
// that tells nothing.
func (c *mentionCopies) copyFor(uid chat.UID, shared *chat.Message, mentions *chat.StoredMentions) *chat.Message {
	if mentions == nil {
		return shared
	}
	mention, as := mentions.For(uid, shared)
	for _, msg := range *c {
		if msg.Mention == mention && msg.MentionedAs == as {
			return msg
		}
	}
	msg := *shared
	msg.Mention = mention
	msg.MentionedAs = as
	*c = append(*c, &msg)
	return &msg
}

// mentions are the rows of some messages, by the position of the message.
type mentions []chat.StoredMentions

// told returns a revised message as an account is to get it.
func (l mentions) told(uid chat.UID, msg chat.Message) chat.Message {
	compare := func(t chat.StoredMentions, index uint64) int { return cmp.Compare(t.Message, index) }
	if i, found := slices.BinarySearchFunc(l, msg.Index, compare); found {
		msg.Mention, msg.MentionedAs = l[i].For(uid, &msg)
	}
	return msg
}

// mentionRanges asks for the rows of those messages of a fetch that may have one. One range covers neighbours, as each
// costs the store a statement.
func (f *fetch) mentionRanges(s *chat.State) (ranges []row.Range) {
	if s.Level() < chat.Everyday {
		return nil
	}
	const nearby = 16
	for _, stored := range f.got {
		msg, _ := chat.MessageOf(stored) // an error is met again, and reported
		if !msg.MayMention() && msg.Body != chat.ReplacedBody && f.edits.of(msg.Index) == nil {
			continue
		}
		next := chat.MentionRange(msg.Conversation, msg.Seq, msg.Seq)
		isNear := func(r row.Range) bool { return r.Eq == next.Eq && r.To < next.To && next.To-r.To <= nearby }
		if near := slices.IndexFunc(ranges, isNear); near >= 0 {
			ranges[near].To = next.To
		} else {
			ranges = append(ranges, next)
		}
	}
	return ranges
}

// missesMentions says that the third step of a fetch must be repeated, because an edit has come since its messages were
// read. That edit has brought a row which was not asked for, or may have replaced one with that of a text which was not
// asked for.
func (f *fetch) missesMentions(s *chat.State) bool {
	if s.Level() < chat.Everyday {
		return false
	}
	for _, stored := range f.got {
		msg, _ := chat.MessageOf(stored)
		if rev := f.edits.of(msg.Index); rev != nil {
			msg.Body = rev.Body
		}
		if !msg.MayMention() {
			continue
		}
		missesEdit := s.HasEdits(msg.Conversation) && !f.hasAsked(chat.EditRange(msg.Conversation, msg.Seq, msg.Seq))
		if missesEdit || !f.hasAsked(chat.MentionRange(msg.Conversation, msg.Seq, msg.Seq)) {
			return true
		}
	}
	return false
}

func (f *fetch) hasAsked(part row.Range) bool {
	return slices.ContainsFunc(f.ranges, func(r row.Range) bool {
		return r.Table == part.Table && r.Eq == part.Eq && r.From <= part.From && part.To <= r.To
	})
}

// needsUserGroups says whether a command's evidence must tell which user groups its message mentions: for a reply in
// the message's thread, and for an edit that may keep one of them.
func (w *waiting) needsUserGroups(msg *chat.Message, s *chat.State) bool {
	mayHaveOne := strings.Contains(msg.Body, "@") || msg.Body == chat.ReplacedBody
	if s.Level() < chat.Everyday || !mayHaveOne || s.IsErased(msg.Author) {
		return false
	}
	edit, _ := w.call.Command.(chat.Edit)
	return w.isReply() || strings.Contains(edit.Body, "@")
}

// takeUserGroups reads the answer to a chat.MentionRange for the command's message.
func (w *waiting) takeUserGroups(rows []row.Row, s *chat.State) error {
	if err := chat.CheckKeyCopy(rows); err != nil {
		return err
	}
	list, _, err := chat.MentionsOf(rows)
	if len(list) > 0 {
		w.evidence.UserGroups = list[0].UserGroups()
	}
	msg := *w.lookup.mentioning
	w.lookup.mentioning = nil
	w.takeMessage(msg, s)
	return err
}
