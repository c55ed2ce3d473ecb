package linearizability

import (
	"slices"
	"sort"
)

// This file models the rejections that settings cause, as specified in docs/reference/limits.md. A history does not
// record its cluster's initial settings. The model therefore verifies a rejection only after a command has set the
// relevant setting, and only in a history that satisfies hasAllChanges.

const (
	setRegistration = "registration"
	setMaxBody      = "max-body"
	setDailyBytes   = "daily-bytes"
	setSendRate     = "send-rate"

	codeRegistrationClosed = "E_REGISTRATION_CLOSED"
	codeInviteNeeded       = "E_INVITE_NEEDED"
	codeTooLarge           = "E_TOO_LARGE"
	codeDailyLimit         = "E_DAILY_LIMIT"

	highestMaxBody = 64 << 10
)

// registrations lists the values of the setting registration. Index 0 means that it was not set.
var registrations = []string{"", "open", "invite", "closed"}

// settingLimits holds the values that commands have set. A zero field means that the value is unknown.
type settingLimits struct {
	registration uint8 // index into registrations
	rateIsOff    bool  // send-rate is 0, which also disables the daily limit
	maxBody      uint64
	dailyBytes   uint64
}

func (l settingLimits) with(name, value string, n uint64) settingLimits {
	switch name {
	case setRegistration:
		if place := slices.Index(registrations, value); place > 0 {
			l.registration = uint8(place)
		}
	case setSendRate:
		l.rateIsOff = value == "0"
	case setMaxBody:
		if 1 <= n && n <= highestMaxBody {
			l.maxBody = n
		}
	case setDailyBytes:
		l.dailyBytes = n
	}
	return l
}

func (l settingLimits) addTo(k key) key {
	if l == (settingLimits{}) {
		return k
	}
	return k.with(uint64(l.registration)<<1 | uint64(bit(l.rateIsOff))).with(l.maxBody).with(l.dailyBytes)
}

// noteFirstSets records the time at which each setting was first known to have been set.
func (r *record) noteFirstSets(all []operation) {
	r.firstSet = map[string]uint64{}
	for i := range all {
		o := &all[i]
		if name, _, _ := o.setting(); name != "" && o.ok() {
			if first, known := r.firstSet[name]; !known || o.ret < first {
				r.firstSet[name] = o.ret
			}
		}
	}
}

func (o *operation) isAfterSetting(name string) bool {
	first, known := o.in.firstSet[name]
	return known && first < o.call && o.in.hasAllChanges()
}

// writesText reports whether o sends or edits a message from a device. It excludes webhook and bot posts, whose text
// the servers truncate, and personal reminders, whose text the servers generate.
func (o *operation) writesText() bool {
	return !o.posted && !o.unsigned && (o.op == opSend || o.is(RoomSend, RoomEdit))
}

// modelsSetting reports whether o was rejected because of a setting whose value the history contains.
func (o *operation) modelsSetting() bool {
	switch o.code() {
	case codeRegistrationClosed, codeInviteNeeded:
		return o.op == opSignup && o.isAfterSetting(setRegistration)
	case codeTooLarge: // a much longer text is rejected before it reaches the log
		return o.writesText() && len(o.text()) <= 2*highestMaxBody && o.isAfterSetting(setMaxBody)
	case codeDailyLimit:
		return o.writesText() && o.isAfterSetting(setDailyBytes)
	}
	return false
}

// refuseSignup returns the error code that the setting registration requires, or "". Histories don't record whether a
// sign-up had an invite.
func (s *state) refuseSignup(st *step) string {
	switch mode := registrations[s.settings.registration]; {
	case mode == "closed":
		return codeRegistrationClosed
	case mode == "invite" && st.code() == codeInviteNeeded:
		return codeInviteNeeded
	}
	return ""
}

func (s *state) isTooLarge(st *step) bool {
	return s.settings.maxBody != 0 && st.writesText() && uint64(len(st.text())) > s.settings.maxBody
}

// reachesDailyLimit reports whether the step was rejected with E_DAILY_LIMIT and the limit explains that. The model has
// no clock, so it treats the whole history as one day and always accepts a success.
func (s *state) reachesDailyLimit(st *step) bool {
	return st.code() == codeDailyLimit && !s.settings.rateIsOff && st.in.mostWritten[st.ID] > s.settings.dailyBytes
}

