package check

import (
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/sim/internal/coverage"
)

// More of the checker "accounts": exactly the administrators manage a room without an owner, and a message can be edited for
// exactly a day.

// allowedInRoom looks at the result of a command, before the ledger of rooms follows it.
func (k *Checks) allowedInRoom(at raft.Index, by chat.UID, cmd chat.Command) {
	switch c := cmd.(type) {
	case chat.ChangeRoom:
		if c.Op == chat.SetTopic || c.Op == chat.ArchiveRoom || c.Op == chat.RemoveMember || c.Op == chat.SetMemberRole {
			k.managedRoom(at, by, k.named(by, c.Room))
		}
	case chat.Edit:
		k.editedInTime(at, k.named(by, c.In), c.Seq)
	case chat.Unsend:
		k.editedInTime(at, k.named(by, c.In), c.Seq)
	}
}

// named is the conversation of the command that has just run, or nil.
func (k *Checks) named(by chat.UID, where chat.Where) *Conversation {
	if id := k.Ledger.outcome.Result.Conversation; id != 0 {
		return k.Rooms.conversation(id)
	}
	found, _ := k.Ledger.Chat.Find(by, where)
	return k.Rooms.conversation(found.ID)
}

func (k *Checks) managedRoom(at raft.Index, by chat.UID, v *Conversation) {
	code := k.Ledger.outcome.Result.Code
	if v == nil || code != chat.OK && code != chat.NotAllowed {
		return
	}
	k.Looked(ofAccounts)
	k.markIf(k.administers(by, v), coverage.RoomAdministered)
	if may := k.manages(by, v); may != (code == chat.OK) {
		k.fail(ofAccounts, "entry %d comes to %q; account %d may manage the room: %t", at, code, by, may)
	}
}

func (k *Checks) administers(uid chat.UID, v *Conversation) bool {
	return k.Ledger.Rights.Admins[uid] && !slices.ContainsFunc(v.Present(), func(m *Member) bool { return m.Owner })
}

func (k *Checks) manages(uid chat.UID, v *Conversation) bool {
	return k.administers(uid, v) || v.Member(uid) != nil && v.Member(uid).Owner
}

func (k *Checks) editedInTime(at raft.Index, v *Conversation, seq uint64) {
	code := k.Ledger.outcome.Result.Code
	if code != chat.OK && code != chat.TooLate && code != chat.Unsent {
		return
	}
	k.Looked(ofAccounts)
	want := chat.OK
	switch {
	case v == nil || seq == 0 || seq > v.Last():
		want = chat.NoSuchMessage
	case k.between(v.Messages[seq-1].At, at) >= Day:
		want = chat.TooLate
		k.mark(coverage.EditTooLate)
	case k.textAt(uint64(v.Messages[seq-1].At), uint64(at)).Body == "":
		want = chat.Unsent
		k.mark(coverage.EditOfUnsent)
	}
	if code != want {
		k.fail(ofAccounts, "entry %d, an edit of message %d, comes to %q instead of %q", at, seq, code, want)
	}
}
