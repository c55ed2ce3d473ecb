package chatmodel

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat"
)

// This file models room options, as specified in docs/internals/rules/conversations.md.

const ownersOnlyNotice = "let only owners begin messages"

// setRoomOption applies a SetRoomOption. by is nil for an operator.
func (m *Model) setRoomOption(by *Account, c chat.SetRoomOption) chat.Result {
	v := m.findRoom(c.Room, Now)
	switch {
	case c.Option == chat.OwnersOnly && by != nil:
		if code := checkMayConfigure(v, by, chat.RenameRoom); code != chat.OK {
			return errorResult(code)
		}
		if v.ownersOnly.now() != c.On {
			v.ownersOnly.set(m.stamp.Index, c.On)
			m.expected.auditPrefix = valueIf(!v.ownedBy(by, Now), "changed "+v.Name)
			return m.postNotice(v, by,
				chat.CurrentWording(cmp.Or(valueIf(c.On, ownersOnlyNotice), "let all members begin messages")))
		}
	case v == nil || !v.Active(Now) || (by != nil && !v.readableBy(by, Now)):
		return errorResult(chat.NoSuchRoom)
	case c.Option != chat.AutoJoin || (by != nil && !by.Admin()) || !v.allowsAutoJoin(c.On):
		return errorResult(chat.NotAllowed)
	case !v.IsGeneral() && v.autoJoin.now() != c.On:
		v.autoJoin.set(m.stamp.Index, c.On)
		m.expected.auditPrefix = "changed " + v.Name
	}
	return chat.Result{Conversation: v.ID, Seq: v.Last()}
}

// allowsAutoJoin reports whether AutoJoin may be set to this value. Private rooms don't have the option, and #general
// always has it on.
func (v *Conversation) allowsAutoJoin(on bool) bool { return !v.Private && (on || !v.IsGeneral()) }

func (v *Conversation) allowsOnlyReplies(a *Account, pos uint64) bool {
	return v.ownersOnly.at(pos) && !v.ManagedBy(a, pos)
}

func (m *Model) joinDefaultRooms(a *Account) {
	m.joinGeneral(a)
	rooms := filter(m.rooms, func(v *Conversation) bool { return v.autoJoin.now() && v.Active(Now) })
	slices.SortFunc(rooms, func(x, y *Conversation) int { return strings.Compare(x.key.now(), y.key.now()) })
	for _, v := range rooms {
		m.joinIfOpen(v, a)
	}
}
