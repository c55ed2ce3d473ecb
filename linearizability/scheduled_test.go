package linearizability

import (
	"fmt"
	"strings"
	"testing"
)

// Ann schedules item 20: for Bob, for their room, or as a reminder.
const (
	forBob   = "d1 room schedule to=bob body=s1 = seq=20 @20;"
	forRoom  = bothInRoom + "d1 room schedule #ops body=s1 = seq=20 @20;"
	forAnn   = "d1 room remind-me body=r1 = seq=20 @20;"
	weekly   = bothInRoom + "d1 room remind #ops body=r1 repeats = seq=20 @20;"
	bobReads = "d2 history 11,12 0 9"
	annReads = "d1 history 11 0 9"
	roomPage = "d2 room messages room=13 after=3 limit=9"

	cancelled = "d1 room cancel seq=20 = seq=20 @21;"
	changed   = "d1 room change-text seq=20 body=s2 = seq=20 @21;"
	sawS1     = bobReads + " = 1:11:s1@25 last 1 @25;"
	reminder  = "1:0:Reminder^~r1@25"
	sawR1     = annReads + " = " + reminder + " last 1 @25;"
	isGone    = "! E_GONE"
)

// A scheduled message comes at most once, with its last text, and not after it was cancelled.
func TestScheduledAnswers(t *testing.T) {
	judgeAnswers(t, [][3]string{
		{forBob + bobReads, "= 1:11:s1@25 last 1", "= 1:11:s1@25 2:11:s1@26 last 2"},
		{forBob + bobReads, "= last 0", "= 1:11:other@25 last 1"},
		{forBob + bobReads, "= 1:11:s1 last 1", "= 1:11:s1 2:11:s1 last 2"},
		{forBob + bobReads, "= 1:11:s1@25 last 1", "= 1:12:s1@25 last 1"},
		{forBob + annReads, "= last 0", "= 1:11:s1@25 last 1"},
		{forBob + sawS1 + bobReads, "= 1:11:s1@25 last 1", "= last 0"},
		{forBob + cancelled + bobReads, "= last 0", "= 1:11:s1@25 last 1"},
		{forBob + changed + bobReads, "= 1:11:s2@25 last 1", "= 1:11:s1@25 last 1"},
		{forBob + "d1 room change-time seq=20 = seq=20 @21;" + bobReads, "= 1:11:s1@25 last 1", "= 1:11:@25 last 1"},
		{forBob + "a: d1 room change-text seq=20 body=s2; a info;" + bobReads, "= 1:11:s2@25 last 1",
			"= 1:11:s1@24 2:11:s2@25 last 2"},
		{forBob + "a: d1 room cancel seq=20; a info;" + sawS1 + "d1 room send-now seq=20", isGone, "= 25#2"},
		{"a: d1 room schedule to=bob body=s1; a info;" + bobReads, "= 1:11:s1@25 last 1",
			"= 1:11:s1@25 2:11:s1@26 last 2"},
		{"a: d1 room schedule to=bob body=s1; a info; d1 room cancel seq=20 = seq=20 @21;" + bobReads, "= last 0",
			"= 1:11:s1@25 last 1"},
		{"d1 room schedule to=bob body=s1 ! E_BAD_TIME @20;" + strings.Repeat(bobReads+" = last 0 @20;", 20) + bobReads,
			"= last 0",
			"= 1:11:s1@25 last 1"},

		{forBob + sawS1 + "d1 room cancel seq=20", isGone, "= seq=20"},
		{forBob + sawS1 + "d1 room change-text seq=20 body=s2", isGone, "= seq=20"},
		{forBob + "d1 room cancel seq=20", isGone, "= seq=21"},
		{forBob + "d2 room cancel seq=20", isGone, "= seq=20"},
		{forBob + cancelled + "d1 room cancel seq=20", isGone, "= seq=20"},
		{forBob + "d1 room cancel seq=20 ! E_GONE @22;" + bobReads, "= 1:11:s1@21 last 1", "= last 0"},
		{forBob + "d1 room cancel seq=20 ! E_GONE @22; d2 send ann m", "= 11,12#2", "= 11,12#1"},
		{forBob + "d2 send ann m", "= 11,12#2", "= 11,12#3"},
		{forBob + cancelled + "d2 send ann m", "= 11,12#1", "= 11,12#2"},
	})
}

