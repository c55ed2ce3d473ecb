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
		moves: append(s.byUser(s.inviteToPrivateRoom, s.inviteToPrivateRoom), s.inviteToRooms, s.inviteToRooms,
			s.joinAndGreet, s.joinAndGreet, s.joinAndGreet, s.toggleMembership, s.renameRoom, s.archiveOrReopen, s.lowerLimit),
		prepare: s.inviteToRooms,
		stories: []func(string){s.inviteToPrivateRoom, s.inviteToPrivateRoom, s.inviteToTooManyRooms},
		reads:   queries(replica.ListInvites{}, replica.ListPeople{}, replica.ListConversations{}),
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

func (c *fuzzer) inviteFor(rooms string) chat.CreateInvite {
	return chat.CreateInvite{Hash: chatmodel.HashOf(c.next()), Uses: 3, LifeNs: int64(time.Hour), Guest: !c.oneIn(3),
		Rooms: rooms}
}

func (s *swarm) inviteToRooms() {
	s.byAdmin(s.inviteFor(pick(s.fuzzer, s.room.Name, s.room.Name+","+chat.General, s.inviteRooms())))
	s.commit()
}

// joinAndGreet signs up with a recent invite. The new user then looks around, and writes to a possible inviter.
func (s *swarm) joinAndGreet() {
	name := fmt.Sprint("g", s.next())
	hash, _ := s.model.RecentInvite(s.upTo)
	s.signup(name, hash)
	s.commit()
	s.ask(name, replica.ListPeople{})
	s.ask(name, replica.ListConversations{})
	s.do(name, chat.Send{To: pick(s.fuzzer, s.names[0], s.other), Body: s.text()})
	if s.oneIn(3) {
		s.do(name, pick[chat.Command](s.fuzzer, chat.DeleteAccount{},
			chat.ChangeRoom{Op: chat.LeaveRoom, Room: chat.Where{ID: s.room.ID}}))
	}
	s.commit()
}

// inviteToPrivateRoom uses an invite to a private room before and after its creator has left the room or has removed
// the first user.
func (s *swarm) inviteToPrivateRoom(string) {
	admin := s.administrator()
	v := s.newRoom(admin, true, s.names[1])
	if v == nil {
		return
	}
	invite := s.inviteFor(v.Name)
	s.do(admin, invite)
	s.commit()
	for range 2 {
		name := fmt.Sprint("g", s.next())
		s.signup(name, invite.Hash)
		s.commit()
		s.readAll(name, chat.Where{ID: v.ID})
		s.do(name, chat.Send{To: admin, Body: s.text()})
		s.do(admin, pick(s.fuzzer, chat.ChangeRoom{Op: chat.LeaveRoom, Room: chat.Where{ID: v.ID}},
			chat.ChangeRoom{Op: chat.RemoveMember, Room: chat.Where{ID: v.ID}, User: name}))
		s.commit()
	}
	s.ask(admin, replica.ListInvites{})
}

// inviteToTooManyRooms names one room more than an invite may have.
func (s *swarm) inviteToTooManyRooms(string) {
	var names []string
	for range chat.MaxInviteRooms + 1 {
		names = append(names, fmt.Sprint("#r", s.next()))
		s.do(s.administrator(), chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: names[len(names)-1]}})
		s.commit()
	}
	s.commitAsOperator(s.inviteFor(strings.Join(names, ",")))
	s.commitAsOperator(chat.CleanRooms{Name: s.administrator()})
}
