package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/row"
)

// This file contains the restore rules for rooms and user groups.
//
// The operator may undo the deletion of a room, so a deleted room is compared with its last state before the deletion.
// From feature level 14 on, DeleteRoom stores the part of that state which it destroys. Below that level, only another
// backup can provide it.

func (c *historyComparison) compareRoom(r, after *room) {
	restrict := func(op RestrictOp, text string, how Remedy) {
		c.recordChange(revokedAccess(r.name+": "+text, how).withRoom(r), RestrictRestore{Op: op, ID: uint64(r.thread.id)})
	}
	if after.private && !r.private {
		restrict(restrictToPrivate, "private", remedy("To let someone in", "parley room invite %s NAME", r.name))
	}
	if after.private && !after.sharesHistory && (r.sharesHistory || !r.private) {
		restrict(restrictHistory, "the history is hidden from new members", ownerRemedy("parley room share %s", r.name))
	}
	if after.options[OwnersOnly] && !r.options[OwnersOnly] {
		restrict(restrictToOwners, "only owners can post", ownerRemedy("parley room owners-only %s off", r.name))
	}
	// Group DMs and the warning room are archived when members leave, and compareMembers already reapplies that.
	canBeReopened := !r.isGroupDM() && r.key != WarningRoom
	if last, _ := c.newer.restores.accessTo(after, 0); last.isArchived && canBeReopened && !r.archived {
		restrict(restrictToArchive, "archived", ownerRemedy("parley room unarchive %s", r.name))
	}
}

func ownerRemedy(command string, arguments ...string) Remedy {
	return remedy("An owner can undo that with", command, arguments...)
}

func (c *historyComparison) compareMembers(r, after *room) {
	for _, m := range r.members {
		if b := c.newerVersionOf(m.account); b.isLiving() {
			c.compareMember(m, b, after)
		}
	}
}

func (c *historyComparison) compareMember(m *membership, b *account, after *room) {
	r := m.room
	restrict := func(op RestrictOp, text string, how ...Remedy) {
		c.recordChange(revokedAccess(b.name+": "+text+" "+r.name, how...).withRoom(r),
			RestrictRestore{Op: op, Account: b.uid, ID: uint64(r.thread.id)})
	}
	last, isKnown := c.newer.restores.accessTo(after, b.uid)
	isNewGuest := b.isGuest() && !c.backup.State.IsGuest(b.uid)
	// A member who became a guest keeps only the rooms that were chosen for the guest, which cannot include a room that
	// was already deleted.
	if after.isDeleted() && isNewGuest && !last.isGuest {
		last = roomAccess{}
	} else if !isKnown || (c.hasDiverged && !isNewGuest) {
		return
	}
	if !last.isMember && (r.private || b.isGuest() || b.program) {
		restrict(restrictMembership, "not in", c.rejoinRemedies(m, after)...)
		return
	}
	if first := m.firstUnread() - m.restoredHistory; r.private && last.firstReadableSeq > first && first <= r.thread.last {
		restrict(restrictToNewMessages, "left and returned, so reads only new messages in", ownerRemedy("parley room share %s", r.name))
	}
	if m.owner && !last.isOwner {
		restrict(restrictOwner, "not an owner of", ownerRemedy("parley room role %s %s owner", r.name, b.name))
	}
}

// rejoinRemedies returns the remedies for a membership that ends. Nobody can be invited to a group DM, or to a private
// room that has no members left.
func (c *historyComparison) rejoinRemedies(m *membership, after *room) []Remedy {
	r := m.room
	stays := func(other *membership) bool {
		last, _ := c.newer.restores.accessTo(after, other.account.uid)
		return last.isMember
	}
	switch {
	case r.isGroupDM():
		return []Remedy{remedy("To start a new group DM", "parley send %s TEXT", r.name)}
	case r.private && !slices.ContainsFunc(r.members, stays):
		archived := fmt.Sprint(r.name, ":", r.thread.id) // the name alone doesn't identify an archived room
		return []Remedy{
			remedy("No member is left. To get the room back, first run", "parleyd room delete %s --confirm %s", archived, r.name),
			remedy("Then restore it from this backup", "parleyd room restore %s --owner %s --from BACKUP", r.name, m.account.name),
		}
	}
	return []Remedy{remedy("A member can undo that with", "parley room invite %s %s", r.name, m.account.name)}
}

