package linearizability

import (
	"strings"
	"testing"
)

// Ann says m1 and m2 to Bob. Cat is a third account, which the answers may show to be an administrator.
const (
	annToBob   = "d1 send bob m1 = 11,12#1 @13; d1 send bob m2 = 11,12#2 @14;"
	catComes   = "d3 signup cat = 20 @20;"
	bobReports = annToBob + catComes + "d2 room report to=ann seq=1 = 13#1 @21;"
	opsDeleted = bothInRoom + "operator admin delete-room - room=13 to=#OPS = @17;"
	annErased  = "operator admin erase ann uid=11 = @22;"
	readOps    = "d2 room messages room=13 limit=9"
)

// Who may remove, report, delete and erase, and that nothing of it is read afterwards, while all else is.
func TestErasureAnswers(t *testing.T) {
	const (
		removed        = bothInRoom + "d2 room send #ops body=x = 13#4 @17; d1 room remove-message 13#4 = 13#4 @18;"
		privateGeneral = "d1 room archive #general = 2#1 @13; d1 room create-private #general = 14#1 @14;"
	)
	judgeAnswers(t, [][3]string{
		{removed + readOps, "= room=13 3:11:m2 4:12:* last=4", "= room=13 3:11:m2 4:12:x last=4"},
		{removed + readOps, "= room=13 3:11:m2 4:12:* last=4", "= room=13 3:11:* 4:12:* last=4"},
		{removed + "d2 room edit 13#4 body=y", "! E_UNSENT", "= 13#4"},
		{removed + "d2 room react 13#4 body=y", "! E_UNSENT", "= 13#4"},
		{removed + "d1 room remove-message 13#4", "! E_UNSENT", "= 13#4"},
		{bothInRoom + "d1 room remove-message 13#3", "= 13#3", "! E_NOT_ALLOWED"},
		{bothInRoom + "d2 room remove-message 13#2", "! E_NO_SUCH_MESSAGE", "= 13#2"},
		{bothInRoom + catComes + "d3 room remove-message 13#3", "! E_NO_SUCH_ROOM", "= 13#3"},
		{bothInRoom + "a: d1 room remove-message 13#3; a info;" + readOps + " = room=13 3:11:* last=3 @17;" + readOps,
			"= room=13 3:11:* last=3", "= room=13 3:11:m2 last=3"},

		{annToBob + "d2 room remove-message to=ann seq=1", "! E_NOT_ALLOWED", "= 13#1"},
		{bobReports + "d3 room remove-message 13#1 = 13#1 @22; d2 history 11,12 0 9", "= 1:11:* 2:11:m2 last 2",
			"= 1:11:m1 2:11:m2 last 2"},
		{bobReports + "d3 room remove-message 13#2", "! E_NO_SUCH_ROOM", "= 13#2"},
		{bobReports + "d3 room dismiss 13#1", "= 13#1", "! E_NO_SUCH_REPORT"},
		{bobReports + "d3 room dismiss 13#1 = 13#1 @22; d3 room remove-message 13#1", "! E_NO_SUCH_ROOM", "= 13#1"},
		{bobReports + "d2 delete erase = @22; d3 room dismiss 13#1", "! E_NO_SUCH_REPORT", "= 13#1"},

		{opsDeleted + readOps, "= room=13", "= room=13 3:11:m2 last=3"},
		{opsDeleted + "d1 room summary room=13", "! E_NO_SUCH_ROOM", "= 13#0 last=3"},
		{opsDeleted + "d2 room create #ops", "= 99#1", "! E_NAME_TAKEN"},
		{opsDeleted + "operator admin delete-room - room=13 to=#ops", "=", "! E_NO_SUCH_ROOM"},
		{opsDeleted + "operator admin keep-forever - room=13", "! E_NO_SUCH_ROOM", "="},
		{bothInRoom + "operator admin delete-room - room=13 to=#dev", "! E_NOT_CONFIRMED", "="},
		{"a: d1 room create #ops; a info; d2 room create #ops ! E_NAME_TAKEN @14; operator admin delete-room - room=0 to=#dev",
			"! E_NO_SUCH_ROOM", "! E_NOT_CONFIRMED"},
		{privateGeneral + "d1 delete = @15; operator admin delete-room - room=14 to=#general", "=", "! E_NO_SUCH_ROOM"},
		{bobReports + "operator admin delete-room - room=13 to=#ops", "! E_NO_SUCH_ROOM", "="},

		{bothInRoom + annErased + readOps, "= room=13 3:11:* last=3", "= room=13 3:11:m2 last=3"},
		{annToBob + "d1 delete erase = @15; d2 history 11,12 0 9", "= 1:11:* 2:11:* last 2", "= 1:11:* 2:11:m2 last 2"},
		{annToBob + "d1 delete = @15; d2 history 11,12 0 9", "= 1:11:m1 2:11:m2 last 2", "= 1:11:* 2:11:* last 2"},
		{annToBob + "d2 delete erase = @15; d1 history 11,12 0 9", "= 1:11:m1 2:11:m2 last 2",
			"= 1:11:* 2:11:* last 2"},
		{annErased + "d1 send bob m1", "! E_NO_SESSION", "= 11,12#1"},
		{annErased + "d2 list - - 9", "= Bob", "= ann Bob"},
		{"d1 delete = @15; d3 signup ann = 20 @20;" + annErased + "d3 send bob m1", "= 12,20#1", "! E_NO_SESSION"},
		{"operator admin erase ann uid=12", "! E_NO_SUCH_USER", "="},
	})
}

