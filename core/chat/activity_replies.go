package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// This file implements reply threads. A reply is an ordinary message with the conversation's next sequence number,
// whose ReplyTo is the thread's first message, called the root. Ordering, feeds, permissions and search therefore need
// no thread support, and older clients show a quoting reply.
//
// The root's activity counts the replies and lists the followers. activity_reply_runs.go finds the messages that are not
// replies. In older names, such as those in thread.go, "thread" means a whole conversation.

// Placement determines where a message is shown.
type Placement uint8

// The placements. For InThread and InBoth, ReplyTo is the thread's root.
const (
	InConversation Placement = iota
	InThread
	InBoth
)

// Known reports whether p is a valid placement.
func (p Placement) Known() bool { return p <= InBoth }

// IsReply means that the message is already a thread reply, so it cannot start another thread.
// Rejected: use the thread's first message instead. `Result.Seq` contains its number.
const IsReply Code = "E_IS_REPLY"

const (
	// MaxShownRepliers is the maximum length of Activity.Repliers.
	MaxShownRepliers = 5
	// maxReplySeq bounds the sequence numbers of replies and roots, because the key of a reply's row packs both into
	// one integer.
	maxReplySeq = 1<<31 - 1
)

// threadOfReplies summarises a reply thread: its size, latest replies and followers. It is stored in the activity row
// of the thread's first message (the root).
type threadOfReplies struct {
	replies   uint64
	lastIndex uint64 // the log index of the last reply
	lastDate  int64
	recent    []reply    // the last KeptNumbers replies, oldest first
	followers []follower // sorted by UID
}

type reply struct {
	seq    uint64
	author UID
}

type follower struct {
	uid  UID
	read uint64
	// stopped is set if the user unfollowed the thread before its first reply. The record is kept so that the first
	// reply does not subscribe the user again.
	stopped bool
}

func (f follower) hasNotRead(r reply) bool { return r.seq > f.read && r.author != f.uid }

func compareFollower(f follower, uid UID) int { return cmp.Compare(f.uid, uid) }

// follower returns an account's follower record, or nil.
func (t *threadOfReplies) follower(uid UID) *follower {
	if i, found := slices.BinarySearchFunc(t.followers, uid, compareFollower); found {
		return &t.followers[i]
	}
	return nil
}

// follow makes an account follow the thread with its read marker at read, unless it already follows.
func (t *threadOfReplies) follow(uid UID, read uint64) {
	if f := t.follower(uid); f == nil {
		t.followers = insert(t.followers, follower{uid: uid, read: read}, uid, compareFollower)
	} else if f.stopped {
		*f = follower{uid: uid, read: read}
	}
}

// lastReply returns the number of the last reply, or 0.
func (t *threadOfReplies) lastReply() uint64 {
	if len(t.recent) == 0 {
		return 0
	}
	return t.recent[len(t.recent)-1].seq
}

func (t *threadOfReplies) recordReply(msg *Message, kept int) {
	t.replies++
	t.lastIndex = msg.Index
	t.lastDate = msg.Date
	t.recent = append(t.recent[max(len(t.recent)+1-kept, 0):], reply{msg.Seq, msg.Author})
}

// findThreadRoot finds the message that starts a thread, like findActivityTarget. It fails with IsReply if that message
// is itself a reply.
func (s *State) findThreadRoot(x execution, in Where, seq uint64) (*activityTarget, Result) {
	sub, code := s.findActivityTarget(x, in, seq)
	if code == OK && sub.message.Placement != InConversation {
		return nil, Result{Code: IsReply, Seq: sub.message.ReplyTo}
	}
	return sub, Result{Code: code}
}

// findRootForReply is like findThreadRoot, but also fails if the conversation can't have another reply.
func (s *State) findRootForReply(x execution, in Where, seq uint64) (*activityTarget, Result) {
	root, refusal := s.findThreadRoot(x, in, seq)
	if refusal.Code == OK && root.thread.last >= maxReplySeq {
		refusal.Code = TooLarge
	}
	return root, refusal
}

