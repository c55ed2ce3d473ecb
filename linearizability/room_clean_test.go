package linearizability

import "testing"

// Limits and cleaning up explain what follows them, and no more than that.
func TestRoomLimitsAndCleaning(t *testing.T) {
	const (
		oneRoom  = publicRoom + "operator admin set max-rooms=1 = @15;"
		cleaned  = bothInRoom + "operator admin clean ann = @18;"
		bobWrote = bothInRoom + "d2 room send #ops body=x = 13#4 @17;"
	)
	for _, test := range [][3]string{
		{cleaned + "d1 room send #ops body=x", "! E_NO_SUCH_ROOM", "= 13#4"},
		{cleaned + "d1 room members room=13", "= room=13 names=@ann", "= room=13 names=@ann,Bob"},
		{bobWrote + "operator admin clean ann = @18; d1 room members room=13", "= room=13 names=@ann,Bob",
			"= room=13 names=@ann"},
		{bothInRoom + "operator admin clean bob = @18; d2 room send #ops body=x", "= 13#4", "! E_NO_SUCH_ROOM"},
		{bothInRoom + "d1 delete = @17; operator admin clean-deleted ann = @18; d2 room create #ops",
			"= 99#1", "! E_NAME_TAKEN"},
		{bothInRoom + "d2 admin leave-rooms ann = @18; d2 room send #ops body=x", "! E_NO_SUCH_ROOM", "= 13#4"},
		{oneRoom + "d1 room create #b = 16#1 @16; d1 delete = @17; d2 room join #ops",
			"! E_NO_SUCH_ROOM", "= 13#2 uid=12"},
		{oneRoom + "d1 delete = @17; d2 room join #ops", "= 13#2 uid=12", "! E_NO_SUCH_ROOM"},
		{oneRoom + "d1 room create #b ! E_TOO_MANY_ROOMS @16; d2 room create #b", "= 99#1", "! E_TOO_MANY_ROOMS"},
		{publicRoom + "operator admin set max-members=1 = @15; d2 room join #ops", "! E_ROOM_FULL", "= 13#2 uid=12"},
		{bothInRoom + "operator admin set max-joined=2 = @17; d2 room create #b", "= 99#1", "! E_TOO_MANY_ROOMS"},
	} {
		judgeBothWays(t, "phase whole;"+test[0]+" "+test[1]+" @99", Pass, "")
		judgeBothWays(t, "phase whole;"+test[0]+" "+test[2]+" @99", Illegal, "")
	}
}

// The servers' own room counts against the cluster's limits, if something shows that it may exist.
func TestWarningRoomCountsAgainstLimits(t *testing.T) {
	const refused = "operator admin set cluster-rooms=3 = @17; d2 room create #b ! E_TOO_MANY_ROOMS @18"
	judgeBothWays(t, "phase whole;"+publicRoom+refused, Illegal, "")
	judgeBothWays(t, "phase whole;"+publicRoom+"d1 admin link - = @15;"+refused, Pass, "")
	judgeBothWays(t, "phase whole;"+publicRoom+"sub 1 d2 0; push 1 1 @15 warning;"+refused, Pass, "")
}
