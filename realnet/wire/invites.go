package wire

import (
	"errors"

	"parley/core/chat"
	"parley/core/replica"
)

// EncodeInvites converts a list of invites to its wire form.
func EncodeInvites(list []chat.OpenInvite) *InviteList {
	w := &InviteList{}
	for _, v := range list {
		w.Open = append(w.Open, &OpenInvite{Hash: clone(v.Hash[:]), By: v.By, Uses: v.Uses, Admins: v.Admins,
			LeftNs: v.LeftNs, Guests: v.Guests, Address: v.Address, Delivery: uint32(v.Delivery), Account: v.Account,
			Rooms: v.Rooms})
	}
	return w
}

// DecodeInvites decodes and validates a list of invites.
func DecodeInvites(w *InviteList) (list []chat.OpenInvite, err error) {
	if err := atMost("invites", len(w.GetOpen()), MaxPage); err != nil {
		return nil, err
	}
	for _, m := range w.GetOpen() {
		v := chat.OpenInvite{By: m.GetBy(), Uses: m.GetUses(), Admins: m.GetAdmins(), LeftNs: m.GetLeftNs(),
			Guests: m.GetGuests(), Address: m.GetAddress(), Delivery: chat.Delivery(m.GetDelivery()),
			Account: m.GetAccount(), Rooms: m.GetRooms()}
		if err := errors.Join(fillAll("invite hash", v.Hash[:], m.GetHash()), text("name", v.By),
			text("address", v.Address), text("name", v.Account), checkInviteRooms(v.Rooms)); err != nil {
			return nil, err
		}
		list = append(list, v)
	}
	return list, nil
}

// checkInviteRooms checks the list of an invite's rooms. The limit fits the longest valid list.
func checkInviteRooms(list string) error { return textUpTo("rooms", list, 8*MaxText) }

// EncodeInviteList converts the open and personal invites to their wire form.
func EncodeInviteList(list replica.InviteList) *InviteList {
	return &InviteList{Open: EncodeInvites(list.Open).Open, Personal: EncodeInvites(list.Personal).Open}
}

// DecodeInviteList decodes and validates the open and personal invites.
func DecodeInviteList(w *InviteList) (replica.InviteList, error) {
	open, badOpen := DecodeInvites(w)
	personal, badPersonal := DecodeInvites(&InviteList{Open: w.GetPersonal()})
	return replica.InviteList{Open: open, Personal: personal}, errors.Join(badOpen, badPersonal)
}
