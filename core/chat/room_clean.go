package chat

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
)

// This file cleans up after an account that created too many rooms or invitations. It never removes messages.

const (
	// cleanBatch is the maximum number of rooms and memberships that one command changes.
	cleanBatch = 1000
	// excessBatch is the maximum number of rooms that are archived when an account is deleted.
	excessBatch = 10_000
)

// CleanRooms archives the rooms that an account created, without posting notices. It also removes the members whom that
// account invited to those rooms and who never wrote there. Result.Seq counts the rooms, and Result.Discarded the
// memberships. One command does a bounded amount of work, so repeat it until both are 0.
//
// From feature level Upkeep on, it makes no irreversible changes unless Spam is set: group DMs are left alone, and a
// private room with a history keeps its members. Result.Queued counts the group DMs and rooms that were skipped.
type CleanRooms struct {
	// Name selects the live account with that name, or else all deleted accounts with it. If it is empty, the command
	// archives the rooms without members whose creator is deleted or unknown.
	Name    string
	Deleted bool // select the deleted accounts even if a live account has the name
	Spam    bool // also make the irreversible changes
}

func (c CleanRooms) info() Info {
	info := Info{Kind: 30, Name: "cleanrooms", Level: Teams, From: FromAdmins | FromOperators, Rate: Unlimited}
	if c.Spam {
		info.Level = Upkeep
	}
	return info
}

func (c CleanRooms) fields(v *codec.Visitor) Command {
	v.Text(&c.Name)
	v.Flag(&c.Deleted)
	v.OptionalBits(&c.Spam)
	return c
}

func (c CleanRooms) audit(out *Outcome) string {
	whose := "abandoned rooms"
	if c.Name != "" {
		whose = "rooms of " + c.Name
	}
	return fmt.Sprintf("cleaned up the %s: %d archived, %d memberships ended",
		whose, out.Result.Seq, out.Result.Discarded)
}

func (c CleanRooms) apply(s *State, x execution) {
	if c.Name == "" {
		x.out.Result.Seq = s.rooms.archiveWhere(uint64(s.sizes.Cleaned), func(r *room) bool {
			return len(r.members) == 0 && r.key != General && (r.creator == 0 || s.byUID(r.creator).ended != 0)
		})
		return
	}
	bearers := s.accountsNamed(c.Name)
	if a := s.recipient(c.Name); a != nil && c.Deleted {
		bearers = slices.DeleteFunc(bearers, func(b *account) bool { return b == a })
	} else if a != nil {
		bearers = []*account{a}
	}
	if len(bearers) == 0 {
		x.out.Result.Code = NoSuchUser
		return
	}
	spares := x.at.Level >= levelCleanupSparesGroups && !c.Spam
	spared := uint64(0)
	archived := s.rooms.archiveWhere(uint64(s.sizes.Cleaned), func(r *room) bool {
		return r.createdBy(bearers) && !(spares && r.isGroupDM())
	})
	var unwanted []*membership
	for _, r := range s.rooms.all {
		switch {
		case len(r.members) == 0 || !r.createdBy(bearers):
		case spares && r.hasPrivateHistory():
			spared += bit(r.isActiveGroupDM() || len(appendUnusedMemberships(nil, r.members, bearers)) > 0)
		case len(unwanted) < s.sizes.Cleaned && r.archived:
			unwanted = appendUnusedMemberships(unwanted, r.members, bearers)
		}
	}
	x.out.Result = Result{Seq: archived, Queued: spared,
		Discarded: s.rooms.removeMemberships(x, unwanted, s.sizes.Cleaned-int(archived), true)}
}

// hasPrivateHistory reports whether a member who leaves the room permanently loses access to messages. The creation
// notice does not count.
func (r *room) hasPrivateHistory() bool { return r.isGroupDM() || (r.private && r.thread.last > 1) }

// LeaveRooms removes the caller from the rooms to which an account invited the caller, except rooms in which the caller
// has written. Result.Discarded counts them. One command does a bounded amount of work, so repeat it until that is 0.
//
// From feature level Upkeep on, the caller stays in open group DMs, because leaving would close them for everyone.
// Result.Queued counts those.
type LeaveRooms struct {
	// InvitedBy selects every account that has or had this name. If it is empty, the caller leaves all archived rooms
	// in which the caller never wrote.
	InvitedBy string
}

func (LeaveRooms) info() Info {
	return Info{Kind: 31, Name: "leaverooms", Level: Teams, From: FromAccounts, Rate: Writing}
}

func (c LeaveRooms) fields(v *codec.Visitor) Command {
	v.Text(&c.InvitedBy)
	return c
}

