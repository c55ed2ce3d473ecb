package wire

import (
	"errors"

	"parley/core/chat"
	"parley/core/replica"
)

// This file converts the lists of devices, accounts, rooms and settings, for clients and operators. The encoders return
// nil for a nil list.

func decodeLists(w *Reply, r *replica.Reply) (err error) {
	switch {
	case w.Devices != nil:
		r.Devices, err = decodeDevices(w.Devices)
	case w.Accounts != nil:
		r.Accounts, err = DecodeAccounts(w.Accounts)
	case w.Rooms != nil:
		r.Rooms, err = DecodeRooms(w.Rooms)
	case w.Belongings != nil:
		r.Belongings, err = decodeBelongings(w.Belongings)
	case w.People != nil:
		r.People, err = decodePeople(w.People)
	case w.Settings != nil:
		r.Settings, err = DecodeSettings(w.Settings)
	case w.Erased != nil:
		r.Erased = decodeErased(w.Erased)
	case w.Preview != nil:
		r.Preview, err = decodePreview(w.Preview)
	case w.Reports != nil:
		r.Reports, err = decodeReports(w.Reports)
	case w.Actions != nil:
		r.Actions, err = decodeActions(w.Actions)
	case w.Scheduled != nil:
		r.Scheduled, err = decodeScheduledList(w.Scheduled)
	case w.Factors != nil:
		r.Factors, err = decodeFactors(w.Factors)
	case w.Choices != nil:
		r.Choices, err = decodeChoices(w.Choices)
	case w.UserGroups != nil:
		r.UserGroups, err = decodeUserGroups(w.UserGroups)
	case w.Emoji != nil:
		r.Emoji, err = decodeEmojiList(w.Emoji)
	case w.Email != nil:
		r.Email, err = decodeEmailState(w.Email)
	case w.MailFailures != nil:
		r.MailFailures, err = DecodeMailFailures(w.MailFailures)
	case w.Hooks != nil:
		r.Hooks, err = decodeHooks(w.Hooks)
	}
	return err
}

// decodeEach decodes every element of a list, and rejects a list with more than MaxPage elements.
func decodeEach[W, T any](what string, lines []W, decode func(W) (T, error)) (list []T, err error) {
	if err := atMost(what, len(lines), MaxPage); err != nil {
		return nil, err
	}
	for _, w := range lines {
		line, err := decode(w)
		if err != nil {
			return nil, err
		}
		list = append(list, line)
	}
	return list, nil
}

func encodeDevices(l *replica.DeviceList) *DeviceList {
	if l == nil {
		return nil
	}
	w := &DeviceList{Name: l.Name}
	for _, d := range l.Devices {
		w.Devices = append(w.Devices, &Device{Id: clone(d.ID[:]), Label: d.Label, Since: d.Since, IdleNs: d.IdleNs,
			Online: d.Online, Current: d.Current})
	}
	return w
}

func decodeDevices(w *DeviceList) (*replica.DeviceList, error) {
	list, err := decodeEach("devices", w.GetDevices(), func(m *Device) (chat.Device, error) {
		d := chat.Device{Label: m.GetLabel(), Since: m.GetSince(), IdleNs: m.GetIdleNs(), Online: m.GetOnline(),
			Current: m.GetCurrent()}
		err := errors.Join(fillAll("device", d.ID[:], m.GetId()), text("label", d.Label))
		return d, err
	})
	return &replica.DeviceList{Name: w.GetName(), Devices: list}, errors.Join(err, text("name", w.GetName()))
}

// EncodeAccounts converts a page of accounts to its wire form.
func EncodeAccounts(l *replica.AccountList) *AccountsReply {
	if l == nil {
		return nil
	}
	w := &AccountsReply{Next: l.Next}
	for _, a := range l.Accounts {
		w.Accounts = append(w.Accounts,
			&Account{Name: a.Name, Uid: uint64(a.UID), Admin: a.Admin, Suspended: a.Suspended, FileBytes: a.FileBytes,
				Devices: uint32(a.Devices), Online: a.Online, Queued: a.Queued, Recreated: a.Recreated, Guest: a.Guest,
				Bot: a.Bot, HasToken: a.HasToken, Unclaimed: a.Unclaimed, TokenHolder: a.TokenHolder,
				Linked: a.Linked, Removed: a.Removed,
				RepeatSec: a.Options.RepeatSec, BacklogSec: a.Options.BacklogSec, EditEvents: a.Options.EditEvents,
				Events: uint32(a.Options.Events), RetryForever: a.Options.RetryForever,
				LastRefusal: encodeBotRefusal(a.LastRefusal), GivenUp: encodeGivenUp(a.GivenUp),
				Email: a.Email, Paused: uint32(a.Paused), Skipped: a.Skipped,
				OutsideRules: a.OutsideRules, InDoubt: a.InDoubt, App: a.App, Passkeys: uint32(a.Passkeys),
				PasskeyHost: a.PasskeyHost})
	}
	return w
}

