package linearizability

import (
	"fmt"
	"strings"
	"testing"
)

// Suspensions and resets end devices, leases and feeds, and nothing else does. Who may administer is not judged.
func TestAdministration(t *testing.T) {
	const suspended = "d1 admin suspend bob = @13;"
	for _, test := range []struct {
		text string
		want Verdict
	}{
		{suspended + "d2 passwd ! E_NO_SESSION @13; d3 login bob ! E_SUSPENDED @15; d1 send bob m1 = 11,12#1 @16",
			Pass},
		{suspended + "d2 passwd = @14", Illegal},
		{suspended + "d3 login! bob = 12 2 0 @14", Illegal},
		{suspended + "d1 admin resume BOB = @14; d3 login bob = 12 2 0 @15", Pass},
		{suspended + "d1 admin resume bob = @14; d2 passwd = @15", Illegal},
		{suspended + "d1 admin resume bob = @14; d3 login bob ! E_SUSPENDED @15", Illegal},
		{suspended + "d1 admin reset bob = @14; d3 login bob ! E_SUSPENDED @15", Pass},
		{"d1 admin reset bob = @13; d2 passwd ! E_NO_SESSION @13; d3 login bob = 12 2 0 @15", Pass},
		{"d1 admin reset bob = @13; d3 login bob ! E_LOGGED_IN_ELSEWHERE @14", Illegal},
		{"d1 admin invite - = @13; d1 admin promote bob = @14; d2 admin demote ann = @15; d1 passwd = @16", Pass},
		{"d1 admin suspend ann = @13", Illegal},
		{"d1 admin suspend bob ! E_NO_SUCH_USER @13", Illegal},
		{"d1 admin suspend bob ! E_NOT_ADMIN @13; d2 passwd ! E_NO_SESSION @14", Illegal},
		{"d1 admin suspend bob ! E_NOT_ADMIN @13;" + strings.Repeat("d2 list x - 5 = @13;", 20), Pass},
		{"a: d1 admin suspend bob; b: d2 admin suspend ann; a = @13; b = @14", Illegal},
		{"a: d1 admin suspend bob; a info; d2 passwd = @14; d3 login bob ! E_SUSPENDED @16", Pass},
		{"sub 1 d2 0;" + suspended + "d1 send bob m1 = 11,12#1 @14; phase drained", Pass},
		{"d3 login bob ! E_SUSPENDED @15", Unknown}, // by somebody who is not recorded
		{"d1 admin suspend cat = @15", Unknown},
		{"d3 login bob ! E_SUSPENDED @15; phase whole", Illegal},
	} {
		timed := never0
		timed.Clock = ClockMono
		timed.LeaseMs = 30_000
		timed.Rules.Expiry = ExpiryAny
		for _, meta := range []Meta{never0, withoutPositions(never0), timed} {
			if r := checkFile(t, meta, annAndBob+test.text); r.Verdict != test.want {
				t.Errorf("%s, %+v: want %v, got %v", test.text, meta, test.want, r)
			}
		}
	}
	shown := "sub 1 d2 0;" + suspended + "d1 send bob m1 = 11,12#1 @14; push 1 1 @14 11,12#1 11:m1"
	if r := checkFile(t, never0, annAndBob+shown); r.Verdict <= Unknown {
		t.Errorf("a feed goes on after the suspension: %v", r)
	}
}

