package linearizability

import (
	"cmp"
	"hash/maphash"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// This file models room names, renames, unarchiving and shared history, as specified in
// docs/internals/rules/conversations.md.

const (
	maxRoomName    = 80 // in characters, excluding '#'
	maxOldRoomName = 32 // the limit below feature level 7
	maxOldNames    = 20

	codeBadName      = "E_BAD_NAME"
	codeTooManyNames = "E_TOO_MANY_NAMES"
)

func (c roomCall) configures() bool { return c.postsNoticeIfChanged() || c.verb == RoomFreeName }

// postsNoticeIfChanged reports whether the command posts a notice when it changes something. Its response does not show
// whether it did.
func (c roomCall) postsNoticeIfChanged() bool {
	return c.is(RoomRename, RoomUnarchive, RoomShare, RoomHide, RoomOwnersOnly, RoomAllWrite)
}

func isNonASCII(r rune) bool { return r >= utf8.RuneSelf }

// normaliseRoomName returns a room name in the form that servers store: NFC-composed, with non-ASCII letters in lower
// case. It returns other names unchanged.
func normaliseRoomName(name string) string {
	if !isRoomName(name) || !strings.ContainsFunc(name, isNonASCII) || !utf8.ValidString(name) {
		return name
	}
	runes := []rune(norm.NFC.String(name))
	for i, r := range runes {
		if isNonASCII(r) {
			runes[i] = unicode.ToLower(r)
		}
	}
	return norm.NFC.String(string(runes))
}

// refusesName reports whether the room name in the call must be rejected. Where the model can't decide, it trusts the
// response. That applies to characters that may or may not be visible, and to names that require feature level 7 while
// the cluster may be below it.
func (x *roomStep) refusesName() bool {
	name, isRoom := strings.CutPrefix(fold(x.st.spelt), "#")
	length := utf8.RuneCountInString(name)
	bad := func(r rune) bool {
		if isNonASCII(r) {
			return unicode.In(r, unicode.Z, unicode.Cc, unicode.Co, unicode.Bidi_Control, unicode.Join_Control)
		}
		return !unicode.In(r, unicode.L, unicode.N) && !strings.ContainsRune("._-", r)
	}
	hasRoomForm := isRoom && length > 0 && length <= maxRoomName
	isReserved := name == "parley" || name == "system"
	if !hasRoomForm || strings.ContainsAny(name[:1], "._-") || strings.ContainsFunc(name, bad) || isReserved {
		return true
	}
	doubtful := func(r rune) bool {
		return isNonASCII(r) &&
			(!unicode.In(r, unicode.L, unicode.N) || unicode.Is(unicode.Other_Default_Ignorable_Code_Point, r))
	}
	needsTeams := length > maxOldRoomName || strings.ContainsFunc(name, isNonASCII)
	if x.st.code() != codeBadName {
		return false
	}
	return strings.ContainsFunc(name, doubtful) || (needsTeams && x.st.creates() && x.sp.mayBeBelowLevel7(x.st))
}

// hasName reports whether a case-folded name is the room's current name or one of its old names. Names resolve to a
// room only while it is not archived.
func (r *room) hasName(name string) bool { return r.name == name || slices.Contains(r.oldNames, name) }

func (r *room) setNames(spelt string, old []string) {
	r.name = fold(spelt)
	r.spelt = spelt
	r.oldNames = old
	r.namesHash = salt.with(maphash.String(seed, spelt))
	for _, name := range old {
		r.namesHash = r.namesHash.xor(key{}.with(maphash.String(seed, name)))
	}
}

func (r *room) oldNamesWithout(name string) []string {
	return slices.DeleteFunc(slices.Clone(r.oldNames), func(old string) bool { return old == name })
}

// configure applies a command that renames or unarchives a room, frees an old name, or changes who may read its history
// or write in it. The caller must be allowed to manage the room.
func (x *roomStep) configure() string {
	r := &x.room
	st := x.st
	x.seq = r.last.count()
	switch shares := st.verb == RoomShare; {
	case x.isGuest():
		return codeNotAllowed
	case st.verb == RoomRename:
		return x.rename()
	case st.verb == RoomFreeName:
		r.setNames(r.spelt, r.oldNamesWithout(fold(st.spelt)))
	case st.verb == RoomUnarchive:
		return x.unarchive()
	case st.is(RoomOwnersOnly, RoomAllWrite):
		x.setOwnersOnly(st.verb == RoomOwnersOnly)
	case !r.private || !x.isMember:
		return codeNotAllowed
	case r.shared != shares:
		r.shared = shares
		x.postMessage()
	}
	return ""
}

func (x *roomStep) rename() string {
	r := &x.room
	name := fold(x.st.spelt)
	switch bearer := x.s.roomNamed(name); {
	case x.st.spelt == r.spelt:
		return ""
	case x.refusesName():
		return codeBadName
	case r.name == general || name == general:
		return codeNotAllowed
	case bearer != nil && bearer.no != r.no:
		return codeNameTaken
	case bearer == nil && uint64(len(r.oldNames)) >= cmp.Or(x.st.in.meta.OldNames, maxOldNames):
		return codeTooManyNames
	}
	old := r.oldNamesWithout(name)
	if name != r.name {
		old = append(old, r.name)
	}
	r.setNames(x.st.spelt, old)
	x.postMessage()
	return ""
}

func (x *roomStep) unarchive() string {
	switch r := &x.room; {
	case r.private && len(r.activeMembers(x.s)) == 0:
		return codeNotAllowed
	case !r.archived:
		return ""
	case x.s.roomNamed(r.name) != nil:
		return codeNameTaken
	case x.isRejectedByLimit(r.creator):
		return codeTooManyRooms
	}
	x.room.archived = false
	x.room.setNames(x.room.spelt, nil) // archiving released the old names
	x.postMessage()
	return ""
}

// mayBeSameRoom reports whether two case-folded names may refer to the same conversation, possibly at different times.
func (f *roomFacts) mayBeSameRoom(a, b string) bool {
	if a == b || (isGroupName(a) && isGroupName(b)) {
		return true
	}
	return isRoomName(a) && isRoomName(b) && (f.renamed[a] || f.renamed[b])
}

// sharedHistoryExplains reports whether shared history may explain why an edit was pushed to a member who joined after
// the message was sent. The history must have been shared when the edit was made, and must not have been permanently
// hidden before the edit whose text the push contains.
func (w *follower) sharedHistoryExplains(f *feed, e *push) bool {
	event := false
	text := !e.Edited || e.body == 0 || w.isTextWithheld(f, e) // deleting a message removes its text for all users
	for _, o := range w.commands.edits[e.Seq] {
		if !w.mayTargetRoom(o, e.Room) || o.call > w.later(e.T) {
			continue
		}
		shares := w.effectiveShares(e, o)
		mayBeEvent := w.l == nil || o.pos() == 0 || o.pos() == e.Pos
		event = event ||
			(mayBeEvent && slices.ContainsFunc(shares, func(share *operation) bool { return !w.precedes(o, share) }))
		text = text || (o.body == e.body && len(shares) > 0)
	}
	return event && text
}

// effectiveShares returns the commands that may have shared the room's history before push e, except those that were
// definitely undone before the edit.
func (w *follower) effectiveShares(e *push, edit *operation) (list []*operation) {
	for _, share := range w.commands.shares {
		undoes := func(hide *operation) bool {
			return hide.ans.Room == e.Room && w.precedes(share, hide) && w.precedes(hide, edit)
		}
		if w.mayTargetRoom(share, e.Room) && share.call <= w.later(e.T) && !slices.ContainsFunc(w.commands.hides, undoes) {
			list = append(list, share)
		}
	}
	return list
}

// mayHaveRejoined reports whether the account may have rejoined the room after leaving, and may therefore see an edit
// through shared history.
func (w *follower) mayHaveRejoined(e *push, left, edit *operation) bool {
	return len(w.effectiveShares(e, edit)) > 0 && (w.mayHaveChangedMembership(roomCall.joins, e.Room) ||
		slices.ContainsFunc(w.membership(e.Room), func(o *operation) bool { return o.joins() && !w.precedes(o, left) }))
}
