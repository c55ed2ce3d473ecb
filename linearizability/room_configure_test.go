package linearizability

import (
	"fmt"
	"strings"
	"testing"
)

const sharedWithBob = bothInRoom + "d1 room share-history #ops = 13#4 @17;"

// A room has its name and its old names to itself, until they are freed or it is archived. Only a change
// leaves a notice.
func TestRenames(t *testing.T) {
	const (
		renamed  = publicRoom + "d1 room rename #ops name=#Dev = 13#3 @15;"
		archived = renamed + "d1 room archive #ops = 13#4 @16;"
		reopened = archived + "d1 room unarchive room=13 = 13#5 @17;"
	)
	many := publicRoom
	for i := range maxOldNames {
		many += fmt.Sprintf("d1 room rename #ops name=#r%d = 13#%d @%d;", i, 3+i, 15+i)
	}
	judgeAnswers(t, [][3]string{
		{renamed + "d2 room create #b = 16#1 @16; d1 room send #ops body=x", "= 13#4", "= 16#2"},
		{renamed + "d1 room send #ops room=13 body=x", "= 13#4", "! E_NO_SUCH_ROOM"},
		{renamed + "d2 room join #dev", "= 13#3 uid=12", "! E_NO_SUCH_ROOM"},
		{renamed + "d2 room create #ops", "! E_NAME_TAKEN", "= 99#1"},
		{renamed + "d2 room create #b = 16#1 @16; d2 room rename #b name=#OPS", "! E_NAME_TAKEN", "= 16#2"},
		{renamed + "d1 room rename #dev name=#ops", "= 13#4", "! E_NAME_TAKEN"},
		{renamed + "d1 room rename #ops name=#Dev", "= 13#3", "= 13#4"},
		{renamed + "d1 room rename #ops name=#dev", "= 13#4", "= 13#3"},
		{renamed + "d1 room rename #ops name=#general", "! E_NOT_ALLOWED", "! E_NAME_TAKEN"},
		{renamed + "d1 room free-name #dev name=#OPS = 13#3 @16; d1 room send #ops body=x",
			"! E_NO_SUCH_ROOM", "= 13#4"},
		{renamed + "d1 room messages #dev after=2", "= room=13 last=3 3:11:to-#Dev", "= room=13 last=3 3:11:to-#ops"},
		{renamed + "d1 room unsend 13#3", "! E_NOT_ALLOWED", "= 13#3"},
		{bothInRoom + "d2 room rename #ops name=#dev", "! E_NOT_ALLOWED", "= 13#4"},
		{many + "d1 room rename #ops name=#x", "! E_TOO_MANY_NAMES", "= 13#23"},
		{many + "d1 room rename #ops name=#r3", "= 13#23", "! E_TOO_MANY_NAMES"},
		{publicRoom + "a: d1 room rename #ops name=#dev; a info; d2 room join #dev", "= 13#3 uid=12", "= 13#2 uid=12"},

		{archived + "d2 room create #ops", "= 99#1", "! E_NAME_TAKEN"},
		{archived + "d1 room rename room=13 name=#x", "! E_NO_SUCH_ROOM", "= 13#5"},
		{archived + "d2 room create #dev = 17#1 @17; d1 room unarchive room=13", "! E_NAME_TAKEN", "= 13#5"},
		{archived + "d2 room unarchive room=13", "! E_NOT_MEMBER", "= 13#5"},
		{reopened + "d1 room send #dev body=x", "= 13#6", "! E_NO_SUCH_ROOM"},
		{reopened + "d1 room send #ops body=x", "! E_NO_SUCH_ROOM", "= 13#6"},
		{reopened + "d1 room unarchive #dev", "= 13#5", "= 13#6"},
		{privateRoom + "d1 room leave #ops = 13#2 uid=11 @15; d2 room unarchive room=13", "! E_NOT_ALLOWED", "= 13#3"},
	})
}

// A name has up to 80 characters in any script, and one normal form.
func TestRoomNames(t *testing.T) {
	const atLevel7 = publicRoom + "d1 room pin 13#2 = 13#2 @15;"
	longest := "#" + strings.Repeat("ä", maxRoomName)
	judgeAnswers(t, [][3]string{
		{atLevel7 + "d1 room create " + longest, "= 99#1", "! E_BAD_NAME"},
		{atLevel7 + "d1 room create " + longest + "a", "! E_BAD_NAME", "= 99#1"},
		// below level 7
		{"d1 room create " + longest + " ! E_BAD_NAME @13; d1 room create #a.b", "= 99#1", "! E_BAD_NAME"},
		{atLevel7 + "d1 room rename #ops name=#a\u202eb", "! E_BAD_NAME", "= 13#3"},
		{atLevel7 + "d1 room rename #ops name=#-a", "! E_BAD_NAME", "= 13#3"},
		{"d1 room create #Ärger = 13#1 @13; d2 room create #a\u0308rger", "! E_NAME_TAKEN", "= 99#1"},
	})
}

