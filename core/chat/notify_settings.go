package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// This file stores what an account wants to be notified about, and when (see docs/internals/rules/notifications.md).
// Clients apply these settings too. The rest of the feature is in:
//
//   - notify_web_push.go: the cluster's key and the allowed push services.
//   - notify_subscription.go: the devices that receive Web Push.
//   - notify.go: the messages that are waiting to be pushed. core/replica/internal/notify sends them.

// notifying is an account's notification state.
type notifying struct {
	settings      NotifySettings      // without Keywords, which are in State.keywords
	levels        []ConversationLevel // sorted by conversation; NotifyDefault is never stored
	subscriptions []Subscription      // sorted by ID
	alerts        []Alert             // sorted by the message's log index
}

// notifications returns the account's notification state for reading.
func (a *account) notifications() *notifying {
	if a.extra == nil || a.extra.notifying == nil {
		return &notifying{}
	}
	return a.extra.notifying
}

// mutableNotifications returns the account's notification state for modification, creating it if necessary.
func (a *account) mutableNotifications() *notifying {
	if a.editExtras().notifying == nil {
		a.extra.notifying = &notifying{}
	}
	return a.extra.notifying
}

// NotifySettings apply to all of an account's conversations and devices.
type NotifySettings struct {
	PausedUntil int64 // Unix milliseconds; 0 if not paused

	// QuietFrom and QuietTo are the bounds of the quiet hours, in minutes after midnight in Zone. Equal values mean no
	// quiet hours.
	QuietFrom, QuietTo int
	Zone               string // an IANA name, such as Europe/Berlin
	OffsetMin          int    // minutes east of UTC; the fallback if Zone is unknown

	HideText bool // notifications show the author and conversation, but not the text

	QuietDays uint8 // bit 0: all of Sunday in Zone is quiet; bit 1: Monday; and so on

	// Keywords is a comma-separated list of words or phrases that count as mentions in rooms (see CheckKeywords). It
	// requires feature level 13.
	Keywords string
}

// PausedForEver is the PausedUntil of an indefinite pause. It is the largest integer that is safe in JavaScript.
const PausedForEver = 1<<53 - 1

const (
	dayMin       = 24 * 60
	maxOffsetMin = 18 * 60
	maxZone      = 64 // bytes
)

// HasQuietHours reports whether any quiet hours or quiet days are set. Only then does Silent need the time zone's UTC
// offset.
func (n NotifySettings) HasQuietHours() bool { return n.QuietFrom != n.QuietTo || n.QuietDays != 0 }

// Silent reports whether a pause or quiet time applies at a date in Unix milliseconds, given that Zone is offsetMin
// minutes east of UTC.
func (n NotifySettings) Silent(dateMs int64, offsetMin int) bool {
	if n.isQuietDay(dateMs/60_000 + int64(offsetMin)) {
		return true
	}
	sinceStart := func(minute int64) int64 { return ((minute-int64(n.QuietFrom))%dayMin + dayMin) % dayMin }
	return (n.PausedUntil != 0 && dateMs < n.PausedUntil) ||
		sinceStart(dateMs/60_000+int64(offsetMin)) < sinceStart(int64(n.QuietTo))
}

func (n NotifySettings) wellFormed() bool {
	validPause := 0 <= n.PausedUntil && n.PausedUntil <= PausedForEver
	validQuietTimes := 0 <= min(n.QuietFrom, n.QuietTo) && max(n.QuietFrom, n.QuietTo) < dayMin &&
		n.QuietDays <= allDays
	validOffset := -maxOffsetMin <= n.OffsetMin && n.OffsetMin <= maxOffsetMin
	return validPause && validQuietTimes && validOffset && validZoneName(n.Zone)
}

// BadNotifySetting means that a notification setting has an invalid time, time zone, level or keyword.
// Rejected: correct the value. `parley notifications` shows the current settings.
const BadNotifySetting Code = "E_BAD_NOTIFY_SETTING"

// SetNotify changes the notification settings selected by Parts, so two devices can change different settings
// concurrently.
type SetNotify struct {
	Parts    NotifyParts
	Settings NotifySettings
}

