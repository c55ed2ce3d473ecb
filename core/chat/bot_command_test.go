package chat

import (
	"testing"

	"parley/core/row"
)

func (w *world) carry(cmd Command, attachmentsLine uint64, want Code) Result {
	return w.operated(Post{Hash: botHash, Key: PostKey{byte(w.at.Index)}, Since: w.at.Index,
		Command: string(EncodeCommand(cmd)), AttachmentsLine: attachmentsLine}, want)
}

// A post changes rooms only from level 9 on, and never their roles.
func TestWhatAPostMayCarry(t *testing.T) {
	room := Where{Name: "#fire"}
	for level, want := range map[uint8]Code{Upkeep: NotAllowed, Level9: OK} {
		w := withLeaver(t, level)
		w.carry(ChangeRoom{Op: CreateRoom, Room: room}, 0, want)
		w.carry(ChangeRoom{Op: InviteMember, Room: room, User: "bob"}, 0, want)
		w.carry(ChangeRoom{Op: SetMemberRole, Room: room, User: "bob", Owner: true}, 0, NotAllowed)
	}
}

// What a bot does as an administrator is recorded, also if it comes with the token alone.
func TestCarriedCommandIsRecorded(t *testing.T) {
	w := withLeaver(t, Level9)
	w.operated(SetRole{Name: "digest", Admin: true}, OK)
	w.carry(ChangeRoom{Op: SetTopic, Room: Where{Name: General}, Topic: "hi"}, 0, OK)
	equal(t, "recorded", w.stores(actionTable, "account", row.S("digest")), true)
}

// A layout goes with its message, whether its room is deleted or its author is erased.
func TestLayoutIsErased(t *testing.T) {
	for _, eraseAuthor := range []bool{false, true} {
		g := newGenerator(t, seeded(1), true)
		g.internal(Raise{Level: Level9})
		g.at.Level = Level9
		bot := g.operated(CreateBot{"digest", botHash}, OK).UID
		room := g.carry(ChangeRoom{Op: CreateRoom, Room: Where{Name: "#fire"}}, 1, OK).Conversation
		g.carry(Send{To: "#fire", Body: "a\nb"}, 2, OK)
		g.flush()
		equal(t, "rows before", len(g.store.rows(layoutTable)), 1)
		equal(t, "the first line of the attachments", LayoutOf(g.store.rows(layoutTable)[0]).AttachmentsLine, 2)
		if eraseAuthor {
			g.operated(EraseUser{"digest", bot}, OK)
		} else {
			g.operated(DeleteRoom{room, "#fire"}, OK)
		}
		g.sweep(map[*row.Table]bool{})
		equal(t, "rows after", len(g.store.rows(layoutTable)), 0)
	}
}