// DecodeAccounts decodes and validates a page of accounts.
func DecodeAccounts(w *AccountsReply) (*replica.AccountList, error) {
	list, err := decodeEach("accounts", w.GetAccounts(), func(a *Account) (chat.Account, error) {
		refusal, err := decodeBotRefusal(a.GetLastRefusal())
		givenUp, tooLong := decodeGivenUp(a.GetGivenUp())
		err = errors.Join(err, tooLong)
		return chat.Account{Name: a.GetName(), UID: chat.UID(a.GetUid()), Admin: a.GetAdmin(),
			Suspended: a.GetSuspended(), FileBytes: a.GetFileBytes(),
			Devices: limit(a.GetDevices()), Online: a.GetOnline(), Queued: a.GetQueued(),
			Recreated: a.GetRecreated(),
			Guest:     a.GetGuest(),
			Bot:       a.GetBot(), HasToken: a.GetHasToken(), Unclaimed: a.GetUnclaimed(),
			TokenHolder: a.GetTokenHolder(),
			Linked:      a.GetLinked(), Removed: a.GetRemoved(), App: a.GetApp(), Passkeys: limit(a.GetPasskeys()),
			PasskeyHost: a.GetPasskeyHost(),
			Email:       a.GetEmail(), Paused: chat.PauseReason(enumByte(a.GetPaused())), Skipped: a.GetSkipped(),
			OutsideRules: a.GetOutsideRules(), InDoubt: a.GetInDoubt(), LastRefusal: refusal, GivenUp: givenUp,
			Options: chat.BotOptions{
				RepeatSec: a.GetRepeatSec(), BacklogSec: a.GetBacklogSec(), EditEvents: a.GetEditEvents(),
				Events: chat.EventSet(a.GetEvents()), RetryForever: a.GetRetryForever(),
			},
		}, errors.Join(err, text("name", a.GetName()), text("holder of a token", a.GetTokenHolder()),
			text("host", a.GetPasskeyHost()))
	})
	return &replica.AccountList{Accounts: list, Next: w.GetNext()}, errors.Join(err, text("name", w.GetNext()))
}

// EncodeRooms converts a page of the list of all rooms to its wire form.
func EncodeRooms(l *replica.RoomList) *RoomList {
	if l == nil {
		return nil
	}
	w := &RoomList{More: l.More}
	for _, r := range l.Rooms {
		w.Rooms = append(w.Rooms,
			&RoomOverview{Id: uint64(r.ID), Name: r.Name, Owners: clone(r.Owners), Members: uint32(r.Members),
				Private: r.Private, Archived: r.Archived, RetentionSec: r.RetentionSec, Importing: r.Importing})
	}
	return w
}

// DecodeRooms decodes and validates a page of the list of all rooms.
func DecodeRooms(w *RoomList) (*replica.RoomList, error) {
	list, err := decodeEach("rooms", w.GetRooms(), func(r *RoomOverview) (chat.RoomOverview, error) {
		owners, err := decodeEach("owners", r.GetOwners(), func(name string) (string, error) {
			return name, text("owner", name)
		})
		return chat.RoomOverview{ID: chat.ConversationID(r.GetId()), Name: r.GetName(), Owners: owners,
			Members: limit(r.GetMembers()),
			Private: r.GetPrivate(), Archived: r.GetArchived(), RetentionSec: r.GetRetentionSec(),
			Importing: r.GetImporting(),
		}, errors.Join(err, text("room", r.GetName()))
	})
	return &replica.RoomList{Rooms: list, More: w.GetMore()}, err
}

// EncodeSettings converts the cluster's settings to their wire form.
func EncodeSettings(l *replica.SettingList) *SettingsReply {
	if l == nil {
		return nil
	}
	w := &SettingsReply{}
	for _, s := range l.Settings {
		w.Settings = append(w.Settings, &Setting{Name: s.Name, Value: s.Value, Allowed: s.Allowed, Meaning: s.Meaning})
	}
	return w
}

// DecodeSettings decodes and validates the cluster's settings.
func DecodeSettings(w *SettingsReply) (*replica.SettingList, error) {
	list, err := decodeEach("settings", w.GetSettings(), func(m *Setting) (chat.Setting, error) {
		s := chat.Setting{Name: m.GetName(), Value: m.GetValue(), Allowed: m.GetAllowed(), Meaning: m.GetMeaning()}
		return s, errors.Join(text("setting", s.Name), longText("value", s.Value), text("allowed values", s.Allowed),
			text("meaning", s.Meaning))
	})
	return &replica.SettingList{Settings: list}, err
}
