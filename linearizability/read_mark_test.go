package linearizability

import (
	"fmt"
	"testing"
)

// A mark that was put before more own messages than the servers keep follows the rule of either feature
// level, and no other.
func TestReadMarkBeforeKeptMessages(t *testing.T) {
	many := bothInRoom
	for i := range keptOwn + 2 {
		many += fmt.Sprintf("d2 room send #ops body=b%d = 13#%d @%d;", i, 4+i, 17+i)
	}
	back := many + "d2 room mark-unread 13#2 = 13#2 @90;"
	wrote := back + "d2 room send #ops body=more = 13#38 @91;"
	again := publicRoom +
		"d2 room join #ops = 13#2 uid=12 @15; d2 room send #ops body=b = 13#3 @16; d2 room leave #ops = 13#3 uid=12 @17;" +
		"d2 room join #ops = 13#3 uid=12 @18; d2 room mark-unread 13#0 = 13#0 @19;"
	for _, test := range [][4]string{ // the call; its answer at level 6, at level 7, and at none
		{back + "d2 room summary #ops", "= 13#2 last=37 unread=3", "= 13#2 last=37 unread=1",
			"= 13#2 last=37 unread=2"},
		{wrote + "d2 room summary #ops", "= 13#6 last=38", "= 13#2 last=38 unread=1", "= 13#2 last=38 unread=4"},
		{wrote + "d2 room mark-read 13#3", "= 13#6", "= 13#3", "= 13#4"},
		{again + "d2 room summary #ops", "= 13#0 last=3 unread=3", "= 13#0 last=3 unread=2", "= 13#0 last=3 unread=1"},
	} {
		judgeBothWays(t, "phase whole;"+test[0]+" "+test[1]+" @99", Pass, "")
		judgeBothWays(t, "phase whole;"+test[0]+" "+test[2]+" @99", Pass, "")
		judgeBothWays(t, "phase whole;"+test[0]+" "+test[3]+" @99", Illegal, "")
	}
}

// The servers do not keep the numbers of imported messages, so a mark that is put before one stays.
func TestReadMarkBeforeImportedMessages(t *testing.T) {
	// in a conversation that is older than read marks, nearly any mark fits
	const hasMarks = "d1 room mark-read 2#0 = 2#0 @13;"
	wrote := hasMarks + finishedPair + "d2 room mark-unread 22#0 = 22#0 @26;"
	for i := range keptOwn {
		wrote += fmt.Sprintf("d2 send cat b%d = 12,20#%d @%d;", i, 3+i, 27+i)
	}
	judgeAnswers(t, [][3]string{{wrote + "d2 room mark-unread 22#9", "= 22#0", "= 22#2"}})
}

// A notice of a new member moves the mark of whoever has nothing unread, and the two rules may disagree about that.
func TestNoticeAfterMarkBeforeKeptMessages(t *testing.T) {
	calls := privateRoom + "d1 room invite #ops name=bob = 13#2 uid=12 @15; d1 room send #ops body=unread = 13#3 @16;"
	for i := range keptOwn + 2 {
		calls += fmt.Sprintf("d2 room send #ops body=b%d = 13#%d @%d;", i, 4+i, 17+i)
	}
	calls += "d2 room mark-unread 13#2 = 13#2 @90; d2 room send #ops body=more = 13#38 @91; d3 signup cat = 92 @92;" +
		"d1 room invite #ops name=cat = 13#38 uid=92 last=39 @93; d2 room summary #ops"
	judgeBothWays(t, "phase whole;"+calls+" = 13#2 last=39 unread=2 @99", Pass, "")
	judgeBothWays(t, "phase whole;"+calls+" = 13#39 last=39 @99", Pass, "") // the mark was put at level 6
	judgeBothWays(t, "phase whole;"+calls+" = 13#6 last=39 unread=1 @99", Illegal, "")
}

// If only own messages are behind such a mark, the notice moves it from level 7 on. At level 6, two of them are unread.
func TestNoticeAfterMarkBeforeOnlyOwnMessages(t *testing.T) {
	calls := "phase whole;" + privateRoom + "d1 room invite #ops name=bob = 13#2 uid=12 @15;"
	for i := range keptOwn + 2 {
		calls += fmt.Sprintf("d2 room send #ops body=b%d = 13#%d @%d;", i, 3+i, 17+i)
	}
	calls += "d2 room mark-unread 13#2 = 13#2 @90; d3 signup cat = 92 @92; d1 room invite #ops name=cat = 13#36 uid=92 last=37 @93;"
	for _, test := range [][4]string{ // the call; its answer at level 6, at level 7, and at none
		{"d2 room summary #ops", "= 13#2 last=37 unread=3", "= 13#37 last=37", "= 13#2 last=37 unread=1"},
		{"d2 room mark-read 13#3", "= 13#3", "= 13#37", "= 13#36"},
	} {
		judgeBothWays(t, calls+test[0]+" "+test[1]+" @99", Pass, "")
		judgeBothWays(t, calls+test[0]+" "+test[2]+" @99", Pass, "")
		judgeBothWays(t, calls+test[0]+" "+test[3]+" @99", Illegal, "")
	}
}