// A message goes by age only under a retention that covers it, and never comes back.
func TestRetentionAnswers(t *testing.T) {
	const (
		cluster = "operator admin retention - seconds=9 = @20;"
		inOps   = bothInRoom + "operator admin room-retention - room=13 seconds=9 = @20;"
		read    = "d2 history 11,12 0 9 "
		both    = "= 1:11:m1 2:11:m2 last 2"
		onlyM2  = "= 2:11:m2 last 2 first=2"
		opsKept = " = room=13 3:11:m2 first=3 last=3"
		opsGone = " = room=13 first=4 last=3"
	)
	judgeAnswers(t, [][3]string{
		{annToBob + read, both, onlyM2},
		{annToBob + cluster + read, onlyM2, "= 2:11:m2 last 2"},
		{annToBob + cluster + read, both, "= last 2 first=4"},
		{annToBob + cluster + read + onlyM2 + " @21;" + read, "= last 2 first=3", both},
		{annToBob + cluster + "d1 room edit to=bob seq=1 body=x ! E_NO_SUCH_MESSAGE @21;" + read, onlyM2, both},
		{annToBob + cluster + read + onlyM2 + " @21; d1 send bob r root=1", "! E_NO_SUCH_MESSAGE", "= 11,12#3"},
		{annToBob + cluster + "d1 send bob r root=1 ! E_NO_SUCH_MESSAGE @21;" + read, onlyM2, both},
		{annToBob + cluster + "operator admin retention - = @21; d1 send bob m3 = 11,12#3 @22;" + read,
			"= 3:11:m3 last 3 first=3", "= last 3 first=4"},
		{bobReports + "operator admin retention - seconds=9 = @22; d3 room dismiss 13#1 ! E_NO_SUCH_REPORT @23;" + read,
			onlyM2, both},
		{inOps + readOps + opsGone + " @21;" + readOps, opsGone, opsKept},
		{inOps + "d2 room summary #ops", "= 13#3 first=4 last=3", "= 13#2 first=4 last=3 unread=1"},
		{publicRoom + cluster + "d2 room summary #ops", "= 13#0 first=3 last=2", "= 13#2 first=3 last=2"},
		{inOps + "d1 send bob m1 = 11,12#1 @21;" + read, "= 1:11:m1 last 1", "= last 1 first=2"},
		{bothInRoom + "operator admin keep-forever - room=13 = @19;" + cluster + readOps, opsKept, opsGone},
		{bothInRoom + readOps, opsKept, "= room=13 3:11:m2 first=2 last=3"},
		{inOps + "d1 room send #ops body=r root=3 = 13#4 @21; d2 room thread #ops root=3",
			"= room=13 4:11:r:3 first=4 last=4", "= room=13 4:11:r:3 last=4"},
	})
}

