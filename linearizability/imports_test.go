package linearizability

import "testing"

// An import has brought Cat and the label 21, and has begun conversation 22.
const (
	catImported = "operator admin import-member cat = uid=20 @20; operator admin import-label ann = uid=21 @21;"
	twoImported = "operator admin import-message - room=22 seq=1 uid=20 body=i1 = @23;" +
		"operator admin import-message - room=22 seq=2 uid=12 body=i2 root=1 edited = @24;"
	oldHidden  = catImported + "operator admin import-begin - to=#old = room=22 @22;" + twoImported
	oldPrivate = catImported + "operator admin import-begin-private - to=#old = room=22 @22;" + twoImported
	pairHidden = catImported + "operator admin import-begin-private - to=#pair conv=12,20 = room=22 @22;" +
		twoImported
	finishedOld  = "operator admin import-finish - room=22 to=#old names=@20,12 = @25;"
	restoredOld  = oldPrivate + "operator admin import-finish - room=22 to=#old names=@20/1,12/2 = @25;"
	finishedPair = pairHidden + "operator admin import-finish - room=22 = @25;"
)

// Imported accounts are what their roles say, and a conversation appears whole and read, or not at all.
func TestImportAnswers(t *testing.T) {
	const (
		read    = "d2 room messages room=22 limit=9"
		both    = "= room=22 1:20:i1 2:12:i2*:1 last=2"
		group   = oldPrivate + "operator admin import-finish - room=22 names=11,12,20 = @25;"
		general = oldHidden + "operator admin import-finish - room=22 to=#general names=20 = @25;"
		system  = oldHidden +
			"operator admin import-notice - room=22 seq=3 body=n = @25; operator admin import-notice - room=22 seq=4 uid=12 body=n = @26;" +
			"operator admin import-message - room=22 seq=5 uid=21 = @27; operator admin import-finish - room=22 to=#old names=12 = @28;"
	)
	judgeAnswers(t, [][3]string{
		{catImported + "d2 list - - 9", "= ann Bob cat", "= ann Bob"},
		{catImported + "d2 room members #general", "= room=2 names=ann,Bob,cat", "= room=2 names=ann,Bob"},
		{catImported + "d3 use-reset cat", "= 20 2 0", "= 21 2 0"},
		{catImported + "d2 send ann m", "= 11,12#1", "= 12,21#1"},
		{catImported + "operator admin import-member cat = @22; d3 signup cat", "! E_NAME_TAKEN", "= 99"},
		{"operator admin import-member bob", "! E_NAME_TAKEN", "= uid=99"},
		{"operator admin import-guest cat = uid=20 @20; d3 use-reset cat = 20 2 0 @21; d3 send bob m",
			"! E_NO_SUCH_USER", "= 12,20#1"},

		{oldHidden + read, "= room=22", both},
		{oldHidden + "d2 room join #old", "! E_NO_SUCH_ROOM", "= 22#2 uid=12"},
		{oldHidden + "d2 room unarchive room=22", "! E_NO_SUCH_ROOM", "= 22#3"},
		{oldHidden + finishedOld + read, both, "= room=22 1:20:i1 last=1"},
		{oldHidden + finishedOld + read, both, "= room=22 1:20:i1 2:12:i2:1 last=2"},
		{oldHidden + finishedOld + read, both, "= room=22 1:12:i1 2:12:i2*:1 last=2"},
		{oldHidden + "operator admin import-message - room=22 seq=2 uid=12 body=other = @25; operator admin import-finish - room=22 to=#old = @26;" + read,
			both, "= room=22 1:20:i1 2:12:i2*:1 3:12:other last=3"},
		{oldHidden + finishedOld + "d2 room summary #old", "= 22#2 last=2", "= 22#0 last=2 unread=1"},
		{oldHidden + finishedOld + "d2 room members #old", "= room=22 names=Bob,@cat", "= room=22 names=Bob,cat"},
		{oldHidden + finishedOld + "d2 room send #old body=x", "= 22#3", "= 22#1"},
		{oldHidden + finishedOld + "d2 room edit 22#2 body=x", "= 22#2", "! E_NOT_ALLOWED"},
		{oldHidden + "operator admin import-finish-archived - room=22 to=#old names=12 = @25; d2 room send #old body=x",
			"! E_NO_SUCH_ROOM", "= 22#3"},
		{oldHidden + "d1 room create #old = 25#1 @25; operator admin import-finish - room=22 to=#old",
			"! E_NAME_TAKEN", "="},
		{oldPrivate + finishedOld + read, both, "= room=22 first=3 last=2"},
		{oldPrivate + finishedOld + "d1 room messages room=22 limit=9", "= room=22", both},
		{restoredOld + read, "= room=22 2:12:i2*:1 first=2 last=2", both},
		{restoredOld + read, "= room=22 2:12:i2*:1 first=2 last=2", "= room=22 first=3 last=2"},
		{system + "d2 room messages room=22 after=2 limit=9", "= room=22 3:0:n 4:12:n 5:21:* last=5",
			"= room=22 3:11:n 4:12:n 5:21:* last=5"},
		{system + "d2 room edit 22#4 body=x", "! E_NOT_ALLOWED", "= 22#4"},
		{general + "d1 room send #general body=x", "= 22#3", "= 2#1"},
		{"operator admin import-begin - to=#general = room=13 @13; operator admin import-finish - room=13 to=#general names=@12 = @14;" + general +
			"d2 room members #general", "= room=22 names=ann,Bob,cat", "= room=22 names=ann,@Bob,cat"},
		{oldHidden + "operator admin room-retention - room=22 seconds=9 = @25; operator admin import-finish - room=22 to=#general = @26;" + read,
			"= room=22 first=3 last=2", "= room=22 first=4 last=3"},
		{group + "d1 room send to=bob,cat body=x", "= 22#3", "= 99#1"},

		{pairHidden + "d2 history 12,20 0 9", "= last 0", "= 1:20:i1 2:12:i2* last 2"},
		{finishedPair + "d2 history 12,20 0 9", "= 1:20:i1 2:12:i2* last 2", "= 1:20:other 2:12:i2* last 2"},
		{finishedPair + "d2 send cat m", "= 12,20#3", "= 12,20#1"},
		{finishedPair + read, both, "= room=22"},
		{finishedPair + "d1 room messages room=22 limit=9", "= room=22", both},
		{pairHidden + "d2 send cat m = 12,20#1 @25; operator admin import-finish - room=22", "! E_NAME_TAKEN", "="},
	})
}