// NotifyParts is a bit mask that selects fields of NotifySettings.
type NotifyParts uint8

// The bits of NotifyParts.
const (
	NotifyPause NotifyParts = 1 << iota // selects PausedUntil
	// NotifyQuiet selects QuietFrom, QuietTo, QuietDays, Zone and OffsetMin. Setting hours without days keeps the
	// current days (see NoQuietDays).
	NotifyQuiet
	NotifyText     // selects HideText
	NotifyKeywords // selects Keywords
)

func (c SetNotify) info() Info {
	info := Info{Kind: 53, Name: "setnotify", Level: Teams, From: FromAccounts, Rate: Writing, WhenDiskIsShort: true,
		Bytes: len(c.Settings.Keywords)}
	if c.Settings.QuietDays != 0 {
		info.Level = Upkeep
	}
	if c.Settings.Keywords != "" {
		info.Level = Level13
	}
	return info
}

func (c SetNotify) fields(v *codec.Visitor) Command {
	v.Byte(&c.Parts)
	n := &c.Settings
	v.Signed(&n.PausedUntil)
	v.Signed(&n.QuietFrom, &n.QuietTo, &n.OffsetMin)
	v.Text(&n.Zone)
	v.Flag(&n.HideText)
	if rest := v.In.Rest; n.Keywords != "" || (len(rest) > 1 && rest[0] == 0) {
		// A zero byte precedes the keywords, which is unambiguous because QuietDays is omitted when it is 0.
		v.Byte(new(byte))
		v.NonEmptyText(&n.Keywords)
	}
	v.OptionalByte(&n.QuietDays, 255)
	return c
}

func (c SetNotify) apply(s *State, x execution) {
	a := x.caller()
	given := &c.Settings
	next := a.notifications().settings
	if c.Parts&NotifyPause != 0 {
		next.PausedUntil = given.PausedUntil
	}
	if c.Parts&NotifyQuiet != 0 {
		next.QuietFrom = given.QuietFrom
		next.QuietTo = given.QuietTo
		next.Zone = strings.Clone(given.Zone)
		next.OffsetMin = given.OffsetMin
		next.QuietDays = quietDaysAfter(next.QuietDays, given)
	}
	if c.Parts&NotifyText != 0 {
		next.HideText = given.HideText
	}
	if x.out.Result = c.refusal(x, next); x.out.Result.Code != OK {
		return
	}
	hasNewKeywords := c.Parts&NotifyKeywords != 0 && s.keywords.set(a.uid, given.Keywords)
	if hasNewKeywords || next != a.notifications().settings {
		s.notifications.putSettings(a, next)
		x.out.notifyChanged(a)
	}
}

// refusal validates the command. next holds the settings that it would result in.
func (c SetNotify) refusal(x execution, next NotifySettings) Result {
	known := NotifyPause | NotifyQuiet | NotifyText
	if x.at.Level >= levelKeywords {
		known |= NotifyKeywords
	}
	switch {
	case c.Parts > known || !next.wellFormed():
		return Result{Code: BadNotifySetting}
	case c.Parts&NotifyKeywords != 0 && x.caller().program: // a bot would mistake a keyword match for a mention of its name
		return Result{Code: NotAllowed}
	case c.Parts&NotifyKeywords != 0 && CheckKeywords(c.Settings.Keywords) != nil:
		return Result{Code: BadNotifySetting, Label: KeywordsLabel}
	}
	return Result{}
}

func (ns *Notifications) putSettings(a *account, n NotifySettings) {
	if n.QuietDays != a.notifications().settings.QuietDays {
		ns.s.touchRow(quietDaysTable, rowKey{uint64(a.uid)})
	}
	if n != a.notifications().settings {
		a.mutableNotifications().settings = n
		ns.s.touchRow(notifySettingTable, rowKey{uint64(a.uid)})
	}
}

func (o *Outcome) notifyChanged(a *account) { o.NotifyChanged = append(o.NotifyChanged, a.uid) }

// NotifyLevel determines which messages of a conversation notify an account.
type NotifyLevel uint8

