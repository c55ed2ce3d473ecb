package chat

import (
	"fmt"
	"strings"
	"testing"
)

// The same people get the same group, whoever of them names it and in which order. Other people get another one.
func TestSamePeopleSameGroup(t *testing.T) {
	w := withLimits(t)
	w.signup("Cy")
	first := w.send("bob", "eve,ada", "hi")
	equal(t, "number and events of the first message", fmt.Sprint(first.Seq, len(w.out.Events)), "1 3")
	for _, c := range [][2]string{{"ada", "bob,eve"}, {"eve", "EVE,Bob,ada"}, {"ada", "bob,eve,bob"}} {
		equal(t, c[1], w.send(c[0], c[1], "hi").Conversation, first.Conversation)
		sum, members, _ := w.s.RoomMembers(w.uid(c[0]), Where{Name: c[1]})
		equal(t, "members of "+c[1], fmt.Sprint(sum.Name, " ", len(members)), "ada,bob,eve 3")
	}
	four := w.send("Cy", "ada,bob,eve", "hi").Conversation
	equal(t, "the group of an outsider who names all three", w.summary("ada", Where{ID: four}).Name, "ada,bob,Cy,eve")
	equal(t, "what the outsider sees of the first", w.summary("Cy", Where{ID: first.Conversation}), Summary{})

	w.must(dev("eve"), DeleteAccount{})
	w.must(dev("namesake"), Signup{Name: "eve"})
	old := w.summary("ada", Where{ID: first.Conversation})
	equal(t, "the archived group", ParseWhere(old.FullName()), Where{"ada,bob,eve", first.Conversation})
	w.refused(dev("ada"), Send{To: "bob,eve", ToUID: UID(first.Conversation), Body: "hi"}, NoSuchRoom)
	equal(t, "number of the first message with a namesake", w.send("ada", "bob,eve", "hi").Seq, 1)
	w.reload()
}

// A group has three to nine people.
func TestGroupSizes(t *testing.T) {
	w := withLimits(t)
	others := strings.Fields("b c d e f g h i j")
	w.signup(others...)
	w.refused(dev("ada"), Send{To: "ada,b", Body: "hi"}, BadGroup)
	w.refused(dev("ada"), Send{To: "b,c,", Body: "hi"}, NoSuchUser)
	w.refused(dev("ada"), Send{To: strings.Join(others, ","), Body: "hi"}, BadGroup)
	w.send("ada", strings.Join(others[1:], ","), "hi")
	w.reload()
}

// A first message counts as a room and as an invitation for each other person. A block stops it, but no later message.
func TestGroupsCountAgainstLimits(t *testing.T) {
	for _, limit := range [][2]string{
		{"max-rooms", "1"}, {"max-added", "3"}, {"max-added-person", "1"}, {"cluster-memberships", "9"},
	} {
		w := withLimits(t, limit[:]...)
		w.signup("cy")
		w.send("ada", "bob,eve", "hi")
		equal(t, "limit", w.refused(dev("ada"), Send{To: "bob,cy", Body: "hi"}, TooManyRooms).Label,
			limit[0]+"="+limit[1])
		w.must(dev("bob"), Block{"ada"})
		w.send("ada", "bob,eve", "again")
		w.refused(dev("ada"), Send{To: "bob,cy", Body: "hi"}, NotAllowed)
		w.refused(dev("bob"), Send{To: "ada,cy", Body: "hi"}, Blocked)
	}
}

// Administrators and operators neither see nor manage a group. Cleaning up takes a member out, and archives it.
func TestNobodyManagesAGroup(t *testing.T) {
	w := withLimits(t)
	w.operate(SetRole{Name: "eve", Admin: true})
	in := Where{ID: w.send("ada", "bob,eve", "hi").Conversation}
	rooms, _ := w.s.rooms.Overviews(0, 9)
	equal(t, "rooms for administrators", len(rooms), 1)
	equal(t, "an operator appoints an owner", w.operate(ManageRoom{Room: in.ID, Owner: "eve"}).Code, NoSuchRoom)
	for op := SetTopic; op <= SetMemberRole; op++ {
		w.refused(dev("eve"), ChangeRoom{Op: op, Room: in, User: "bob"}, NotAllowed)
	}
	equal(t, "rooms left", w.must(dev("bob"), LeaveRooms{InvitedBy: "ada"}).Discarded, 1)
	equal(t, "archived", w.summary("ada", in).Archived, true)
	w.refused(dev("eve"), ConfigureRoom{Op: UnarchiveRoom, Room: in}, NotAllowed)
	w.reload()
}
