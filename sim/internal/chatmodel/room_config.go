package chatmodel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models room names, renaming, unarchiving and shared history, as specified in
// docs/internals/rules/conversations.md.

const sharedNotice = "let all members read the room's history"

// oldName is a room's former name. Its span is the period in which it still resolves to the room.
type oldName struct {
	logRange
	name, key string
}

// OldNames returns the former names that resolve to the room at a log position, oldest first.
func (v *Conversation) OldNames(pos uint64) (names []string) {
	for _, old := range v.oldNames {
		if old.has(pos) {
			names = append(names, old.name)
		}
	}
	return names
}

func (v *Conversation) oldName(key string, pos uint64) *oldName {
	return firstMatch(v.oldNames, func(old *oldName) bool { return old.key == key && old.has(pos) })
}

func (m *Model) setName(v *Conversation, name string) {
	v.Name = name
	v.name.set(m.stamp.Index, name)
	v.key.set(m.stamp.Index, lowerASCII(name))
}

func (m *Model) archive(v *Conversation) {
	v.archived.set(m.stamp.Index, true)
	for _, old := range v.oldNames {
		old.until = cmp.Or(old.until, m.stamp.Index)
	}
}

// isValidRoomName reports whether a room may have a name. Servers normalise names before proposing them, so the log
// contains only normalised names.
func (m *Model) isValidRoomName(name string) bool {
	name, found := strings.CutPrefix(name, "#")
	if !found {
		return found && isValidName(name)
	}
	ascii := strings.Map(func(r rune) rune { return cmp.Or(valueIf(r >= utf8.RuneSelf && isVisible(r), 'a'), r) }, name)
	return utf8.ValidString(name) && isValidNameUpTo(80, ascii)
}

func (m *Model) configureRoom(by *Account, c chat.ConfigureRoom) chat.Result {
	v := m.findRoom(c.Room, Now)
	if code := checkMayConfigure(v, by, c.Op); code != chat.OK {
		return errorResult(code)
	}
	notice := ""
	r := chat.Result{}
	switch c.Op {
	case chat.RenameRoom:
		notice, r = m.rename(v, c.Name)
	case chat.FreeRoomName:
		m.releaseOldName(v, c.Name)
	case chat.UnarchiveRoom:
		notice, r = m.unarchive(v)
	case chat.ShareHistory:
		notice = valueIf(!v.sharedHistory.now(), sharedNotice)
		v.sharedHistory.set(m.stamp.Index, true)
	case chat.HideHistory:
		notice = valueIf(v.sharedHistory.now(), "let members read the room only from their joining on")
		v.sharedHistory.set(m.stamp.Index, false)
	}
	if notice == "" {
		return cmp.Or(r, chat.Result{Conversation: v.ID, Seq: v.Last()})
	}
	v.configuredAt = m.stamp.Index
	return m.postNotice(v, by, chat.CurrentWording(notice))
}

func checkMayConfigure(v *Conversation, by *Account, op chat.ConfigureOp) chat.Code {
	if v == nil || (v.archived.now() && op != chat.UnarchiveRoom) {
		return chat.NoSuchRoom
	}
	manages := v.ManagedBy(by, Now)
	member := v.Member(by, Now) != nil
	switch {
	case !manages && !v.readableBy(by, Now):
		return chat.NoSuchRoom
	case !manages && !member:
		return chat.NotMember
	case !manages, by.Guest(), v.key.now() == warningRoom:
		return chat.NotAllowed
	case op == chat.ShareHistory, op == chat.HideHistory:
		return valueIf(!v.Private || !member, chat.NotAllowed)
	}
	return valueIf(v.Private && len(v.Members) == 0, chat.NotAllowed)
}

func (m *Model) rename(v *Conversation, name string) (notice string, refused chat.Result) {
	bearer := m.findRoom(chat.Where{Name: name}, Now)
	switch {
	case name == v.Name:
		return "", refused
	case !m.isValidRoomName(name):
		return "", errorResult(chat.BadName)
	case v.IsGeneral(), lowerASCII(name) == general:
		return "", errorResult(chat.NotAllowed)
	case bearer != nil && bearer != v:
		return "", errorResult(chat.NameTaken)
	case bearer == nil && len(v.OldNames(Now)) >= m.sizes.OldNames:
		return "", chat.Result{Code: chat.TooManyNames, Label: fmt.Sprint("old-names=", m.sizes.OldNames)}
	}
	m.releaseOldName(v, name)
	if lowerASCII(name) != v.key.now() {
		v.oldNames = append(v.oldNames, &oldName{logRange{since: m.stamp.Index}, v.Name, v.key.now()})
	}
	notice = fmt.Sprintf("renamed the room from %s to %s", v.Name, name)
	m.setName(v, name)
	return notice, refused
}

func (m *Model) releaseOldName(v *Conversation, name string) {
	if old := v.oldName(lowerASCII(name), Now); old != nil {
		old.until = m.stamp.Index
	}
}

func (m *Model) unarchive(v *Conversation) (notice string, refused chat.Result) {
	switch {
	case !v.archived.now():
		return "", refused
	case m.findRoom(chat.Where{Name: v.Name}, Now) != nil:
		return "", errorResult(chat.NameTaken)
	}
	for _, limit := range slices.Concat(valueIf(v.Creator != nil, []string{"max-rooms"}), []string{"cluster-rooms"}) {
		if m.settings.limitReached(limit, m.LimitUsage(limit, v.Creator, nil, v)) {
			return "", m.settings.limitError(limit, chat.TooManyRooms)
		}
	}
	m.observer.RecordMark(coverage.RoomReopened)
	v.archived.set(m.stamp.Index, false)
	return "reopened the room", refused
}
