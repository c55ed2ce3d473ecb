package chat

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/row"
)

// A message's activity is all that people attach to it: reactions (reaction.go), a pin (pin.go), and the thread that
// begins with it (replies.go). It is one row on disk, so it takes no memory, and readers get it in the same step as
// edits.
//
// Apply reads no rows. So the leader gives it the present row as evidence, and proposes only one command for a message
// at a time: see core/replica/evidence.go.

// Activity is what is attached to a message, as one account sees it.
type Activity struct {
	// position of the last change. Of two Activities of a message, the one with the higher position is newer
	Changed uint64

	Reactions []Reaction // in the order of their first use
	PinnedBy  string     // empty: the message is not pinned

	Replies       uint64 // in the thread that begins with the message
	LastReply     uint64 // its number
	LastReplyDate int64
	Repliers      []string // who wrote last, the newest first, up to MaxShownRepliers

	// These are zero unless the account follows the thread.
	Following bool
	Read      uint64 // the thread's read mark
	Unread    uint64 // replies of others behind it, among the last KeptNumbers replies
}

// activity is what the row holds.
type activity struct {
	changed   uint64
	reactions []reaction
	pinnedBy  UID
	threadOfReplies
}

// StoredActivity is the row of one message's activity. State.Activity says what an account sees of it.
type StoredActivity struct {
	Conversation ConversationID
	Seq          uint64
	Message      uint64 // the position of the message
	Bytes        string // for Evidence.Activity

	activity activity
}

// Activity gives what an account sees of a stored activity. The caller has checked that the account may
// read the message.
func (s *State) Activity(viewer UID, stored *StoredActivity) *Activity {
	a := &stored.activity
	shown := &Activity{Changed: a.changed, Reactions: s.showReactions(viewer, s.withoutErased(a.reactions))}
	if a.pinnedBy != 0 {
		shown.PinnedBy = s.ShownName(a.pinnedBy)
	}
	s.showThread(viewer, &a.threadOfReplies, shown)
	return shown
}

// A subject is the message whose activity a command changes.
type subject struct {
	view
	message  *Message
	activity        // as the command leaves it
	stored   string // the bytes of its row; empty: it has none
	found    string // those of the activity that the command began with
}

// subject finds message seq of a conversation that the caller is in, and reads its activity from the evidence.
func (s *State) subject(x execution, in Where, seq uint64) (*subject, Code) {
	v, code := s.memberView(x.caller(), in)
	if code != OK {
		return nil, code
	}
	if !v.has(seq) {
		return nil, NoSuchMessage
	}
	if !x.evidence.isOf(v.thread, seq) {
		return nil, Retry
	}
	return s.subjectIn(v, x.evidence), OK
}

// isOf says whether the evidence has a message. It has not if the message was not there yet when the leader looked.
func (ev Evidence) isOf(c *conversation, seq uint64) bool {
	_, err := decodeActivity(ev.Activity)
	return ev.Message != nil && ev.Message.Conversation == c.id && ev.Message.Seq == seq && err == nil
}

// subjectIn makes a subject of evidence that isOf has checked.
func (s *State) subjectIn(v view, ev Evidence) *subject {
	a, _ := decodeActivity(ev.Activity)
	a = s.pruned(a, s.ownerOf(ev.Message))
	return &subject{v, ev.Message, a, ev.Activity, string(a.appendTo(nil))}
}

// publicSubject is subject for a change that others see, which an archive or a block forbids. The message
// must have its text.
func (s *State) publicSubject(x execution, in Where, seq uint64) (*subject, Code) {
	sub, code := s.subject(x, in, seq)
	if code != OK {
		return nil, code
	}
	return sub, cmp.Or(sub.refuseWriting(), s.refuseUnsent(x.evidence))
}

// keepActivity writes the subject's rows, if the command has changed anything.
func (s *State) keepActivity(x execution, sub *subject) {
	if string(sub.activity.appendTo(nil)) == sub.found {
		return
	}
	before, _ := decodeActivity(sub.stored) // subject has read it
	msg := sub.message
	out := x.out
	sub.changed = x.at.Index
	stored := &StoredActivity{msg.Conversation, msg.Seq, msg.Index, string(sub.activity.appendTo(nil)), sub.activity}
	out.Activity = stored
	out.Actor = sub.viewer.uid
	out.Effects = append(out.Effects, row.Effect{Op: row.Put, Row: stored.row()})
	if sub.stored == "" {
		out.Effects = append(out.Effects, row.Effect{Op: row.Put, Row: stored.keyRow()})
	}
	out.Effects = appendDifference(out.Effects, before.listRows(msg), sub.listRows(msg))
	s.ThreadIndex().update(x, msg, &before, &sub.activity)
	s.markActive(sub.thread)
	s.holdActivity(msg, stored.Bytes)
}