// sendReply applies a Send to a thread.
func (s *State) sendReply(x execution, c *Send) {
	root, refusal := s.findRootForReply(x, Where{Name: c.To}, c.ReplyTo)
	x.out.Result = refusal
	if refusal.Code != OK {
		return
	}
	s.send(x.at, x.device, c, x.out)
	if x.out.Result.Code == OK {
		s.updateFollowers(x, root, x.out.Message)
		s.saveReply(x, root, x.out.Message)
	}
}

// saveReply adds msg, which must be the conversation's last message, to its thread.
func (s *State) saveReply(x execution, root *activityTarget, msg *Message) {
	root.threadOfReplies.recordReply(msg, s.sizes.KeptNumbers)
	x.out.Effects = append(x.out.Effects, row.Effect{Op: row.Put, Row: replyRow(msg, root.replies)})
	s.saveActivity(x, root)
	if msg.Body == "" { // an import can contain deleted replies
		s.deletedReplies.record(x.at, msg)
	}
	if msg.Placement == InThread {
		s.extendThreadOnlyRun(root.thread, x.out)
	}
}

// updateFollowers adds the users whom a reply subscribes to the thread, and removes followers who can no longer read
// the root.
func (s *State) updateFollowers(x execution, root *activityTarget, msg *Message) {
	if root.replies == 0 {
		for _, uid := range s.initialFollowers(x, root) {
			if root.follower(uid) == nil {
				root.follow(uid, root.message.Seq)
			}
		}
	}
	root.follow(msg.Author, msg.Seq)
	if root.room != nil {
		for _, m := range x.out.Mentions.userGroups().addReachedMembers(
			s.namedMembers(x.at, root.room, x.caller(), msg.Body), root.room) {
			if !m.account.blocks(x.caller()) {
				root.follow(m.account.uid, msg.Seq-1)
			}
		}
	}
	root.followers = slices.DeleteFunc(root.followers, func(f follower) bool {
		a := s.byUID(f.uid)
		if a == nil || a.ended != 0 {
			return true
		}
		v, code := s.memberView(a, Where{ID: root.thread.id})
		return code != OK || v.firstReadableSeq() > root.message.Seq
	})
}

// initialFollowers returns the users whom the first reply subscribes. In a direct conversation those are both members.
// In a room they are the root's author and the users whom the root mentions by name or user group.
func (s *State) initialFollowers(x execution, root *activityTarget) []UID {
	if root.room == nil {
		return []UID{root.thread.members[0].uid, root.thread.members[1].uid}
	}
	list := []UID{root.message.Author}
	if s.erasure.IsErased(root.message.Author) { // the root's row may still contain the erased text
		return list
	}
	for _, m := range x.evidence.userGroups().addReachedMembers(s.namedMembers(x.at, root.room, nil, x.evidence.Named), root.room) {
		if !s.Blocks(m.account.uid, root.message.Author) {
			list = append(list, m.account.uid)
		}
	}
	return list
}

// NamedIn returns the @names in a message body, like State.NamedIn, but with the parsing rules that applied below
// feature level 9.
func NamedIn(body string) string { return extractAtNames(body, levelMentionsSkipCode) }

// NamedIn returns the @names in the body of a thread's first message, under the rules of the current feature level. The
// leader attaches them to a reply as Evidence.Named, so that the mentioned users follow the thread.
func (s *State) NamedIn(body string) string {
	return extractAtNames(body, max(s.level, levelMentionsSkipCode))
}

func extractAtNames(body string, level uint8) string {
	const most = 2000 // bytes
	var names strings.Builder
	for name := range mentionedNames(body, level) {
		if len(name) <= maxName && names.Len() < most {
			names.WriteString(" @" + name)
		}
	}
	return names.String()
}

// Follow makes the caller follow or unfollow the thread that starts at message Seq. For a new follower, existing
// replies count as read.
type Follow struct {
	In   Where
	Seq  uint64
	Stop bool
}