// While a history is shared, members read all of it. Their read marks stay behind their joins.
func TestSharedHistory(t *testing.T) {
	const (
		hidden  = sharedWithBob + "d1 room hide-history #ops = 13#5 @18;"
		readsM1 = "d2 room messages #ops after=1 limit=1"
	)
	judgeAnswers(t, [][3]string{
		{sharedWithBob + readsM1, "= room=13 last=4 2:11:m1", "= room=13 last=4 3:11:m2"},
		{hidden + readsM1, "= room=13 last=5 3:11:m2", "= room=13 last=5 2:11:m1"},
		{sharedWithBob + "d2 room send #ops body=x root=2", "= 13#5", "! E_NO_SUCH_MESSAGE"},
		{hidden + "d2 room pin 13#2", "! E_NO_SUCH_MESSAGE", "= 13#2"},
		{sharedWithBob + "d2 room mark-unread 13#0", "= 13#2", "= 13#0"},
		{sharedWithBob + "d1 room share-history #ops", "= 13#4", "= 13#5"},
		{sharedWithBob + "d1 room remove #ops name=bob = 13#4 uid=12 @18; d2 room messages room=13 after=1 limit=1",
			"= room=13", "= room=13 last=4 2:11:m1"},
		{publicRoom + "d1 room share-history #ops", "! E_NOT_ALLOWED", "= 13#3"},
		{privateRoom + "d1 room demote #ops name=ann = 13#2 uid=11 @15; d2 room share-history #ops",
			"! E_NOT_ALLOWED", "= 13#3"},
	})
}

// Feeds have the notices of changes. Edits of what was said before the join come only while the history may be shared.
func TestFeedsOfConfiguredRooms(t *testing.T) {
	const (
		gotM2     = "push 1 1 @15 joined 13#2; push 1 2 @16 room-message 13#3 11:m2;"
		gotNotice = sharedWithBob + gotM2 + "push 1 3 @17 room-message 13#4 11:shared;"
		hidden    = "d1 room hide-history #ops = 13#5 @18; push 1 4 @18 room-message 13#5 11:hidden;"
		editedM1  = "d1 room edit 13#2 body=x = 13#2 @20;"
		renamed   = bothInRoom + gotM2 + "d1 room rename #ops name=#dev = 13#4 @17;"
	)
	judgeFeeds(t, [][2]string{
		{gotNotice + editedM1 + "push 1 4 @20 room-edit 13#2 11:x*; phase drained", ""},
		{gotNotice + "d2 room leave #ops = 13#4 uid=12 @18; d1 room invite #ops name=bob = 13#4 uid=12 @19;" +
			editedM1 +
			"push 1 4 @18 left 13#4; push 1 5 @19 joined 13#4; push 1 6 @20 room-edit 13#2 11:x*", ""},
		{bothInRoom + gotM2 + editedM1 + "push 1 3 @20 room-edit 13#2 11:x*", RuleFeedOutsider},
		{gotNotice + hidden + editedM1 + "push 1 5 @20 room-edit 13#2 11:x*", RuleFeedOutsider},
		{gotNotice + hidden + "d1 room share-history #ops = 13#6 @19; push 1 5 @19 room-message 13#6 11:shared;" +
			editedM1 +
			"push 1 6 @20 room-edit 13#2 11:x*", ""},
		{gotNotice + editedM1 + "d1 room hide-history #ops = 13#5 @21; push 1 4 @20 room-edit 13#2 11:x*", ""},
		{gotNotice + editedM1 +
			"d1 room hide-history #ops = 13#5 @21; d1 room edit 13#2 body=y = 13#2 @22; push 1 4 @20 room-edit 13#2 11:y*",
			RuleFeedOutsider},
		{bothInRoom + gotM2 + editedM1 + "d1 room share-history #ops = 13#4 @21; push 1 3 @20 room-edit 13#2 11:x*",
			RuleFeedOutsider},
		{sharedWithBob + gotM2 + "phase drained", RuleFeedComplete},
		{renamed + "a: d1 room send #dev body=x; a info; push 1 3 @17 room-message 13#4 11:to-#dev; push 1 4 @18 room-message 13#5 11:x", ""},
		{renamed + "push 1 3 @17 room-message 13#4 11:to-#other", RuleFeedEarly},
	})
}