// The notification levels.
const (
	NotifyDefault    NotifyLevel = iota // NotifyMentions in rooms; NotifyEverything in direct and group DMs
	NotifyEverything                    // all messages, except replies in threads that the account does not follow
	NotifyMentions                      // mentions, and replies in followed threads
	NotifyNothing
)

// IsValid reports whether l is a valid level.
func (l NotifyLevel) IsValid() bool { return l <= NotifyNothing }

// Reasons holds the facts about a message and its reader that determine whether it notifies.
type Reasons struct {
	InRoom    bool // false in a direct conversation or group DM
	Mentioned bool // a server warning counts as a mention
	Followed  bool // the message is a reply in a thread that the reader follows
	InThread  bool // the message is shown only in its thread
}

// Notifies reports whether a message triggers a notification at this notification level. The caller must already have
// excluded the reader's own messages, notices and blocked authors.
func (l NotifyLevel) Notifies(r Reasons) bool {
	everything := l == NotifyEverything || (l == NotifyDefault && !r.InRoom)
	concernsReader := r.Mentioned || r.Followed
	return l != NotifyNothing && (concernsReader || (everything && !r.InThread))
}

// ConversationLevel is an account's notification level for one conversation.
type ConversationLevel struct {
	Conversation ConversationID
	Level        NotifyLevel
}

func compareConversationLevel(l ConversationLevel, id ConversationID) int {
	return cmp.Compare(l.Conversation, id)
}

func (a *account) notifyLevel(id ConversationID) NotifyLevel {
	levels := a.notifications().levels
	if i, found := slices.BinarySearchFunc(levels, id, compareConversationLevel); found {
		return levels[i].Level
	}
	return NotifyDefault
}

// SetNotifyLevel sets the caller's notification level for a conversation. The level is reset when the caller leaves.
type SetNotifyLevel struct {
	In    Where
	Level NotifyLevel
}

func (c SetNotifyLevel) info() Info {
	return Info{Kind: 54, Name: "setnotifylevel", Level: Teams, From: FromAccounts, Rate: Marking,
		In: c.In, Quiet: true}
}

func (c SetNotifyLevel) fields(v *codec.Visitor) Command {
	c.In.fields(v)
	v.Byte(&c.Level)
	return c
}

func (c SetNotifyLevel) apply(s *State, x execution) {
	v, code := s.memberView(x.caller(), c.In)
	if code == OK && !c.Level.IsValid() {
		code = BadNotifySetting
	}
	x.out.Result.Code = code
	if code != OK {
		return
	}
	x.out.Result.Conversation = v.thread.id
	if s.notifications.putLevel(v.viewer, v.thread.id, c.Level) {
		x.out.notifyChanged(v.viewer)
	}
}

// putLevel sets a notification level and reports whether it changed.
func (ns *Notifications) putLevel(a *account, id ConversationID, level NotifyLevel) bool {
	was := a.notifyLevel(id)
	if level == was {
		return false
	}
	n := a.mutableNotifications()
	if was != NotifyDefault {
		n.levels = without(n.levels, id, compareConversationLevel)
	}
	if level != NotifyDefault {
		n.levels = insert(n.levels, ConversationLevel{id, level}, id, compareConversationLevel)
	}
	ns.s.touchRow(notifyLevelTable, rowKey{uint64(a.uid), uint64(id)})
	return true
}

// Settings returns the settings of an account.
func (ns *Notifications) Settings(uid UID) NotifySettings {
	n := ns.s.byUID(uid).notifications().settings
	n.Keywords = ns.s.keywords.forAccount(uid)
	return n
}

// Levels returns an account's non-default notification levels, sorted by conversation ID.
func (ns *Notifications) Levels(uid UID) []ConversationLevel {
	return slices.Clone(ns.s.byUID(uid).notifications().levels)
}

