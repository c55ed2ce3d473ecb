package linearizability

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

// roomFields reads the fields of a line about rooms: "#ops", "13#2" (id and seq), "seq=2", and rows "2:11:m1". A text
// that ends in * is edited. A reply's row ends in its root, "3:11:r1:2", and in + if it is shown in the conversation
// too.
func roomFields(e *Event, words []string) {
	for _, w := range words {
		name, value, named := strings.Cut(w, "=")
		switch part := strings.Split(w, ":"); {
		case name == "names":
			e.Names = strings.Split(value, ",")
		case name == "conv":
			e.Conv = nums(value)
		case w == "both", w == "edited", w == "more", w == "erase", w == "repeats":
			*e.flag(codeOf[w]) = true
		case named && codeOf[name].isNumber():
			*e.num(codeOf[name]) = num(value)
		case named:
			*e.text(codeOf[name]) = value
		case isRoomName(w):
			e.To = w
		case len(part) == 2:
			e.From = num(part[0])
			e.Body, e.Edited = strings.CutSuffix(part[1], "*")
			e.Body = strings.Replace(e.Body, "REPLACED", ReplacedBody, 1)
		case len(part) >= 3:
			body, edited := strings.CutSuffix(part[2], "*")
			root, both := strings.CutSuffix(append(part, "0")[3], "+")
			e.Rows = append(e.Rows,
				Row{Seq: num(part[0]), From: num(part[1]), Body: body, Edited: edited, Root: num(root), Both: both})
		default:
			id, seq := message1(w)
			e.Room = id[0]
			e.Seq = seq
		}
	}
}

// Ann makes a room and says m1. Then Bob comes in, and she says m2.
const (
	saidM1      = "d1 room send #ops body=m1 = 13#2 @14;"
	publicRoom  = "d1 room create #Ops = 13#1 @13;" + saidM1
	privateRoom = "d1 room create-private #ops = 13#1 @13;" + saidM1
	bobInvited  = "d1 room invite #ops name=bob = 13#2 uid=12 @15; d1 room send #ops body=m2 = 13#3 @16;"
	bothInRoom  = privateRoom + bobInvited
	bobRemoved  = "d1 room remove #ops name=bob = 13#3 uid=12 @17;"
)

// judgeBothWays demands that the report begins with a verdict and names a rule, with positions and without.
func judgeBothWays(t *testing.T, text string, want Verdict, rule string) {
	t.Helper()
	for _, meta := range []Meta{never0, withoutPositions(never0)} {
		if r := checkFile(t, meta, annAndBob+text); r.Verdict != want || !strings.Contains(r.String(), rule) {
			t.Errorf("%s\npositions %s: want %v %s, got %v", text, meta.Positions, want, rule, r)
		}
	}
}

// judgeAnswers takes rows of calls, a right answer to the last one, and a wrong answer.
func judgeAnswers(t *testing.T, tests [][3]string) {
	t.Helper()
	for _, test := range tests {
		judgeBothWays(t, "phase whole;"+test[0]+" "+test[1]+" @99", Pass, "")
		judgeBothWays(t, "phase whole;"+test[0]+" "+test[2]+" @99", Illegal, "")
	}
}

// judgeFeeds takes rows of a script in which Bob has feed 1, and the rule that it breaks, if any.
func judgeFeeds(t *testing.T, tests [][2]string) {
	t.Helper()
	for _, test := range tests {
		want := Illegal
		if test[1] == "" {
			want = Pass
		}
		judgeBothWays(t, "phase whole; sub 1 d2 0;"+test[0], want, test[1])
	}
}

