package wire

import (
	"cmp"
	"errors"

	"parley/core/chat"
	"parley/core/replica"
)

// This file encodes and decodes reactions, pins, threads, profiles and typing indicators.

// activityCodecs encode, decode and validate the calls for reactions, pins, threads, profiles, room options and
// typing indicators.
var activityCodecs = []*callCodec{
	newCallCodec(
		func(c chat.React) *Call_React {
			return &Call_React{&React{In: encodeWhere(c.In), Seq: c.Seq, Emoji: c.Emoji, Remove: c.Remove}}
		},
		func(w *Call) (chat.React, error) {
			m := w.GetReact()
			return chat.React{In: decodeWhere(m.GetIn()), Seq: m.GetSeq(), Emoji: m.GetEmoji(), Remove: m.GetRemove()},
				nil
		},
		func(c chat.React) error { return errors.Join(text("conversation", c.In.Name), text("emoji", c.Emoji)) },
	),
	newCallCodec(
		func(c chat.Pin) *Call_Pin {
			return &Call_Pin{&Pin{In: encodeWhere(c.In), Seq: c.Seq, Remove: c.Remove}}
		},
		func(w *Call) (chat.Pin, error) {
			m := w.GetPin()
			return chat.Pin{In: decodeWhere(m.GetIn()), Seq: m.GetSeq(), Remove: m.GetRemove()}, nil
		},
		func(c chat.Pin) error { return text("conversation", c.In.Name) },
	),
	newCallCodec(
		func(c chat.Follow) *Call_Follow {
			return &Call_Follow{&Follow{In: encodeWhere(c.In), Seq: c.Seq, Stop: c.Stop}}
		},
		func(w *Call) (chat.Follow, error) {
			m := w.GetFollow()
			return chat.Follow{In: decodeWhere(m.GetIn()), Seq: m.GetSeq(), Stop: m.GetStop()}, nil
		},
		func(c chat.Follow) error { return text("conversation", c.In.Name) },
	),
	newCallCodec(
		func(c chat.MarkThread) *Call_MarkThread {
			return &Call_MarkThread{&MarkThread{In: encodeWhere(c.In), Root: c.Root, Seq: c.Seq, Back: c.Back}}
		},
		func(w *Call) (chat.MarkThread, error) {
			m := w.GetMarkThread()
			return chat.MarkThread{In: decodeWhere(m.GetIn()), Root: m.GetRoot(), Seq: m.GetSeq(),
				Back: m.GetBack()}, nil
		},
		func(c chat.MarkThread) error { return text("conversation", c.In.Name) },
	),
	newCallCodec(
		func(c chat.SetProfile) *Call_SetProfile {
			return &Call_SetProfile{
				&SetProfile{Parts: uint32(c.Parts), DisplayName: c.DisplayName, Title: c.Title, Status: c.Status, Zone: c.Zone},
			}
		},
		func(w *Call) (chat.SetProfile, error) {
			m := w.GetSetProfile()
			return chat.SetProfile{Parts: chat.ProfileParts(m.GetParts()), DisplayName: m.GetDisplayName(),
				Title: m.GetTitle(), Status: m.GetStatus(), Zone: m.GetZone()}, nil
		},
		func(c chat.SetProfile) error {
			return errors.Join(text("display name", c.DisplayName), text("title", c.Title), text("status", c.Status),
				text("time zone", c.Zone))
		},
	),
	newCallCodec(
		func(c chat.SetRoomOption) *Call_SetRoomOption {
			return &Call_SetRoomOption{
				&SetRoomOption{Room: encodeWhere(c.Room), Option: RoomOption(c.Option), On: c.On},
			}
		},
		func(w *Call) (chat.SetRoomOption, error) {
			m := w.GetSetRoomOption()
			return chat.SetRoomOption{Room: decodeWhere(m.GetRoom()), Option: chat.RoomOption(enumByte(m.GetOption())),
				On: m.GetOn()}, nil
		},
		func(c chat.SetRoomOption) error { return text("room", c.Room.Name) },
	),
	newCallCodec(
		func(c chat.ConfigureRoom) *Call_ConfigureRoom {
			return &Call_ConfigureRoom{&ConfigureRoom{Op: ConfigureOp(c.Op), Room: encodeWhere(c.Room), Name: c.Name}}
		},
		func(w *Call) (chat.ConfigureRoom, error) {
			m := w.GetConfigureRoom()
			return chat.ConfigureRoom{Op: chat.ConfigureOp(enumByte(m.GetOp())), Room: decodeWhere(m.GetRoom()),
				Name: NormalizeRoomName(m.GetName())}, nil
		},
		func(c chat.ConfigureRoom) error {
			if !c.Op.IsValid() {
				return unknown("configure a room: operation %d is not known", c.Op)
			}
			return errors.Join(text("room", c.Room.Name), text("name", c.Name))
		},
	),
	newCallCodec(
		func(q replica.ListMessages) *Call_ListMessages {
			return &Call_ListMessages{&ListMessages{Kind: ListKind(q.Kind), In: encodeWhere(q.In), Before: q.Before,
				Limit: encodeLimit(q.Limit), Unread: q.Unread}}
		},
		func(w *Call) (replica.ListMessages, error) {
			m := w.GetListMessages()
			return replica.ListMessages{
				Kind: replica.ListKind(enumByte(m.GetKind())), In: decodeWhere(m.GetIn()), Before: m.GetBefore(),
				Limit: limit(m.GetLimit()), Unread: m.GetUnread(),
			}, nil
		},
		func(q replica.ListMessages) error {
			if !q.Kind.IsValid() {
				return unknown("list messages: kind %d is not known", q.Kind)
			}
			return text("conversation", q.In.Name)
		},
	),
	newCallCodec(
		func(q replica.ListPeople) *Call_ListPeople {
			return &Call_ListPeople{&ListPeople{After: q.After, Only: q.Only, Limit: encodeLimit(q.Limit)}}
		},
		func(w *Call) (replica.ListPeople, error) {
			m := w.GetListPeople()
			return replica.ListPeople{After: m.GetAfter(), Only: m.GetOnly(), Limit: limit(m.GetLimit())}, nil
		},
		func(q replica.ListPeople) error { return errors.Join(text("after", q.After), text("names", q.Only)) },
	),
	newCallCodec(
		func(q replica.Typing) *Call_Typing { return &Call_Typing{&Typing{In: encodeWhere(q.In), Root: q.Root}} },
		func(w *Call) (replica.Typing, error) {
			return replica.Typing{In: decodeWhere(w.GetTyping().GetIn()), Root: w.GetTyping().GetRoot()}, nil
		},
		func(q replica.Typing) error { return text("conversation", q.In.Name) },
	),
}

