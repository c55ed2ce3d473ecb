package chat

import (
	"fmt"
	"slices"
	"strconv"

	"parley/core/row"
)

// These limits keep one account from exhausting shared resources. They are settings that Set changes, and
// docs/reference/limits.md explains them. Apply depends on their defaults, so a default can change only at a new
// feature level.

// limit identifies a limit. The value is the key of its row, so new limits must be appended.
type limit uint8

const (
	limitRooms limit = iota
	limitCreated
	limitJoined
	limitAdded
	limitAddedPerson
	limitAddedRoom
	limitMembers
	limitClusterRooms
	limitClusterMemberships
	limitInvites
	limitBlocked
	limitLogins
	limitDailyBytes
	limitReactions
	limitScheduled
	limitClusterScheduled
	limitCount
)

// limitRules gives the name, default and maximum of each limit. A limit with onWriting set is disabled when rate
// limiting is off (Settings.SendPerSec is 0), because it rejects commands that earlier feature levels allowed.
var limitRules = [limitCount]struct {
	name           string
	standard, most int64
	onWriting      bool
	meaning        string
}{
	limitRooms: {"max-rooms", 1000, 1_000_000, true, "active rooms that one account has created"},
	limitCreated: {"max-created", 10_000, 10_000_000, true,
		"rooms that one account has created, archived ones too"},
	limitJoined: {"max-joined", MaxRoomsPerAccount, 100_000, false,
		"active rooms that one account has joined or created, and is in"},
	limitAdded: {"max-added", 100_000, 100_000_000, true,
		"invitations to rooms that one account has made, while those people are members"},
	limitAddedPerson: {"max-added-person", MaxRoomsPerAccount, 100_000, false,
		"rooms to which one account has invited the same person"},
	limitAddedRoom: {"max-added-room", MaxMembers / 2, maxMembersUpperBound, true,
		"people whom a member who is no owner has invited to one room"},
	limitMembers:      {"max-members", MaxMembers, maxMembersUpperBound, false, "members of a room"},
	limitClusterRooms: {"cluster-rooms", MaxRooms, 10_000_000, false, "active rooms in the whole cluster"},
	limitClusterMemberships: {"cluster-memberships", MaxMemberships, 100_000_000, false,
		"members of all rooms, added up"},
	limitInvites:    {"max-invites", 200, MaxInvites, true, "open invites that one administrator has made"},
	limitBlocked:    {"max-blocked", maxBlocked, 10_000, false, "accounts that one account blocks"},
	limitLogins:     {"max-logins", 1000, 1_000_000, true, "new devices on which one account logs in per day"},
	limitDailyBytes: {"daily-bytes", 64 << 20, 1 << 40, true, "bytes that one account writes per day"},
	limitReactions:  {"max-reactions", 50, 200, false, "different emoji on one message"},
	limitScheduled: {"max-scheduled", 1000, 1_000_000, false,
		"scheduled messages and reminders of one account"},
	limitClusterScheduled: {"cluster-scheduled", 200_000, 1_000_000, false,
		"scheduled messages and reminders in the whole cluster"},
}

// level returns the feature level that introduced a limit.
func (l limit) level() uint8 {
	if l >= limitScheduled {
		return Level10
	}
	return Teams
}

// maxMembersUpperBound is the highest allowed value of the max-members setting. It therefore also bounds the feed events
// that one message creates.
const maxMembersUpperBound = 10_000

// limits holds the configured values. 0 means the default.
type limits [limitCount]int64

func (v *limits) value(l limit) int64 {
	if v[l] == 0 {
		return limitRules[l].standard
	}
	return v[l]
}

// limit returns the effective value of a limit. For a disabled limit, it returns a value too large to reach.
func (s *State) limit(l limit) int64 {
	if limitRules[l].onWriting && s.settings.SendPerSec == 0 {
		return 1 << 62
	}
	return s.limits.value(l)
}

// isAtLimit reports whether a count of n is at or above the limit.
func (s *State) isAtLimit(l limit, n int) bool { return int64(n) >= s.limit(l) }