// No message goes before it is as old as the retention, by the recorder's clock or by the times in the log.
func TestRetentionErasesNothingEarly(t *testing.T) {
	const (
		set  = "operator admin retention - seconds=10 = @13;"
		read = "d2 history 11,12 0 9 "
		aged = set + "d1 send bob m1 = 11,12#1 @14; wait 4s; d1 send bob m2 = 11,12#2 @15; wait 6s;"
		log  = aged + "d1 passwd = @17; entry @14 d1 2 1000; entry @15 d1 3 5000; entry @17 d1 4 11000;"
		push = "sub 1 d2 0; push 1 1 @14 erased 11,12#1;"

		byDate     = set + "operator admin age-by-date - = @14;"
		importGone = oldHidden + finishedOld + "d2 room messages room=22 limit=9 = room=22 first=3 last=2 @26"
	)
	timed := never0
	timed.Clock = ClockMono
	for _, test := range []struct {
		meta Meta
		text string
		want Verdict
	}{
		{timed, aged + read + "= 2:11:m2 last 2 first=2 @16", Pass},
		{timed, aged + read + "= last 2 first=3 @16", Illegal},
		{withoutPositions(timed), aged + read + "= last 2 first=3 @16", Illegal},
		{timed, aged + "operator admin retention - seconds=60 = @16; wait 9s;" + read + "= 2:11:m2 last 2 first=2 @17",
			Pass},
		{timed, aged + "operator admin retention - seconds=60 = @16; wait 9s;" + read + "= last 2 first=3 @17",
			Illegal},
		{timed, set + importGone, Illegal},
		{timed, byDate + importGone, Pass},
		{timed, byDate + "operator admin age-from-import - = @15;" + importGone, Illegal},
		{timed, byDate + "d1 send bob m1 = 11,12#1 @15;" + read + "= last 1 first=2 @16", Illegal},
		{timed, aged + push + "push 1 2 @15 11,12#2 11:m2", Pass},
		{timed, aged + push + "push 1 2 @15 erased 11,12#2", Illegal},
		{never0, "a: " + read + ";" + log + "a = 2:11:m2 last 2 first=2 @16", Pass},
		{never0, "a: " + read + ";" + log + "a = last 2 first=3 @16", PositionContract},
	} {
		if r := checkFile(t, test.meta, annAndBob+"phase whole;"+test.text); r.Verdict != test.want ||
			strings.Contains(r.String(), "a bug") {
			t.Errorf("%s\nwant %v, got %v", test.text, test.want, r)
		}
	}
}

