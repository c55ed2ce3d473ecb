package replica

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/row"
)

// This file tells each recipient of a message whether the message mentions them. For a new or edited text, the mentions
// come from the outcome of Apply. For a stored message, they come from a row that is read together with its edits.

// mentionCopies caches the per-recipient variants of a new message. Recipients who are mentioned in the same way share
// a copy, so that it is encoded only once.
type mentionCopies []*chat.Message

// copyFor returns the message of the last applied entry with its mention fields set for an account. shared is the copy
// without mention fields.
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

// mentions holds the mention rows of some messages, sorted by the log index of the message.
type mentions []chat.StoredMentions

// annotate returns msg with its mention fields set for an account. msg must already include its latest edit.
func (l mentions) annotate(uid chat.UID, msg chat.Message) chat.Message {
	compare := func(t chat.StoredMentions, index uint64) int { return cmp.Compare(t.Message, index) }
	if i, found := slices.BinarySearchFunc(l, msg.Index, compare); found {
		msg.Mention, msg.MentionedAs = l[i].For(uid, &msg)
	}
	return msg
}

// reader returns the account that receives the fetched messages, or 0 if there is none any more.
func (f *fetch) reader(m *Machine) (uid chat.UID) {
	switch {
	case f.load != nil:
		uid = chat.UID(f.load.load.Account)
	case f.call != nil:
		uid, _ = m.access(f.call)
	}
	return uid
}

// mentionRanges returns the ranges that contain the mention rows of the fetched messages that may have one. Nearby
// messages share a range, because each range costs the store a statement.
func (f *fetch) mentionRanges(s *chat.State, reader chat.UID) (ranges []row.Range) {
	const nearby = 16
	for _, stored := range f.got {
		// A decoding error is reported later, when the row is decoded again.
		msg, _ := chat.MessageOf(stored)
		if !s.Keywords().MayMentionReader(reader, &msg) && msg.Body != chat.ReplacedBody &&
			f.edits.revisionOf(msg.Index) == nil {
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

// missesMentions reports whether a fetch must read the edits and mentions again, because a message was edited after it
// was read. The edit may have added a mention row that wasn't requested, or replaced a requested row with the mentions
// of a revision that wasn't requested.
func (f *fetch) missesMentions(s *chat.State, reader chat.UID) bool {
	for _, stored := range f.got {
		msg, _ := chat.MessageOf(stored)
		if rev := f.edits.revisionOf(msg.Index); rev != nil {
			msg.Body = rev.Body
		}
		if !s.Keywords().MayMentionReader(reader, &msg) {
			continue
		}
		missesEdit := s.Edits().HasEdits(msg.Conversation) &&
			!f.hasRequested(chat.EditRange(msg.Conversation, msg.Seq, msg.Seq))
		if missesEdit || !f.hasRequested(chat.MentionRange(msg.Conversation, msg.Seq, msg.Seq)) {
			return true
		}
	}
	return false
}

func (f *fetch) hasRequested(part row.Range) bool {
	return slices.ContainsFunc(f.ranges, func(r row.Range) bool {
		return r.Table == part.Table && r.Eq == part.Eq && r.From <= part.From && part.To <= r.To
	})
}

// needsUserGroups reports whether a command's evidence must list the user groups that its message mentions. That is the
// case for a reply in the message's thread, and for an edit that may keep one of those mentions.
func (w *waiting) needsUserGroups(msg *chat.Message, s *chat.State) bool {
	// msg has the current text, unless a salvage has lost the edit. The row of mentions may have survived that.
	mayHaveOne := strings.Contains(msg.Body, "@") || msg.Body == chat.ReplacedBody
	if !mayHaveOne || s.Erasure().IsErased(msg.Author) {
		return false
	}
	edit, _ := w.call.Command.(chat.Edit)
	return w.isReply() || strings.Contains(edit.Body, "@")
}

// handleUserGroupRows records which user groups the command's message mentions, from the rows that were read for it.
func (w *waiting) handleUserGroupRows(rows []row.Row, s *chat.State) error {
	if err := chat.CheckKeyCopy(rows); err != nil {
		return err
	}
	list, _, err := chat.MentionsOf(rows)
	if len(list) > 0 {
		w.evidence.UserGroups = list[0].UserGroups()
	}
	msg := *w.lookup.awaitingUserGroups
	w.lookup.awaitingUserGroups = nil
	w.setMessageEvidence(msg, s)
	return err
}