// Upper bounds on what counts towards the daily limit in addition to the recorded text.
const (
	rowBytes        = 128
	noticeBytes     = 256
	accountBytes    = 100      // events and mentions, per account
	unrecordedBytes = 16 << 10 // a report's reason, a push subscription or a status
	messageRefBytes = 1 << 10  // the text with which a reminder refers to a message
	reminderBytes   = 4000     // the text of a personal reminder
)

// unboundedBytes exceeds any daily limit, but is small enough to be added millions of times without overflow.
const unboundedBytes = forever >> 24

// maxDailyBytes returns an upper bound on what o counts towards the daily limit, in a cluster with the given number of
// accounts.
func (o *operation) maxDailyBytes(accounts uint64) uint64 {
	n := uint64(len(o.text())+rowBytes) + accountBytes*accounts
	switch {
	case o.code() != "", o.isRead():
		return 0
	case o.writesText():
		return n
	case o.concernsItem():
		return o.maxItemDailyBytes(n)
	case o.concernsUserGroup():
		return n + userGroupBytes
	case o.verb == RoomReport, o.isKind(AdminNotify):
		return n + unrecordedBytes
	case o.op == opRoom:
		return n + uint64(len(o.userName())+len(o.spelt)) + noticeBytes
	}
	return 0
}

// maxItemDailyBytes returns an upper bound on what a call about a scheduled message or reminder counts towards the
// daily limit. n is the cost of a message with the call's text. Most histories don't record deliveries, so a delivery
// is charged to the call that enabled it.
func (o *operation) maxItemDailyBytes(n uint64) uint64 {
	switch {
	case o.repeats: // every delivery counts
		return unboundedBytes
	case o.verb == RoomEndStatus:
		return n + unrecordedBytes
	case o.verb == RoomRemindMe && o.seq != 0:
		return 2*n + messageRefBytes
	case o.makesItem(), o.changesText():
		return 2*n + uint64(len(reminderPrefix))
	case o.verb == RoomChangeTime: // servers count any text in the command, even though they ignore it
		return n + 2*highestMaxBody
	case o.verb == RoomPutOff:
		return n + messageRefBytes + reminderBytes
	}
	return 0
}

// noteWritten records, for each call that the daily limit rejected, an upper bound on the bytes that its account had
// written, including that call.
func (r *record) noteWritten() {
	refused := func(o *operation) bool { return o.code() == codeDailyLimit && o.modelsSetting() }
	if !slices.ContainsFunc(r.ops, refused) {
		return
	}
	owners, accounts := r.deviceOwners()
	type total struct{ call, bytes uint64 }
	totals := map[int32][]total{} // running totals by owner, in call order
	upTo := func(owner int32, t uint64) uint64 {
		list := totals[owner]
		if i := sort.Search(len(list), func(i int) bool { return list[i].call > t }); i > 0 {
			return list[i-1].bytes
		}
		return 0
	}
	for _, o := range r.ops {
		if n := o.maxDailyBytes(accounts); n > 0 && !o.posted {
			owner := owners[o.device]
			totals[owner] = append(totals[owner], total{o.call, upTo(owner, forever) + n})
		}
	}
	r.mostWritten = map[uint64]uint64{}
	for _, o := range r.ops {
		switch owner := owners[o.device]; {
		case !refused(o):
		case owner == nobody:
			r.mostWritten[o.ID] = forever
		default:
			r.mostWritten[o.ID] = upTo(owner, o.ret) + upTo(nobody, o.ret) + uint64(len(o.text())+rowBytes)
		}
	}
}

// deviceOwners returns the name key of each device's account, and the number of accounts. The key is nobody if the name
// is uncertain, or if it may belong to a bot, whose posts also count.
func (r *record) deviceOwners() (owners []int32, accounts uint64) {
	owners = slices.Repeat([]int32{nobody}, len(r.devices))
	bots := map[int32]bool{}
	for _, o := range r.ops {
		accounts += uint64(bit(o.asksForAccount() && o.code() == ""))
		if o.createsBot() {
			bots[o.key] = true
		}
	}
	for _, o := range r.ops {
		if (o.op == opSignup || o.op == opLogin) && o.ok() && !bots[o.key] {
			owners[o.device] = o.key
		}
	}
	return owners, accounts
}