// Ending a device and using a reset link close the devices that they should, with their leases and feeds,
// and no others.
func TestEndedDevicesAndResetLinks(t *testing.T) {
	const phone = "d3 login bob = 12 1 0 @13;"
	for _, test := range []struct {
		meta Meta
		text string
		want Verdict
	}{
		{multi(), phone + "d2 admin end-device - d3 = @14; d3 passwd ! E_NO_SESSION @14; d2 passwd = @15", Pass},
		{multi(), phone + "d2 admin end-device - d3 = @14; d3 passwd = @15", Illegal},
		{multi(), phone + "d1 admin end-device - d3 = @14; d3 passwd ! E_NO_SESSION @14", Illegal},
		{multi(), phone + "d1 admin end-device bob d3 = @14; d2 passwd ! E_NO_SESSION @14", Illegal},
		{multi(), phone + "d2 admin end-device - d2 = @14", Illegal},
		{multi(), phone + "d3 admin end-devices BOB = @14; d2 passwd ! E_NO_SESSION @14; d3 passwd = @15", Pass},
		{multi(), phone + "operator admin end-devices bob = @14; d3 passwd = @15", Illegal},
		{multi(), phone + "a: d2 admin end-devices -; b: d3 admin end-devices -; a = @14; b = @15", Illegal},
		{multi(), phone + "a: d2 admin end-devices -; a info; d3 passwd = @14; d3 passwd ! E_NO_SESSION @16", Pass},
		{multi(), phone + "sub 1 d3 0; d2 admin end-devices - = @14; d1 send bob m1 = 11,12#1 @15; phase drained",
			Pass},
		{multi(), "a: d9 login bob; a fail;" + phone +
			"sub 1 d3 0; d3 admin end-device - d2 = @14; d1 send bob m1 = 11,12#1 @15; push 1 1 @15 11,12#1 11:m1",
			Pass},
		{multi(), "d1 admin reset-link bob = @13; d2 passwd = @14; d4 use-reset bob = 12 1 0 @15; d2 passwd ! E_NO_SESSION @15; d4 passwd = @16", Pass},
		{multi(), "d4 use-reset bob = 12 1 0 @13; d2 passwd = @14", Illegal},
		{multi(), "d4 use-reset bob ! E_NO_SUCH_RESET @13;" + strings.Repeat("d2 list x - 5 = @13;", 20), Pass},
		{multi(), "sub 1 d2 0; d4 use-reset bob = 12 1 0 @13; d1 send bob m1 = 11,12#1 @14; phase drained", Pass},
		{never0, "d4 use-reset bob = 12 2 0 @13; d2 passwd ! E_NO_SESSION @13", Pass},
		{never0, "d4 use-reset bob = 12 2 0 @13; d2 passwd ! E_FENCED @14", Illegal},
		{never0, "d1 admin end-device bob d2 = @13; d3 login bob = 12 2 0 @14", Pass},
		{never0, "d1 admin end-device bob d2 = @13; d3 login bob ! E_LOGGED_IN_ELSEWHERE @14", Illegal},
		{never0, "d1 admin suspend bob = @13; d1 admin reset-link bob = @14", Illegal},
		{never0, bothInRoom +
			"d1 room leave #ops = 13#3 uid=11 @17; operator admin manage-room bob 13 = @18; d2 room members #ops = room=13 names=@Bob @18", Pass},
		{never0, bothInRoom +
			"d1 room leave #ops = 13#3 uid=11 @17; operator admin manage-room - 13 = @18; d2 room send #ops body=x = 13#4 @19", Illegal},
		{never0, bothInRoom + "operator admin manage-room - 13 = @18", Illegal},
	} {
		for _, meta := range []Meta{test.meta, withoutPositions(test.meta)} {
			if r := checkFile(t, meta, annAndBob+test.text); r.Verdict != test.want {
				t.Errorf("%s, %+v: want %v, got %v", test.text, meta, test.want, r)
			}
		}
	}
	shown := phone +
		"sub 1 d3 0; d2 admin end-device - d3 = @14; d1 send bob m1 = 11,12#1 @15; push 1 1 @15 11,12#1 11:m1"
	if r := checkFile(t, multi(), annAndBob+shown); r.Verdict <= Unknown {
		t.Errorf("the feed of an ended device goes on: %v", r)
	}
}

// A command that the judge knows only by name needs an open device that is not fenced. Any other refusal
// of it is believed.
func TestOtherCommands(t *testing.T) {
	calls := "" // a history cannot pass if many of its calls are refused for reasons outside the specification
	for i := range 20 {
		calls += fmt.Sprintf("d1 admin other - = @%d;", 13+i)
	}
	judgeAnswers(t, [][3]string{
		{"d2 admin other -", "=", "! E_FENCED"},
		{"d3 login! bob = 12 2 0 @13; d2 admin other -", "! E_FENCED", "="},
		{"d2 logout = @13; d2 admin other -", "! E_NO_SESSION", "="},
		{calls + "d2 admin other -", "! E_NOT_MEMBER", "! E_NO_SESSION"},
		{calls + "d2 admin other -", "! E_NAME_TAKEN", "! E_FENCED"},
	})
}