// limitError returns an error result whose Label names the limit and its value, such as "max-rooms=1000".
func (s *State) limitError(l limit, code Code) Result {
	return Result{Code: code, Label: fmt.Sprintf("%s=%d", limitRules[l].name, s.limit(l))}
}

func findLimitByName(name string) (limit, bool) {
	for l := range limitCount {
		if limitRules[l].name == name {
			return l, true
		}
	}
	return 0, false
}

func (l limit) allows(n int64) bool { return 1 <= n && n <= limitRules[l].most }

func (l limit) parse(value string) (int64, error) {
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil || !l.allows(n) {
		return 0, fmt.Errorf("invalid value %.40q for %s; expected 1 to %d", value, limitRules[l].name, limitRules[l].most)
	}
	return n, nil
}

func (s *State) setLimit(l limit, value string) Code {
	n, err := l.parse(value)
	if err != nil {
		return BadSetting
	}
	s.limits[l] = n
	s.touchRow(limitTable, rowKey{uint64(l)})
	return OK
}

// DescribeSettings lists the current settings for display: those of Settings.Describe, then the text and push settings,
// then the limits. Settings introduced after feature level Teams are moved to the end, so released settings keep their
// positions.
func (s *State) DescribeSettings() []Setting {
	var list []Setting
	for l := range limitCount {
		rule := &limitRules[l]
		d := Setting{Name: rule.name, Value: strconv.FormatInt(s.limits.value(l), 10),
			Allowed: fmt.Sprintf("1 to %d", rule.most), Meaning: rule.meaning}
		if rule.onWriting {
			d.Meaning += "; off where send-rate is 0"
		}
		list = append(list, d)
	}
	list = slices.Concat(s.settings.Describe(), []Setting{s.describeBackupRecipient(), contactSetting.describe(s),
		teamNameSetting.describe(s), callURLSetting.describe(s), backupLocationSetting.describe(s),
		offSiteBackupSetting.describe(s)}, s.notifications.WebPush().describe(), list)
	level := func(d Setting) int { return int(max(Set{Name: d.Name}.info().Level, Teams)) }
	slices.SortStableFunc(list, func(a, b Setting) int { return level(a) - level(b) })
	return list
}

// LoginsPerDay returns how many new devices an account may sign in per day. The leader enforces it before proposing,
// because even a sign-in that Apply rejects leaves a tombstone in the session table.
func (s *State) LoginsPerDay() int { return int(s.limits.value(limitLogins)) }

// ConversationCount returns how many rooms and direct conversations an account is in.
func (s *State) ConversationCount(uid UID) int {
	if a := s.byUID(uid); a != nil {
		return len(a.rooms) + len(a.conversations)
	}
	return 0
}

// limitTable has a row for each limit that was set.
var limitTable = &row.Table{Name: "limit_value", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(numericSetting))}

// numericSetting is a row of limitTable or teamSettingTable.
type numericSetting struct{ id, value int64 }

func (v *numericSetting) columns(c *columnVisitor) {
	c.number("id", &v.id)
	c.number("value", &v.value)
}

var limitState = &table{
	// Rows are validated when they are set or loaded, so the consistency check skips this table.
	Table: limitTable, forget: outlivesAccounts, check: checkedElsewhere,
	rows: func(s *State, each func(row.Row)) {
		for l, n := range s.limits {
			if n != 0 {
				each(rowOf(limitTable, &numericSetting{int64(l), n}))
			}
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		return rowOf(limitTable, &numericSetting{int64(key[0]), s.limits[key[0]]}), true
	},
	loadRow: (*State).loadLimit,
	salvage: func(m *mender, rows []row.Row) {
		for i, r := range rows {
			m.loadValidRows(limit(keyOf(r)[0]).level(), m.s.loadLimit, rows[i:i+1])
		}
	},
	restore: restoresSettings,
}

func (s *State) loadLimit(v []row.Value) error {
	var stored numericSetting
	readRow(v, &stored)
	if id := stored.id; id < 0 || id >= int64(limitCount) || !limit(id).allows(stored.value) {
		return fmt.Errorf("there is no limit %d that can be %d", id, stored.value)
	}
	s.limits[stored.id] = stored.value
	return nil
}
