package wire

import (
	"errors"
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
)

// encodeRoomCall gives nil for all but the commands and queries of rooms.
func encodeRoomCall(commandOrQuery any) isCall_What {
	switch c := commandOrQuery.(type) {
	case chat.ChangeRoom:
		return &Call_ChangeRoom{&ChangeRoom{
			Op: RoomOp(c.Op), Room: encodeWhere(c.Room), User: c.User, Topic: []byte(c.Topic), Private: c.Private, Owner: c.Owner,
		}}
	case chat.Edit:
		return &Call_Edit{&Edit{In: encodeWhere(c.In), Seq: c.Seq, Body: []byte(c.Body)}}
	case chat.Unsend:
		return &Call_Unsend{&Unsend{In: encodeWhere(c.In), Seq: c.Seq}}
	case chat.MarkRead:
		return &Call_MarkRead{&MarkRead{In: encodeWhere(c.In), Seq: c.Seq, Back: c.Back}}
	case replica.ListConversations:
		return &Call_ListConversations{&ListConversations{Only: encodeWhere(c.Only), After: uint64(c.After), Limit: uint32(max(c.Limit, 0))}}
	case replica.ListRooms:
		return &Call_ListRooms{&ListRooms{After: c.After, Limit: uint32(max(c.Limit, 0))}}
	case replica.ListMembers:
		return &Call_ListMembers{&ListMembers{Room: encodeWhere(c.Room)}}
	}
	return nil
}

// decodeRoomCall gives nil twice for all other calls.
func decodeRoomCall(w *Call) (chat.Command, replica.Query) {
	switch what := w.GetWhat().(type) {
	case *Call_ChangeRoom:
		m := what.ChangeRoom
		return chat.ChangeRoom{
			Op: chat.RoomOp(min(uint32(m.GetOp()), 255)), Room: decodeWhere(m.GetRoom()), User: m.GetUser(), Topic: string(m.GetTopic()),
			Private: m.GetPrivate(), Owner: m.GetOwner(),
		}, nil
	case *Call_Edit:
		return chat.Edit{In: decodeWhere(what.Edit.GetIn()), Seq: what.Edit.GetSeq(), Body: string(what.Edit.GetBody())}, nil
	case *Call_Unsend:
		return chat.Unsend{In: decodeWhere(what.Unsend.GetIn()), Seq: what.Unsend.GetSeq()}, nil
	case *Call_MarkRead:
		return chat.MarkRead{In: decodeWhere(what.MarkRead.GetIn()), Seq: what.MarkRead.GetSeq(), Back: what.MarkRead.GetBack()}, nil
	case *Call_ListConversations:
		m := what.ListConversations
		return nil, replica.ListConversations{Only: decodeWhere(m.GetOnly()), After: chat.ConversationID(m.GetAfter()), Limit: limit(m.GetLimit())}
	case *Call_ListRooms:
		return nil, replica.ListRooms{After: what.ListRooms.GetAfter(), Limit: limit(what.ListRooms.GetLimit())}
	case *Call_ListMembers:
		return nil, replica.ListMembers{Room: decodeWhere(what.ListMembers.GetRoom())}
	}
	return nil, nil
}

// checkRoomCall is the part of Check that is about rooms.
func checkRoomCall(commandOrQuery any) error {
	switch c := commandOrQuery.(type) {
	case chat.ChangeRoom:
		if !c.Op.Known() {
			return fmt.Errorf("change of a room: operation %d is not known", c.Op)
		}
		return errors.Join(text("room", c.Room.Name), text("user", c.User), atMost("bytes of the topic", len(c.Topic), MaxBody))
	case chat.Edit:
		return errors.Join(text("conversation", c.In.Name), atMost("bytes of the body", len(c.Body), MaxBody))
	case chat.Unsend:
		return text("conversation", c.In.Name)
	case chat.MarkRead:
		return text("conversation", c.In.Name)
	case replica.ListConversations:
		return text("conversation", c.Only.Name)
	case replica.ListRooms:
		return text("after", c.After)
	case replica.ListMembers:
		return text("room", c.Room.Name)
	}
	return nil
}

// NeedsRooms is replica.NeedsRooms for a call that is ready to be sent.
func NeedsRooms(w *Call) bool {
	cmd, q, _ := decodeWhat(w, chat.Token{})
	return replica.NeedsRooms(cmd, q) || w.GetSearch() != nil || w.GetSet() != nil // they came with the same version
}

func encodeWhere(w chat.Where) *Where { return &Where{Name: w.Name, Id: uint64(w.ID)} }

func decodeWhere(w *Where) chat.Where {
	return chat.Where{Name: w.GetName(), ID: chat.ConversationID(w.GetId())}
}

func encodeSummary(s *chat.Summary) *Summary {
	return &Summary{
		Id: uint64(s.ID), Name: s.Name, Partner: uint64(s.Partner), First: s.First, Last: s.Last, LastIndex: s.LastIndex,
		Member: s.Member, Owner: s.Owner, Read: s.Read, Unread: s.Unread, Mentions: s.Mentions,
		Topic: s.Topic, Members: uint32(s.Members), Private: s.Private, Archived: s.Archived,
	}
}

func decodeSummary(w *Summary) (chat.Summary, error) {
	return chat.Summary{
		ID: chat.ConversationID(w.GetId()), Name: w.GetName(), Partner: chat.UID(w.GetPartner()),
		First: w.GetFirst(), Last: w.GetLast(), LastIndex: w.GetLastIndex(),
		Member: w.GetMember(), Owner: w.GetOwner(), Read: w.GetRead(), Unread: w.GetUnread(), Mentions: w.GetMentions(),
		Topic: w.GetTopic(), Members: limit(w.GetMembers()), Private: w.GetPrivate(), Archived: w.GetArchived(),
	}, errors.Join(text("conversation", w.GetName()), text("topic", w.GetTopic()))
}

func encodeListing(l *replica.Listing) *Listing {
	w := &Listing{More: l.More}
	for i := range l.Conversations {
		w.Conversations = append(w.Conversations, encodeSummary(&l.Conversations[i]))
	}
	for _, m := range l.Members {
		w.Members = append(w.Members, &RoomMember{Uid: uint64(m.UID), Name: m.Name, Owner: m.Owner})
	}
	return w
}

func decodeListing(w *Listing) (*replica.Listing, error) {
	if err := atMost("conversations and members", len(w.GetConversations())+len(w.GetMembers()), MaxPage); err != nil {
		return nil, err
	}
	l := &replica.Listing{More: w.GetMore()}
	for _, c := range w.GetConversations() {
		s, err := decodeSummary(c)
		if err != nil {
			return nil, err
		}
		l.Conversations = append(l.Conversations, s)
	}
	for _, m := range w.GetMembers() {
		if err := text("member name", m.GetName()); err != nil {
			return nil, err
		}
		l.Members = append(l.Members, chat.RoomMember{UID: chat.UID(m.GetUid()), Name: m.GetName(), Owner: m.GetOwner()})
	}
	return l, nil
}

// upgradeName is what a client that knows no rooms shows as the author in a room's history.
const upgradeName = "upgrade parley to see who"

// checkAuthors demands a name for each message of a room.
func checkAuthors(w *Thread) error {
	if w.GetRoom() != "" && len(w.GetAuthors()) != len(w.GetMessages()) {
		return fmt.Errorf("%d authors for %d messages", len(w.GetAuthors()), len(w.GetMessages()))
	}
	for _, name := range w.GetAuthors() {
		if err := text("author", name); err != nil {
			return err
		}
	}
	return text("room", w.GetRoom())
}
