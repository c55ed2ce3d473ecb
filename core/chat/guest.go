package chat

import (
	"fmt"
	"slices"
	"strings"
)

// This file contains the safeguards for guest accounts: rooms show their number of guests, a guest's inviter can remove
// the guest, and guest uploads have a daily limit. profile.go defines what a guest can see.

// setProfile sets an account's profile and updates the guest counts of its rooms.
func (a *account) setProfile(p profile) {
	if more := int(bit(p.guest)) - int(bit(a.isGuest())); more != 0 {
		for _, m := range a.rooms {
			m.room.guests += more
		}
	}
	a.editExtras().profile = &p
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

// endMemberAccess takes from a member who is about to become a guest what a guest would never have been given: the
// rooms that nobody chose, the shared invites and the tokens. Group DMs stay, because their members chose each other.
func (s *State) endMemberAccess(x execution, a *account, kept []*room) {
	if s.level < levelRevocation {
		return
	}
	s.revocations.revoke(x, revocation{event: OnGuestRole, account: a})
	for _, m := range slices.Clone(a.rooms) {
		if !m.room.isGroup() && !slices.Contains(kept, m.room) {
			s.emitLeft(x.at, m, true, x.out)
			s.rooms.leave(x.at, m, x.out)
		}
	}
}

func (rs *RoomSet) checkGuests() error {
	for _, r := range rs.all {
		if n := count(r.members, func(m *membership) bool { return m.account.isGuest() }); n != r.guests {
			return fmt.Errorf("room %d has %d guests, counted were %d", r.thread.id, n, r.guests)
		}
	}
	return nil
}

// isGuestOf reports whether this room member is a guest whom the given account invited, and may therefore remove. The
// membership may be nil.
func (m *membership) isGuestOf(a *account, level uint8) bool {
	if level < levelGuestControls || m == nil {
		return false
	}
	return m.account.isGuest() && !m.owner && m.inviter() == a.uid
}

// publishGuestCount pushes the room's summary to its members when the number of guests has changed. Public rooms post
// no notice for that, and users need to know before they write.
func (r *room) publishGuestCount(at Stamp, before int, out *Outcome) {
	if at.Level < levelGuestControls || r.guests == before || out.Message != nil {
		return
	}
	for _, m := range r.members {
		if !slices.ContainsFunc(out.Events, func(e Event) bool { return e.Account == m.account.uid }) {
			out.Joined = append(out.Joined, m.account.uid)
		}
	}
}

// uploadUsageBit is ORed into a guest's UID to form the key of the guest's daily upload usage. See writingDay.
const uploadUsageBit UID = 1 << 61

// maxGuestUploads is roughly the maximum number of uploads per guest and day, however small they are. Each file has a
// row in every server's memory.
const maxGuestUploads = 1000

// guestUploadUsage returns a guest's daily upload usage including one more file, or an error result if that exceeds the
// limit. The usage is zero if no limit applies. Removing a file does not refund it, because backups may already contain
// it.
func (fs *Files) guestUploadUsage(at Stamp, owner UID, size int64) (writingDay, Result) {
	most := fs.s.settings.GuestDailyFiles
	if at.Level < levelGuestControls || most == 0 || owner == 0 || !fs.s.IsGuest(owner) {
		return writingDay{}, Result{}
	}
	day := fs.s.dailyLimit.current(owner|uploadUsageBit, at.Time)
	if day.bytes += max(size, most/maxGuestUploads); day.bytes > most {
		return writingDay{}, Result{Code: Quota, Label: "guest-daily-files=" + formatSize(most)}
	}
	return day, Result{}
}

// countUpload charges a new file to its owner's daily upload limit, or returns an error result.
func (fs *Files) countUpload(at Stamp, owner UID, size int64) Result {
	day, refusal := fs.guestUploadUsage(at, owner, size)
	if day.bytes > 0 {
		fs.s.dailyLimit.usage[owner|uploadUsageBit] = day
		fs.s.touchRow(writingDayTable, rowKey{uint64(owner | uploadUsageBit)})
	}
	return refusal
}

// CheckUploadAt is like CheckUpload, but also checks a guest's daily limit at cluster time now.
func (fs *Files) CheckUploadAt(now int64, owner UID, key uint64, size int64) Result {
	refusal := fs.CheckUpload(owner, key, size)
	if refusal.Code == OK && !slices.ContainsFunc(fs.unattached, matchesUpload(owner, key, size)) {
		_, refusal = fs.guestUploadUsage(Stamp{Time: now, Level: fs.s.Level()}, owner, size)
	}
	return refusal
}