// A delivery that was seen explains no other number. One that only an answer shows explains its own.
func TestDeliveryFillsOnePlace(t *testing.T) {
	judgeBothWays(t, "phase whole;"+forBob+sawS1+"d2 send ann m = 11,12#3 @30", Illegal, RuleHole)
	judgeBothWays(t, "phase whole;"+forBob+"d1 room send-now seq=20 = 25#1 @25; d2 send ann m = 11,12#2 @30", Pass, "")
}

// Messages with one text are told apart, whoever has sent or scheduled them.
func TestScheduledTextsMayRepeat(t *testing.T) {
	const twice = forBob + "d1 room schedule to=bob body=s1 = seq=21 @21;"
	judgeAnswers(t, [][3]string{
		{twice + bobReads, "= 1:11:s1@25 2:11:s1@26 last 2", "= 1:11:s1@25 2:11:s1@26 3:11:s1@27 last 3"},
		{twice + sawS1 + "d1 room cancel seq=20 = seq=20 @26; d1 room cancel seq=21", isGone, "= seq=21"},
		{forBob + "d1 send bob s1 = 11,12#1 @21;" + bobReads, "= 1:11:s1@21 2:11:s1@25 last 2",
			"= 1:11:s1@21 2:11:s1@25 3:11:s1@26 last 3"},
		{forBob + "a: d1 send bob s1; a info;" + sawS1 + "d1 room cancel seq=20 = seq=20 @26;" + bobReads,
			"= 1:11:s1@25 last 1",
			"= 1:11:s1@25 2:11:s1@27 last 2"},
	})
}

// Send now is a send of the item's text, and uses the item up.
func TestSendNow(t *testing.T) {
	const sentNow = "d1 room send-now seq=20 = 25#1 @25;"
	judgeAnswers(t, [][3]string{
		{forBob + "d1 room send-now seq=20", "= 99#1", "= 99#2"},
		{forBob + changed + sentNow + bobReads, "= 1:11:s2@25 last 1", "= 1:11:s1@25 last 1"},
		{forBob + sentNow + bobReads, "= 1:11:s1@25 last 1", "= 1:11:s1@25 2:11:s1@26 last 2"},
		{forBob + sentNow + "d1 room send-now seq=20", isGone, "= 25#2"},
		{forBob + "d1 block bob = 12 @21; d1 room send-now seq=20", "! E_BLOCKED", "= 99#1"},
		{forRoom + "d1 room send-now seq=20", "= 13#4", "= 14#4"},
		{forRoom + "d1 room archive #ops = 13#4 @21; d1 room send-now seq=20", "! E_NO_SUCH_ROOM", "= 13#5"},
		{forAnn + sentNow + annReads, "= " + reminder + " last 1", "= 1:11:Reminder^~r1@25 last 1"},
		{weekly + "d1 room send-now seq=20 = 13#4 @21; d1 room send-now seq=20", "= 13#5", isGone},
	})
}

