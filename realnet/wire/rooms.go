package wire

import (
	"errors"
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
)

func encodeWhere(w chat.Where) *Where { return &Where{Name: w.Name, Id: uint64(w.ID)} }

func decodeWhere(w *Where) chat.Where {
	return chat.Where{Name: NormalizeRoomName(w.GetName()), ID: chat.ConversationID(w.GetId())}
}

func encodeSummary(s *chat.Summary) *Summary {
	return &Summary{
		Id: uint64(s.ID), Name: s.Name, Partner: uint64(s.Partner), First: s.First, Last: s.Last,
		LastIndex: s.LastIndex,
		Member:    s.Member, Owner: s.Owner, Read: s.Read, Unread: s.Unread, Mentions: s.Mentions,
		OwnersOnly: s.OwnersOnly, AutoJoin: s.AutoJoin, RepliesOnly: s.RepliesOnly, Added: s.Added,
		Topic: s.Topic, Members: uint32(s.Members), Guests: uint32(s.Guests), Private: s.Private, Archived: s.Archived,
		UnreadReplies: s.UnreadReplies, Group: s.Group, SharedHistory: s.SharedHistory, Erased: s.Erased,
		RetentionSec: s.RetentionSec,
	}
}

func decodeSummary(w *Summary) (chat.Summary, error) {
	return chat.Summary{
		ID: chat.ConversationID(w.GetId()), Name: w.GetName(), Partner: chat.UID(w.GetPartner()),
		First: w.GetFirst(), Last: w.GetLast(), LastIndex: w.GetLastIndex(),
		Member: w.GetMember(), Owner: w.GetOwner(), Read: w.GetRead(), Unread: w.GetUnread(), Mentions: w.GetMentions(),
		OwnersOnly: w.GetOwnersOnly(), AutoJoin: w.GetAutoJoin(), RepliesOnly: w.GetRepliesOnly(), Added: w.GetAdded(),
		Topic: w.GetTopic(), Members: limit(w.GetMembers()), Guests: limit(w.GetGuests()), Private: w.GetPrivate(),
		Archived:      w.GetArchived(),
		UnreadReplies: w.GetUnreadReplies(), Group: w.GetGroup(), SharedHistory: w.GetSharedHistory(),
		Erased: w.GetErased(), RetentionSec: w.GetRetentionSec(),
	}, errors.Join(text("conversation", w.GetName()), text("topic", w.GetTopic()))
}

func encodeListing(l *replica.Listing) *Listing {
	w := &Listing{More: l.More, OldNames: clone(l.OldNames)}
	for i := range l.Conversations {
		w.Conversations = append(w.Conversations, encodeSummary(&l.Conversations[i]))
	}
	for _, m := range l.Members {
		w.Members = append(w.Members, &RoomMember{Uid: uint64(m.UID), Name: m.Name, Owner: m.Owner,
			Suspended: m.Suspended, Guest: m.Guest, OwnGuest: m.OwnGuest})
	}
	return w
}

func decodeListing(w *Listing) (*replica.Listing, error) {
	if err := atMost("conversations and members", len(w.GetConversations())+len(w.GetMembers()), MaxPage); err != nil {
		return nil, err
	}
	if err := texts("old names", w.GetOldNames()); err != nil {
		return nil, err
	}
	l := &replica.Listing{More: w.GetMore(), OldNames: clone(w.GetOldNames())}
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
		l.Members = append(l.Members, chat.RoomMember{UID: chat.UID(m.GetUid()), Name: m.GetName(), Owner: m.GetOwner(),
			Suspended: m.GetSuspended(),
			Guest:     m.GetGuest(), OwnGuest: m.GetOwnGuest()})
	}
	return l, nil
}

// upgradeName is the author name that clients without room support display in a room's history.
const upgradeName = "upgrade parley to see who"

// checkAuthors validates the author names of a thread. In a room, there must be one for each message.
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
