package chat

import (
	"fmt"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// RemoveMessage deletes any user's message, regardless of its age, and shows readers who removed it. Room owners and
// administrators may remove messages that they can read in a room, but not in a group DM. An administrator may also
// remove another user's reported message, which closes its reports. If the administrator cannot read its conversation,
// In.ID must be set.
type RemoveMessage struct {
	In  Where
	Seq uint64
}

func (c RemoveMessage) info() Info {
	return Info{
		Kind: 34, Name: "removemessage", Level: Teams, From: FromAccounts, Rate: Writing,
		In: c.In, Seq: c.Seq, NeedsMessage: true, NeedsActivity: true, WhenDiskIsShort: true,
	}
}

func (c RemoveMessage) fields(v *codec.Visitor) Command {
	c.In.fields(v)
	v.Number(&c.Seq)
	return c
}

func (c RemoveMessage) apply(s *State, x execution) {
	caller := x.caller()
	v, code := s.viewForModeration(x.at.Level, caller, c.In, c.Seq)
	if code == OK {
		code = s.edits.refuseIfMessageUnavailable(x, v.thread, c.Seq)
	}
	x.out.Result.Code = code
	if code != OK {
		return
	}
	msg := *x.evidence.Message
	msg.RemovedBy = caller.name
	if v.room == nil { // notify both users as if the author had deleted the message
		v.viewer = v.thread.members[bit(v.thread.members[0].uid != msg.Author)]
	}
	s.edits.replaceMessageText(x, v, msg)
	x.out.Effects = append(x.out.Effects, removalEffect(&msg, caller))
	s.reports.closeWhere(func(r *report) bool {
		return r.message == msg.Index && (x.at.Level < levelReportProtection || r.mayBeClosedBy(x.at.Level, caller))
	})
	if caller.admin {
		x.out.Name = s.describeMessage(msg.Conversation, msg.Seq, msg.Author)
	}
}

// removalEffect records who removed a message.
func removalEffect(msg *Message, by *account) row.Effect {
	return row.Effect{Op: row.Put, Row: rowOf(removalTable, &removal{msg.ref(), by.uid})}
}

// audit returns the audit log text if an administrator removed the message, and otherwise "".
func (RemoveMessage) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return "removed " + out.Name
}

// viewForModeration returns the conversation of a message if the account may remove that message.
func (s *State) viewForModeration(level uint8, a *account, in Where, seq uint64) (view, Code) {
	v, code := s.view(a, in)
	if code == OK {
		in.ID = v.thread.id
	}
	switch {
	case s.reports.find(in.ID, seq).mayBeClosedBy(level, a) && seq > s.erasure.ErasedThrough(in.ID):
		return view{viewer: a, thread: s.threadOf(in.ID), room: s.rooms.byID(in.ID)}, OK
	case code != OK:
		return v, code
	case !v.canReadSeq(seq):
		return v, NoSuchMessage
	case v.room == nil || v.room.isGroupDM() || (!a.admin && !v.room.ownedBy(a)):
		return v, NotAllowed
	}
	return v, OK
}

// ConversationToRead returns the conversation from which the leader must read message seq, in order to attach it to an
// account's command. It returns 0 if the account may neither read nor remove that message, in which case Apply rejects
// the command.
func (s *State) ConversationToRead(uid UID, in Where, seq uint64) ConversationID {
	a := s.byUID(uid)
	if a == nil {
		return 0
	}
	v, code := s.view(a, in)
	if code == OK && v.canReadSeq(seq) {
		return v.thread.id
	}
	if v, code = s.viewForModeration(s.level, a, in, seq); code == OK {
		return v.thread.id
	}
	return 0
}

// describeMessage identifies a message for the audit log, without any of its content.
func (s *State) describeMessage(id ConversationID, seq uint64, author UID) string {
	return fmt.Sprintf("message %d of %s in %s", seq, s.ShownName(author), s.ConversationName(id))
}

// ConversationName returns the name of a room or group DM, or the two members of a direct conversation, such as
// "ada,bob".
func (s *State) ConversationName(id ConversationID) string {
	if c := s.byID[id]; c != nil {
		return groupDMName(c.members[:])
	}
	return s.RoomName(id)
}

// removalTable records who removed a message.
var removalTable = &row.Table{Name: "removal", Key: 2, Later: true,
	Columns: columnsOf(new(removal))}

// removal is a row of removalTable.
type removal struct {
	messageRef
	moderator UID
}

func removalOf(r row.Row) (v removal) {
	readRow(r.Values, &v)
	return v
}

func (v *removal) columns(c *columnVisitor) {
	v.messageRef.columns(c)
	c.number("account", &v.moderator)
}

var removalState = &table{
	Table: removalTable, forget: outlivesAccounts,
	salvage: func(m *mender, rows []row.Row) { m.keepRowsWithMessage(rows) },
	restore: restoresErasures,
}

// RemovalRange returns the database range that records which moderators removed the messages in an EditRange.
// RevisionsOf decodes its rows too.
func RemovalRange(edits row.Range) row.Range {
	edits.Table = removalTable
	return edits
}
