package chat

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// A message's activity consists of its reactions (activity_reaction.go), its pin and the thread that starts at
// it (activity_replies.go). It is stored as one database row that is not kept in memory, and readers fetch it
// together with edits.
//
// Apply cannot read the database. The leader therefore attaches the current row to the log entry (see Evidence), and
// proposes only one command per message at a time (see core/replica/evidence.go).

// Activity contains the reactions, pin and thread summary of a message, as one account sees them.
type Activity struct {
	// Changed is the log index of the last change. Of two Activities of one message, the higher value is newer.
	Changed uint64

	Reactions []Reaction // ordered by each emoji's first use
	PinnedBy  string     // name of the user who pinned the message; empty if it is not pinned

	Replies       uint64 // number of replies in the message's thread, without the deleted ones
	LastReply     uint64 // sequence number of the last reply, even if it was deleted
	LastReplyDate int64
	Repliers      []string // most recent repliers, newest first, up to MaxShownRepliers

	// These fields are zero unless the account follows the thread.
	Following bool
	// Read is the sequence number up to which the account has read the thread's replies.
	Read uint64
	// Unread counts the replies by other users that come after Read. Only the last KeptNumbers replies are considered.
	Unread uint64
}

// activity holds a message's reactions, pin and thread summary, decoded from its database row.
type activity struct {
	changed   uint64
	reactions []reaction
	pinnedBy  UID
	threadOfReplies
}

// StoredActivity is the database row that holds one message's reactions, pin and thread summary. State.Activity
// converts it to what a particular account sees.
type StoredActivity struct {
	Conversation ConversationID
	Seq          uint64
	Message      uint64 // log index of the message
	Bytes        string // the encoded reactions, pin and thread summary

	activity activity
}

// Activity returns a message's stored reactions, pin and thread summary as the viewer sees them. The caller must have
// checked that the viewer may read the message.
func (s *State) Activity(viewer UID, stored *StoredActivity) *Activity {
	a := &stored.activity
	deleted := s.deletedReplies.inThread(stored.Conversation, stored.Seq)
	shown := &Activity{Changed: max(a.changed, deleted.changed),
		Reactions: s.showReactions(viewer, s.erasure.withoutErasedReactions(a.reactions), s.sizes.ShownReactors)}
	if a.pinnedBy != 0 {
		shown.PinnedBy = s.ShownName(a.pinnedBy)
	}
	s.fillThreadSummary(viewer, &a.threadOfReplies, deleted, shown)
	return shown
}

// AllReactions returns a message's reactions with the names of all users who reacted.
func (s *State) AllReactions(viewer UID, stored *StoredActivity) []Reaction {
	return s.showReactions(viewer, s.erasure.withoutErasedReactions(stored.activity.reactions), MaxTotalReactions)
}

// activityTarget is the message whose reactions, pin or thread a command changes, together with the caller's view of
// its conversation.
type activityTarget struct {
	view
	message        *Message
	activity              // the reactions, pin and thread summary, as modified by the command
	storedEncoding string // encoding in the stored row; empty if there is no row
	// originalEncoding is the encoding of the reactions, pin and thread summary before the command changed them, but
	// after erased content was removed. Comparing with it shows whether anything needs saving.
	originalEncoding string
}

// findActivityTarget finds message seq in a conversation that the caller belongs to. It decodes the message's
// reactions, pin and thread summary from the rows that the leader attached to the log entry.
func (s *State) findActivityTarget(x execution, in Where, seq uint64) (*activityTarget, Code) {
	v, code := s.memberView(x.caller(), in)
	if code != OK {
		return nil, code
	}
	if !v.canReadSeq(seq) {
		return nil, NoSuchMessage
	}
	if !x.evidence.hasMessage(v.thread, seq) {
		return nil, Retry
	}
	return s.newActivityTarget(v, x.evidence), OK
}

// hasMessage reports whether the data that the leader attached to the log entry contains message seq of the
// conversation and a decodable activity row. The message is missing if it did not exist yet when the leader read the
// store.
func (ev Evidence) hasMessage(c *conversation, seq uint64) bool {
	_, err := decodeActivity(ev.Activity)
	return ev.Message != nil && ev.Message.Conversation == c.id && ev.Message.Seq == seq && err == nil
}

// newActivityTarget builds an activityTarget from the message and activity row that the leader attached to the log
// entry. The caller must have validated them with hasMessage.
func (s *State) newActivityTarget(v view, ev Evidence) *activityTarget {
	a, _ := decodeActivity(ev.Activity)
	a = s.erasure.withoutErasedActivity(a, s.erasure.ownerOf(ev.Message))
	return &activityTarget{v, ev.Message, a, ev.Activity, string(a.appendTo(nil))}
}

// findWritableMessage is like findActivityTarget, for a change that other users see. It fails if the room is archived,
// the caller blocks the other user, or the message was deleted.
func (s *State) findWritableMessage(x execution, in Where, seq uint64) (*activityTarget, Code) {
	sub, code := s.findActivityTarget(x, in, seq)
	if code != OK {
		return nil, code
	}
	return sub, cmp.Or(sub.refuseIfReadOnly(), s.edits.refuseIfDeleted(x.evidence))
}