// Each call has a right answer, which passes, and a wrong one, which is illegal.
func TestRoomAnswers(t *testing.T) {
	const direct = publicRoom + "d1 send bob m5 = 11,12#1 @15;"
	many := bothInRoom
	for i := range keptOwn + 1 {
		many += fmt.Sprintf("d2 room send #ops body=b%d = 13#%d @%d;", i, 4+i, 17+i)
	}
	judgeAnswers(t, [][3]string{
		{privateRoom + "d2 room create #OPS", "! E_NAME_TAKEN", "= 99#1"},
		{privateRoom + "d2 room join #ops", "! E_NO_SUCH_ROOM", "= 13#2 uid=12"},
		{privateRoom + "d2 room send #ops body=x", "! E_NO_SUCH_ROOM", "! E_NOT_MEMBER"},
		{publicRoom + "d2 room send #ops body=x", "! E_NOT_MEMBER", "= 13#3"},
		{publicRoom + "d2 room messages #ops after=1 limit=9", "= room=13 2:11:m1 last=2", "! E_NOT_MEMBER"},
		{publicRoom + "d1 room invite #ops name=cat", "! E_NO_SUCH_USER", "! E_ROOM_FULL"},
		{bothInRoom + "d2 room send #ops body=x", "= 13#4", "= 13#3"},
		{bothInRoom + "d2 room send #ops body=x", "= 13#4", "= 14#4"},
		{bothInRoom + "d2 room messages #ops after=1 limit=9", "= room=13 3:11:m2 last=3",
			"= room=13 2:11:m1 3:11:m2 last=3"},
		{bothInRoom + "d1 room messages #ops after=1 limit=9", "= room=13 2:11:m1 3:11:m2 last=3",
			"= room=13 2:11:m2 3:11:m1 last=3"},
		{bothInRoom + bobRemoved + "d2 room messages room=13 limit=9", "= room=13", "= room=13 3:11:m2 last=3"},
		{bothInRoom + "d2 room remove #ops name=ann", "! E_NOT_ALLOWED", "= 13#3 uid=11"},
		{bothInRoom + "d1 room promote #ops name=bob = 13#3 uid=12 @17; d2 room topic #ops body=t",
			"= 13#4", "! E_NOT_ALLOWED"},
		{bothInRoom + "d2 room members #ops", "= room=13 names=@ann,Bob", "= room=13 names=ann,Bob"},
		{bothInRoom + "d1 delete = @17; d2 room members #ops", "= room=13 names=Bob", "= room=13 names=@ann,Bob"},
		{bothInRoom + "d1 delete = @17; d2 room topic #ops ! E_NOT_ALLOWED @18; d2 room archive #ops",
			"= 13#4", "! E_NOT_MEMBER"},
		{privateRoom + "d1 delete = @17; d2 room create #ops", "= 99#1", "! E_NAME_TAKEN"},
		{publicRoom + "d1 room archive #ops = 13#3 @15; d2 room join room=13", "! E_NO_SUCH_ROOM", "= 13#3 uid=12"},
		{privateRoom + "d2 block ann = 11 @15; d1 room invite #ops name=bob = 13#2 uid=12 @16; d2 room leave #ops",
			"! E_NO_SUCH_ROOM", "= 13#2 uid=12"},
		{"d1 room mark-read 2#0 = 2#0 @13; d2 room send #general body=x", "= 2#1", "= 3#1"},
		{"d1 room members #general", "= room=2 names=ann,Bob", "= room=2 names=ann"},
		{"a: d1 room create #ops; a info; d2 room join room=13 = 13#1 uid=12 @14; d2 room send #ops body=x",
			"= 13#2", "= 13#1"},
		{publicRoom + "a: d1 room send #ops body=x; a info; d2 room join #ops", "= 13#3 uid=12", "= 13#4 uid=12"},

		{bothInRoom + "d2 room edit 13#3 body=x", "! E_NOT_ALLOWED", "= 13#3"},
		{bothInRoom + "d2 room edit 13#2 body=x", "! E_NO_SUCH_MESSAGE", "! E_NOT_ALLOWED"},
		{publicRoom +
			"d1 room archive #ops = 13#3 @15; d2 room edit 13#2 body=x ! E_NOT_MEMBER @16; d1 room edit 13#2 body=x",
			"! E_NO_SUCH_ROOM", "= 13#2"},
		{bothInRoom + "d1 room unsend 13#1", "! E_NOT_ALLOWED", "= 13#1"},
		{bothInRoom + "d1 room unsend 13#3 = 13#3 @17; d1 room edit 13#3 body=x", "! E_UNSENT", "= 13#3"},
		{bothInRoom + "d1 room unsend 13#3 = 13#3 @17; d2 room messages #ops limit=9", "= room=13 3:11:* last=3",
			"= room=13 3:11:m2 last=3"},
		{direct + "d1 room edit to=bob seq=1 body=x = 15#1 @16; d2 history 11,12 0 9", "= 1:11:x* last 1",
			"= 1:11:m5 last 1"},
		{direct + "d2 history 11,12 0 9", "= 1:11:m5 last 1", "= 1:11:x* last 1"},

		{bothInRoom + "d2 room summary #ops", "= 13#2 last=3 unread=1", "= 13#2 last=3 unread=3"},
		{bothInRoom + "d1 room summary #ops", "= 13#0 last=3", "= 13#0 last=3 unread=3"},
		{bothInRoom + "d2 room mark-read 13#9 = 13#3 @17; d3 login! bob = 12 2 0 @18; d3 room summary #ops",
			"= 13#3 last=3", "= 13#2 last=3 unread=1"},
		{bothInRoom + "d2 room mark-read 13#9 = 13#3 @17; d2 room mark-read 13#2", "= 13#3", "= 13#2"},
		{bothInRoom + "d2 room mark-read 13#9 = 13#3 @17; d2 room mark-unread 13#0", "= 13#2", "= 13#0"},
		{many + "d2 room summary #ops", "= 13#4 last=36", "= 13#2 last=36 unread=1"},
		{many + "d2 room mark-unread 13#2 = 13#2 @90; d2 room summary #ops", "= 13#2 last=36 unread=2",
			"= 13#4 last=36"},
		{direct + "d2 room summary to=ann", "= 15#0 last=1 unread=1", "= 15#1 last=1"},
		{"d1 send bob m5 = 11,12#1 @15; d2 room summary to=ann", "= 15#1 last=1", "= 15#1 last=1 unread=1"},
	})
}

