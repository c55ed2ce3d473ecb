package wire

import (
	"errors"

	"parley/core/chat"
	"parley/core/replica"
)

// emailCodecs encode, decode and validate the commands and queries for email. A chat.MailLink is never transmitted,
// because a client that could choose a link's code could confirm an address without receiving its email.
var emailCodecs = []*callCodec{
	newCallCodec(
		func(c chat.SetEmail) *Call_SetEmail { return &Call_SetEmail{&SetEmail{Address: c.Address}} },
		func(w *Call) (chat.SetEmail, error) { return chat.SetEmail{Address: w.GetSetEmail().GetAddress()}, nil },
		func(c chat.SetEmail) error { return text("address", c.Address) },
	),
	newCallCodec(
		func(c chat.ConfirmEmail) *Call_ConfirmEmail {
			return &Call_ConfirmEmail{&ConfirmEmail{Hash: clone(c.Hash[:])}}
		},
		func(w *Call) (c chat.ConfirmEmail, err error) {
			err = fillAll("confirmation hash", c.Hash[:], w.GetConfirmEmail().GetHash())
			return c, err
		},
		noTextToCheck[chat.ConfirmEmail],
	),
	newCallCodec(
		func(c chat.RemoveEmail) *Call_RemoveEmail { return &Call_RemoveEmail{&RemoveEmail{Name: c.Name}} },
		func(w *Call) (chat.RemoveEmail, error) {
			return chat.RemoveEmail{Name: w.GetRemoveEmail().GetName()}, nil
		},
		func(c chat.RemoveEmail) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(c chat.SetEmailNotify) *Call_SetEmailNotify {
			return &Call_SetEmailNotify{&SetEmailNotify{On: c.On}}
		},
		func(w *Call) (chat.SetEmailNotify, error) {
			return chat.SetEmailNotify{On: w.GetSetEmailNotify().GetOn()}, nil
		},
		noTextToCheck[chat.SetEmailNotify],
	),
	newCallCodec(
		func(c chat.MailInvite) *Call_MailInvite {
			return &Call_MailInvite{&MailInvite{
				Address: c.Address, Name: c.Name, LifeNs: c.LifeNs, Admin: c.Admin, Guest: c.Guest, KeepOpen: c.KeepOpen,
				Rooms: c.Rooms,
			}}
		},
		func(w *Call) (chat.MailInvite, error) {
			m := w.GetMailInvite()
			return chat.MailInvite{
				Address: m.GetAddress(), Name: m.GetName(), LifeNs: m.GetLifeNs(),
				Admin: m.GetAdmin(), Guest: m.GetGuest(), KeepOpen: m.GetKeepOpen(), Rooms: normalizeRoomList(m.GetRooms()),
			}, nil
		},
		func(c chat.MailInvite) error {
			return errors.Join(text("address", c.Address), text("name", c.Name), checkInviteRooms(c.Rooms))
		},
	),
	newCallCodec(
		func(c chat.ResendInvite) *Call_ResendInvite {
			return &Call_ResendInvite{&ResendInvite{Hash: clone(c.Hash[:]), Address: c.Address}}
		},
		func(w *Call) (c chat.ResendInvite, err error) {
			c.Address = w.GetResendInvite().GetAddress()
			err = fillAll("invite hash", c.Hash[:], w.GetResendInvite().GetHash())
			return c, err
		},
		func(c chat.ResendInvite) error { return text("address", c.Address) },
	),
	newCallCodec(
		func(c chat.AnswerEmailOffer) *Call_AnswerEmailOffer {
			return &Call_AnswerEmailOffer{&AnswerEmailOffer{Accept: c.Accept}}
		},
		func(w *Call) (chat.AnswerEmailOffer, error) {
			return chat.AnswerEmailOffer{Accept: w.GetAnswerEmailOffer().GetAccept()}, nil
		},
		noTextToCheck[chat.AnswerEmailOffer],
	),
	newCallCodec(
		func(replica.ShowEmail) *Call_ShowEmail { return &Call_ShowEmail{&ShowEmail{}} },
		func(*Call) (replica.ShowEmail, error) { return replica.ShowEmail{}, nil },
		noTextToCheck[replica.ShowEmail],
	),
	newCallCodec(
		func(replica.ListMailFailures) *Call_ListMailFailures {
			return &Call_ListMailFailures{&ListMailFailures{}}
		},
		func(*Call) (replica.ListMailFailures, error) { return replica.ListMailFailures{}, nil },
		noTextToCheck[replica.ListMailFailures],
	),
}

func encodeEmailState(e *replica.EmailState) *EmailState {
	if e == nil {
		return nil
	}
	return &EmailState{
		Address: e.Address, Pending: e.Pending, FromSso: e.FromSSO, Off: e.Off, Bounced: e.Bounced,
		Available: e.Available, Resets: e.Resets, Offered: e.Offered,
	}
}

func decodeEmailState(w *EmailState) (*replica.EmailState, error) {
	return &replica.EmailState{
		Address: w.GetAddress(), Pending: w.GetPending(), FromSSO: w.GetFromSso(), Off: w.GetOff(),
		Bounced: w.GetBounced(), Available: w.GetAvailable(), Resets: w.GetResets(), Offered: w.GetOffered(),
	}, errors.Join(text("address", w.GetAddress()), text("pending address", w.GetPending()),
		text("offered address", w.GetOffered()))
}

// EncodeMailFailures converts a list of failed emails, which may be nil.
func EncodeMailFailures(l *replica.MailFailureList) *MailFailureList {
	if l == nil {
		return nil
	}
	w := &MailFailureList{More: l.More, Waiting: uint32(l.Waiting)}
	for _, f := range l.List {
		w.List = append(w.List, &MailFailure{Kind: uint32(f.Kind), State: uint32(f.State), Name: f.Name, Invite: f.Invite,
			Address: f.Address, Reason: f.Reason, AgeNs: f.AgeNs})
	}
	return w
}

// DecodeMailFailures is the inverse of EncodeMailFailures.
func DecodeMailFailures(w *MailFailureList) (*replica.MailFailureList, error) {
	list, err := decodeEach("failed emails", w.GetList(), func(f *MailFailure) (chat.MailFailure, error) {
		failure := chat.MailFailure{Kind: chat.MailKind(f.GetKind()), State: chat.MailFailureState(f.GetState()),
			Name: f.GetName(), Invite: f.GetInvite(), Address: f.GetAddress(), Reason: f.GetReason(), AgeNs: f.GetAgeNs()}
		return failure, errors.Join(text("name", failure.Name), text("invite", failure.Invite),
			text("address", failure.Address), text("reason", failure.Reason))
	})
	return &replica.MailFailureList{List: list, More: w.GetMore(), Waiting: int(w.GetWaiting())}, err
}

// EncodeMailStatus converts the status of email. It returns nil if email is off.
func EncodeMailStatus(s *replica.MailStatus) *MailStatus {
	if !s.On {
		return nil
	}
	return &MailStatus{
		Unconfirmed: s.Unconfirmed, Waiting: int64(s.Waiting), Accepted: s.Accepted, Bounced: s.Bounced,
		Failed: s.Failed, FailingForMs: s.FailingFor.Milliseconds(), Failure: s.Failure,
	}
}