// The writer must be allowed to write there both when it schedules and when the message is sent. The target is the one
// of the first moment.
func TestScheduledRights(t *testing.T) {
	const (
		bobPlans = bothInRoom + "d2 room schedule #ops body=s1 = seq=20 @20;"
		annPage  = "d1 room messages room=13 after=3 limit=9"
		nothing  = " = room=13 last=3 @30;"
		byBob    = "= room=13 4:12:s1 last=4"
	)
	judgeAnswers(t, [][3]string{
		{publicRoom + "d2 room schedule #ops body=s1", "! E_NOT_MEMBER", "= seq=99"},
		{"d1 room schedule to=cat body=s1", "! E_NO_SUCH_USER", "= seq=99"},
		{forRoom + roomPage, "= room=13 4:11:s1 last=4", "= room=13 4:11:s1:2 last=4"},
		{bothInRoom + "d1 room schedule #ops body=s1 root=3 = seq=20 @20; d2 room thread #ops root=3 limit=9",
			"= room=13 3:11:m2 4:11:s1:3 last=4", "= room=13 3:11:m2 last=4"},
		{bobPlans + "d2 room leave #ops = 13#3 uid=12 @21;" + annPage, "= room=13 last=3", byBob},
		{bobPlans + "d2 room leave #ops = 13#3 uid=12 @21; d1 room invite #ops name=bob = 13#3 uid=12 @22;" + annPage,
			byBob,
			"= room=13 4:11:s1 last=4"},
		{bobPlans + "d1 admin suspend bob = @21;" + annPage + nothing + annPage, "= room=13 last=3", byBob},
		{bobPlans + "d2 delete = @21;" + annPage + nothing + annPage, "= room=13 last=3", byBob},
		{bobPlans + "d2 logout = @21;" + annPage + nothing + annPage, byBob, "= room=13 4:12:s2 last=4"},
		{forRoom + "d1 room rename #ops name=#dev = 13#4 @21; d1 room free-name #dev name=#ops = 13#4 @22;" +
			"d1 room create #ops = 23#1 @23;" +
			"d1 room messages", "room=13 after=4 limit=9 = room=13 5:11:s1 last=5",
			"room=23 after=1 limit=9 = room=23 2:11:s1 last=2"},
		{forBob + "d2 delete = @21; d3 signup bob = 22 @22; d3 history 11,22 0 9", "= last 0", "= 1:11:s1@25 last 1"},
		{catComes + "d1 room schedule to=bob,cat body=s1 = seq=21 @21; d2 room send to=ann,cat body=m",
			"= 22#2", "= 22#3"},
		{withBot + "token-b room schedule to=bob body=s1 = seq=21 @21; d2 history 12,20 0 9", "= 1:20:s1@25 last 1",
			"= 1:20:s1@25 2:20:s1@26 last 2"},
		{withBot + "token-b room schedule to=bob body=s1 = seq=21 @21; d1 admin bot-token robo = @22; d2 history 12,20 0 9 = last 0 @22;" +
			"d2 history 12,20 0 9", "= last 0", "= 1:20:s1@25 last 1"},
	})
}

// An own reminder is an unread message of the servers. It comes again only if it is put off, or repeats.
func TestReminders(t *testing.T) {
	const (
		again = " 2:0:Reminder^~r1@30 last 2"
		about = bothInRoom + "d1 room remind-me seq=3 body=r1 = seq=20 @20;" + annReads
		late  = "Scheduled~message~20~to~bob~was~sent~late."
	)
	judgeAnswers(t, [][3]string{
		{forAnn + annReads, "= " + reminder + " last 1", "= " + reminder + again},
		{forAnn + annReads, "= " + reminder + " last 1", "= 1:0:r1@25 last 1"},
		{forAnn + "d2 history 12 0 9", "= last 0", "= " + reminder + " last 1"},
		{forAnn + sawR1 + "d1 room put-off seq=20 = seq=20 @26;" + annReads, "= " + reminder + again,
			"= " + reminder + " last 3"},
		{forAnn + sawR1 + "d1 room done seq=20 = seq=20 @26; d1 room put-off seq=20", isGone, "= seq=20"},
		{forAnn + sawR1 + "d1 room cancel seq=20", isGone, "= seq=20"},
		{forAnn + sawR1 + "d1 room edit to=ann seq=1 body=x", "! E_NOT_ALLOWED", "= 25#1"},
		{"operator admin set max-body=2 = @19;" + forAnn + annReads, "= " + reminder + " last 1",
			"= 1:0:Reminder^~r2@25 last 1"},
		{about, "= 1:0:Reminder~about~message~3~in~#ops^~r1@25 last 1",
			"= 1:0:Reminder~about~message~2~in~#ops^~r1@25 last 1"},
		{weekly + roomPage, "= room=13 4:11:Reminder^~r1 5:11:Reminder^~r1 last=5", "= room=13 4:11:r1 last=4"},
		{weekly + cancelled + roomPage + " = room=13 last=3 @21;" + roomPage, "= room=13 last=3",
			"= room=13 4:11:Reminder^~r1 last=4"},
		{weekly + changed + roomPage + " = room=13 last=3 @21;" + roomPage, "= room=13 4:11:Reminder^~s2 last=4",
			"= room=13 4:11:Reminder^~r1 last=4"},

		{forBob + annReads, "= 1:0:" + late + "@25 last 1", "= 1:0:" + late + "@25 2:0:" + late + "@26 last 2"},
		{forBob + "d2 history 12 0 9", "= last 0", "= 1:0:" + late + "@25 last 1"},
		{forBob + cancelled + annReads + " = last 0 @21;" + annReads, "= last 0", "= 1:0:" + late + "@25 last 1"},
		{forBob + "d1 send ann m", "= 11#2", "= 11#3"},
	})
}