func (c Follow) info() Info {
	return Info{
		Kind: 25, Name: "follow", Level: Teams, From: FromAccounts, Rate: Writing,
		In: c.In, Quiet: true, Seq: c.Seq, NeedsMessage: true, NeedsActivity: true,
	}
}

func (c Follow) fields(v *codec.Visitor) Command {
	c.In.fields(v)
	v.Number(&c.Seq)
	v.Flag(&c.Stop)
	return c
}

func (c Follow) apply(s *State, x execution) {
	root, refusal := s.findThreadRoot(x, c.In, c.Seq)
	x.out.Result = refusal
	if refusal.Code != OK {
		return
	}
	uid := x.caller().uid
	switch f := root.follower(uid); {
	case !c.Stop:
		root.follow(uid, max(root.lastReply(), c.Seq))
	case root.replies == 0:
		root.follow(uid, 0)
		*root.follower(uid) = follower{uid: uid, stopped: true}
	case f != nil && !f.stopped:
		root.followers = without(root.followers, uid, compareFollower)
	}
	if c.Stop {
		s.notifications.dropThreadAlerts(root, root.lastReply())
	}
	s.saveActivity(x, root)
	x.out.Result = Result{Conversation: root.thread.id, Seq: c.Seq}
	x.out.Unseen = true
}

// MarkThread advances the caller's read marker in the thread of message Root to Seq. Result.Seq is the new position, or
// 0 if the caller does not follow the thread and so has no read marker.
type MarkThread struct {
	In        Where
	Root, Seq uint64

	// Back moves the read marker back to Seq instead ("mark as unread"). This also makes the caller follow the thread,
	// because only followers have a read marker. It requires feature level 9.
	Back bool
}

func (c MarkThread) info() Info {
	level := Teams
	if c.Back {
		level = Level9
	}
	return Info{
		Kind: 26, Name: "markthread", Level: level, From: FromAccounts, Rate: Marking,
		In: c.In, Quiet: true, Seq: c.Root, NeedsMessage: true, NeedsActivity: true, Background: true,
	}
}

func (c MarkThread) fields(v *codec.Visitor) Command {
	c.In.fields(v)
	v.Number(&c.Root, &c.Seq)
	v.OptionalBits(&c.Back)
	return c
}

func (c MarkThread) apply(s *State, x execution) {
	root, refusal := s.findThreadRoot(x, c.In, c.Root)
	x.out.Result = refusal
	if refusal.Code != OK {
		return
	}
	x.out.Result.Conversation = root.thread.id
	if c.Back {
		s.markThreadUnread(x, root, c.Seq)
		return
	}
	s.notifications.dropThreadAlerts(root, c.Seq)
	if f := root.follower(x.caller().uid); f != nil && !f.stopped {
		f.read = max(f.read, min(c.Seq, root.lastReply()))
		x.out.Result.Seq = f.read
		x.out.Unseen = true
		s.saveActivity(x, root)
	}
}

// markThreadUnread makes the replies after seq unread for the caller. They do not notify again.
func (s *State) markThreadUnread(x execution, root *activityTarget, seq uint64) {
	uid := x.caller().uid
	read := max(min(seq, root.lastReply()), root.message.Seq)
	root.follow(uid, read)
	f := root.follower(uid)
	f.read = min(f.read, read)
	x.out.Result.Seq = f.read
	x.out.Unseen = true
	s.saveActivity(x, root)
}

func (s *State) fillThreadSummary(viewer UID, t *threadOfReplies, deleted threadDeletions, shown *Activity) {
	recent := deleted.remaining(t.recent)
	shown.Replies = t.replies - min(deleted.count, t.replies) // recovery from a corrupt store may have lost replies
	shown.LastReply = t.lastReply()
	shown.LastReplyDate = t.lastDate
	var repliers []UID
	for _, r := range slices.Backward(recent) {
		if len(repliers) < s.sizes.ShownRepliers && !slices.Contains(repliers, r.author) {
			repliers = append(repliers, r.author)
			shown.Repliers = append(shown.Repliers, s.ShownName(r.author))
		}
	}
	if f := t.follower(viewer); f != nil && !f.stopped {
		shown.Following = true
		shown.Read = f.read
		shown.Unread = uint64(count(recent, f.hasNotRead))
	}
}

