package linearizability

import (
	"fmt"
	"testing"
)

// Ann's room has the webhook 17, whose token is token-a. The bot 20 has token-b.
const (
	withHook = bothInRoom + "d1 room create-hook #ops name=alerts body=token-a = 13#4 uid=17 @17;"
	postedP1 = withHook + "token-a/7 room send body=p1 = 13#5 @18;"
	withBot  = "d1 admin create-bot robo to=token-b = uid=20 @20;"
	botIn    = withBot + "d3 login robo = 20 2 0 @21;"
)

// Who may make and revoke a webhook, when its token works, and whose its messages are.
func TestWebhookAnswers(t *testing.T) {
	const (
		post    = "token-a/8 room send body=p2"
		readNew = "d2 room messages room=13 after=4 limit=9"
		refused = "! E_NO_SUCH_HOOK"
	)
	judgeAnswers(t, [][3]string{
		{bothInRoom + "d1 room create-hook #ops name=x body=token-a", "= 13#4 uid=99", "= 13#3 uid=99"},
		{bothInRoom + "d1 room create-hook #ops name=x body=token-a", "= 13#4 uid=99", "= 13#4 uid=12"},
		{bothInRoom + "d2 room create-hook #ops name=x body=token-a", "! E_NOT_ALLOWED", "= 13#4 uid=99"},
		{bothInRoom + "d1 delete = @17;" + catComes + "d3 room create-hook #ops name=x body=token-a",
			"! E_NO_SUCH_ROOM", "= 13#4 uid=99"},
		{withHook + "d2 room messages room=13 after=3 limit=9", "= room=13 4:11:added-alerts last=4",
			"= room=13 4:17:added-alerts last=4"},
		{withHook + "d3 signup alerts", "= 99", "! E_NAME_TAKEN"},
		{withHook + "d2 send alerts m", "! E_NO_SUCH_USER", "= 12,17#1"},

		{postedP1 + post, "= 13#6", "= 13#5"},
		{postedP1 + post, "= 13#6", refused},
		{postedP1 + readNew, "= room=13 5:17:p1 last=5", "= room=13 5:11:p1 last=5"},
		{postedP1 + readNew, "= room=13 5:17:p1 last=5", "= room=13 last=4"},
		{postedP1 + "d1 room edit 13#5 body=x", "! E_NOT_ALLOWED", "= 13#5"},
		{postedP1 + "d1 delete = @19;" + post, "= 13#6", refused},
		{postedP1 + "d2 admin suspend ann = @19;" + post, "! E_SUSPENDED", "= 13#6"},
		{postedP1 + "d2 admin suspend ann = @19; d2 admin delete ann = @20;" + post, refused, "= 13#6"},
		{postedP1 + "d1 room archive #ops = 13#6 @19;" + post, "! E_NO_SUCH_ROOM", "= 13#7"},
		{postedP1 + "operator admin delete-room - room=13 to=#ops = @19;" + post, refused, "= 13#6"},
		{postedP1 + "operator admin erase alerts uid=17 = @19;" + post, refused, "= 13#6"},
		{postedP1 + "operator admin erase alerts uid=17 = @19;" + readNew, "= room=13 5:17:* last=5",
			"= room=13 5:17:p1 last=5"},
		{postedP1 + "d1 admin revoke-hook - uid=17 = @19;" + post, refused, "= 13#6"},
		{postedP1 + "d2 admin revoke-hook - uid=17 " + refused + " @19;" + post, "= 13#6", refused},
		{postedP1 + "d1 admin revoke-hook - uid=17", "=", refused},
		{postedP1 + "d1 admin revoke-hook - uid=12", refused, "="},
		{bothInRoom + "a: d1 room create-hook #ops name=x body=token-a; a info; token-a/1 room send body=p1 = 13#5 @18;" + readNew,
			"= room=13 5:17:p1 last=5", "= room=13 5:11:p1 last=5"},
	})
}

// Posts with one key are one message, however many of them are answered.
func TestPostIsStoredOnceForItsKey(t *testing.T) {
	const (
		again   = "token-a/7 room send body=p1"
		lost    = withHook + "a: " + again + "; a info; b: " + again + "; b info;"
		readNew = "d2 room messages room=13 after=4 limit=9"
		once    = " = room=13 5:17:p1 last=5 @30"
		twice   = " = room=13 5:17:p1 6:17:p1 last=6 @30"
	)
	judgeBothWays(t, postedP1+again+" = 13#5 @18;"+readNew+once, Pass, "")
	judgeBothWays(t, postedP1+again+" = 13#6 @19;"+readNew+twice, Illegal, RuleDuplicate)
	judgeBothWays(t, postedP1+again+" = 13#5 @18; phase whole;"+readNew+twice, Illegal, "")
	judgeBothWays(t, postedP1+"token-a/8 room send body=p1 = 13#6 @19;"+readNew+twice, Pass, "")
	judgeBothWays(t, lost+readNew+once, Pass, "")
	judgeBothWays(t, lost+"phase whole;"+readNew+twice, Illegal, "")
	judgeBothWays(t, lost+"d2 room send #ops body=x = 13#6 @19;"+again+" = 13#5 @18", Pass, "")
	judgeBothWays(t, lost+again+" = 13#5 @18;"+readNew+" = room=13 last=4 @30", Illegal, "")
}