// A reminder that repeats comes once for each occurrence. The recorder's clock tells how many there may have been, or
// else the log.
func TestOnceForEachOccurrence(t *testing.T) {
	const (
		twice     = roomPage + " = room=13 4:11:Reminder^~r1 5:11:Reminder^~r1 last=5 @30"
		delivered = "operator room deliver seq=20 body=Reminder^~r1 after=1000 = 13#4 @21; operator room deliver seq=20 body=Reminder^~r1 "
	)
	mono := never0
	mono.Clock = ClockMono
	for text, want := range map[string]Verdict{
		twice: Illegal, "wait 3600s;" + twice: Illegal, "wait 86400s;" + twice: Pass,
		delivered + "after=2000 = 13#5 @22": Pass, delivered + "after=1000 = 13#5 @22": Illegal,
	} {
		if r := checkFile(t, mono, annAndBob+"phase whole;"+weekly+text); r.Verdict != want {
			t.Errorf("%s: want %v, got %v", text, want, r)
		}
	}
}

// A history that records deliveries must record them all, and each is held to the rules.
func TestRecordedDeliveries(t *testing.T) {
	const (
		deliver = "operator room deliver seq=20 conv=11,12"
		other   = "d1 room schedule to=bob body=s3 = seq=22 @22;"
	)
	judgeAnswers(t, [][3]string{
		{forBob + changed + deliver, "body=s2 = 99#1", "body=s1 = 99#1"},
		{forBob + "operator room deliver seq=20 body=s1", "conv=11,12 = 99#1", "conv=11 = 99#1"},
		{forBob + other + deliver + " body=s1 = 25#1 @25;" + bobReads, "= 1:11:s1@25 last 1",
			"= 1:11:s1@25 2:11:s3@26 last 2"},
		{forBob + "operator room tell conv=11", "body=Scheduled~message~20~failed = 99#1",
			"body=Scheduled~message~21~failed = 99#1"},
	})
}

// A token that two bots have had does not say who wrote. So a reader who blocks a bot may lack the delivery, and no
// other reader may.
func TestScheduledByATokenOfTwoBots(t *testing.T) {
	const (
		plans     = withBot + "token-b room schedule to=bob body=s1 = seq=21 @21;"
		delivered = "d2 history 12,20 0 9 = 1:20:s1@25 last 1 @25;"
		passedOn  = "d1 admin bot-token robo = @28; d1 admin create-bot other to=token-b = uid=29 @29; phase drained"
	)
	judgeFeeds(t, [][2]string{{plans + "d2 block robo = 20 @22;" + delivered + passedOn, ""}})
	for name, steps := range map[string]string{
		"no block":               delivered + passedOn,
		"a block of a person":    "d2 block ann = 11 @22;" + delivered + passedOn,
		"a block that has ended": "d2 block robo = 20 @22; d2 unblock robo = 20 @23;" + delivered + passedOn,
		"a later block":          delivered + "d2 block robo = 20 @26;" + passedOn,
	} {
		r := checkFile(t, never0, annAndBob+"phase whole; sub 1 d2 0;"+plans+steps)
		if !strings.Contains(r.String(), RuleFeedComplete) {
			t.Errorf("%s: %v", name, r)
		}
	}
}