func encodeActivity(a *chat.Activity) *Activity {
	if a == nil {
		return nil
	}
	w := &Activity{
		Changed: a.Changed, PinnedBy: a.PinnedBy, Replies: a.Replies, LastReply: a.LastReply,
		LastReplyDate: a.LastReplyDate,
		Repliers:      clone(a.Repliers), Following: a.Following, Read: a.Read, Unread: a.Unread,
	}
	for _, r := range a.Reactions {
		w.Reactions = append(w.Reactions,
			&Reaction{Emoji: r.Emoji, Count: uint32(r.Count), Names: clone(r.Names), Mine: r.Mine})
	}
	return w
}

func decodeActivity(w *Activity) (*chat.Activity, error) {
	if w == nil {
		return nil, nil
	}
	reactions, err := decodeEach("reactions", w.Reactions, func(r *Reaction) (chat.Reaction, error) {
		return chat.Reaction{Emoji: r.GetEmoji(), Count: limit(r.GetCount()), Names: clone(r.GetNames()),
				Mine: r.GetMine()},
			errors.Join(text("emoji", r.GetEmoji()), texts("names of a reaction", r.GetNames()))
	})
	return &chat.Activity{
		Changed: w.Changed, Reactions: reactions, PinnedBy: w.PinnedBy, Replies: w.Replies, LastReply: w.LastReply,
		LastReplyDate: w.LastReplyDate,
		Repliers:      clone(w.Repliers), Following: w.Following, Read: w.Read, Unread: w.Unread,
	}, errors.Join(err, text("pinned by", w.PinnedBy), texts("repliers", w.Repliers))
}

