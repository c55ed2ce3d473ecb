package chatmodel

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// settings holds the cluster settings that the model's rules depend on.
type settings struct {
	passwords         bool
	registration      string
	isRegistrationSet bool // whether registration was set by a command
	multiLogin        versioned[bool]
	pageAccounts      versioned[int]
	pageMessages      versioned[int]

	sendRate, maxBody, maxQueue, maxDevices int
	lease, sessionIdle, sessionMax          int64

	limits        map[string]int               // the limits in docs/reference/limits.md
	displayValues map[string]versioned[string] // all settings, as administrators see them
}

func newSettings(founded chat.Settings) settings {
	s := settings{
		passwords: !founded.OpenAuth, registration: "open", lease: founded.LeaseNs,
		sendRate: founded.SendPerSec, maxBody: founded.MaxBody, maxQueue: founded.MaxQueue,
		maxDevices: founded.MaxDevices,
		limits: map[string]int{
			"daily-bytes": 64 << 20, "max-rooms": 1000, "max-created": 10_000, "max-joined": 1000, "max-added": 100_000,
			"max-added-person": 1000, "max-added-room": 500, "max-members": 1000, "max-invites": 200,
			"max-blocked": 1000,
			"max-logins":  1000, "cluster-rooms": 100_000, "cluster-memberships": 1_000_000, "max-reactions": 50,
			"max-scheduled": 1000, "cluster-scheduled": 200_000,
		},
	}
	s.displayValues = map[string]versioned[string]{"contact": nil, "team-name": nil, "call-url": nil}
	s.setText(0, "push", "on")
	s.setText(0, "backup-recipient", "off")
	s.setText(0, "backup-location", "default")
	s.setText(0, "backup-off-site", "off")
	s.setText(0, "push-delay", "10s")
	s.setText(0, "push-hosts", "none")
	for _, f := range founded.Describe() {
		s.setText(0, f.Name, f.Value)
	}
	for _, name := range slices.Sorted(maps.Keys(s.limits)) {
		s.setText(0, name, strconv.Itoa(s.limits[name]))
	}
	s.multiLogin.set(0, founded.MultiLogin)
	s.pageAccounts.set(0, founded.PageAccounts)
	s.pageMessages.set(0, founded.PageMessages)
	if founded.InviteOnly {
		s.registration = "invite"
	} else if founded.ClosedRegistration {
		s.registration = "closed"
	}
	return s
}

// applySetting changes a setting. It accepts most values without validation, because workloads use only valid ones. For a
// setting that no rule here depends on, it adopts core's result and leaves it to that setting's own checker.
func (m *Model) applySetting(c chat.Set, got chat.Result) chat.Result {
	s := &m.settings
	n, _ := strconv.Atoi(c.Value)
	switch c.Name {
	case "auth":
		return errorResult(chat.BadSetting)
	case "push", "push-delay", "push-hosts":
		return m.setPush(c)
	case "edit":
		if m.expected.caller != nil {
			return errorResult(chat.NotAllowed)
		}
	case "take-back":
		if m.expected.caller != nil {
			return errorResult(chat.NotAllowed)
		}
		m.expected.changesErasure = m.mayAlwaysDelete(Now) != (c.Value == "always")
	case "backup-recipient":
		if m.expected.caller != nil {
			return errorResult(chat.NotAllowed)
		}
		if (c.Value != "off" && len(c.Value) != 62) || (c.Value == "off" && m.Setting("backup-continuous") == "on") {
			return errorResult(chat.BadSetting)
		}
	case "backup-continuous":
		if m.expected.caller != nil {
			return errorResult(chat.NotAllowed)
		}
		if c.Value == "on" && m.Setting("backup-recipient") == "off" {
			return errorResult(chat.BadSetting)
		}
	case "backup-location", "backup-off-site":
		if m.expected.caller != nil {
			return errorResult(chat.NotAllowed)
		}
		if c.Value == "relative" {
			return errorResult(chat.BadSetting)
		}
	case "call-url":
		if c.Value != "" && !strings.HasPrefix(c.Value, "https://") {
			return errorResult(chat.BadSetting)
		}
	case "company-sign-in":
		if code := valueIf(c.Value == "required", m.validateRequireSSO()); code != chat.OK {
			return errorResult(code)
		}
		if c.Value == "required" && m.Setting(c.Name) != c.Value && s.sessionMax == 0 {
			m.resetSessionAges(func(a *Account) bool { return !a.guest.now() && !m.isLinked(a, Now) })
		}
	case "second-factor", "unconfirmed-max", "add-emoji":
	case "session-idle":
		m.setSessionIdle(parsePeriod(c.Value))
	case "session-max":
		s.sessionMax = parsePeriod(c.Value)
		m.startSessionAges()
	case "login-policy":
		m.setLoginPolicy(c.Value == "multi")
	case "registration":
		s.registration = c.Value
		s.isRegistrationSet = true
	case "send-rate":
		s.sendRate = n
	case "max-body":
		s.maxBody = n
	case "max-devices":
		s.maxDevices = n
	case "page-accounts":
		s.pageAccounts.set(m.stamp.Index, n)
	case "page-messages":
		s.pageMessages.set(m.stamp.Index, n)
	case "max-queue":
		s.maxQueue = n
		for _, a := range filter(m.accounts, (*Account).Exists) {
			m.addAllDeferredEvents(a)
		}
	case "lease":
		s.lease = int64(n) * int64(time.Second)
		for _, a := range m.accounts {
			for _, d := range a.Devices {
				d.leaseEnd = min(d.leaseEnd, m.stamp.Time+s.lease)
			}
		}
	default:
		if _, isLimit := s.limits[c.Name]; isLimit {
			s.limits[c.Name] = n
		} else if got.Code != chat.OK {
			return errorResult(got.Code)
		}
	}
	s.setText(m.stamp.Index, c.Name, c.Value)
	endsOffSite := c == chat.Set{Name: "backup-every", Value: "off"} || c == chat.Set{Name: "backup-location", Value: "default"}
	if endsOffSite && m.expected.caller == nil {
		s.setText(m.stamp.Index, "backup-off-site", "off")
	}
	return chat.Result{}
}

