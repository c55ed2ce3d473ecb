package chatfuzz

import (
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// inviteRoomsTopic creates invites that name rooms, changes those rooms, and signs up with the invites.
func (s *swarm) inviteRoomsTopic() topic {
	return topic{
		name: "invites that name rooms",
		moves: append(s.asEpisodeUser(s.inviteToPrivateRoom, s.inviteToPrivateRoom), s.inviteToRooms, s.inviteToRooms,
			s.joinAndGreet, s.joinAndGreet, s.joinAndGreet, s.toggleMembership, s.renameRoom, s.archiveOrReopen, s.lowerLimit),
		prepare:      s.inviteToRooms,
		scenarios:    []func(string){s.inviteToPrivateRoom, s.inviteToPrivateRoom, s.inviteToTooManyRooms},
		stateQueries: fixedQueries(replica.ListInvites{}, replica.ListPeople{}, replica.ListConversations{}),
	}
}

// inviteRooms returns the rooms for an invite, and often none.
func (c *fuzzer) inviteRooms() string {
	var names []string
	for c.oneIn(2) {
		names = append(names, pick(c, chat.General, c.roomName(), c.roomName(), chat.WarningRoom))
	}
	return strings.Join(names, ",")
}

func (c *fuzzer) inviteCommandFor(rooms string) chat.CreateInvite {
	return chat.CreateInvite{Hash: chatmodel.HashOf(c.nextSerial()), Uses: 3, LifeNs: int64(time.Hour), Guest: !c.oneIn(3),
		Rooms: rooms}
}

func (s *swarm) inviteToRooms() {
	s.sendWithAdminRights(s.inviteCommandFor(pick(s.fuzzer, s.room.Name, s.room.Name+","+chat.General, s.inviteRooms())))
	s.commitRound()
}

// joinAndGreet signs up with a recent invite. The new user then runs some queries, and sends a message to a possible
// inviter.
func (s *swarm) joinAndGreet() {
	name := fmt.Sprint("g", s.nextSerial())
	hash, _ := s.model.RecentInvite(s.randIntn)
	s.signup(name, hash)
	s.commitRound()
	s.queryAs(name, replica.ListPeople{})
	s.queryAs(name, replica.ListConversations{})
	s.sendAs(name, chat.Send{To: pick(s.fuzzer, s.names[0], s.otherUser), Body: s.uniqueText()})
	if s.oneIn(3) {
		s.sendAs(name, pick[chat.Command](s.fuzzer, chat.DeleteAccount{},
			chat.ChangeRoom{Op: chat.LeaveRoom, Room: chat.Where{ID: s.room.ID}}))
	}
	s.commitRound()
}

// inviteToPrivateRoom uses an invite to a private room before and after its creator has left the room or has removed
// the first user.
func (s *swarm) inviteToPrivateRoom(string) {
	admin := s.administrator()
	v := s.newRoom(admin, true, s.names[1])
	if v == nil {
		return
	}
	invite := s.inviteCommandFor(v.Name)
	s.sendAs(admin, invite)
	s.commitRound()
	for range 2 {
		name := fmt.Sprint("g", s.nextSerial())
		s.signup(name, invite.Hash)
		s.commitRound()
		s.readEveryWay(name, chat.Where{ID: v.ID})
		s.sendAs(name, chat.Send{To: admin, Body: s.uniqueText()})
		s.sendAs(admin, pick(s.fuzzer, chat.ChangeRoom{Op: chat.LeaveRoom, Room: chat.Where{ID: v.ID}},
			chat.ChangeRoom{Op: chat.RemoveMember, Room: chat.Where{ID: v.ID}, User: name}))
		s.commitRound()
	}
	s.queryAs(admin, replica.ListInvites{})
}

// inviteToTooManyRooms names one room more than an invite may have.
func (s *swarm) inviteToTooManyRooms(string) {
	var names []string
	for range chat.MaxInviteRooms + 1 {
		names = append(names, fmt.Sprint("#r", s.nextSerial()))
		s.sendAs(s.administrator(), chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: names[len(names)-1]}})
		s.commitRound()
	}
	s.commitAsOperator(s.inviteCommandFor(strings.Join(names, ",")))
	s.commitAsOperator(chat.CleanRooms{Name: s.administrator()})
}
