package chat

import (
	"fmt"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
)

// DeleteRoom removes all members of a room and erases all its messages. Result.Discarded counts the messages. The
// room's ID and name are kept, because feed events may still refer to it. The command is idempotent.
type DeleteRoom struct {
	Room ConversationID
	Name string // the room's name, as confirmation
}

// NotConfirmed means that the confirmation does not match the name of the room being deleted. The room may have
// been renamed.
// Rejected: look up the room again and confirm with its current name.
const NotConfirmed Code = "E_NOT_CONFIRMED"

func (c DeleteRoom) info() Info {
	return Info{
		Kind: 37, Name: "deleteroom", Level: Teams, From: FromAdmins | FromOperators, Rate: Unlimited,
		In: Where{ID: c.Room}, WhenDiskIsShort: true,
	}
}

func (c DeleteRoom) fields(v *codec.Visitor) Command {
	v.Number(&c.Room)
	v.Text(&c.Name)
	return c
}

func (c DeleteRoom) apply(s *State, x execution) {
	r := s.rooms.byID(c.Room)
	code := refuseDeletion(r)
	if code == OK && chars.Fold(c.Name) != r.key {
		code = NotConfirmed
	}
	x.out.Result.Code = code
	if code != OK {
		return
	}
	if s.reports.blockTheirSubject(x.at) && s.reports.isReportedIn(c.Room, x.callerUID()) {
		x.out.Result = Result{Code: NotAllowed, Label: ReportedLabel}
		return
	}
	x.out.Result.Conversation = c.Room
	if !r.isDeleted() {
		x.out.Name = r.name
		x.out.Result.Discarded = r.thread.unerasedCount()
		s.imports.recordDeletedRoomNote(x.at, r)
		if x.at.Level >= levelDeletedRoomAccess {
			s.restores.saveAccessBeforeDeletion(r)
		}
		s.erasure.deleteRoom(x.at, x.callerUID(), r, x.out)
	}
}

func (DeleteRoom) audit(out *Outcome) string {
	if out.Name == "" {
		return ""
	}
	return fmt.Sprintf("deleted the room %s with %s", out.Name, formatCount(int64(out.Result.Discarded), "message"))
}

func refuseDeletion(r *room) Code {
	switch {
	case r == nil || r.isGroupDM():
		return NoSuchRoom
	case r.key == General && !r.archived: // new accounts must be able to join #general
		return NotAllowed
	}
	return OK
}

func (r *room) isDeleted() bool { return r.thread.erasedPart().isDeletedRoom }

// unerasedCount returns the number of messages in the conversation that retention or room deletion has not erased.
func (c *conversation) unerasedCount() uint64 { return c.last - c.erasedPart().through }

// deleteRoom erases a room, and closes its reports except those about by, who is an administrator or 0.
func (er *Erasure) deleteRoom(at Stamp, by UID, r *room, out *Outcome) {
	s := er.s
	if !r.archived {
		s.rooms.archive(r)
	}
	for len(r.members) > 0 {
		m := r.members[len(r.members)-1]
		s.emitLeft(at, m, true, out)
		s.rooms.leave(at, m, out)
	}
	s.privateItems.discardIn(r.thread.id, out)
	r.topic = ""
	s.rooms.touch(r)
	er.putRetention(r, 0)
	s.bots.revokeHooks(r.hasHook)
	s.imports.forget(r)
	er.eraseThrough(at, &r.thread, r.thread.last, out)
	r.thread.erased.isDeletedRoom = true
	s.reports.closeWhere(func(open *report) bool { return open.conversation == r.thread.id && open.isShownTo(by) })
}