// Setting returns the current value of a setting.
func (m *Model) Setting(name string) string { return m.settings.displayValues[name].now() }

// setText records a setting's displayed value from a log position on.
func (s *settings) setText(pos uint64, name, value string) {
	text := s.displayValues[name]
	text.set(pos, value)
	s.displayValues[name] = text
}

// difference compares an administrator's list with the settings as of an entry.
func (s *settings) difference(got []chat.Setting, pos uint64) *difference {
	var have, want []string
	for _, f := range got {
		have = append(have, f.Name+"="+f.Value)
	}
	for _, name := range slices.Sorted(maps.Keys(s.displayValues)) {
		want = append(want, name+"="+s.displayValues[name].at(pos))
	}
	slices.Sort(have)
	slices.Sort(want)
	return listsDiffer(have, want, formatFields)
}

// limitReached reports whether a limit is enabled and a count of have has reached it.
func (s *settings) limitReached(limit string, have int) bool {
	onWriting := []string{"daily-bytes", "max-rooms", "max-created", "max-added", "max-added-room", "max-invites"}
	return have >= s.limits[limit] && (s.sendRate != 0 || !slices.Contains(onWriting, limit))
}

// limitError returns an error result that names a limit and its value.
func (s *settings) limitError(limit string, code chat.Code) chat.Result {
	return chat.Result{Code: code, Label: fmt.Sprintf("%s=%d", limit, s.limits[limit])}
}

// withDailyLimit runs a device's command, unless that would exceed the account's daily limit.
func (m *Model) withDailyLimit(d *Device, cmd chat.Command, run func() chat.Result) chat.Result {
	if d == nil || m.settings.sendRate == 0 {
		return run()
	}
	return m.chargeDailyLimit(&d.Account.dailyUsage, m.dailyCost(d.Account, cmd), cmd, run)
}

// dailyBytes is the usage that counts against a daily limit. If bytes is 0, no day has started.
type dailyBytes struct{ since, bytes int64 }

// messageCost is the fixed cost of a text in addition to its length.
const messageCost = 128

func (m *Model) chargeDailyLimit(spent *dailyBytes, cost int64, cmd chat.Command, run func() chat.Result) chat.Result {
	if cost == 0 || m.settings.sendRate == 0 {
		return run()
	}
	since := spent.since
	bytes := spent.bytes + cost
	if spent.bytes == 0 || m.stamp.Time-since >= day {
		since = m.stamp.Time
		bytes = cost
	}
	if m.settings.limitReached("daily-bytes", int(bytes-1)) {
		m.observer.RecordMark(coverage.DailyLimitReached)
		return m.settings.limitError("daily-bytes", chat.DailyLimit)
	}
	r := run()
	if r.Code == chat.OK {
		*spent = dailyBytes{since, bytes + 10*int64(len(m.expected.events)+m.broadcastMentionCount(cmd, r))}
	}
	return r
}

// broadcastMentionCount returns the size of the room if a command's text contains @here, @channel, @everyone or a user
// group mention, and otherwise 0.
func (m *Model) broadcastMentionCount(cmd chat.Command, r chat.Result) int {
	text := ""
	switch c := cmd.(type) {
	case chat.Send:
		text = c.Body
	case chat.Edit:
		text = c.Body
	case chat.Post:
		text = c.Body
	case chat.RespondPublicly:
		text = c.Body
	}
	namesGroup := m.expected.mentioned != nil && m.expected.mentioned.groups != nil
	ofMany := namesGroup || slices.ContainsFunc(mentionedNames(stripCodeAndLinks(text)), isBroadcast)
	if v := m.Conversation(r.Conversation); ofMany && !v.IsDirect() {
		return len(v.Members)
	}
	return 0
}