// A feed has each message of a room from the join to the leave: once, in the order that all see, and no other.
func TestRoomFeeds(t *testing.T) {
	const (
		joined = bothInRoom + "push 1 1 @15 joined 13#2;"
		gotM2  = joined + "push 1 2 @16 room-message 13#3 11:m2;"
		saidM3 = "d1 room send #ops body=m3 = 13#4 @18;"
		edited = "d1 room edit 13#3 body=x = 13#3 @18;"
		direct = "d1 send bob m1 = 11,12#1 @13; d1 room edit to=bob seq=1 body=x = 13#1 @14;"
		toAll  = "d1 room send #general body=m1 = 2#1 @13; d1 room send #general body=m2 = 2#2 @14;"
		unsure = gotM2 +
			"a: d1 room send #ops body=x; b: d2 room send #ops body=y; a info; b info; push 1 3 @17 room-message 13#4 11:x;"
	)
	judgeFeeds(t, [][2]string{
		{gotM2 + bobRemoved + saidM3 + "push 1 3 @17 left 13#3; phase drained", ""},
		{joined + saidM3 + "push 1 2 @19 room-catch-up 13#3 to:seq=4; phase drained", ""},
		{bothInRoom + bobRemoved + "phase drained", ""}, // the join was still deferred
		{bothInRoom + "push 1 1 @15 upgrade; push 1 2 @16 upgrade; phase drained", ""},
		{gotM2 + edited + "sub 2 d2 1; push 2 2 @16 room-message 13#3 11:x*; push 2 3 @18 room-edit 13#3 11:x*", ""},
		{direct + "push 1 1 @13 11,12#1 11:x*; push 1 2 @14 edit 13#1 11:x*; phase drained", ""},
		{privateRoom + "a: d1 room invite #ops name=bob; a info;" + "push 1 1 @15 joined 13#2; phase drained", ""},
		{unsure, ""},

		{gotM2 + bobRemoved + saidM3 + "push 1 3 @18 room-message 13#4 11:m3", RuleFeedOutsider},
		{gotM2 + bobRemoved + edited + "push 1 3 @17 left 13#3; push 1 4 @18 room-edit 13#3 11:m2", RuleFeedOutsider},
		{joined + bobRemoved + edited + "push 1 2 @16 room-message 13#3 11:x*", RuleFeedOutsider},
		{joined + "push 1 2 @17 room-catch-up 13#1 to:seq=3", RuleFeedOutsider},
		{privateRoom + "push 1 1 @14 room-message 13#2 11:m1", RuleFeedOutsider},
		{privateRoom + "push 1 1 @15 joined 13#2", RuleFeedAgreement},
		{gotM2 + "push 1 3 @17 left 13#3", RuleFeedAgreement},
		{joined + saidM3 + "push 1 2 @16 room-message 13#3 11:m3", RuleFeedAgreement},
		{unsure + "sub 2 d1 3 3; push 2 4 @17 room-message 13#4 12:y", RuleFeedAgreement},
		{direct + "push 1 1 @13 11,12#1 11:y*", RuleFeedAgreement},
		{gotM2 + "push 1 3 @18 room-message 13#4 11:m3;" + saidM3, RuleFeedEarly},
		{joined + "push 1 2 @19 room-catch-up 13#3 to:seq=4", RuleFeedEarly},
		{joined + saidM3 + "push 1 2 @18 room-message 13#4 11:m3", RuleFeedGap},
		{joined + bobRemoved + "push 1 2 @17 left 13#3", RuleFeedGap},
		{toAll + "push 1 1 @14 room-message 2#2 11:m2", RuleFeedGap},
		{gotM2 + "push 1 3 @16 room-message 13#3 11:m2", RuleFeedRepeat},
		{joined + "push 1 2 @15 joined 13#2", RuleFeedRepeat},
		{joined + "phase drained", RuleFeedComplete},
		{bothInRoom + "phase drained", RuleFeedComplete},
		{toAll + "phase drained", RuleFeedComplete},
	})
}

