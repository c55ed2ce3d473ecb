package linearizability

import "testing"

const (
	// Ann answers her m1 before Bob comes into the private room, and twice after. Her second reply is
	// shown in the room too.
	repliedToM1 = privateRoom + `d1 room send #ops body=r1 root=2 = 13#3 @15; d1 room invite #ops name=bob = 13#3 uid=12 @16
		d1 room send #ops body=r2 root=2 both = 13#4 @17; d1 room send #ops body=r3 root=2 = 13#5 @18; d1 room send #ops body=m2 = 13#6 @19;`
	rowM1 = " 2:11:m1"
	rowR1 = " 3:11:r1:2"
	rowR2 = " 4:11:r2:2+"
	rowR3 = " 5:11:r3:2"
	rowM2 = " 6:11:m2"

	ofSix = "= room=13 last=6"
)

// A reply takes the conversation's next number, and needs a root that its author may read and that is no reply.
func TestReplies(t *testing.T) {
	const direct = "d1 send bob m1 = 11,12#1 @13; d2 send ann r1 root=1 = 11,12#2 @14;"
	judgeAnswers(t, [][3]string{
		{repliedToM1 + "d2 room send #ops body=x root=6", "= 13#7", "= 13#1"},
		{repliedToM1 + "d2 room send #ops body=x root=2", "! E_NO_SUCH_MESSAGE", "= 13#7"},
		{repliedToM1 + "d1 room send #ops body=x root=7", "! E_NO_SUCH_MESSAGE", "= 13#7"},
		{repliedToM1 + "d1 room send #ops body=x root=4", "! E_IS_REPLY seq=2", "= 13#7"},
		{repliedToM1 + "d1 room send #ops body=x root=5", "! E_IS_REPLY", "! E_IS_REPLY seq=4"},
		{repliedToM1 + "d1 room send #ops body=x root=6", "= 13#7", "! E_IS_REPLY"},
		{repliedToM1 + "d1 room send #ops room=7 body=x root=6", "! E_NO_SUCH_ROOM", "= 13#7"},
		{repliedToM1 + "d1 room send #ops room=7 body=x root=5", "! E_IS_REPLY", "! E_NO_SUCH_ROOM"},
		{repliedToM1 + "d2 room summary #ops", "= 13#3 last=6 unread=3", "= 13#3 last=6 unread=2"},
		{publicRoom + "d2 room send #ops body=x root=2", "! E_NOT_MEMBER", "= 13#3"},
		{direct + "d1 send bob x root=1 both", "= 11,12#3", "! E_NO_SUCH_MESSAGE"},
		{direct + "d1 send bob x root=2", "! E_IS_REPLY seq=1", "= 11,12#3"},
		{"d1 send bob x root=1", "! E_NO_SUCH_MESSAGE", "= 11,12#1"},
		{direct + "d1 room thread to=bob root=1", "= room=13 last=2 1:11:m1 2:12:r1:1", "= room=13 last=2 1:11:m1"},
		{direct + "d1 room without-replies to=bob", "= room=13 last=2 1:11:m1", "= room=13 last=2 1:11:m1 2:12:r1:1"},
		{"d1 room without-replies to=bob", "=", "! E_NO_SUCH_MESSAGE"},
	})
}