// A feed may show a message as erased if a command explains that. The erased message still takes its turn.
func TestErasureFeeds(t *testing.T) {
	const (
		joined   = "push 1 1 @15 joined 13#2;"
		gotM2    = joined + "push 1 2 @16 room-message 13#3 11:m2;"
		retained = "operator admin retention - seconds=9 = @30;"
		saidM3   = "d1 room send #ops body=m3 = 13#4 @17;"
		editedM2 = "d1 room edit 13#3 body=x = 13#3 @17;"
		gotEdit  = "push 1 3 @17 room-edit 13#3 11:x*"
		toAll    = "d1 room send #general body=m1 = 2#1 @13; d1 room send #general body=m2 = 2#2 @14;"
	)
	judgeFeeds(t, [][2]string{
		{bothInRoom + gotM2 + "d2 room remove-message 13#3 = 13#3 @17; push 1 3 @17 room-edit 13#3 11:*", ""},
		{bobReports + "d3 room remove-message 13#1 = 13#1 @22; push 1 1 @13 11,12#1 11:*; push 1 2 @14 11,12#2 11:m2; push 1 3 @22 edit 13#1 11:*", ""},
		{opsDeleted + joined + "push 1 2 @16 room-erased 13#3; push 1 3 @17 left 13#3; phase drained", ""},
		{opsDeleted + "phase drained", ""}, // the join was still deferred
		{annToBob + "push 1 1 @13 11,12#1 11:m1;" + annErased + "sub 2 d2 0; push 2 1 @13 11,12#1 11:*", ""},
		{annToBob + "push 1 1 @13 11,12#1 11:m1;" + retained +
			"sub 2 d2 0; push 2 1 @13 erased 11,12#1; push 2 2 @14 11,12#2 11:m2", ""},
		{annToBob + "d1 room edit to=bob seq=1 body=x = 13#1 @15;" + retained +
			"push 1 1 @13 erased 11,12#1; push 1 2 @14 11,12#2 11:m2; push 1 3 @15 erased 11,12#1; phase drained", ""},
		{toAll + retained + "push 1 1 @13 room-erased 2#1; push 1 2 @14 room-message 2#2 11:m2; phase drained", ""},
		{bothInRoom + bobRemoved + "d1 room edit 13#3 body=x = 13#3 @18;" + joined +
			"push 1 2 @16 room-message 13#3 11:REPLACED*", ""},
		{annToBob + retained + "push 1 1 @13 upgrade; push 1 2 @14 11,12#2 11:m2; phase drained", ""},

		{bothInRoom + joined + "push 1 2 @16 room-message 13#3 11:REPLACED*", RuleFeedAgreement},
		{annToBob + "push 1 1 @13 11,12#1 11:*;" + annErased, RuleFeedAgreement},
		{bothInRoom + gotM2 + annErased + "push 1 3 @22 room-edit 13#3 11:*", RuleFeedAgreement},
		{bothInRoom + gotM2 + "push 1 3 @17 left 13#3; operator admin delete-room - room=13 to=#ops = @17",
			RuleFeedAgreement},
		{annToBob + "push 1 1 @13 11,12#1 11:m1;" + retained + "sub 2 d2 0; push 2 1 @13 erased 11,12#2",
			RuleFeedAgreement},
		{annToBob + "push 1 1 @13 erased 11,12#1", RuleFeedErased},
		{annToBob + "push 1 1 @13 erased 11,12#1;" + retained, RuleFeedErased},
		{annToBob + "d1 room create #b = 15#1 @15; operator admin room-retention - room=15 seconds=9 = @16; push 1 1 @13 erased 11,12#1",
			RuleFeedErased},
		{bothInRoom + joined + "push 1 2 @16 room-erased 13#3", RuleFeedErased},
		{annToBob + annErased + "push 1 1 @13 11,12#1 11:*; push 1 2 @14 11,12#2 11:m2", RuleFeedErased},
		{bothInRoom + editedM2 + "d1 room unsend 13#3 = 13#3 @18;" + joined + "push 1 2 @16 room-message 13#3 11:*;" +
			gotEdit, RuleFeedErased},
		{bothInRoom + editedM2 + retained + joined + "push 1 2 @16 room-erased 13#3;" + gotEdit, RuleFeedErased},
		{annToBob + "push 1 1 @13 upgrade; push 1 2 @14 11,12#2 11:m2", RuleFeedGap},
		{annToBob + retained + "push 1 1 @14 erased 11,12#2", RuleFeedGap},
		{bothInRoom + saidM3 + retained + joined + "push 1 2 @17 room-erased 13#4", RuleFeedGap},
		{bothInRoom + saidM3 + retained + joined + "push 1 2 @16 room-erased 13#3; phase drained", RuleFeedComplete},
	})
}

// Whichever byte of a file with erasures is changed, the judge refuses it or comes to a verdict, and its engines agree.
func FuzzErasureHistory(f *testing.F) {
	fuzzFile(f, annAndBob+bobReports+`d3 room remove-message 13#1 = 13#1 @22; a: d3 admin retention - seconds=9; a info
		d2 history 11,12 0 9 = 2:11:m2 last 2 first=2 @24; sub 1 d2 0; push 1 1 @13 erased 11,12#1; d1 room create #ops = 25#1 @25
		d3 admin keep-forever - room=25 = @26; d3 admin delete-room - room=25 to=#ops = @27; d3 admin erase ann uid=11 = @28
		push 1 2 @14 11,12#2 11:*; push 1 3 @22 erased 11,12#1; phase drained`, 8)
}
