package wire

import (
	"errors"

	"parley/core/chat"
	"parley/core/replica"
)

// offboardingCodecs encode, decode and validate the calls for offboarding a user and transferring what they own.
var offboardingCodecs = []*callCodec{
	newCallCodec(
		func(c chat.Offboard) *Call_Offboard {
			return &Call_Offboard{&Offboard{
				Name: c.Name, Uid: uint64(c.UID), To: c.To, EndHooks: c.EndHooks, KeepTokens: c.KeepTokens,
				ArchiveRooms: c.ArchiveRooms,
				Refuse:       c.Refuse, KeepHooks: c.KeepHooks,
			}}
		},
		func(w *Call) (chat.Offboard, error) {
			m := w.GetOffboard()
			return chat.Offboard{
				Name: m.GetName(), UID: chat.UID(m.GetUid()), To: m.GetTo(), Refuse: m.GetRefuse(),
				EndHooks: m.GetEndHooks(), KeepTokens: m.GetKeepTokens(), ArchiveRooms: m.GetArchiveRooms(),
				KeepHooks: m.GetKeepHooks(),
			}, nil
		},
		func(c chat.Offboard) error { return texts("names", []string{c.Name, c.To, c.Refuse}) },
	),
	newCallCodec(
		func(c chat.TakeHook) *Call_TakeHook {
			return &Call_TakeHook{&TakeHook{Id: uint64(c.ID), Hash: clone(c.Hash[:])}}
		},
		func(w *Call) (chat.TakeHook, error) {
			c := chat.TakeHook{ID: chat.UID(w.GetTakeHook().GetId())}
			err := fill("hash of a token", c.Hash[:], w.GetTakeHook().GetHash())
			return c, err
		},
		noTextToCheck[chat.TakeHook],
	),
	newCallCodec(
		func(c chat.ResumeProgram) *Call_ResumeProgram {
			return &Call_ResumeProgram{&ResumeProgram{Id: uint64(c.ID)}}
		},
		func(w *Call) (chat.ResumeProgram, error) {
			return chat.ResumeProgram{ID: chat.UID(w.GetResumeProgram().GetId())}, nil
		},
		noTextToCheck[chat.ResumeProgram],
	),
	newCallCodec(
		func(q replica.ListBelongings) *Call_ListBelongings {
			return &Call_ListBelongings{&ListBelongings{
				Name: q.Name, To: q.To, Event: uint32(q.Event), Device: short(chat.Chain(q.Device)),
			}}
		},
		func(w *Call) (replica.ListBelongings, error) {
			m := w.GetListBelongings()
			q := replica.ListBelongings{Name: m.GetName(), To: m.GetTo(), Event: chat.RevocationEvent(enumByte(m.GetEvent()))}
			err := fill("device", q.Device[:], m.GetDevice())
			return q, err
		},
		func(q replica.ListBelongings) error { return errors.Join(text("name", q.Name), text("name", q.To)) },
	),
}

func encodeBelongings(b *chat.Belongings) *Belongings {
	if b == nil {
		return nil
	}
	return &Belongings{
		Uid: uint64(b.UID), Name: b.Name, Admin: b.Admin, LastAdmin: b.LastAdmin, Suspended: b.Suspended,
		Deleted: b.Deleted,
		Rooms:   EncodeRooms(&replica.RoomList{Rooms: b.Rooms}).Rooms,
		Hooks:   encodeHooks(&replica.HookList{Hooks: b.Hooks}).Hooks,
		Invites: EncodeInvites(b.Invites).Open,
		Devices: encodeDevices(&replica.DeviceList{Devices: b.Devices}).Devices,
		Bots:    clone(b.Bots), OtherBots: clone(b.OtherBots), More: b.More,
		ResetLinks: uint32(b.ResetLinks), Groups: uint32(b.Groups), Reports: uint32(b.Reports),
		WithTo: clone(b.WithTo), WithoutTo: clone(b.WithoutTo), UserGroups: clone(b.UserGroups),
		EmptiedGroups: clone(b.EmptiedGroups), Reminders: encodeLeftReminders(b.Reminders),
		BotItems: encodeBotItems(b.BotItems), Scheduled: b.Scheduled, HeldItems: b.HeldItems,
		PausedBots: clone(b.PausedBots), SharedInvites: EncodeInvites(b.SharedInvites).Open,
		Address: b.Address, AddressDevice: short(chat.Chain(b.AddressDevice)),
		Successor: b.Successor, MemberOf: clone(b.MemberOf), OtherRooms: uint32(b.OtherRooms),
		Passkeys: uint32(b.Passkeys), AtRisk: encodeStops(b.AtRisk),
	}
}

