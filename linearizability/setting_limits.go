package linearizability

import (
	"slices"
	"sort"
)

// The refusals that settings cause, written from docs/reference/limits.md. A history does not say with which values its
// cluster was founded. So each refusal is in the specification once a command has set its setting, in a history that
// has all changes.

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

// The values of the setting registration. Place 0 means that it was not set.
var registrations = []string{"", "open", "invite", "closed"}

// settingLimits are the values that were set; 0: not known.
type settingLimits struct {
	registration uint8 // a place in registrations
	rateIsOff    bool  // which turns the daily limit off too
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

// noteFirstSets notes when each setting was first known to be set.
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

func (o *operation) followsSet(name string) bool {
	first, known := o.in.firstSet[name]
	return known && first < o.call && o.in.hasAllChanges()
}

// writesText says that o sends or edits a message for a device. That leaves out posts, whose texts the servers cut, and
// reminders to oneself, whose texts they write.
func (o *operation) writesText() bool {
	return !o.posted && !o.unsigned && (o.op == opSend || o.is(RoomSend, RoomEdit))
}

// modelsSetting says that o was refused because of a setting whose value the history has.
func (o *operation) modelsSetting() bool {
	switch o.code() {
	case codeRegistrationClosed, codeInviteNeeded:
		return o.op == opSignup && o.followsSet(setRegistration)
	case codeTooLarge: // a far longer text does not reach the log
		return o.writesText() && len(o.text()) <= 2*highestMaxBody && o.followsSet(setMaxBody)
	case codeDailyLimit:
		return o.writesText() && o.followsSet(setDailyBytes)
	}
	return false
}

// refuseSignup is the refusal that the setting registration asks for, or "". No history says whether a
// signup had an invite.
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

// reachesDailyLimit says that the step was refused for the daily limit, and that the limit explains it. The
// specification has no clock, so it takes the whole history for one day. A success needs nothing.
func (s *state) reachesDailyLimit(st *step) bool {
	return st.code() == codeDailyLimit && !s.settings.rateIsOff && st.in.mostWritten[st.ID] > s.settings.dailyBytes
}

// What counts against the daily limit beside the recorded texts, at most.
const (
	rowBytes        = 128
	noticeBytes     = 256
	accountBytes    = 100      // the events and mentions of one account
	unrecordedBytes = 16 << 10 // the reason of a report, a subscription, or a status
	aboutBytes      = 1 << 10  // the words with which a reminder names a message
	reminderBytes   = 4000     // the text of an own reminder
)

// unboundedBytes is beyond any daily limit, and yet millions of it add up without an overflow.
const unboundedBytes = forever >> 24

// mostBytes is the most that o can have counted against the daily limit, in a cluster with so many accounts.
func (o *operation) mostBytes(accounts uint64) uint64 {
	n := uint64(len(o.text())+rowBytes) + accountBytes*accounts
	switch {
	case o.code() != "", o.isRead():
		return 0
	case o.writesText():
		return n
	case o.concernsItem():
		return o.mostItemBytes(n)
	case o.concernsUserGroup():
		return n + userGroupBytes
	case o.verb == RoomReport, o.isKind(AdminNotify):
		return n + unrecordedBytes
	case o.op == opRoom:
		return n + uint64(len(o.userName())+len(o.spelt)) + noticeBytes
	}
	return 0
}

// mostItemBytes is mostBytes for a call that concernsItem, where a message with its text counts n. A delivery counts
// with the call that has made it possible, because most histories do not record it.
func (o *operation) mostItemBytes(n uint64) uint64 {
	switch {
	case o.repeats: // each delivery counts again
		return unboundedBytes
	case o.verb == RoomEndStatus:
		return n + unrecordedBytes
	case o.verb == RoomRemindMe && o.seq != 0:
		return 2*n + aboutBytes
	case o.makesItem(), o.changesText():
		return 2*n + uint64(len(reminderPrefix))
	case o.verb == RoomChangeTime: // servers count a text in the command, although they do not use it
		return n + 2*highestMaxBody
	case o.verb == RoomPutOff:
		return n + aboutBytes + reminderBytes
	}
	return 0
}

// noteWritten notes for each call that the daily limit has refused how much its account can have written
// by then, with that call.
func (r *record) noteWritten() {
	refused := func(o *operation) bool { return o.code() == codeDailyLimit && o.modelsSetting() }
	if !slices.ContainsFunc(r.ops, refused) {
		return
	}
	owners, accounts := r.deviceOwners()
	type total struct{ call, bytes uint64 }
	totals := map[int32][]total{} // by owner, in the order of calls
	upTo := func(owner int32, t uint64) uint64 {
		list := totals[owner]
		if i := sort.Search(len(list), func(i int) bool { return list[i].call > t }); i > 0 {
			return list[i-1].bytes
		}
		return 0
	}
	for _, o := range r.ops {
		if n := o.mostBytes(accounts); n > 0 && !o.posted {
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

// deviceOwners gives by device the key of its account's name, and counts the accounts. The key is nobody if that name
// is not certain, or may be a bot's, whose posts count too.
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
