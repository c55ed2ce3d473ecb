package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
)

// AdjustImport updates an imported room to match a later export. It posts no notice and is idempotent.
type AdjustImport struct {
	Op   AdjustOp
	Room ConversationID
	User UID    // the member to add or remove
	Text string // the name, the topic, or a description of the backup
}

// AdjustOp is the kind of change that an AdjustImport makes.
type AdjustOp uint8

// The adjustments.
const (
	AdjustAddMember AdjustOp = iota + 1
	AdjustAddOwner
	AdjustRemoveMember
	AdjustMakePrivate // members can read the whole history
	AdjustArchive
	AdjustReopen
	AdjustName
	AdjustTopic
	AdjustRecordRestore // only writes to the audit log that a room is being restored from a backup
)

func (AdjustImport) info() Info {
	return Info{Kind: 192, Name: "adjustimport", Level: Upkeep, From: FromOperators, Rate: Unlimited}
}

func (c AdjustImport) fields(v *codec.Visitor) Command {
	v.Byte(&c.Op)
	v.Number(&c.Room)
	v.Number(&c.User)
	v.Text(&c.Text)
	return c
}

func (c AdjustImport) apply(s *State, x execution) {
	switch r := s.rooms.byID(c.Room); {
	case c.Op < AdjustAddMember || c.Op > AdjustRecordRestore || refuseTopic(c.Text) != OK:
		x.out.Result.Code = BadImport
	case r == nil || s.imports.find(c.Room) == nil || r.isGroupDM() || r.importing != (c.Op == AdjustRecordRestore):
		x.out.Result.Code = NoSuchRoom
	case c.Op == AdjustRecordRestore:
		x.out.Name = fmt.Sprintf("restored %s from %s", r.name, c.Text)
	case c.Op <= AdjustRemoveMember:
		x.out.Result = s.imports.adjustMember(x, r, c)
	default:
		if x.out.Result = s.imports.adjustRoom(x, r, c); x.out.Result.Code == OK && x.out.Name != "" {
			s.rooms.touch(r)
			x.out.Result.Conversation = c.Room
			x.out.Joined = r.memberUIDs()
		}
	}
}

// audit returns the audit log text, using the description of the change that apply left in Outcome.Name.
func (c AdjustImport) audit(out *Outcome) string {
	if out.Name == "" || c.Op == AdjustRecordRestore {
		return out.Name
	}
	return out.Name + " in an import"
}

func (im *Imports) adjustMember(x execution, r *room, c AdjustImport) Result {
	s := im.s
	a := s.byUID(c.User)
	if a == nil || a.ended != 0 {
		return Result{Code: NoSuchUser}
	}
	switch m := r.member(a); {
	case (m == nil) == (c.Op == AdjustRemoveMember):
	case m != nil:
		s.invites.dropRoomFromKnownInvites(m)
		s.emitLeft(x.at, m, true, x.out)
		s.rooms.leave(x.at, m, x.out)
		x.out.Name = fmt.Sprintf("removed %s from %s", a.name, r.name)
	case s.isAtLimit(limitMembers, len(r.members)):
		return s.limitError(limitMembers, RoomFull)
	case s.isAtLimit(limitClusterMemberships, s.rooms.membershipCount()):
		return s.limitError(limitClusterMemberships, TooManyRooms)
	default:
		m = s.rooms.join(r, a)
		m.owner = c.Op == AdjustAddOwner
		s.emitJoined(x.at, m, x.out)
		x.out.Name = fmt.Sprintf("added %s to %s", a.name, r.name)
	}
	return Result{}
}

