package linearizability

import "testing"

// A private room may begin to announce its members at any time, also in a command without an answer. Then
// it never stops.
func TestAnnouncedMembers(t *testing.T) {
	const (
		invited    = "d1 room invite #ops name=bob = 13#2 uid=12 @15; d3 signup cat = 16 @16;"
		announced  = privateRoom + invited + "d1 room invite #ops name=cat = 13#2 uid=16 last=3 @17;"
		unanswered = privateRoom + invited + "a: d1 room invite #ops name=cat; a info;"
		firstTold  = privateRoom + "d1 room invite #ops name=bob = 13#2 uid=12 last=3 @15;" // as from level 13 on
	)
	for _, test := range [][3]string{ // the calls, a right answer, a wrong one
		{announced + "d2 room send #ops body=x", "= 13#4", "= 13#3"},
		{announced + "d2 room summary #ops", "= 13#3 last=3", "= 13#2 last=3 unread=1"},
		{announced + "d1 room unsend #ops seq=3", "! E_NOT_ALLOWED", "= 13#3"},
		{announced + "d2 room leave #ops", "= 13#3 uid=12 last=4", "= 13#3 uid=12"},
		{announced + "d1 room invite #ops name=bob", "= 13#3 uid=12", "= 13#3 uid=12 last=4"},
		{privateRoom + "d1 room invite #ops name=bob", "= 13#2 uid=12", "= 13#2 uid=12 last=4"},
		{firstTold + "d2 room send #ops body=x", "= 13#4", "= 13#3"},
		{firstTold + "d2 room leave #ops", "= 13#3 uid=12 last=4", "= 13#3 uid=12"},
		{privateRoom + "a: d1 room invite #ops name=bob; a info; d2 room send #ops body=x", "= 13#4", "= 13#5"},
		{publicRoom + invited + "d2 room leave #ops", "= 13#2 uid=12", "= 13#2 uid=12 last=3"},
		{unanswered + "d3 room send #ops body=x", "= 13#3", "= 13#5"},
		{unanswered + "d3 room send #ops body=x", "= 13#4", "= 13#2"},
	} {
		judgeBothWays(t, "phase whole;"+test[0]+" "+test[1]+" @20", Pass, "")
		judgeBothWays(t, "phase whole;"+test[0]+" "+test[2]+" @20", Illegal, "")
	}
}