func (m *Model) dailyCost(by *Account, cmd chat.Command) int64 {
	text := ""
	switch c := cmd.(type) {
	case chat.Send:
		text = c.Body + string(c.Blocks)
	case chat.Edit:
		text = c.Body + string(c.Blocks)
	case chat.Interact:
		text = c.Text + string(c.Values)
	case chat.Respond:
		text = c.Body + string(c.Blocks)
	case chat.RespondPublicly:
		text = c.Body
	case chat.ChangeForm:
		text = string(c.Form) + string(c.Errors)
	case chat.Schedule:
		text = c.Body
	case chat.ChangeScheduled:
		text = c.Body
	case chat.ManageReminder:
		text = c.Body
	case chat.Subscribe:
		text = c.Endpoint + c.PublicKey + c.Auth + c.ServerKey + c.Page
	case chat.CreateHook:
		text = hookNotice + c.Name
	case chat.ReportMessage:
		text = c.Reason
	case chat.SetNotify:
		text = c.Settings.Keywords
	case chat.MailInvite:
		text = c.Rooms
	case chat.ChangeUserGroup:
		text = c.Description + c.People
	case chat.React:
		text = valueIf(!c.Remove, c.Emoji)
	case chat.SetRoomOption:
		text = valueIf(c.Option == chat.OwnersOnly, ownersOnlyNotice)
	case chat.ConfigureRoom: // the cost doesn't depend on the actual notice
		text = valueIf(c.Op != chat.FreeRoomName, sharedNotice+c.Name)
	case chat.ChangeRoom:
		if c.Op == chat.SetTopic || c.Topic != "" {
			return int64(len(c.Topic)) + messageCost
		}
		v := m.findRoom(c.Room, Now)
		if c.Op == chat.InviteMember && v != nil && v.Private && v.Member(by, Now) != nil {
			return 2 * messageCost
		}
		botJoins := c.Op == chat.JoinRoom && v.readableBy(by, Now) && !v.showsMessagesTo(by, Now)
		return valueIf[int64](botJoins, messageCost)
	}
	if text == "" {
		return 0
	}
	return int64(len(text)) + messageCost
}

// checkRoomLimits checks the room and membership limits for one account adding a user, possibly itself, to a room. The
// room is nil if it is being created.
func (m *Model) checkRoomLimits(by, user *Account, v *Conversation) chat.Result {
	order := []string{"max-members", "max-added-person", "max-added-room", "max-added"}
	switch {
	case v == nil:
		order = []string{"max-rooms", "max-created", "cluster-rooms", "max-joined"}
	case by == user:
		order = []string{"max-members", "max-joined"}
	}
	for _, limit := range append(order, "cluster-memberships") {
		if m.settings.limitReached(limit, m.LimitUsage(limit, by, user, v)) {
			m.observer.RecordMark(coverage.RoomLimitReached)
			return m.settings.limitError(limit, cmp.Or(valueIf(limit == "max-members", chat.RoomFull), chat.TooManyRooms))
		}
	}
	return chat.Result{}
}

// valueIf returns value if the condition holds, and otherwise the zero value.
func valueIf[T any](holds bool, value T) (zero T) {
	if holds {
		return value
	}
	return zero
}

// LimitUsage returns the current count against a named limit, for the case in which the account by adds user to the
// room v.
func (m *Model) LimitUsage(limit string, by, user *Account, v *Conversation) (n int) {
	invited := func(member *Membership) bool { return member.inviter() == by }
	switch limit {
	case "max-rooms":
		return count(m.rooms, func(v *Conversation) bool { return v.Creator == by && v.Active(Now) })
	case "max-created":
		return count(m.rooms, func(v *Conversation) bool { return v.Creator == by })
	case "cluster-rooms":
		return count(m.rooms, func(v *Conversation) bool { return v.Active(Now) })
	case "daily-bytes":
		return int(by.dailyUsage.bytes)
	case "max-blocked":
		return count(m.accounts, func(a *Account) bool { return by.Blocks(a, Now) })
	case "max-members":
		return len(v.Members)
	case "max-joined":
		return count(user.rooms, (*Membership).countsAsJoined)
	case "max-added-person":
		return count(user.rooms, invited)
	case "max-added-room":
		return valueIf(!v.ManagedBy(by, Now), count(v.Members, invited))
	}
	for _, room := range m.rooms {
		n += count(room.Members, func(member *Membership) bool {
			return limit == "cluster-memberships" || invited(member)
		})
	}
	return n
}

// countsAsJoined reports whether a membership counts against the member's own max-joined limit.
func (member *Membership) countsAsJoined() bool {
	v := member.Conversation
	if !v.Active(Now) {
		return false
	}
	return member.addedBy == member.Account || (member.addedBy == nil && !v.isSystemRoom() && member.hasWritten())
}