func (im *Imports) adjustRoom(x execution, r *room, c AdjustImport) (refusal Result) {
	switch name := r.name; {
	case c.Op == AdjustTopic && r.topic != c.Text:
		r.topic = strings.Clone(c.Text)
		x.out.Name = "set the topic of " + name
	case c.Op == AdjustTopic:
	case r.key == General, c.Op == AdjustName && r.archived, c.Op == AdjustReopen && r.private && len(r.members) == 0:
		return Result{Code: NotAllowed}
	case c.Op == AdjustMakePrivate && !r.private:
		im.makePrivate(r)
		x.out.Name = "made " + name + " private"
	case c.Op == AdjustArchive && !r.archived:
		im.s.rooms.archive(r)
		x.out.Name = "archived " + name
	case c.Op == AdjustReopen && r.archived:
		_, refusal = im.s.rooms.unarchive(r)
		x.out.Name = "reopened " + name
	case c.Op == AdjustName && c.Text != name:
		_, refusal = im.s.rooms.rename(x.at, r, c.Text)
		x.out.Name = "renamed " + name + " to " + c.Text
	}
	return refusal
}

func (im *Imports) makePrivate(r *room) {
	s := im.s
	id := r.thread.id
	im.find(id).wasPublic = true
	r.private = true
	r.sharesHistory = true
	s.touchRow(sharedHistoryTable, rowKey{uint64(id)})
	s.touchRow(importUpdatesTable, rowKey{uint64(id)})
	if r.options[AutoJoin] {
		s.rooms.putOption(r, AutoJoin, false)
	}
	for _, m := range r.members { // in a private room, a member's read marker must not be before the point of joining
		if m.readMark.advanceTo(m.joinedAtSeq, r.thread.last) {
			s.touchReadMarker(m.account, id)
			s.notifications.dropReadAlerts(m.account.uid, id)
		}
	}
	for _, c := range s.revocations.transferableCredentials() {
		if c.kind == HookCredential && r.hasHook(s.bots.find(UID(c.id))) {
			for _, k := range s.revocations.knowersOf(c) {
				s.revocations.onRoomAccessLost(execution{}, s.byUID(k.account), r, false)
			}
		}
	}
	if len(r.members) == 0 && !r.archived { // nobody could ever join a private room without members
		s.rooms.archive(r)
	}
}

// HiddenFrom returns the rooms to hide from an account: those in HiddenRooms, plus the imported rooms that have changed
// from public to private and that the account is not in.
func (im *Imports) HiddenFrom(uid UID) []ConversationID {
	list := im.HiddenRooms()
	for _, c := range im.conversations {
		if c.wasPublic && im.s.rooms.byID(c.id).member(im.s.byUID(uid)) == nil {
			list = append(list, c.id)
		}
	}
	slices.Sort(list)
	return list
}

// RematchImport maps a user of the exporting system (Source) to an existing account, instead of the account that an
// import created for that user. The created account must never have been claimed, or must be the placeholder for a
// departed user whose messages are not erased. Its messages stay attributed to it.
type RematchImport struct {
	Source string
	UID    UID
}

func (RematchImport) info() Info {
	return Info{Kind: 193, Name: "rematchimport", Level: Upkeep, From: FromOperators, Rate: Unlimited}
}

func (c RematchImport) fields(v *codec.Visitor) Command {
	v.Text(&c.Source)
	v.Number(&c.UID)
	return c
}

func (c RematchImport) apply(s *State, x execution) {
	i := slices.IndexFunc(s.imports.accounts, func(a importedAccount) bool { return a.sourceID == c.Source })
	switch a := s.byUID(c.UID); {
	case i < 0 || a == nil || a.ended != 0:
		x.out.Result.Code = NoSuchUser
	case s.imports.accounts[i].uid == c.UID:
	case !s.imports.mayRemapAccount(s.imports.accounts[i]):
		x.out.Result.Code = NotAllowed
	default:
		known := &s.imports.accounts[i]
		known.uid = c.UID
		s.imports.accountBySource[known.sourceID] = c.UID
		x.out.Name = a.name
		s.touchRow(importedAccountTable, rowKey{known.logIndex})
	}
}

func (c RematchImport) audit(out *Outcome) string { return ImportAccount{Source: c.Source}.audit(out) }

func (im *Imports) mayRemapAccount(known importedAccount) bool {
	a := im.s.byUID(known.uid)
	if known.logIndex != uint64(a.uid) { // the import did not create this account
		return false
	}
	return im.s.isUnclaimed(a) || (a.neverLived() && !a.program && !im.s.erasure.IsErased(a.uid))
}
