package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models reactions, pins and threads (together, a message's activity), as specified in
// docs/internals/rules/conversations.md. The model computes each activity from the commands alone, so it detects a leader
// that attaches an outdated activity to an entry as evidence.

// Emoji returns the emoji that workloads use. The model accepts no other Unicode emoji, except Votes. The first two are
// different spellings of the same reaction.
func Emoji() []string {
	return []string{"\u2764\ufe0f", "\u2764", "👍", "👍🏽", "🎉", "1\ufe0f\u20e3", "🇳🇿", "👩\u200d💻"}
}

// activity holds a message's reactions, pin and thread from one entry on. It is immutable: a command creates a new one.
type activity struct {
	since     uint64
	reactions []reaction // oldest first
	emoji     []string   // original spellings, in order of first use
	pinnedBy  *Account
	replies   []*Message
	followers []follower
}

type reaction struct {
	emoji string // without the variation selector
	by    *Account
}

type follower struct {
	account *Account
	// readThroughSeq is the sequence number up to which the follower has read the thread. It is 0 if they unfollowed
	// the thread before its first reply.
	readThroughSeq uint64
}

func plainEmoji(emoji string) string { return strings.ReplaceAll(emoji, "\ufe0f", "") }

// activityAt returns the message's reactions, pin and thread at a log position, or an empty activity if it has none.
func (msg *Message) activityAt(pos uint64) *activity {
	return cmp.Or(msg.activity.at(pos), &activity{})
}

// MessagesWithActivity returns the messages that have ever had a reaction, pin, reply or follower.
func (m *Model) MessagesWithActivity() []*Message { return m.messagesWithActivity }

// HasActivity reports whether the message has ever had a reaction, pin, reply or follower.
func (msg *Message) HasActivity() bool { return len(msg.activity) > 0 }

// readMark returns the account's read marker in the thread, or 0 if it doesn't follow the thread.
func (t *activity) readMark(a *Account) uint64 {
	if i := t.followerIndex(a); i >= 0 {
		return t.followers[i].readThroughSeq
	}
	return 0
}

func (t *activity) followerIndex(a *Account) int {
	return slices.IndexFunc(t.followers, func(f follower) bool { return f.account == a })
}

func (t *activity) setReadMarker(a *Account, read uint64) {
	if i := t.followerIndex(a); i >= 0 {
		t.followers[i].readThroughSeq = read
	} else {
		t.followers = append(t.followers, follower{a, read})
	}
}

// follow adds a follower. An existing follower keeps their read marker.
func (t *activity) follow(a *Account, read uint64) { t.setReadMarker(a, cmp.Or(t.readMark(a), read)) }

func (t *activity) lastReply() *Message {
	if len(t.replies) == 0 {
		return &Message{}
	}
	return t.replies[len(t.replies)-1]
}

// pendingActivity is a message together with the new version of its reactions, pin and thread that a command is
// building.
type pendingActivity struct {
	in  *Conversation
	msg *Message
	activity
}

// editActivity finds the message that a member's command refers to, and returns a modifiable copy of its reactions,
// pin and thread.
func (m *Model) editActivity(e *Entry, by *Account, in chat.Where, seq uint64) (*pendingActivity, chat.Code) {
	msg, code := m.findTargetMessage(e, by, in, seq)
	if code != chat.OK {
		return nil, code
	}
	return m.copyActivity(e, msg), chat.OK
}

// findTargetMessage returns the message that a member's command refers to.
func (m *Model) findTargetMessage(e *Entry, by *Account, in chat.Where, seq uint64) (*Message, chat.Code) {
	member, code := m.findOwnMembership(by, in)
	switch {
	case code != chat.OK:
		return nil, code
	case seq < member.Conversation.FirstReadableSeq(by, Now) || seq > member.Conversation.Last():
		return nil, chat.NoSuchMessage
	}
	msg := member.Conversation.Messages[seq-1]
	if !m.hasAttachedMessage(e.Evidence.Message, member, msg) {
		return nil, chat.Retry
	}
	return msg, chat.OK
}

// copyActivity returns a modifiable copy of a message's latest reactions, pin and thread. It also checks that the leader
// attached that version to the log entry.
func (m *Model) copyActivity(e *Entry, msg *Message) *pendingActivity {
	if read := e.Evidence.Activity; !slices.Contains(msg.storedActivity, read) && (read != "" || msg.storedActivity != nil) {
		m.mismatch(ofAccounts,
			"the leader attached an outdated activity (reactions, pin and replies) to an entry as evidence",
			textDifference(fmt.Sprintf("%x", e.Evidence.Activity), fmt.Sprintf("%x", msg.storedActivity)),
			"entry", m.entryText(m.stamp.Index),
			"changed", m.entryText(msg.activity.changed()))
	}
	return m.copyCurrentActivity(msg)
}

// hasAttachedMessage reports whether the leader attached the target message to the log entry, which the state machine
// needs because it can't read old messages. If not, it records the log index from which the leader could have done so.
func (m *Model) hasAttachedMessage(evidence *chat.Message, member *Membership, msg *Message) bool {
	if evidence != nil && evidence.Conversation == msg.Conversation && evidence.Seq == msg.Seq {
		return true
	}
	m.expected.evidenceAvailableAt = max(msg.Index, member.since, member.Conversation.configuredAt)
	return false
}

// beginVisibleChange starts a change to a message's reactions or pin, which other members can see. It rejects archived
// rooms, blocked partners and deleted messages.
func (m *Model) beginVisibleChange(e *Entry, by *Account, in chat.Where, seq uint64) (*pendingActivity, chat.Code) {
	s, code := m.editActivity(e, by, in, seq)
	switch {
	case code != chat.OK:
		return nil, code
	case s.in.archived.now():
		return nil, chat.NoSuchRoom
	case s.in.IsDirect() && by.Blocks(s.in.Partner(by), Now):
		return nil, chat.Blocked
	case s.msg.At(Now).Body == "":
		return nil, chat.Unsent
	}
	return s, chat.OK
}

// beginThreadChange starts a change to the thread of a root message. It rejects a message that is itself a reply.
func (m *Model) beginThreadChange(e *Entry, by *Account, in chat.Where, seq uint64) (*pendingActivity, chat.Result) {
	s, code := m.editActivity(e, by, in, seq)
	if code == chat.OK && s.msg.Placement != chat.InConversation {
		m.observer.RecordMark(coverage.ThreadOnReply)
		return nil, chat.Result{Code: chat.IsReply, Seq: s.msg.ReplyTo}
	}
	return s, errorResult(code)
}

// saveActivity stores the draft as the message's activity if it differs. If private is set, only the caller can see the
// change.
func (m *Model) saveActivity(s *pendingActivity, private bool) {
	old := s.msg.activityAt(Now)
	if slices.Equal(old.reactions, s.reactions) && old.pinnedBy == s.pinnedBy && len(old.replies) == len(s.replies) &&
		slices.Equal(old.followers, s.followers) {
		return
	}
	if before := m.entry(old.since); before != nil {
		if before.term != m.expected.term {
			m.observer.RecordMark(coverage.ActivityAcrossTerms)
		} else if before.caller != m.expected.caller && m.stamp.Time-before.time < int64(50*time.Millisecond) {
			m.observer.RecordMark(coverage.ActivityContended)
		}
	}
	if !s.msg.HasActivity() {
		m.messagesWithActivity = append(m.messagesWithActivity, s.msg)
		s.in.firstActivity = cmp.Or(s.in.firstActivity, m.stamp.Index)
	}
	s.since = m.stamp.Index
	s.msg.activity.set(m.stamp.Index, &s.activity)
	m.expected.activityChangedOn = s.msg
	m.expected.private = private
}

func (m *Model) react(e *Entry, by *Account, c chat.React) chat.Result {
	s, code := m.beginVisibleChange(e, by, c.In, c.Seq)
	if code != chat.OK {
		return errorResult(code)
	}
	own := reaction{plainEmoji(c.Emoji), by}
	used := slices.ContainsFunc(s.reactions, func(r reaction) bool { return r.emoji == own.emoji })
	m.markIf(s.in.HasImported(c.Seq, Now), coverage.ImportedChanged)
	switch {
	case !used && !slices.Contains(append(Emoji(), VoteEmoji()...), c.Emoji) && !m.isCustomReaction(c.Emoji):
		return errorResult(chat.BadEmoji)
	case c.Remove:
		s.reactions = slices.DeleteFunc(s.reactions, func(r reaction) bool { return r == own })
		s.emoji = slices.DeleteFunc(s.emoji, func(emoji string) bool { return len(s.reactors(emoji)) == 0 })
	case slices.Contains(s.reactions, own):
	case !used && m.settings.limitReached("max-reactions", len(s.emoji)):
		m.observer.RecordMark(coverage.ReactionLimitReached)
		return m.settings.limitError("max-reactions", chat.TooManyReactions)
	case len(s.reactions) >= m.sizes.TotalReactions:
		return chat.Result{Code: chat.TooManyReactions, Label: fmt.Sprint("reactions-in-all=", m.sizes.TotalReactions)}
	case !used:
		m.markIf(m.isCustomReaction(c.Emoji), coverage.EmojiGiven)
		s.emoji = append(s.emoji, c.Emoji)
		fallthrough
	default:
		s.reactions = append(s.reactions, own)
	}
	m.saveActivity(s, false)
	if m.expected.activityChangedOn != nil {
		m.addReactionEvents(s.in, by, c)
	}
	return chat.Result{Conversation: s.in.ID, Seq: c.Seq}
}

func (t *activity) reactors(emoji string) (list []*Account) {
	emoji = plainEmoji(emoji)
	for _, r := range t.reactions {
		if r.emoji == emoji {
			list = append(list, r.by)
		}
	}
	return list
}

func (m *Model) pin(e *Entry, by *Account, c chat.Pin) chat.Result {
	s, code := m.beginVisibleChange(e, by, c.In, c.Seq)
	if code != chat.OK {
		return errorResult(code)
	}
	s.pinnedBy = valueIf(!c.Remove, cmp.Or(s.pinnedBy, by))
	m.saveActivity(s, false)
	return chat.Result{Conversation: s.in.ID, Seq: c.Seq}
}

// reply sends a message into a thread.
func (m *Model) reply(e *Entry, by *Account, c chat.Send) chat.Result {
	return m.replyWith(e, by, by, c, func() chat.Result { return m.send(e, by, c) })
}

// replyWith adds the message that post sends for its author (by) to a thread that reader can read.
func (m *Model) replyWith(e *Entry, reader, by *Account, c chat.Send, post func() chat.Result) chat.Result {
	s, r := m.beginThreadChange(e, reader, chat.Where{Name: c.To}, c.ReplyTo)
	if r.Code != chat.OK {
		return r
	}
	if r = post(); r.Code != chat.OK {
		return r
	}
	if len(s.replies) == 0 {
		for _, a := range m.firstFollowers(e, s) {
			if s.followerIndex(a) < 0 {
				s.follow(a, c.ReplyTo)
			} else if s.readMark(a) == 0 {
				m.observer.RecordMark(coverage.StoppedBeforeReply)
			}
		}
	}
	s.follow(by, r.Seq)
	called := append(s.in.membersMentionedIn(by, c.Body),
		s.in.followersViaGroups(m.expected.message.mentionsAt(m.stamp.Index).groups, by)...)
	for _, a := range valueIf(!s.in.IsDirect(), called) {
		s.follow(a, r.Seq-1)
	}
	s.followers = slices.DeleteFunc(s.followers, func(f follower) bool {
		return s.in.Member(f.account, Now) == nil || s.in.FirstReadableSeq(f.account, Now) > c.ReplyTo
	})
	s.replies = append(slices.Clip(s.replies), m.expected.message)
	m.saveActivity(s, false)
	return r
}

// firstFollowers returns the accounts that start following a thread at its first reply.
func (m *Model) firstFollowers(e *Entry, root *pendingActivity) []*Account {
	if v := root.in; v.IsDirect() {
		return []*Account{m.Account(v.memberUIDs()[0]), m.Account(v.memberUIDs()[1])}
	}
	author := m.Account(root.msg.Author) // nil for a server warning
	list := append(valueIf(author != nil, []*Account{author}), m.membersMentionedByRoot(e, root)...)
	if author.Erased(Now) {
		return list
	}
	return append(list, root.in.followersViaGroups(m.groupsReadByLeader(root.msg, root.msg.versions()), author)...)
}

// membersMentionedByRoot returns the members mentioned by the newest version of the root's text that the leader may have read. If
// that version has been overwritten, it records the index from which the leader could have known.
func (m *Model) membersMentionedByRoot(e *Entry, root *pendingActivity) []*Account {
	author := m.Account(root.msg.Author)
	versions := root.msg.versions()
	read := root.in.membersMentionedIn(author, e.Evidence.Named)
	for i, version := range slices.Backward(valueIf(!author.Erased(Now), versions)) {
		if slices.Equal(root.in.membersMentionedIn(author, version.Body), read) {
			if since := m.overwrittenAt(versions[i+1:]); since != Now {
				m.expected.evidenceAvailableAt = since
			}
			return read
		}
	}
	return root.in.membersMentionedIn(author, root.msg.At(Now).Body)
}

// membersMentionedIn returns the members whom a text mentions by name, except members who block its author.
func (v *Conversation) membersMentionedIn(author *Account, body string) (list []*Account) {
	names := mentionedNames(stripCodeAndLinks(body))
	for _, member := range v.Members {
		if a := member.Account; slices.Contains(names, a.lowerName) && !a.Blocks(author, Now) {
			list = append(list, a)
		}
	}
	return list
}

func (m *Model) follow(e *Entry, by *Account, c chat.Follow) chat.Result {
	s, r := m.beginThreadChange(e, by, c.In, c.Seq)
	switch {
	case r.Code != chat.OK:
		return r
	case !c.Stop:
		s.follow(by, max(s.lastReply().Seq, c.Seq))
	case len(s.replies) == 0:
		s.setReadMarker(by, 0)
	default:
		s.followers = slices.DeleteFunc(s.followers, func(f follower) bool { return f.account == by && f.readThroughSeq != 0 })
	}
	m.saveActivity(s, true)
	return chat.Result{Conversation: s.in.ID, Seq: c.Seq}
}

func (m *Model) markThread(e *Entry, by *Account, c chat.MarkThread) chat.Result {
	s, r := m.beginThreadChange(e, by, c.In, c.Root)
	if r.Code != chat.OK {
		return r
	}
	switch read := s.readMark(by); {
	case c.Back:
		s.setReadMarker(by, max(c.Root, min(c.Seq, cmp.Or(read, s.lastReply().Seq))))
	case read != 0:
		s.setReadMarker(by, max(read, min(c.Seq, s.lastReply().Seq)))
	}
	m.saveActivity(s, true)
	return chat.Result{Conversation: s.in.ID, Seq: s.readMark(by)}
}

// uncountReply records that a message, which need not be a reply, has been deleted.
func (m *Model) uncountReply(msg *Message) {
	msg.uncountedAt = valueIf(m.Level() >= levelDeletedReplies, m.stamp.Index)
}

// shownActivity returns a message's reactions, pin and thread summary as an account sees them at a log position, or
// nil.
func (m *Model) shownActivity(a *Account, msg *Message, pos uint64) *chat.Activity {
	t := msg.activity.at(pos)
	if t == nil {
		return nil
	}
	last := t.lastReply()
	shown := &chat.Activity{Changed: t.since, LastReply: last.Seq, LastReplyDate: last.Date, Read: t.readMark(a)}
	isDeleted := func(reply *Message) bool {
		return reply.uncountedAt != 0 && reply.uncountedAt <= pos && msg.Seq > m.Conversation(msg.Conversation).ErasedThrough(pos)
	}
	for _, reply := range t.replies {
		if isDeleted(reply) {
			shown.Changed = max(shown.Changed, reply.uncountedAt)
		} else {
			shown.Replies++
		}
	}
	for _, emoji := range t.emoji {
		all := t.reactors(emoji)
		r := chat.Reaction{Emoji: emoji, Count: len(all), Mine: slices.Contains(all, a)}
		for _, by := range all[:min(len(all), m.sizes.ShownReactors)] {
			r.Names = append(r.Names, by.displayedName(pos))
		}
		shown.Reactions = append(shown.Reactions, r)
	}
	if t.pinnedBy != nil {
		shown.PinnedBy = t.pinnedBy.displayedName(pos)
	}
	shown.Following = shown.Read != 0
	var repliers []chat.UID
	for _, reply := range slices.Backward(t.replies[max(0, len(t.replies)-m.sizes.KeptNumbers):]) {
		if isDeleted(reply) {
			continue
		}
		if len(repliers) < m.sizes.ShownRepliers && !slices.Contains(repliers, reply.Author) {
			repliers = append(repliers, reply.Author)
			shown.Repliers = append(shown.Repliers, m.authorName(reply.Author, pos))
		}
		if shown.Following && reply.Seq > shown.Read && reply.Author != a.UID {
			shown.Unread++
		}
	}
	return shown
}

// withActivity attaches to a message the reactions, pin and thread summary that an account sees at a log position. A
// deleted message keeps only its thread.
func (m *Model) withActivity(a *Account, shown chat.Message, pos uint64) chat.Message {
	if shown.Activity = m.shownActivity(a, m.MessageOf(shown.Index), pos); shown.Activity != nil && shown.Body == "" {
		shown.Activity.Reactions = nil
		shown.Activity.PinnedBy = ""
	}
	return shown
}

func sameActivity(a, b *chat.Activity) bool {
	if a == nil || b == nil {
		return a == b
	}
	sameReaction := func(x, y chat.Reaction) bool {
		return x.Emoji == y.Emoji && x.Count == y.Count && x.Mine == y.Mine && slices.Equal(x.Names, y.Names)
	}
	sameMarks := slices.EqualFunc(a.Reactions, b.Reactions, sameReaction) && a.PinnedBy == b.PinnedBy
	sameThread := a.Replies == b.Replies && a.LastReply == b.LastReply && a.LastReplyDate == b.LastReplyDate &&
		slices.Equal(a.Repliers, b.Repliers)
	sameReading := a.Following == b.Following && a.Read == b.Read && a.Unread == b.Unread
	return a.Changed == b.Changed && sameMarks && sameThread && sameReading
}

func sameMessage(a, b chat.Message) bool {
	same := sameActivity(a.Activity, b.Activity)
	a.Activity = nil
	b.Activity = nil
	a.Files = nil // checked by checkFiles
	b.Files = nil
	return same && a == b
}

// compareActivity checks that the real state machine changed the reactions, pin or thread of the same message as the
// model, and that every current and former member sees the expected result.
func (m *Model) compareActivity(e *Entry, got *chat.StoredActivity) {
	msg := m.expected.activityChangedOn
	change := func(index uint64) string {
		return cmp.Or(unlessZero("a change to the message of entry %d", index), "no change")
	}
	if is, want := cmp.Or(got, &chat.StoredActivity{}).Message, cmp.Or(msg, &Message{}).Index; is != want {
		m.reportActivityMismatch(ofAccounts, "", textDifference(change(is), change(want)))
	} else if msg != nil {
		msg.storedActivity = []string{got.Bytes}
		m.compareShownActivity(ofAccounts, e, msg, got)
	}
}

func (m *Model) reportActivityMismatch(checker, reader string, diff *difference) {
	m.mismatch(checker, "a message's activity (reactions, pin and replies) differs from the chat model",
		diff,
		"entry", m.entryText(m.stamp.Index), "reader", reader)
}

func (m *Model) compareShownActivity(checker string, e *Entry, msg *Message, got *chat.StoredActivity) {
	for _, member := range m.Conversation(msg.Conversation).memberships {
		a := member.Account
		if is, want := e.Show(a.UID, got), m.shownActivity(a, msg, Now); !sameActivity(is, want) {
			m.reportActivityMismatch(checker, m.accountText(a.UID),
				knownDifference(is, want, activityText(is), activityText(want)))
			return
		}
	}
}
