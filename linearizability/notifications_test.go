package linearizability

import "testing"

// Only a member chooses the level of a conversation, and only an open device changes settings. A fenced one may still
// unsubscribe, which leaves the lease where it is.
func TestCommandsOfNotifications(t *testing.T) {
	const fenced = "d3 login! bob = 12 2 0 @13;"
	judgeAnswers(t, [][3]string{
		{publicRoom + "d1 room notify-level #ops", "= room=13", "! E_NOT_MEMBER"},
		{publicRoom + "d2 room notify-level #ops", "! E_NOT_MEMBER", "= room=13"},
		{privateRoom + "d2 room notify-level room=13", "! E_NO_SUCH_ROOM", "! E_NOT_MEMBER"},
		{publicRoom + "d1 room archive #ops = 13#3 @15; d1 room notify-level room=13", "= room=13", "! E_NO_SUCH_ROOM"},
		{publicRoom + "d1 room notify-level #ops = room=13 @15; d1 room send #ops body=x", "= 13#3", "= 13#4"},
		{"d1 send bob m1 = 11,12#1 @13; d2 room notify-level to=ann", "= room=13", "! E_NO_SUCH_MESSAGE"},
		{"d2 admin notify -", "=", "! E_FENCED"},
		{fenced + "d2 admin notify -", "! E_FENCED", "="},
		{fenced + "d2 admin unsubscribe -", "=", "! E_FENCED"},
		{fenced + "d2 admin unsubscribe - = @14; d3 logout = @15; d4 login bob", "= 12 3 0", "! E_LOGGED_IN_ELSEWHERE"},
		{"d2 logout = @13; d2 admin unsubscribe -", "! E_NO_SESSION", "="},
	})
}