// saveActivity writes a message's reactions, pin and thread summary, and their index rows, if the command has changed
// them.
func (s *State) saveActivity(x execution, sub *activityTarget) {
	if string(sub.activity.appendTo(nil)) == sub.originalEncoding {
		return
	}
	before, _ := decodeActivity(sub.storedEncoding) // already validated by hasMessage
	msg := sub.message
	out := x.out
	sub.changed = x.at.Index
	stored := &StoredActivity{msg.Conversation, msg.Seq, msg.Index, string(sub.activity.appendTo(nil)), sub.activity}
	out.Activity = stored
	out.Actor = sub.viewer.uid
	out.Effects = append(out.Effects, row.Effect{Op: row.Put, Row: stored.row()})
	if sub.storedEncoding == "" {
		out.Effects = append(out.Effects, row.Effect{Op: row.Put, Row: stored.keyRow()})
	}
	out.Effects = appendRowChanges(out.Effects, before.indexRows(msg), sub.indexRows(msg))
	s.threadIndex.update(x, msg, &before, &sub.activity)
	s.ensureThreadRuns(sub.thread)
	s.imports.cacheActivity(msg, stored.Bytes)
}

// indexRows returns the rows that put a message on the pin list and on its followers' thread lists. They are sorted as
// appendRowChanges requires.
func (a *activity) indexRows(msg *Message) []row.Row {
	rows := a.followedRows(msg)
	if a.pinnedBy != 0 {
		rows = append(rows, pinRow(msg))
	}
	return rows
}

// appendRowChanges appends the puts and deletes that turn one sorted list of rows into another. Rows with equal keys
// are assumed to be equal.
func appendRowChanges(effects []row.Effect, before, after []row.Row) []row.Effect {
	compare := func(a, b row.Row) int {
		return cmp.Or(cmp.Compare(a.Table.Name, b.Table.Name), row.CompareKeys(a.Table, a.Values, b.Values))
	}
	for _, r := range before {
		if _, stays := slices.BinarySearchFunc(after, r, compare); !stays {
			effects = append(effects, row.Effect{Op: row.Delete, Row: row.Row{Table: r.Table, Values: r.Key()}})
		}
	}
	for _, r := range after {
		if _, there := slices.BinarySearchFunc(before, r, compare); !there {
			effects = append(effects, row.Effect{Op: row.Put, Row: r})
		}
	}
	return effects
}

// ReadersOfMessage returns the members of a conversation who may read message seq, and so should be told when it
// changes. In a direct conversation, it omits a member who has blocked the account that made the change.
func (s *State) ReadersOfMessage(id ConversationID, seq uint64, of UID) (list []UID) {
	if r := s.rooms.byID(id); r != nil {
		for _, m := range r.members {
			if m.firstReadableSeq() <= seq {
				list = append(list, m.account.uid)
			}
		}
	}
	if c := s.byID[id]; c != nil {
		for i, a := range c.members {
			if c.sideOf(a) == i && a.ended == 0 && !s.Blocks(a.uid, of) {
				list = append(list, a.uid)
			}
		}
	}
	return list
}

func (a *activity) appendTo(b []byte) []byte {
	v := codec.Encoder(b)
	a.fields(v)
	return v.Out
}

func (a *activity) fields(v *codec.Visitor) {
	v.Number(&a.changed)
	for i := range v.List(&a.reactions, 2) {
		a.reactions[i].fields(v)
	}
	v.Number(&a.pinnedBy)
	a.threadOfReplies.fields(v)
}

// decodeActivity decodes a message's reactions, pin and thread summary. An empty string means that it has none.
func decodeActivity(bytes string) (activity, error) {
	if bytes == "" {
		return activity{}, nil
	}
	var a activity
	v := codec.Decoder([]byte(bytes))
	a.fields(v)
	return a, v.In.End()
}

var (
	activityTable = &row.Table{
		Name: "activity", Key: 2, Later: true,
		Columns: columnsOf(new(StoredActivity)),
	}
	// activityKeyTable duplicates the keys of activityTable. Most messages have no row there, so a reader could not
	// otherwise tell that a row was lost to corruption.
	activityKeyTable = &row.Table{Name: "activity_key", Key: 2, Later: true,
		Columns: numberColumns("conversation", "seq")}

	activityState = &table{Table: activityTable, forget: outlivesAccounts, learn: (*mender).learnFromActivityRow,
		salvage: (*mender).salvageActivities, restore: restoresAsInBackup}
	// Recovery from a corrupt store rebuilds these rows from those of activityTable.
	activityKeyState = &table{Table: activityKeyTable, forget: outlivesAccounts, salvage: salvagedElsewhere,
		restore: restoresAsInBackup}
)

func (a *StoredActivity) columns(c *columnVisitor) {
	c.number("conversation", &a.Conversation)
	c.number("seq", &a.Seq)
	c.number("message", &a.Message)
	c.blob("bytes", &a.Bytes)
}