func (t *threadOfReplies) fields(v *codec.Visitor) {
	v.Number(&t.replies, &t.lastIndex)
	v.Signed(&t.lastDate)
	for i := range v.List(&t.recent, 2) {
		v.Number(&t.recent[i].seq)
		v.Number(&t.recent[i].author)
	}
	for i := range v.List(&t.followers, 3) {
		f := &t.followers[i]
		v.Number(&f.uid)
		v.Number(&f.read)
		v.Flag(&f.stopped)
		v.Require(i == 0 || t.followers[i-1].uid < f.uid, codec.ErrNotCanonical)
	}
}

var (
	// replyTable indexes the replies of each thread. The column "place" is root<<32 | seq. The column "ordinal" numbers
	// the replies from 1, so that a reader can detect a gap.
	replyTable = &row.Table{Name: "reply", Key: 2, Later: true,
		Columns: columnsOf(new(storedReply))}
	// followedTable lists the roots of the threads that an account follows, ordered by the log index of each thread's
	// last message.
	followedTable = &row.Table{Name: "followed", Key: 2, Later: true,
		Columns: columnsOf(new(followedThread))}

	// Recovery from a corrupt store rebuilds these rows from the messages.
	replyState = &table{Table: replyTable, forget: outlivesAccounts, salvage: salvagedElsewhere,
		restore: restoresAsInBackup}
	// Recovery from a corrupt store rebuilds these rows from the threads' followers.
	followedState = &table{Table: followedTable, forget: outlivesAccounts, salvage: salvagedElsewhere,
		restore: restoresAsInBackup}
)

// storedReply is a row of replyTable.
type storedReply struct {
	conversation ConversationID
	rootAndSeq   uint64
	ordinal      int64
	message      uint64
}

func (v *storedReply) columns(c *columnVisitor) {
	c.number("conversation", &v.conversation)
	c.number("place", &v.rootAndSeq)
	c.number("ordinal", &v.ordinal)
	c.number("message", &v.message)
}

// followedThread is a row of followedTable.
type followedThread struct {
	account            UID
	lastEntry, message uint64
}

func (v *followedThread) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("last_entry", &v.lastEntry)
	c.number("message", &v.message)
}

func replyRow(msg *Message, ordinal uint64) row.Row {
	return rowOf(replyTable, &storedReply{msg.Conversation, msg.ReplyTo<<32 | msg.Seq, int64(ordinal), msg.Index})
}

func (t *threadOfReplies) followedRows(root *Message) (rows []row.Row) {
	for _, f := range t.followers {
		if !f.stopped {
			rows = append(rows, rowOf(followedTable, &followedThread{f.uid, max(t.lastIndex, root.Index), root.Index}))
		}
	}
	return rows
}

// FollowedList selects the threads that an account follows, the one with the newest reply first.
func FollowedList(uid UID) row.Range { return messageListRange(followedTable, uint64(uid), 0) }

// ReplyRange selects the replies to root among messages from…to of a conversation.
func ReplyRange(id ConversationID, root, from, to uint64) row.Range {
	place := func(seq uint64) int64 { return int64(min(root, maxReplySeq)<<32 | min(seq, maxReplySeq+1)) }
	return row.Range{Table: replyTable, Eq: int64(id), From: place(from), To: place(to)}
}

// RepliesOf returns the log indexes of the replies in the rows of a ReplyRange, in row order. It returns an error if
// there is a gap.
func RepliesOf(rows []row.Row) (entries []uint64, err error) {
	var stored storedReply
	for i, r := range rows {
		if err := fits(r, replyTable); err != nil {
			return nil, err
		}
		previous := stored.ordinal
		readRow(r.Values, &stored)
		if step := stored.ordinal - previous; i > 0 && max(step, -step) != 1 {
			return nil, fmt.Errorf("reply %d of a thread stands beside reply %d", previous, stored.ordinal)
		}
		entries = append(entries, stored.message)
	}
	return entries, nil
}