func (c LeaveRooms) apply(s *State, x execution) {
	var unwanted []*membership
	if mine := x.caller().rooms; c.InvitedBy == "" {
		unwanted = slices.DeleteFunc(slices.Clone(mine), func(m *membership) bool {
			return !m.room.archived || m.hasWritten()
		})
	} else if bearers := s.accountsNamed(c.InvitedBy); len(bearers) > 0 || x.caller().isGuest() {
		// A guest must not learn which names exist.
		unwanted = appendUnusedMemberships(nil, mine, bearers)
	} else {
		x.out.Result.Code = NoSuchUser
	}
	if all := len(unwanted); x.at.Level >= levelCleanupSparesGroups {
		unwanted = slices.DeleteFunc(unwanted, func(m *membership) bool { return m.room.isActiveGroupDM() })
		x.out.Result.Queued = uint64(all - len(unwanted))
	}
	x.out.Result.Discarded = s.rooms.removeMemberships(x, unwanted, s.sizes.Cleaned, false)
}

// accountsNamed returns the existing and deleted accounts with this name, sorted by UID. It omits placeholder accounts
// that only appear as message authors.
func (s *State) accountsNamed(name string) (list []*account) {
	key := chars.Fold(name)
	for _, a := range s.accounts {
		if a.key == key && !a.neverLived() {
			list = append(list, a)
		}
	}
	return list
}

// createdBy reports whether one of the given accounts, which share a name, is known to have created the room. If the
// creator left below feature level Teams, the hash chain still identifies the creator, provided that the room contains
// only its creation and archive notices.
func (r *room) createdBy(bearers []*account) bool {
	t := &r.thread
	i, _ := slices.BinarySearchFunc(bearers, UID(t.id), compareUID)
	if i == 0 || r.isSystemRoom() {
		return false
	}
	uid := bearers[i-1].uid // the last account with the name before the room was created
	if r.creator != 0 || t.last > 2 {
		return r.creator == uid
	}
	created := Chain{}.Next(1, uid, createdNotice)
	return t.chain == created || (r.archived && t.chain == created.Next(2, uid, archivedNotice))
}

// appendUnusedMemberships appends to list those memberships in "from" whose member was invited by one of the given
// accounts and has never written in the room. If the inviter is not recorded, the room's creator is assumed.
func appendUnusedMemberships(list, from []*membership, bearers []*account) []*membership {
	for _, m := range from {
		if !m.hasWritten() &&
			(lookup(bearers, m.inviter(), compareUID) != nil || (m.addedBy == 0 && m.room.createdBy(bearers))) {
			list = append(list, m)
		}
	}
	return list
}

// removeMemberships ends the memberships at the start of the list, up to the given maximum, and returns how many it
// ended.
func (rs *RoomSet) removeMemberships(x execution, list []*membership, most int, removed bool) uint64 {
	list = list[:min(len(list), most)]
	for _, m := range list {
		rs.s.emitLeft(x.at, m, removed, x.out)
		rs.leave(x.at, m, x.out)
	}
	return uint64(len(list))
}

// archiveWhere archives the active rooms for which due returns true, in name order and up to the given maximum. It
// returns how many it archived.
func (rs *RoomSet) archiveWhere(most uint64, due func(*room) bool) (n uint64) {
	rs.unarchived = slices.DeleteFunc(rs.unarchived, func(r *room) bool {
		if n == most || !due(r) {
			return false
		}
		n++
		rs.markArchived(r)
		return true
	})
	return n
}

// archiveExcessRooms runs when an account is deleted. If the account has more active rooms than max-rooms, which is
// possible when that limit is disabled, its rooms without members are archived. Other empty rooms stay active, because
// users can read them without joining.
func (rs *RoomSet) archiveExcessRooms(d deletion) {
	if uid := d.account.uid; d.at.Level >= levelAccountLimits &&
		int64(rs.tallies[uid].activeRooms) > rs.s.limits.value(limitRooms) {
		rs.archiveWhere(uint64(rs.s.sizes.ExcessRooms),
			func(r *room) bool { return r.creator == uid && len(r.members) == 0 })
	}
}

// findAll returns the active rooms in a comma-separated list, or the first name that is not one.
func (rs *RoomSet) findAll(list string) (rooms []*room, unknown string) {
	for name := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' }) {
		r := rs.find(Where{Name: name})
		if r == nil {
			return nil, name
		}
		rooms = append(rooms, r)
	}
	return rooms, ""
}

func (rs *RoomSet) checkGuests() error {
	for _, r := range rs.all {
		if n := count(r.members, func(m *membership) bool { return m.account.isGuest() }); n != r.guests {
			return fmt.Errorf("room %d has %d guests, counted were %d", r.thread.id, n, r.guests)
		}
	}
	return nil
}
