package chat

import (
	"fmt"
	"slices"
)

// What protects a team from its guests: rooms show them, their inviter can remove them, and their uploads have a daily
// limit. people.go says what a guest sees.

// setProfile keeps the counts of guests in the account's rooms.
func (a *account) setProfile(p profile) {
	if more := int(bit(p.guest)) - int(bit(a.isGuest())); more != 0 {
		for _, m := range a.rooms {
			m.room.guests += more
		}
	}
	a.editExtras().profile = &p
}

func (s *State) checkGuests() error {
	for _, r := range s.rooms.all {
		if n := count(r.members, func(m *membership) bool { return m.account.isGuest() }); n != r.guests {
			return fmt.Errorf("room %d has %d guests, counted were %d", r.thread.id, n, r.guests)
		}
	}
	return nil
}

// isGuestOf says that an account has added this guest, and so may remove it again. m may be nil.
func (m *membership) isGuestOf(a *account, level uint8) bool {
	if level < Upkeep || m == nil {
		return false
	}
	return m.account.isGuest() && !m.owner && m.inviter() == a.uid
}

// showGuests has the room's summary pushed to its members when a guest has come or gone. A public room has no notice
// for that, and people must know it before they write.
func (r *room) showGuests(at Stamp, before int, out *Outcome) {
	if at.Level < Upkeep || r.guests == before || out.Message != nil {
		return
	}
	for _, m := range r.members {
		if !slices.ContainsFunc(out.Events, func(e Event) bool { return e.Account == m.account.uid }) {
			out.Joined = append(out.Joined, m.account.uid)
		}
	}
}

// dayOfUploads is added to the uid of a guest for the day of its uploads: see writingDay.
const dayOfUploads UID = 1 << 61

// maxGuestUploads is about how many files fit into a day, however small they are. Each has a row in every
// server's memory.
const maxGuestUploads = 1000

// uploadDay gives a guest's day with one more file, or refuses. The day is zero if no limit applies. A file that is
// removed stays counted, because backups may have it by then.
func (s *State) uploadDay(at Stamp, owner UID, size int64) (writingDay, Result) {
	most := s.settings.GuestDailyFiles
	if at.Level < Upkeep || most == 0 || owner == 0 || !s.IsGuest(owner) {
		return writingDay{}, Result{}
	}
	day := s.presentDay(owner|dayOfUploads, at.Time)
	if day.bytes += max(size, most/maxGuestUploads); day.bytes > most {
		return writingDay{}, Result{Code: Quota, Label: "guest-daily-files=" + formatSize(most)}
	}
	return day, Result{}
}

// countUpload counts a new file against its owner's day, or refuses it.
func (s *State) countUpload(at Stamp, owner UID, size int64) Result {
	day, refusal := s.uploadDay(at, owner, size)
	if day.bytes > 0 {
		s.days[owner|dayOfUploads] = day
		s.touchRow(writingDayTable, rowKey{uint64(owner | dayOfUploads)})
	}
	return refusal
}

// RefuseUploadAt is RefuseUpload with the daily limit of guests, at a cluster time.
func (s *State) RefuseUploadAt(now int64, owner UID, key uint64, size int64) Result {
	refusal := s.RefuseUpload(owner, key, size)
	if refusal.Code == OK && !slices.ContainsFunc(s.files.waiting, isAttemptOf(owner, key, size)) {
		_, refusal = s.uploadDay(Stamp{Time: now, Level: s.Level()}, owner, size)
	}
	return refusal
}