func decodeBelongings(w *Belongings) (*chat.Belongings, error) {
	rooms, badRooms := DecodeRooms(&RoomList{Rooms: w.GetRooms()})
	hooks, badHooks := decodeHooks(&HookList{Hooks: w.GetHooks()})
	invites, badInvites := DecodeInvites(&InviteList{Open: w.GetInvites()})
	devices, badDevices := decodeDevices(&DeviceList{Name: w.GetName(), Devices: w.GetDevices()})
	reminders, badReminders := decodeEach("reminders", w.GetReminders(), decodeLeftReminder)
	botItems, badBotItems := decodeEach("items of bots", w.GetBotItems(), decodeBotItems)
	shared, badShared := DecodeInvites(&InviteList{Open: w.GetSharedInvites()})
	atRisk, badStops := decodeEach("stops", w.GetAtRisk(), decodeStop)
	var addressDevice chat.DeviceID
	badAddress := errors.Join(longText("address", w.GetAddress()), fill("device", addressDevice[:], w.GetAddressDevice()))
	badNames := errors.Join(texts("bots", w.GetPausedBots()), text("name", w.GetSuccessor()), texts("rooms", w.GetMemberOf()),
		texts("rooms", w.GetWithTo()), texts("rooms", w.GetWithoutTo()),
		texts("user groups", w.GetUserGroups()), texts("user groups", w.GetEmptiedGroups()), badReminders, badBotItems)
	return &chat.Belongings{
		UID: chat.UID(w.GetUid()), Name: w.GetName(), Admin: w.GetAdmin(), LastAdmin: w.GetLastAdmin(),
		Suspended: w.GetSuspended(), Deleted: w.GetDeleted(),
		Rooms: rooms.Rooms, Hooks: hooks.Hooks, Invites: invites, Devices: devices.Devices,
		Bots: clone(w.GetBots()), OtherBots: clone(w.GetOtherBots()), More: w.GetMore(),
		ResetLinks: limit(w.GetResetLinks()), Groups: limit(w.GetGroups()), Reports: limit(w.GetReports()),
		WithTo: clone(w.GetWithTo()), WithoutTo: clone(w.GetWithoutTo()), UserGroups: clone(w.GetUserGroups()),
		EmptiedGroups: clone(w.GetEmptiedGroups()), Reminders: reminders, BotItems: botItems,
		Scheduled: w.GetScheduled(), HeldItems: w.GetHeldItems(), PausedBots: clone(w.GetPausedBots()),
		SharedInvites: shared, Address: w.GetAddress(), AddressDevice: addressDevice,
		Successor: w.GetSuccessor(), MemberOf: clone(w.GetMemberOf()), OtherRooms: limit(w.GetOtherRooms()),
		Passkeys: limit(w.GetPasskeys()), AtRisk: atRisk,
	}, errors.Join(badRooms, badHooks, badInvites, badDevices, badNames, texts("bots", w.GetBots()),
		texts("bots", w.GetOtherBots()), badShared, badAddress, badStops)
}

func encodeBotItems(list []chat.BotItems) (w []*BotItems) {
	for _, b := range list {
		w = append(w, &BotItems{Bot: b.Bot, Items: b.Items})
	}
	return w
}

func decodeBotItems(w *BotItems) (chat.BotItems, error) {
	return chat.BotItems{Bot: w.GetBot(), Items: w.GetItems()}, text("bot", w.GetBot())
}