func (a *StoredActivity) row() row.Row { return rowOf(activityTable, a) }

func (a *StoredActivity) keyRow() row.Row {
	return numberRow(activityKeyTable, uint64(a.Conversation), a.Seq)
}

func activityOf(r row.Row) (a StoredActivity, err error) {
	if err := fits(r, activityTable); err != nil {
		return a, err
	}
	readRow(r.Values, &a)
	if a.activity, err = decodeActivity(a.Bytes); err != nil {
		return a, fmt.Errorf("activity of message %d of conversation %d: %w", a.Seq, a.Conversation, err)
	}
	return a, nil
}

// ActivityRanges returns the database ranges that hold the reactions, pins and thread summaries of a conversation's
// messages from…to. The second range holds copies of the keys, which reveal a lost row.
func ActivityRanges(id ConversationID, from, to uint64) []row.Range {
	rows := row.Range{Table: activityTable, Eq: int64(id), From: int64(from), To: int64(to)}
	keys := rows
	keys.Table = activityKeyTable
	return []row.Range{rows, keys}
}

// ActivitiesOf decodes the reactions, pins and thread summaries among rows that were read for ActivityRanges, and sorts
// them by message. It returns an error if a duplicated key shows that a row was lost.
func ActivitiesOf(rows []row.Row) (list []StoredActivity, others []row.Row, err error) {
	var wanted []row.Row
	there := map[rowKey]bool{}
	for _, r := range rows {
		switch r.Table {
		case activityTable:
			a, err := activityOf(r)
			if err != nil {
				return nil, nil, err
			}
			list = append(list, a)
			there[rowKey{uint64(a.Conversation), a.Seq}] = true
		case activityKeyTable:
			wanted = append(wanted, r)
		default:
			others = append(others, r)
		}
	}
	for _, r := range wanted {
		if key := keyOf(r); !there[key] {
			return nil, nil, fmt.Errorf("the activity of message %d of conversation %d is missing", key[1], key[0])
		}
	}
	slices.SortFunc(list, func(a, b StoredActivity) int { return cmp.Compare(a.Message, b.Message) })
	return list, others, nil
}

// Pin pins or unpins a message. Any member may do either. The command is idempotent.
type Pin struct {
	In     Where
	Seq    uint64
	Remove bool
}

func (c Pin) info() Info {
	return Info{Kind: 24, Name: "pin", Level: Teams, From: FromAccounts, Rate: Writing, In: c.In, Seq: c.Seq,
		NeedsMessage: true, NeedsActivity: true}
}

func (c Pin) fields(v *codec.Visitor) Command {
	c.In.fields(v)
	v.Number(&c.Seq)
	v.Flag(&c.Remove)
	return c
}

func (c Pin) apply(s *State, x execution) {
	sub, code := s.findWritableMessage(x, c.In, c.Seq)
	x.out.Result.Code = code
	if code != OK {
		return
	}
	if c.Remove {
		sub.pinnedBy = 0
	} else if sub.pinnedBy == 0 {
		sub.pinnedBy = x.caller().uid
	}
	s.saveActivity(x, sub)
	x.out.Result = Result{Conversation: sub.thread.id, Seq: c.Seq}
}

var (
	pinTable = &row.Table{Name: "pin", Key: 2, Later: true, Columns: columnsOf(new(messageRef))}
	// Recovery from a corrupt store rebuilds the pin rows from the activity rows.
	pinState = &table{Table: pinTable, forget: outlivesAccounts, salvage: salvagedElsewhere,
		restore: restoresAsInBackup}
)

func pinRow(msg *Message) row.Row { return rowOf(pinTable, new(msg.ref())) }

// PinList returns the database range of the pinned messages that an account may read in a conversation, newest first.
func PinList(in Summary) row.Range { return messageListRange(pinTable, uint64(in.ID), in.First) }

// Pins, files, mentions and followed threads are stored as lists in tables that are not kept in memory. A row's key is
// the list's owner and a position in the list, and its last column is the log index of a message. A row does not grant
// access to that message, so readers must check permissions.

// messageRef identifies a message. Its columns start most rows that belong to one message.
type messageRef struct {
	conversation ConversationID
	seq          uint64
	message      uint64 // log index
}

func (v *messageRef) columns(c *columnVisitor) {
	c.number("conversation", &v.conversation)
	c.number("seq", &v.seq)
	c.number("message", &v.message)
}

func (m *Message) ref() messageRef { return messageRef{m.Conversation, m.Seq, m.Index} }

func messageListRange(t *row.Table, owner, from uint64) row.Range {
	return row.Range{Table: t, Eq: int64(owner), From: int64(from), To: maxKey, Desc: true}
}

// DecodeListRow decodes a row of PinList, FileList, MentionList or FollowedList. It returns the position in the list
// and the message's log index.
func DecodeListRow(r row.Row) (place, message uint64) {
	return keyOf(r)[1], uint64(r.Column("message").Int)
}
