package wire

import (
	"errors"

	"parley/core/chat"
)

// EncodeInvites converts a list of invites to its wire form.
func EncodeInvites(list []chat.OpenInvite) *InviteList {
	w := &InviteList{}
	for _, v := range list {
		w.Open = append(w.Open, &OpenInvite{Hash: clone(v.Hash[:]), By: v.By, Uses: v.Uses, Admins: v.Admins,
			LeftNs: v.LeftNs, Guests: v.Guests})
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
			Guests: m.GetGuests()}
		if err := errors.Join(fillAll("invite hash", v.Hash[:], m.GetHash()), text("name", v.By)); err != nil {
			return nil, err
		}
		list = append(list, v)
	}
	return list, nil
}