// Badge returns the count for an account's app icon. It counts the unread top-level messages in conversations where all
// of those notify, nothing in muted conversations, and the unread mentions in the others.
func (ns *Notifications) Badge(uid UID) (n uint64) {
	a := ns.s.byUID(uid)
	add := func(v view) {
		switch level, mark := a.notifyLevel(v.thread.id), ns.s.readMarkerOf(v); {
		case level.Notifies(Reasons{InRoom: v.isNamedRoom()}):
			// The first count omits thread replies, so use the number of mentions if that is higher.
			n += max(mark.unreadCount(v.thread.last)-v.thread.unreadReplies(mark), mark.mentions.countAfter(mark.lastReadSeq))
		case level != NotifyNothing:
			n += mark.mentions.countAfter(mark.lastReadSeq)
		}
	}
	for _, m := range a.rooms {
		add(m.room.view(a))
	}
	for _, c := range a.conversations {
		if !a.blocks(c.partner(a)) {
			add(view{viewer: a, thread: c})
		}
	}
	return n
}

func (v view) isNamedRoom() bool { return v.room != nil && !v.room.isGroupDM() }

// notifySettingTable has a row for each live account whose settings are not zero.
var notifySettingTable = &row.Table{
	Name: "notify_setting", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(storedNotifySettings)),
}

var notifySettingState = &table{
	// Rows are validated when they are set or loaded, so the consistency check skips this table.
	Table: notifySettingTable, check: checkedElsewhere,
	forget:  func(s *State, d deletion) { s.notifications.putSettings(d.account, NotifySettings{}) },
	loadRow: func(s *State, v []row.Value) error { return s.notifications.loadSettings(v) }, level: Teams,
	rowAt: func(s *State, key rowKey) (row.Row, bool) { return s.byUID(UID(key[0])).notifySettingRow() },
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.accounts {
			if r, ok := a.notifySettingRow(); ok {
				each(r)
			}
		}
	},
	restore: restoresAsInBackup,
}

// storedNotifySettings is a row of notifySettingTable.
type storedNotifySettings struct {
	account UID
	NotifySettings
}

func (n *storedNotifySettings) columns(c *columnVisitor) {
	c.number("account", &n.account)
	c.number("paused_until", &n.PausedUntil)
	c.number("quiet_from", &n.QuietFrom)
	c.number("quiet_to", &n.QuietTo)
	c.number("offset_min", &n.OffsetMin)
	c.flag("hide_text", &n.HideText)
	c.text("zone", &n.Zone)
}

func (a *account) notifySettingRow() (row.Row, bool) {
	n := a.notifications().settings
	if n == (NotifySettings{QuietDays: n.QuietDays}) { // quiet days have their own table
		return row.Row{}, false
	}
	return rowOf(notifySettingTable, &storedNotifySettings{a.uid, n}), true
}

func (ns *Notifications) loadSettings(v []row.Value) error {
	var n storedNotifySettings
	readRow(v, &n)
	a := ns.s.byUID(n.account)
	if !a.isLiving() || !n.wellFormed() {
		return fmt.Errorf("no living account %d, or a bad value in its settings for notifications", n.account)
	}
	a.mutableNotifications().settings = n.NotifySettings
	return nil
}

var notifyLevelTable = &row.Table{Name: "notify_level", Key: 2, Hot: true, Later: true,
	Columns: columnsOf(new(storedNotifyLevel))}

// storedNotifyLevel is a row of notifyLevelTable.
type storedNotifyLevel struct {
	account      UID
	conversation ConversationID
	level        int64
}

func (v *storedNotifyLevel) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("conversation", &v.conversation)
	c.number("level", &v.level)
}

var notifyLevelState = &table{
	// Rows are validated when they are set or loaded, so the consistency check skips this table.
	Table: notifyLevelTable, check: checkedElsewhere,
	loadRow: func(s *State, v []row.Value) error { return s.notifications.loadLevel(v) }, level: Teams,
	forget: func(s *State, d deletion) {
		for _, l := range s.notifications.Levels(d.account.uid) {
			s.notifications.putLevel(d.account, l.Conversation, NotifyDefault)
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		level := s.byUID(UID(key[0])).notifyLevel(ConversationID(key[1]))
		stored := storedNotifyLevel{UID(key[0]), ConversationID(key[1]), int64(level)}
		return rowOf(notifyLevelTable, &stored), level != NotifyDefault
	},
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.accounts {
			for _, l := range a.notifications().levels {
				each(rowOf(notifyLevelTable, &storedNotifyLevel{a.uid, l.Conversation, int64(l.Level)}))
			}
		}
	},
	restore: restoresAsInBackup,
}