// A recording that meets rooms, members or messages of people who did not record accuses no server.
func TestRoomsOfOthersAreNotJudged(t *testing.T) {
	for _, text := range []string{
		"d1 room join #ops = 5#7 uid=11 @13",
		"d1 room create #ops ! E_NAME_TAKEN @13",
		"d1 room send #general body=x = 2#7 @13",
		"d1 room members #general = room=2 names=ann,Bob,cat @13",
		"sub 1 d1 0; push 1 1 @13 joined 5#7",
		"d1 room send to=bob,cy body=x = 13#1 @13",
		"d1 room create #ops ! E_NOT_ALLOWED @13",
		publicRoom + "d1 room rename #ops name=#dev ! E_NAME_TAKEN @15",
	} {
		judgeBothWays(t, text, Unknown, RulePart)
	}
}

// Whichever byte of a file with rooms is changed, the judge refuses it or comes to a verdict, and its engines agree.
func FuzzRoomHistory(f *testing.F) {
	text := annAndBob + "sub 1 d2 0;" + bothInRoom + `push 1 1 @15 joined 13#2; push 1 2 @16 room-message 13#3 11:m2
		a: d1 room edit 13#3 body=x; a info; d2 room messages room=13 limit=9 = room=13 3:11:x* last=3 @17
		push 1 3 @17 room-edit 13#3 11:x*; d2 room mark-read 13#3 = 13#3 @18; d2 room members #ops = room=13 names=@ann,Bob @18
		d2 room leave #ops = 13#3 uid=12 @19; push 1 4 @19 left 13#3; phase drained`
	fuzzFile(f, text, 1)
}

// The same holds with threads, a group, a rename, a shared history and a guest.
func FuzzConversationHistory(f *testing.F) {
	fuzzFile(f, annAndBob+repliedToM1+`d1 admin invite-guest - = @20; d3 signup cat = 21 @21; a: d1 room rename #ops name=#dev; a info
		d1 room share-history #dev = 13#8 @23; d2 room thread #ops root=2 before=5 limit=1 = room=13 last=8`+rowM1+rowR2+` more @23
		d3 list - - 9 = cat @23; sub 1 d3 0; b: d1 room send to=bob,cat body=g1; b info; push 1 1 @24 room-message 24#1 11:g1
		d3 room send to=ann,bob body=g2 root=1 = 24#2 @25; push 1 2 @25 room-message 24#2 21:g2; d2 room follow room=24 root=2 ! E_IS_REPLY seq=1 @26
		d3 room without-replies room=24 = room=24 last=2 1:11:g1 @26; phase drained`, 8)
}

// fuzzFile changes single bytes of a script's file. The seeds change its digits, at every step-th byte.
func fuzzFile(f *testing.F, text string, step int) {
	var file bytes.Buffer
	if err := script(f, never0, strings.ReplaceAll(text, ";", "\n")).Write(&file); err != nil {
		f.Fatal(err)
	}
	for at, c := range file.Bytes() {
		if '0' <= c && c <= '9' && at%step == 0 {
			f.Add(uint(at), byte('0'))
			f.Add(uint(at), c+1)
		}
	}
	f.Add(uint(0), byte('{')) // the file as it is
	f.Fuzz(func(t *testing.T, at uint, c byte) {
		changed := bytes.Clone(file.Bytes())
		changed[at%uint(len(changed))] = c
		if h, err := Read(bytes.NewReader(changed)); err == nil {
			r := Check(h, Options{Certificate: true, Search: true})
			if strings.Contains(r.String(), "a bug in the judge") ||
				(bytes.Equal(changed, file.Bytes()) && r.Verdict != Pass) {
				t.Errorf("%v%s", r, changed)
			}
		}
	})
}