// compareUserGroups removes the members and managers that were removed from user groups after the backup. It ignores
// deleted groups, which the restore brings back like other content.
func (c *historyComparison) compareUserGroups() {
	if c.hasDiverged {
		return
	}
	for _, g := range c.restored.userGroups.all {
		after := c.newer.userGroups.find(g.id, "")
		if after == nil {
			continue
		}
		if _, removed := c.splitKeptAndRemoved(g.members, after.members); len(removed) > 0 {
			c.recordChange(revokedAccess("the user group "+g.name+": without "+strings.Join(removed, ", "),
				undoRemedy("parley usergroup add %s %s", append([]string{g.name}, removed...)...)),
				ChangeUserGroup{Op: RemoveFromUserGroup, ID: g.id, People: strings.Join(removed, ",")})
		}
		kept, removed := c.splitKeptAndRemoved(g.managers, after.managers)
		if len(removed) == 0 && (after.membersManage || !g.membersManage) {
			continue
		}
		// Without managers, the only change can be that the members have stopped managing the group.
		command := "parley usergroup managers %s"
		if len(kept)+len(removed) == 0 {
			command = "parley usergroup managers %s --nobody --members"
		} else if g.membersManage {
			command = "parley usergroup managers %s --members"
		}
		undo := undoRemedy(command, slices.Concat([]string{g.name}, kept, removed)...)
		// The command rejects guests, who can't change a group anyway.
		kept = slices.DeleteFunc(kept, func(name string) bool { return c.restored.recipient(name).isGuest() })
		c.recordChange(revokedAccess("the user group "+g.name+": fewer people can change it", undo),
			ChangeUserGroup{Op: SetUserGroupManagers, ID: g.id, People: strings.Join(kept, ","),
				MembersManage: g.membersManage && after.membersManage})
	}
}

// splitKeptAndRemoved splits the accounts in set into the names of those that are also in the newer set, and of those
// that were removed from it. A deleted account counts as kept.
func (c *historyComparison) splitKeptAndRemoved(set, later numberSet) (kept, removed []string) {
	for _, uid := range set.list() {
		name := c.restored.byUID(UID(uid)).name
		if later.has(uid) || !c.newer.byUID(UID(uid)).isLiving() {
			kept = append(kept, name)
		} else {
			removed = append(removed, name)
		}
	}
	return kept, removed
}

// roomAccess is what a member or a webhook may do in a room. With account 0, it describes the room itself.
type roomAccess struct {
	account UID
	room    ConversationID

	isMember, isOwner, isGuest bool
	firstReadableSeq           uint64 // the first message that the member may read, unless the history is shared

	tokenFingerprint uint64 // the tokenFingerprint of a webhook that isn't paused

	isArchived bool
	retention  int64
}

func tokenFingerprint(p *integration) uint64 { return Fingerprint(p.hash[:]) >> 1 }

// accessTo returns an account's access to a room. For a deleted room, it returns the access just before the deletion,
// and reports whether that is known.
func (re *restores) accessTo(r *room, uid UID) (access roomAccess, isKnown bool) {
	if r.isDeleted() {
		access, _ = findRow(re.deletedRoomAccess, rowKey{uint64(uid), uint64(r.thread.id)})
		_, isKnown = findRow(re.deletedRoomAccess, rowKey{0, uint64(r.thread.id)})
		return access, isKnown
	}
	access = roomAccess{account: uid, room: r.thread.id}
	switch m, p := lookup(r.members, uid, compareMember), re.s.bots.find(uid); {
	case uid == 0:
		access.isArchived = r.archived
		access.retention = r.retention
	case m != nil:
		access.isMember = true
		access.isOwner = m.owner
		access.isGuest = m.account.isGuest()
		access.firstReadableSeq = m.firstUnread() - m.restoredHistory
	case p != nil && r.hasHook(p) && re.s.revocations.pauseOf(uid) == 0:
		access.tokenFingerprint = tokenFingerprint(p)
	}
	return access, true
}

// saveAccessBeforeDeletion stores who has access to a room that is about to be deleted, in case a restore brings the
// room back.
func (re *restores) saveAccessBeforeDeletion(r *room) {
	keep := func(uid UID) {
		access, _ := re.accessTo(r, uid)
		putRow(re.s, &re.deletedRoomAccess, access)
	}
	keep(0)
	for _, m := range r.members {
		keep(m.account.uid)
	}
	for _, p := range re.s.bots.all {
		if r.hasHook(p) {
			keep(p.account.uid)
		}
	}
}

func (v *roomAccess) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("room", &v.room)
	c.flag("member", &v.isMember)
	c.flag("owner", &v.isOwner)
	c.flag("guest", &v.isGuest)
	c.number("first_seq", &v.firstReadableSeq)
	c.number("token", &v.tokenFingerprint)
	c.flag("archived", &v.isArchived)
	c.number("retention", &v.retention)
}

func (v roomAccess) key() rowKey  { return rowKey{uint64(v.account), uint64(v.room)} }
func (v roomAccess) row() row.Row { return rowOf(deletedRoomAccessTable, &v) }

var deletedRoomAccessTable = &row.Table{
	Name: "deleted_room_access", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(roomAccess)),
}

var deletedRoomAccessState = func() *table {
	rows := func(s *State) *rowSet[roomAccess] { return &s.restores.deletedRoomAccess }
	t := unownedRowSetTable(deletedRoomAccessTable, Level14, rows, validatingDecoder(func(s *State, v roomAccess) bool {
		return s.rooms.byID(v.room) != nil && (v.account == 0 || s.byUID(v.account) != nil)
	}))
	t.forget = func(s *State, d deletion) { removeRowsOf(s, rows(s), d.account) }
	return t.onRestore(restoresRooms | restoresMembers | restoresTokens)
}()