func (ns *Notifications) loadLevel(v []row.Value) error {
	var stored storedNotifyLevel
	readRow(v, &stored)
	l := ConversationLevel{stored.conversation, NotifyLevel(stored.level)}
	in, ok := ns.s.memberViewByID(stored.account, l.Conversation)
	if !ok || stored.level < int64(NotifyEverything) || stored.level > int64(NotifyNothing) ||
		in.viewer.notifyLevel(l.Conversation) != NotifyDefault {
		return fmt.Errorf("account %d cannot have the level %d in conversation %d",
			stored.account, stored.level, stored.conversation)
	}
	n := in.viewer.mutableNotifications()
	n.levels = insert(n.levels, l, l.Conversation, compareConversationLevel)
	return nil
}

// memberViewByID returns an account's view of a conversation, given their IDs. It reports false if the account is
// missing, deleted or not a member.
func (s *State) memberViewByID(uid UID, id ConversationID) (view, bool) {
	a := s.byUID(uid)
	if a == nil || a.ended != 0 || id == 0 {
		return view{}, false
	}
	v, code := s.memberView(a, Where{ID: id})
	return v, code == OK
}

const allDays = 1<<7 - 1

// NoQuietDays is the QuietDays value with which a SetNotify clears the quiet days but keeps quiet hours.
const NoQuietDays = 1 << 7

// quietDaysAfter returns the quiet days after a SetNotify. It keeps the current days if only hours are given, because
// clients of release 0.3 do not know about days. Clearing the hours also clears the days.
func quietDaysAfter(days uint8, given *NotifySettings) uint8 {
	switch {
	case given.QuietDays == NoQuietDays:
		return 0
	case given.QuietDays == 0 && given.QuietFrom != given.QuietTo:
		return days
	}
	return given.QuietDays
}

// isQuietDay reports whether a local time, in minutes since 1970, falls on a quiet day. 1 January 1970 was a Thursday.
func (n NotifySettings) isQuietDay(minute int64) bool {
	const (
		week     = 7 * dayMin
		thursday = 4 * dayMin
	)
	weekday := (minute%week + week + thursday) % week / dayMin
	return n.QuietDays>>weekday&1 != 0
}

// quietDaysTable has a row for each account whose NotifySettings.QuietDays is not 0.
var quietDaysTable = &row.Table{Name: "quiet_days", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(storedQuietDays))}

// storedQuietDays is a row of quietDaysTable.
type storedQuietDays struct {
	account UID
	days    int64
}

func (v *storedQuietDays) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("days", &v.days)
}

var quietDaysState = &table{
	// Rows are validated when they are set or loaded, so the consistency check skips this table.
	Table: quietDaysTable, forget: notifySettingState.forget, check: checkedElsewhere,
	loadRow: func(s *State, v []row.Value) error { return s.notifications.loadQuietDays(v) }, level: Upkeep,
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		days := s.notifications.Settings(UID(key[0])).QuietDays
		return rowOf(quietDaysTable, &storedQuietDays{UID(key[0]), int64(days)}), days != 0
	},
	rows: func(s *State, each func(row.Row)) {
		for _, a := range s.accounts {
			if days := a.notifications().settings.QuietDays; days != 0 {
				each(rowOf(quietDaysTable, &storedQuietDays{a.uid, int64(days)}))
			}
		}
	},
	restore: restoresAsInBackup,
}

func (ns *Notifications) loadQuietDays(v []row.Value) error {
	var stored storedQuietDays
	readRow(v, &stored)
	a := ns.s.byUID(stored.account)
	days := stored.days
	if a == nil || a.ended != 0 || days < 1 || days > allDays {
		return fmt.Errorf("account %d cannot have the quiet days %d", stored.account, days)
	}
	a.mutableNotifications().settings.QuietDays = uint8(days)
	return nil
}