// A delivery is an event as any message is, and a push alone shows one that should not be.
func TestScheduledInFeeds(t *testing.T) {
	const (
		pushS1  = "push 1 1 @25 11,12#1 11:s1;"
		inRoom  = forRoom + "push 1 1 @15 joined 13#2; push 1 2 @16 room-message 13#3 11:m2;"
		ownPush = "d2 room remind-me body=r1 = seq=20 @20; push 1 1 @25 12#1 0:Reminder^~r1;"
		roomS1  = "push 1 3 @25 room-message 13#4 11:s1;"
	)
	judgeFeeds(t, [][2]string{
		{forBob + pushS1 + "phase drained", ""},
		{forBob + "phase drained;" + sawS1, ""},
		{inRoom + roomS1 + "phase drained", ""},
		{inRoom + "push 1 3 @26 room-catch-up 13#4 to:seq=4; phase drained", ""},
		{inRoom + changed + "d1 room send-now seq=20 = 13#4 @25; push 1 3 @25 room-message 13#4 11:s2; phase drained",
			""},
		{ownPush + "phase drained", ""},
		{ownPush + "operator admin retention - seconds=1 = @26; sub 2 d2 0; push 2 1 @25 erased 12#1", ""},

		{forBob + pushS1 + "push 1 2 @26 11,12#2 11:s1", RuleDuplicate},
		{inRoom + roomS1 + "push 1 4 @26 room-message 13#5 11:s1", RuleDuplicate},
		{forBob + cancelled + pushS1, RulePhantom},
		{inRoom + cancelled + roomS1, RulePhantom},
		{inRoom + changed + roomS1, RulePhantom},
		{pushS1 + forBob, RuleFeedEarly},
		{inRoom + "push 1 3 @25 room-message 13#4 12:s1", RuleFeedEarly},
		{inRoom + "d1 room leave #ops = 13#3 uid=11 @21;" + roomS1, RuleSearch},
		{"push 1 1 @25 12#1 0:Reminder^~r1", RuleFeedAgreement},
		{forAnn + "d2 send bob m = 12#1 @25; push 1 1 @25 12#1 0:m", RuleFeedAgreement},
		{forAnn + sawR1 + "push 1 1 @26 12#1 0:Reminder^~r1", RuleFeedAgreement},
		{forBob + pushS1 + "push 1 2 @26 12#1 12:s1", RuleFeedAgreement},
		{forAnn + "d1 send bob Scheduled~x = 11,12#1 @25; push 1 1 @25 11,12#1 11:Scheduled~x; push 1 2 @26 11,12#2 11:Scheduled~x",
			RuleFeedAgreement},
		{forBob + sawS1 + "phase drained", RuleFeedComplete},
		{inRoom + "d1 room send-now seq=20 = 13#4 @25; phase drained", RuleFeedComplete},
	})
}

// Items that only wait cost the search nothing, whether the history passes or fails, and also if one was
// delivered unseen.
func TestManyWaitingItems(t *testing.T) {
	var many strings.Builder
	for id := 100; id < 600; id++ {
		fmt.Fprintf(&many, "d1 room schedule to=bob body=w%d = seq=%[1]d @%[1]d;", id)
	}
	for text, want := range map[string]Verdict{
		bobReads + " = 1:11:w300@700 last 1 @700":                                      Pass,
		"d2 send ann m = 11,12#2 @700":                                                 Pass,
		bobReads + " = 1:11:w300@700 last 1 @700;" + bobReads + " = last 0 @700":       Illegal,
		"d2 send ann m = 11,12#2 @700; d2 history 11,12 2 9 = 3:11:w7@701 last 3 @701": Illegal,
	} {
		for _, meta := range []Meta{never0, withoutPositions(never0)} {
			h := script(t, meta, strings.ReplaceAll(annAndBob+"phase whole;"+many.String()+text, ";", "\n"))
			if n := len(newRecord(h).ops); n > 520 {
				t.Fatalf("%s: %d operations are searched", text, n)
			}
			if r := Check(h, Options{}); r.Verdict != want {
				t.Errorf("%s: want %v, got %v", text, want, r)
			}
		}
	}
}

// Many items with one text, which one page shows, are searched in one order only.
func TestManyItemsWithOneText(t *testing.T) {
	text := "phase whole;"
	page := "d2 history 11,12 0 50 ="
	for i := 1; i <= 30; i++ {
		text += fmt.Sprintf("d1 room schedule to=bob body=s1 = seq=%d @%[1]d;", 100+i)
		page += fmt.Sprintf(" %d:11:s1@%d", i, 200+i)
	}
	judgeBothWays(t, text+page+" last 30 @300", Pass, "")
}

// A recording that meets an item of somebody who did not record accuses no server.
func TestItemsOfOthersAreNotJudged(t *testing.T) {
	judgeBothWays(t, "d1 room cancel seq=7 = seq=7 @13", Unknown, RulePart)
}

// Whichever byte of a file with scheduled messages is changed, the judge comes to a verdict, and its engines agree.
func FuzzScheduledHistory(f *testing.F) {
	fuzzFile(f, annAndBob+"sub 1 d2 0;"+forBob+changed+`d1 room remind-me body=r1 = seq=22 @22; push 1 1 @25 11,12#1 11:s2
		d1 history 11 0 9 = 1:0:Reminder^~r1@26 last 1 @26; d1 room put-off seq=22 = seq=22 @27; d1 room send-now seq=22 = 26#2 @28
		d1 admin create-user-group sre = room=29 @29; d1 admin rename-user-group ops room=29 = room=29 @30; phase drained`, 4)
}