// A page with gaps has exactly the messages that were asked for and may be read, and says whether it goes on.
func TestPagesWithGaps(t *testing.T) {
	const (
		annsThread = repliedToM1 + "d1 room thread #ops root=2"
		annsRoom   = repliedToM1 + "d1 room without-replies #ops"
	)
	judgeAnswers(t, [][3]string{
		{annsThread, ofSix + rowM1 + rowR1 + rowR2 + rowR3, ofSix + rowM1 + rowR1 + rowR3},
		{annsThread + " after=4", ofSix + rowM1 + rowR3, ofSix + rowR3},
		{annsThread + " after=4", ofSix + rowM1 + rowR3, ofSix + rowM1 + rowR3 + rowM2},
		{annsThread + " limit=2", ofSix + rowM1 + rowR1 + rowR2 + " more", ofSix + rowM1 + rowR1 + rowR2},
		{annsThread + " limit=2", ofSix + rowM1 + rowR1 + rowR2 + " more", ofSix + rowM1 + rowR1 + " more"},
		{annsThread + " limit=1 before=99", ofSix + rowM1 + rowR3 + " more", ofSix + rowM1 + rowR1 + " more"},
		{annsThread + " limit=1 before=4", ofSix + rowM1 + rowR1, ofSix + rowM1 + rowR1 + " more"},
		{annsThread + " after=3 limit=1", ofSix + rowM1 + rowR2 + " more", ofSix + rowM1 + " 4:11:r2:2 more"},
		{repliedToM1 + "d2 room thread #ops root=2", ofSix + rowR2 + rowR3, ofSix + rowR1 + rowR2 + rowR3},
		{repliedToM1 + "d2 room thread #ops root=2", ofSix + rowR2 + rowR3, ofSix + rowM1 + rowR2 + rowR3},
		{repliedToM1 + "d2 room thread #ops root=7", "! E_NO_SUCH_MESSAGE", ofSix},
		{privateRoom + "d2 room thread room=13 root=2", "! E_NO_SUCH_MESSAGE", "= room=13 last=2" + rowM1},

		{annsRoom + " after=1", ofSix + rowM1 + rowR2 + rowM2, ofSix + rowM1 + rowM2},
		{annsRoom + " after=1", ofSix + rowM1 + rowR2 + rowM2, ofSix + rowM1 + rowR1 + rowR2 + rowM2},
		{annsRoom + " before=6 limit=2", ofSix + rowM1 + rowR2 + " more", ofSix + rowM1 + rowR2},
		{repliedToM1 + "d2 room without-replies #ops before=99", ofSix + rowR2 + rowM2, ofSix + rowM1 + rowR2 + rowM2},
		{repliedToM1 + "d1 room edit 13#4 body=x = 13#4 @20; d2 room without-replies #ops",
			ofSix + " 4:11:x*:2+" + rowM2, ofSix + rowR2 + rowM2},
		// an older server
		{publicRoom + "d1 room without-replies #ops before=99 limit=1", "= room=13 last=2" + rowM1, "= room=13 last=2"},

		{repliedToM1 + "d2 room messages #ops after=4 limit=1", ofSix + rowR3, ofSix + " 5:11:r3:4"},
		// an older client
		{repliedToM1 + "d2 room messages #ops after=4 limit=1", ofSix + " 5:11:r3", ofSix + rowR3 + "+"},
		{publicRoom + "a: d1 room send #ops body=x root=2; a info; d2 room without-replies #ops after=2",
			"= room=13 last=3", "= room=13 last=3 3:11:x"},
	})
}

// Only a member who may read a message can react to it, pin it or follow it. None of that makes a
// message, or hides a later fault.
func TestAttachingToMessages(t *testing.T) {
	const attached = repliedToM1 + `d2 room react 13#6 body=x ! E_BAD_EMOJI @20; d2 room react 13#6 body=👍 ! E_TOO_MANY_REACTIONS @21
		d2 room react 13#5 body=👍 = 13#5 @22; d2 room unreact 13#5 body=👍 = 13#5 @23; d2 room pin 13#6 = 13#6 @24; d1 room unpin 13#6 = 13#6 @25
		d2 room follow #ops root=6 = 13#6 @26; d1 room mark-thread #ops root=2 seq=9 = 13#5 @27; d1 room unfollow #ops root=2 = 13#2 @28
		d1 admin profile - = @29;`
	judgeAnswers(t, [][3]string{
		{attached + "d2 room send #ops body=x", "= 13#7", "= 13#8"},
		{repliedToM1 + "d2 room react 13#2 body=👍", "! E_NO_SUCH_MESSAGE", "= 13#2"},
		{repliedToM1 + "d2 room pin 13#3", "! E_NO_SUCH_MESSAGE", "= 13#3"},
		{repliedToM1 + "d2 room follow #ops root=2", "! E_NO_SUCH_MESSAGE", "= 13#2"},
		{repliedToM1 + "d2 room mark-thread #ops root=5", "! E_IS_REPLY seq=2", "= 13#0"},
		{publicRoom + "d2 room react 13#2 body=x", "! E_NOT_MEMBER", "! E_BAD_EMOJI"},
		{publicRoom + "d1 room archive #ops = 13#3 @15; d1 room follow room=13 root=2 = 13#2 @16; d1 room pin 13#2",
			"! E_NO_SUCH_ROOM", "= 13#2"},
		{"d1 send bob m1 = 11,12#1 @13; d2 room react to=ann seq=1 body=👍", "= 13#1", "! E_NO_SUCH_MESSAGE"},
	})
}