// No feed has what was imported. What follows goes to the members, from the next number on.
func TestImportsInFeeds(t *testing.T) {
	const (
		catIn   = "d3 use-reset cat = 20 2 0 @26;"
		inRoom  = oldPrivate + finishedOld + catIn + "d3 room send #old body=x = 22#3 @27;"
		without = oldPrivate + "operator admin import-finish - room=22 to=#old names=20 = @25;" + catIn +
			"d3 room send #old body=x = 22#3 @27;"
		direct = finishedPair + catIn + "d3 send bob x = 12,20#3 @27;"
	)
	judgeFeeds(t, [][2]string{
		{inRoom + "push 1 1 @27 room-message 22#3 20:x; phase drained", ""},
		{oldHidden + "operator admin room-retention - room=2 seconds=9 = @25; operator admin import-finish - room=22 to=#general = @26;" +
			"d1 room send #general body=x = 22#3 @27; push 1 1 @27 room-erased 22#3", ""},
		{oldHidden + "d1 room create #b = 25#1 @25; operator admin room-retention - room=25 seconds=9 = @26;" +
			"operator admin import-finish - room=22 to=#general = @27; d1 room send #general body=x = 22#3 @28; push 1 1 @28 room-erased 22#3",
			RuleFeedErased},
		{inRoom + "phase drained", RuleFeedComplete},
		{inRoom + "push 1 1 @23 room-message 22#1 20:i1", "imported"},
		{inRoom + "d3 room send #old body=y = 22#4 @28; push 1 1 @28 room-message 22#4 20:y", RuleFeedGap},
		{inRoom + "d3 room edit 22#1 body=e = 22#1 @28; push 1 1 @27 room-message 22#3 20:x; push 1 2 @28 room-edit 22#1 20:e*", ""},
		{without + "push 1 1 @27 room-message 22#3 20:x", RuleFeedOutsider},
		{direct + "push 1 1 @27 12,20#3 20:x; phase drained", ""},
		{direct + "d3 room edit 22#1 body=e = 22#1 @28; push 1 1 @27 12,20#3 20:x; push 1 2 @28 edit 22#1 20:e*", ""},
		{direct + "phase drained", RuleFeedComplete},
		{direct + "push 1 1 @23 12,20#1 20:i1", RuleFeedEarly},
	})
}
