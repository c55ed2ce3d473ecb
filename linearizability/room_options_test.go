package linearizability

import "testing"

// Where only owners begin messages, others reply in threads. Newcomers join the rooms that are meant for them, unless
// they are guests.
func TestRoomOptions(t *testing.T) {
	const (
		limited = publicRoom + "d2 room join #ops = 13#2 uid=12 @15; d1 room owners-only #ops = 13#3 @16;"
		joining = publicRoom + "d1 room auto-join #ops = 13#2 @15;"
		cat     = "d3 signup cat = 17 @17;"
		doubted = joining + "d1 admin invite-guest - = @16;" + cat
		catSays = "d3 room send #ops body=x"
	)
	judgeAnswers(t, [][3]string{
		{limited + "d2 room send #ops body=x", "! E_NOT_ALLOWED", "= 13#4"},
		{limited + "d2 room send #ops body=x root=2", "= 13#4", "! E_NOT_ALLOWED"},
		{limited + "d1 room send #ops body=x", "= 13#4", "! E_NOT_ALLOWED"},
		{limited + "d2 room all-write #ops", "! E_NOT_ALLOWED", "= 13#4"},
		{limited + "d1 room all-write #ops = 13#4 @17; d2 room send #ops body=x", "= 13#5", "! E_NOT_ALLOWED"},
		{privateRoom + "d1 room auto-join #ops", "! E_NOT_ALLOWED", "= 13#2"},
		{joining + cat + catSays, "= 13#3", "! E_NOT_MEMBER"},
		{joining + "operator admin no-auto-join - room=13 = @16;" + cat + catSays, "! E_NOT_MEMBER", "= 13#3"},
		{publicRoom + "operator admin auto-join - room=13 = @16;" + cat + catSays, "= 13#3", "! E_NOT_MEMBER"},
		{joining + "d1 room no-auto-join #ops = 13#2 @16;" + cat + catSays, "! E_NOT_MEMBER", "= 13#3"},
		{doubted + "d3 room create #b ! E_NOT_ALLOWED @18;" + catSays, "! E_NO_SUCH_ROOM", "= 13#3"},
		{doubted + "d3 room send #general body=y = 2#1 @18;" + catSays, "= 13#3", "! E_NO_SUCH_ROOM"},
	})
}