// listRows are the rows by which lists find a message with this activity, sorted as appendDifference needs them.
func (a *activity) listRows(msg *Message) []row.Row {
	rows := a.followedRows(msg)
	if a.pinnedBy != 0 {
		rows = append(rows, pinRow(msg))
	}
	return rows
}

// appendDifference appends the effects that turn one sorted list of rows into another. A row never
// changes under its key.
func appendDifference(effects []row.Effect, before, after []row.Row) []row.Effect {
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

// Readers lists the members of a conversation who may read message seq, and are to hear of what an account does there
// now. A block keeps that out of a direct conversation.
func (s *State) Readers(id ConversationID, seq uint64, of UID) (list []UID) {
	if r := s.roomByID(id); r != nil {
		for _, m := range r.members {
			if m.first() <= seq {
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

// appendTo appends the position of the last change, the reactions, who pinned, and the thread.
func (a *activity) appendTo(b []byte) []byte {
	b = appendReactions(appendNumber(b, a.changed), a.reactions)
	return a.threadOfReplies.appendTo(appendNumber(b, uint64(a.pinnedBy)))
}

// decodeActivity reads the bytes of an activity. None at all are those of a message without a row.
func decodeActivity(bytes string) (activity, error) {
	if bytes == "" {
		return activity{}, nil
	}
	r := reader{rest: []byte(bytes)}
	a := activity{changed: r.number(), reactions: r.reactions(), pinnedBy: UID(r.number()),
		threadOfReplies: r.threadOfReplies()}
	return a, r.end()
}

var (
	activityTable = &row.Table{
		Name: "activity", Key: 2, Later: true,
		Columns: append(numberColumns("conversation", "seq", "message"), blobColumns("bytes")...),
	}
	// activityKeyTable repeats the keys of activityTable. Most messages have no activity, so a reader could not tell
	// otherwise that one is lost.
	activityKeyTable = &row.Table{Name: "activity_key", Key: 2, Later: true,
		Columns: numberColumns("conversation", "seq")}

	activityState = &table{Table: activityTable, forget: outlivesAccounts, learn: (*mender).learnActivity,
		salvage: (*mender).activities}
	// with the activities
	activityKeyState = &table{Table: activityKeyTable, forget: outlivesAccounts, salvage: salvagedElsewhere}
)

func (a *StoredActivity) row() row.Row {
	r := numberRow(activityTable, uint64(a.Conversation), a.Seq, a.Message)
	r.Values[3].Str = a.Bytes
	return r
}

func (a *StoredActivity) keyRow() row.Row {
	return numberRow(activityKeyTable, uint64(a.Conversation), a.Seq)
}

func activityOf(r row.Row) (a StoredActivity, err error) {
	if err := fits(r, activityTable); err != nil {
		return a, err
	}
	v := r.Values
	a = StoredActivity{Conversation: ConversationID(v[0].Int), Seq: uint64(v[1].Int),
		Message: uint64(v[2].Int), Bytes: v[3].Str}
	if a.activity, err = decodeActivity(a.Bytes); err != nil {
		return a, fmt.Errorf("activity of message %d of conversation %d: %w", a.Seq, a.Conversation, err)
	}
	return a, nil
}

// ActivityRanges asks for the activities of the messages from…to of a conversation. The first range has
// the activities themselves.
func ActivityRanges(id ConversationID, from, to uint64) []row.Range {
	rows := row.Range{Table: activityTable, Eq: int64(id), From: int64(from), To: int64(to)}
	keys := rows
	keys.Table = activityKeyTable
	return []row.Range{rows, keys}
}

// ActivitiesOf takes the rows of ActivityRanges out of a list, and sorts them by message. It fails if an
// activity is missing.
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
		if key := (rowKey{uint64(r.Values[0].Int), uint64(r.Values[1].Int)}); !there[key] {
			return nil, nil, fmt.Errorf("the activity of message %d of conversation %d is missing", key[1], key[0])
		}
	}
	slices.SortFunc(list, func(a, b StoredActivity) int { return cmp.Compare(a.Message, b.Message) })
	return list, others, nil
}
