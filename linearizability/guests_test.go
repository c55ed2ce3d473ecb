package linearizability

import (
	"strings"
	"testing"
)

// A guest reads only its own rooms, and knows only their people and its partners.
func TestGuests(t *testing.T) {
	const (
		alone = publicRoom +
			"d3 signup cat = 15 @15; d1 admin make-guest bob = @16; d2 room leave #general = 2#0 uid=12 @17;"
		inOps = alone + "d1 room invite #ops name=bob = 13#2 uid=12 @18;"
	)
	judgeAnswers(t, [][3]string{
		{alone + "d2 room messages #ops after=1", "! E_NO_SUCH_ROOM", "= room=13 last=2 2:11:m1"},
		{alone + "d2 room messages room=13 after=1", "= room=13", "= room=13 last=2 2:11:m1"},
		{alone + "d2 room members #general", "! E_NO_SUCH_ROOM", "= room=2 names=ann,cat"},
		{alone + "d2 room join #ops", "! E_NO_SUCH_ROOM", "= 13#2 uid=12"},
		{alone + "d2 room create #b", "! E_NOT_ALLOWED", "= 99#1"},
		{alone + "d2 send ann x", "! E_NO_SUCH_USER", "= 11,12#1"},
		{alone + "d2 block ann", "! E_NO_SUCH_USER", "= 11"},
		{alone + "d2 history 11,12 0 9", "! E_NO_SUCH_USER", "= last 0"},
		{alone + "d3 send bob m2 = 12,15#1 @18; d2 list - - 9", "= Bob cat", "= ann Bob cat"},
		{alone + "d1 admin demote bob = @18; d2 room join #ops", "= 13#2 uid=12", "! E_NO_SUCH_ROOM"},
		{inOps + "d2 room messages #ops after=1", "= room=13 last=2 2:11:m1", "! E_NO_SUCH_ROOM"},
		{alone + "d3 room invite #general name=bob = 2#0 uid=12 @18; d3 room remove #general name=bob",
			"= 2#0 uid=12", "! E_NOT_MEMBER"},
		{inOps + "d3 room join #ops = 13#2 uid=15 @19; d3 room remove #ops name=bob",
			"! E_NOT_ALLOWED", "= 13#2 uid=12"},
		{inOps + "d2 list - - 9", "= ann Bob", "= Bob"},
		{inOps + "d2 send ann x", "= 11,12#1", "! E_NO_SUCH_USER"},
		{inOps + "d2 room send to=ann,cat body=x", "! E_NO_SUCH_USER", "= 99#1"},
		{inOps + "d2 room invite #ops name=ann", "! E_NOT_ALLOWED", "= 13#2 uid=11"},
		{inOps + "d1 room promote #ops name=bob = 13#2 uid=12 @19; d2 room rename #ops name=#b",
			"! E_NOT_ALLOWED", "= 13#3"},
	})
}

// After an invite for guests a new account may be one, or not. Its first telling answer decides, and it stays that.
func TestGuestsByInvite(t *testing.T) {
	const (
		cat     = publicRoom + "d1 admin invite-guest - = @15; d3 signup cat = 16 @16;"
		refused = cat + "d3 room create #b ! E_NOT_ALLOWED @17;"
		added   = cat + "d1 room send #general body=m2 = 2#1 @17; d1 room invite #general name=cat = 2#1 uid=16 @18;"
		crowded = cat + "operator admin set max-members=3 = @17; d4 signup dan = 18 @18;"
		members = "d1 room members #general"
	)
	judgeAnswers(t, [][3]string{
		{cat + "d2 room create #b", "= 99#1", "! E_NOT_ALLOWED"},
		{cat + "d3 list - - 9", "= cat", "= ann cat"},
		{refused + "d3 room join #ops", "! E_NO_SUCH_ROOM", "= 13#2 uid=16"},
		{refused + members, "= room=2 names=ann,Bob", "= room=2 names=ann,Bob,cat"},
		{cat + "d3 send ann x = 11,16#1 @17; d3 room send #general body=x", "= 2#1", "! E_NO_SUCH_ROOM"},
		{cat + members + " = room=2 names=ann,Bob @16; d3 send ann x", "! E_NO_SUCH_USER", "= 11,16#1"},
		{cat + members + " = room=2 names=ann,Bob,cat @16; d3 send ann x", "= 11,16#1", "! E_NO_SUCH_USER"},
		{cat + "d1 admin demote cat = @17; d3 room send #general body=x", "! E_NOT_MEMBER", "! E_NO_SUCH_ROOM"},
		{added + "d3 room summary #general = 2#1 last=1 @18; d3 room create #b ! E_NOT_ALLOWED @19; d3 room send #general body=x",
			"= 2#2", "! E_NO_SUCH_ROOM"},
		{added + "d3 room summary #general = 2#0 last=1 unread=1 @18;" + members, "= room=2 names=ann,Bob,cat",
			"= room=2 names=ann,Bob"},
		{cat + "d1 admin make-guest bob = @17; d2 list - - 9 = ann Bob @17; d2 list - - 9", "= ann Bob", "= Bob"},
		{crowded + members + " = room=2 names=ann,Bob,dan @18; d3 room create #b", "! E_NOT_ALLOWED", "= 99#1"},
		{crowded + members + " = room=2 names=ann,Bob,cat @18; d1 room invite #general name=dan",
			"! E_ROOM_FULL", "= 2#0 uid=18"},
		{"a: operator admin invite-guest -; a info; d3 signup cat = 16 @16; d3 send ann x ! E_NO_SUCH_USER @17; d3 list - - 9",
			"= cat", "= ann Bob cat"},
	})
	toAll := "phase whole;" + cat + "sub 1 d3 0; d1 room send #general body=x = 2#1 @17;"
	judgeBothWays(t, toAll+"phase drained", Pass, "")
	gotIt := toAll + "push 1 1 @17 room-message 2#1 11:x;"
	judgeBothWays(t, gotIt+"phase drained", Pass, "")
	judgeBothWays(t, gotIt+"a: d1 delete; a info; d3 send ann x ! E_NO_SUCH_USER @19", Pass, "")
	if r := checkFile(
		t, never0, annAndBob+gotIt+"d3 room create #b ! E_NOT_ALLOWED @18",
	); !strings.Contains(r.String(), RuleFeedOutsider) {
		t.Errorf("a guest's feed has a message of #general, and the judge says %v", r)
	}
}

// The servers' room, which a link may bring about, lets only those see each other who may have been administrators.
func TestGuestsInTheWarningRoom(t *testing.T) {
	const cat = publicRoom +
		"d1 admin link - = @15; d1 admin invite-guest - = @16; d3 signup cat = 17 @17; d3 room create #b ! E_NOT_ALLOWED @18;"
	judgeAnswers(t, [][3]string{
		{cat + "d3 send ann x", "! E_NO_SUCH_USER", "= 11,17#1"},
		{cat + "d1 admin make-guest bob = @19; d2 room leave #general = 2#0 uid=12 @20; d2 list - - 9",
			"= ann Bob", "= ann Bob cat"},
	})
}
