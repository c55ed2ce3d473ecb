package linearizability

import "testing"

// What follows a departure, a webhook that is taken over, a suspended owner, and a cleaning that spares.
func TestDepartureAnswers(t *testing.T) {
	const (
		leaves  = "operator admin offboard ann uid=11 "
		post    = "token-a/8 room send body=p2"
		members = "d2 room members room=13"
	)
	judgeAnswers(t, [][3]string{
		{postedP1 + leaves + "to=bob = @19;" + post, "= 13#6", "! E_SUSPENDED"},
		{postedP1 + leaves + "= @19;" + post, "! E_SUSPENDED", "= 13#6"},
		{postedP1 + leaves + "to=bob body=end-hooks = @19;" + post, "! E_NO_SUCH_HOOK", "= 13#6"},
		{bothInRoom + leaves + "to=bob = @19;" + members, "= room=13 names=@ann,@Bob", "= room=13 names=@ann,Bob"},
		{bothInRoom + leaves + "body=archive-rooms = @19; d2 room send #ops body=x", "! E_NO_SUCH_ROOM", "= 13#4"},
		{bothInRoom + leaves + "= @19; d1 room send #ops body=x", "! E_NO_SESSION", "= 13#4"},
		{bothInRoom + catComes + leaves + "to=cat = @90; d3 room send #ops body=x", "! E_NO_SUCH_ROOM", "= 13#4"},
		{bothInRoom + botIn + leaves + "= @22; d3 send bob m", "! E_NO_SESSION", "= 12,20#1"},
		{bothInRoom + botIn + leaves + "body=keep-tokens = @22; d3 send bob m", "= 12,20#1", "! E_NO_SESSION"},

		{postedP1 + "d2 admin suspend ann = @19; d2 admin take-hook - uid=17 = @20;" + post, "= 13#6", "! E_SUSPENDED"},
		{postedP1 + "d1 admin take-hook - uid=17 to=token-c = @19;" + post, "! E_NO_SUCH_HOOK", "= 13#6"},
		{bothInRoom + "d2 admin suspend ann = @19; d2 room archive #ops", "= 13#4", "= 13#5"},
		{bothInRoom + "operator admin clean ann = last=1 @18;" + members, "= room=13 names=@ann,Bob",
			"! E_NO_SUCH_ROOM"},
	})
}

// Clients do not record that an operator has suspended an owner. So a room that somebody takes over is no proof of a
// fault, unless the owner's device is still open, or the history has everything.
func TestRoomTakenOverAfterUnrecordedSuspension(t *testing.T) {
	const takenOver = bothInRoom + "d2 room promote #ops name=bob = 13#3 uid=12 @18;"
	judgeBothWays(t, takenOver, Unknown, RulePart)
	judgeBothWays(t, takenOver+"d1 passwd = @19", Illegal, "")
	judgeBothWays(t, "phase whole;"+takenOver, Illegal, "")
}

// The short history that explains a failure keeps the choices of a departure. Without them it would be legal.
func TestCoreKeepsTheChoicesOfADeparture(t *testing.T) {
	r := checkFile(t, withoutPositions(never0), annAndBob+"phase whole;"+bothInRoom+
		"operator admin offboard ann uid=11 body=archive-rooms = @19; d2 room send #ops body=x = 13#4 @20")
	if r.Core == nil || r.Core.History == nil || Check(r.Core.History, Options{}).Verdict != Illegal {
		t.Errorf("the core does not fail alone: %v", r)
	}
}