// A bot is an account in no room, whose one token both posts and keeps its devices open.
func TestBotAnswers(t *testing.T) {
	const (
		replaced = botIn + "operator admin bot-token robo to=token-c = @22;"
		refused  = "! E_NO_SUCH_HOOK"
	)
	judgeAnswers(t, [][3]string{
		{"d1 admin create-bot bob to=token-b", "! E_NAME_TAKEN", "= uid=99"},
		{"d1 admin create-bot robo to=token-b", "= uid=99", "="},
		{withBot + "d1 admin create-bot robo to=token-b", "=", "= uid=99"},
		{withBot + "d1 admin create-bot robo to=token-c", "! E_NAME_TAKEN", "="},
		{withBot + "d2 list - - 9", "= ann Bob robo", "= ann Bob"},
		{botIn + "d3 room send #general body=x", "! E_NOT_MEMBER", "= 2#1"},
		{botIn + "d3 room messages #general", "! E_NOT_MEMBER", "! E_NO_SUCH_ROOM"},
		{botIn + "d2 room messages #general", "= room=2", "! E_NOT_MEMBER"},
		{botIn + "d2 room send #general body=x = 2#1 @22; d3 room messages room=2", "= room=2", "= room=2 last=2"},
		{botIn + "d3 passwd", "! E_IS_BOT", "="},
		{botIn + "d1 admin reset robo", "! E_IS_BOT", "="},
		{botIn + "d1 admin bot-token bob to=token-c", "! E_NOT_A_BOT", "="},
		{botIn + "d1 admin bot-token robo to=token-b = @22; d3 send bob m", "= 12,20#1", "! E_NO_SESSION"},
		{replaced + "d3 send bob m", "! E_NO_SESSION", "= 12,20#1"},
		{replaced + "token-b send bob m", refused, "= 12,20#1"},
		{replaced + "token-c send bob m", "= 12,20#1", refused},
		{botIn + "d1 admin bot-token robo = @22; token-b send bob m", refused, "= 12,20#1"},
		{botIn + "token-b send bob m1 = 12,20#1 @22; d3 send bob m2", "= 12,20#2", "= 12,20#1"},
		{withBot + "d1 admin suspend robo = @22; token-b send bob m", "! E_SUSPENDED", "= 12,20#1"},
		{withBot + "d1 admin delete robo = @22; token-b send bob m", refused, "= 12,20#1"},
		{publicRoom + withBot + "token-b room send #ops body=x", "! E_NOT_MEMBER", "= 13#3"},
		{publicRoom + withBot + "d1 room invite #ops name=robo = 13#2 uid=20 @21; token-b room send #ops body=x",
			"= 13#3", "! E_NOT_MEMBER"},
		{"a: operator admin create-bot robo to=token-b; a info; d3 login robo = 20 2 0 @21; token-b send bob m",
			"= 12,20#1", "= 12,21#1"},
	})
}

// Posts and a webhook's notice are events as all messages are.
func TestPostsInFeeds(t *testing.T) {
	const (
		joined = "push 1 1 @15 joined 13#2; push 1 2 @16 room-message 13#3 11:m2;"
		notice = joined + "push 1 3 @17 room-message 13#4 11:added-alerts;"
		direct = withBot + "token-b send bob m1 = 12,20#1 @21;"
	)
	judgeFeeds(t, [][2]string{
		{postedP1 + notice + "push 1 4 @18 room-message 13#5 17:p1; phase drained", ""},
		{postedP1 + notice + "phase drained", RuleFeedComplete},
		{postedP1 + notice + "push 1 4 @18 room-message 13#5 11:p1", RuleFeedAgreement},
		{postedP1 + joined + "push 1 3 @18 room-message 13#5 17:p1", RuleFeedGap},
		{withHook + "d2 room members #ops = room=13 names=@ann,Bob @17; a: token-a/7 room send body=p1; a info;" +
			notice + "push 1 4 @18 room-message 13#5 17:p1", ""},
		{withHook + notice + "push 1 4 @18 room-message 13#5 17:p1", RuleFeedEarly},
		{direct + "push 1 1 @21 12,20#1 20:m1; phase drained", ""},
		{direct + "phase drained", RuleFeedComplete},
	})
	general := botIn + "sub 2 d3 0; d1 room send #general body=x = 2#1 @22;"
	judgeBothWays(t, general+"phase drained", Pass, "")
	judgeBothWays(t, general+"push 2 1 @22 room-message 2#1 11:x; phase drained", Illegal, RuleFeedOutsider)
	judgeBothWays(t,
		botIn+"sub 2 d3 0; d1 admin bot-token robo to=token-b = @22; d1 send robo m = 11,20#1 @23; push 2 1 @23 11,20#1 11:m", Pass, "")
	text := annAndBob + botIn +
		"sub 2 d3 0; d1 admin bot-token robo = @22; d1 send robo m = 11,20#1 @23; push 2 1 @23 11,20#1 11:m"
	if r := checkFile(t, never0, text); r.Verdict != Illegal || r.Findings[0].Rule != RuleFeedEnd {
		t.Errorf("a feed that outlives its token: %v", r)
	}
}

// A history doesn't show blocks, so a person's message may be rejected for having them.
func TestBlocksOfAPerson(t *testing.T) {
	text := "phase whole;" + botIn + "d1 send bob m ! E_NOT_A_BOT @22"
	for n := 1; n <= 20; n++ { // the checker gives no verdict if too many calls are rejected
		text += fmt.Sprintf("; d1 send bob m%d = 11,12#%[1]d @%d", n, 22+n)
	}
	judgeBothWays(t, text, Pass, "")
	judgeBothWays(t, text+"; d3 room join #general ! E_NOT_A_BOT @99", Illegal, "")
}