func encodePeople(p *replica.People) *People {
	if p == nil {
		return nil
	}
	w := &People{More: p.More}
	for _, one := range p.List {
		w.List = append(w.List, &Person{
			Uid: uint64(one.UID), Name: one.Name, DisplayName: one.DisplayName, Title: one.Title, Status: one.Status,
			Online: one.Online, Admin: one.Admin, Guest: one.Guest, Photo: encodeFileKey(one.Photo), Bot: one.Bot,
			Suspended: one.Suspended, Unclaimed: one.Unclaimed, Zone: one.Zone,
		})
	}
	return w
}

func decodePeople(w *People) (*replica.People, error) {
	list, err := decodeEach("people", w.GetList(), func(p *Person) (chat.Person, error) {
		photo, _ := chat.ParseFileKey(p.GetPhoto()) // an invalid or empty key means no photo
		return chat.Person{
			UID: chat.UID(p.GetUid()), Name: p.GetName(), DisplayName: p.GetDisplayName(), Title: p.GetTitle(),
			Status: p.GetStatus(),
			Online: p.GetOnline(), Admin: p.GetAdmin(), Guest: p.GetGuest(), Photo: photo, Bot: p.GetBot(),
			Suspended: p.GetSuspended(), Unclaimed: p.GetUnclaimed(), Zone: p.GetZone(),
		}, texts("profile", []string{p.GetName(), p.GetDisplayName(), p.GetTitle(), p.GetStatus(), p.GetZone()})
	})
	return &replica.People{List: list, More: w.GetMore()}, err
}

func encodeTypist(t *replica.Typist) *Typist {
	return &Typist{Conversation: uint64(t.Conversation), Root: t.Root, Uid: uint64(t.UID), Name: t.Name}
}

func decodeTypist(w *Typist) (*replica.Typist, error) {
	return &replica.Typist{Conversation: chat.ConversationID(w.GetConversation()), Root: w.GetRoot(),
			UID: chat.UID(w.GetUid()), Name: w.GetName()},
		text("who is typing", w.GetName())
}

// encodeLivePush encodes a push that is not a feed event, such as a typing indicator.
func encodeLivePush(p *replica.Push) *Push {
	w := &Push{Sub: p.Sub, Epoch: p.Pos.Epoch, Index: uint64(p.Pos.Index), NotifyChanged: p.NotifyChanged,
		Erased: p.Erased}
	w.UserGroupsChanged = p.UserGroupsChanged
	switch change := p.Activity; {
	case p.Read != nil:
		w.Read = encodeSummary(p.Read)
	case change != nil:
		w.Activity = &ActivityChange{Conversation: uint64(change.Conversation), Seq: change.Seq,
			Activity: encodeActivity(&change.Activity)}
	case p.Typist != nil:
		w.Typist = encodeTypist(p.Typist)
	}
	return w
}

func decodeLivePush(w *Push) (p replica.Push, err error) {
	p = replica.Push{Sub: w.GetSub(), Pos: pos(w.GetEpoch(), w.GetIndex()), NotifyChanged: w.GetNotifyChanged(),
		Erased: w.GetErased()}
	p.UserGroupsChanged = w.GetUserGroupsChanged()
	switch change := w.Activity; {
	case w.Read != nil:
		p.Read = new(chat.Summary)
		*p.Read, err = decodeSummary(w.Read)
	case change != nil:
		a, bad := decodeActivity(cmp.Or(change.Activity, &Activity{}))
		p.Activity = &replica.ActivityChange{Conversation: chat.ConversationID(change.Conversation),
			Seq: change.Seq, Activity: *a}
		err = bad
	case w.Typist != nil:
		p.Typist, err = decodeTypist(w.Typist)
	}
	return p, err
}
