package chatmodel

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models the sign-in and guest rules that were added at feature level Upkeep.

// replaceIdlestDevice signs out one device to make room for a takeover, and reports whether it did. It prefers the least
// recently used device that has no lease.
func (m *Model) replaceIdlestDevice(a *Account, c chat.Login) bool {
	if !c.Takeover {
		return false
	}
	d := slices.MinFunc(a.Devices, func(x, y *Device) int { return cmp.Compare(x.leaseEnd, y.leaseEnd) })
	if idle := filter(a.Devices, func(d *Device) bool { return !d.leased }); len(idle) > 0 {
		d = slices.MinFunc(idle, func(x, y *Device) int { return cmp.Compare(x.lastUsed, y.lastUsed) })
	}
	m.observer.RecordMark(coverage.IdlestDeviceReplaced)
	m.endDevice(d, "a new sign-in to your account, which had reached its limit of devices")
	return true
}

// rejectUnknownName rejects a login with an unknown name. A leader that has applied hide-names must not append a login
// without a correct password.
func (m *Model) rejectUnknownName(e *Entry) chat.Result {
	if hide := m.settings.displayValues["hide-names"]; hide.now() == "on" && m.settings.passwords &&
		e.Evidence.Version == 0 {
		m.expected.evidenceAvailableAt = max(1, hide.changed())
	}
	return errorResult(chat.NoSuchUser)
}

func (v *Conversation) countGuests(pos uint64) int {
	return count(v.memberships, func(member *Membership) bool {
		return member.has(pos) && member.Account.guest.at(pos)
	})
}

func (member *Membership) isGuestOf(a *Account, pos uint64) bool {
	return member.Account.guest.at(pos) && !member.owner.at(pos) && member.inviter() == a && !member.Conversation.IsGroup()
}

// pushGuestCount expects the room's members to get a new summary when a guest joins or leaves without a notice.
func (m *Model) pushGuestCount(v *Conversation, user *Account) {
	if user.Guest() {
		for _, member := range v.Members {
			m.expectUnreadPush(member.Account, v.ID)
		}
	}
}

// dailyUploadUsage returns a guest's daily upload usage including one more file, or zero if no limit applies. It parses only
// plain byte counts, because workloads set the limit below 1,000 bytes.
func (m *Model) dailyUploadUsage(a *Account, size int64, pos uint64, time int64) (dailyBytes, chat.Result) {
	text := m.settings.displayValues["guest-daily-files"].at(pos)
	most, err := strconv.ParseInt(strings.TrimSuffix(text, "B"), 10, 64)
	if err != nil || a == nil || !a.guest.at(pos) {
		return dailyBytes{}, chat.Result{}
	}
	spent := a.uploads.at(pos)
	if spent.bytes == 0 || time-spent.since >= day {
		spent = dailyBytes{since: time}
	}
	if spent.bytes += size; spent.bytes > most {
		m.observer.RecordMark(coverage.GuestOverDailyFiles)
		return dailyBytes{}, chat.Result{Code: chat.Quota, Label: "guest-daily-files=" + text}
	}
	return spent, chat.Result{}
}
