package wire

import (
	"errors"

	"parley/core/chat"
)

// This file converts the list of bots, webhooks and other items that a change of access has stopped or resumed.

func encodeStopList(l *chat.StopList) *StopList {
	if l == nil {
		return nil
	}
	return &StopList{Stops: encodeStops(l.Stops), More: l.More}
}

func decodeStopList(w *StopList) (*chat.StopList, error) {
	stops, err := decodeEach("stops", w.GetStops(), decodeStop)
	return &chat.StopList{Stops: stops, More: w.GetMore()}, err
}

func encodeStops(list []chat.Stop) (w []*Stop) {
	for _, s := range list {
		m := &Stop{
			Kind: uint32(s.Kind), State: uint32(s.State), Again: s.Again, Id: s.ID, Account: uint64(s.Account),
			Device: short(chat.Chain(s.Device)), Name: s.Name, Room: s.Room, RoomId: uint64(s.RoomID),
			Reason: uint32(s.Reason), Count: s.Count, NeedsMember: s.NeedsMember,
		}
		if s.Invite != (chat.OpenInvite{}) {
			m.Invite = EncodeInvites([]chat.OpenInvite{s.Invite}).Open[0]
		}
		w = append(w, m)
	}
	return w
}

func decodeStop(w *Stop) (chat.Stop, error) {
	s := chat.Stop{
		Kind: chat.CredentialKind(enumByte(w.GetKind())), State: chat.StopState(enumByte(w.GetState())),
		Again: w.GetAgain(), ID: w.GetId(), Account: chat.UID(w.GetAccount()), Name: w.GetName(), Room: w.GetRoom(),
		RoomID: chat.ConversationID(w.GetRoomId()), Reason: chat.PauseReason(enumByte(w.GetReason())),
		Count: w.GetCount(), NeedsMember: w.GetNeedsMember(),
	}
	if w.GetInvite() != nil {
		invites, err := DecodeInvites(&InviteList{Open: []*OpenInvite{w.Invite}})
		if err != nil {
			return s, err
		}
		s.Invite = invites[0]
	}
	err := errors.Join(fill("device", s.Device[:], w.GetDevice()), longText("name", s.Name), text("room", s.Room))
	return s, err
}
