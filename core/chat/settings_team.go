package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/row"
)

// This file defines the team settings of feature level Teams and later, such as the minimum password length, the backup
// schedule, file sizes and the time limit for deleting messages. A cluster can be created with them, so their rows may
// exist before that level is enabled. Older versions reject such a store, because they do not know the table.

// DefaultBackupKeep is how many backups a server keeps if Settings.BackupKeep is 0.
const DefaultBackupKeep = 7

const daySec = 24 * 3600

// Only operators may change these two settings. An edit erases the earlier text, so either setting lets authors erase
// old messages.
const (
	takeBackName = "take-back"
	editName     = "edit"
)

// teamList returns the team settings. A setting's index is the key of its row, so new settings must be appended.
func (s *Settings) teamList() []setting {
	return []setting{
		{name: "min-password", number: &s.MinPassword, max: 128},
		{name: "backup-every", number: &s.BackupEverySec, max: 365 * daySec},
		{name: "backup-keep", number: &s.BackupKeep, max: 10_000},
		{name: "max-file", time: &s.MaxFile, max: maxFileSize},
		{name: "file-quota", time: &s.FileQuota, max: maxFileQuota},
		{name: "file-quota-cluster", time: &s.ClusterFileQuota, max: maxFileQuota},
		{name: takeBackName, flag: &s.UnsendAlways, max: 1},
		{name: editName, flag: &s.EditAlways, max: 1, level: Upkeep},
		{name: "hide-names", flag: &s.HideNames, max: 1, level: Upkeep},
		{name: "guest-daily-files", time: &s.GuestDailyFiles, max: maxFileQuota, level: Upkeep},
		{name: requireProviderName, flag: &s.RequireProvider, max: 1, level: Upkeep},
		{name: "session-idle", number: &s.SessionIdleSec, max: 90 * daySec, level: Upkeep},
		{name: "session-max", number: &s.SessionMaxSec, max: 365 * daySec, level: Upkeep},
		{name: "second-factor", flag: &s.RequireFactor, max: 1, level: Upkeep},
		{name: "unconfirmed-max", number: &s.UnconfirmedMaxSec, max: 30 * daySec, level: Level9},
		{name: addEmojiName, flag: &s.AdminsAddEmoji, max: 1, level: Level10},
		{name: ContinuousBackupName, flag: &s.ContinuousBackup, max: 1, level: Level12},
		{name: linkPreviewsName, flag: &s.LinkPreviews, max: 1, level: levelLinkPreviews},
	}
}

func (s *Settings) teamOptions() []settingOption {
	list := s.teamList()
	password := list[0]
	every := list[1]
	keep := list[2]
	file := list[3]
	own := list[4]
	all := list[5]
	names := list[8]
	guests := list[9]
	idle := list[11]
	age := list[12]
	doubt := list[14]
	doubt.min = 1
	idle.min = minIdleSec
	keep.min = 1
	file.min = 1
	return []settingOption{
		{name: password.name, meaning: "characters that a new password must have", number: password, unit: 1},
		{name: every.name, meaning: "time between the backups of each server; only operators set it",
			number: every, unit: 1, isPeriod: true},
		{name: keep.name, meaning: "backups that each server keeps; only operators set it",
			number: keep, unit: 1, defaultValue: DefaultBackupKeep},
		{name: file.name, meaning: "size that one file may have", number: file, unit: 1, isSize: true,
			defaultValue: defaultMaxFile},
		{name: own.name, meaning: "size that one person's files may have together", number: own, unit: 1, isSize: true},
		{name: all.name, meaning: "size that all files may have together", number: all, unit: 1, isSize: true},
		{name: takeBackName, meaning: "how long authors can take a message back; only operators set it",
			allowedValues: []string{"day", "always"}, flags: []*bool{&s.UnsendAlways}},
		{name: editName, meaning: "how long authors can edit a message; only operators set it",
			allowedValues: []string{"day", "always"}, flags: []*bool{&s.EditAlways}},
		{name: names.name, meaning: "whether an unknown name gets the same answer as a wrong password",
			allowedValues: []string{"off", "on"}, flags: []*bool{names.flag}},
		{name: guests.name, meaning: "size of the files that one guest may upload per day", number: guests,
			unit: 1, isSize: true},
		{name: requireProviderName,
			meaning:       "whether members must sign in through the identity provider; guests and bots never must",
			allowedValues: []string{"optional", "required"}, flags: []*bool{&s.RequireProvider}},
		{name: idle.name, meaning: "time after which a person's unused device is signed out; off means 90 days",
			number: idle, unit: 1, isPeriod: true},
		{name: age.name,
			meaning: "time after which a person must sign in again; off means never, or 30 days with company sign-in",
			number:  age, unit: 1, isPeriod: true},
		{name: "second-factor",
			meaning:       "whether people without company sign-in need a one-time code or a passkey to sign in",
			allowedValues: []string{"optional", "required"}, flags: []*bool{&s.RequireFactor}},
		{name: doubt.name,
			meaning: "time for which people stay signed in while the identity provider does not confirm them",
			number:  doubt, unit: 1, isPeriod: true, defaultValue: defaultUnconfirmedSec},
		{name: addEmojiName, meaning: "who can add custom emoji; guests never can",
			allowedValues: []string{"members", "admins"},
			flags:         []*bool{&s.AdminsAddEmoji}},
		{name: ContinuousBackupName, meaning: "whether each change is backed up within seconds; operators only",
			allowedValues: []string{"off", "on"}, flags: []*bool{&s.ContinuousBackup}},
		{name: linkPreviewsName, meaning: "whether servers fetch previews of the links that members write in the web app",
			allowedValues: []string{"off", "on"}, flags: []*bool{&s.LinkPreviews}},
	}
}

// teamSettings is used only to look up names and levels. Never write through its pointers.
var teamSettings = new(Settings).teamList()

// teamSettingNamed returns the key of a setting's row.
func teamSettingNamed(name string) (id int, ok bool) {
	id = slices.IndexFunc(teamSettings, func(f setting) bool { return f.name == name })
	return id, id >= 0
}

// teamSettingLevel returns the feature level that introduced a team setting, or 0 for any other name.
func teamSettingLevel(name string) uint8 {
	if id, ok := teamSettingNamed(name); ok {
		return max(Teams, teamSettings[id].level)
	}
	return 0
}

// setTeamSetting applies a Set of a team setting.
func (s *State) setTeamSetting(at Stamp, id int, c Set) Code {
	next, err := s.settings.With(c.Name, c.Value)
	if err != nil || at.Level < teamSettingLevel(c.Name) {
		return BadSetting
	}
	if c.Name == ContinuousBackupName && next.ContinuousBackup && s.backupRecipient == "" {
		return BadSetting
	}
	if code := s.sso.refuseMandatory(next); code != OK {
		return code
	}
	s.auth.advanceLastUses(at, next)
	wasRequired := s.settings.RequireProvider
	s.settings = next
	if next.RequireProvider && !wasRequired {
		for _, a := range s.byKey {
			s.auth.startSSOLinkGracePeriod(at, a)
		}
	}
	s.auth.initSessionAges(at)
	s.touchRow(teamSettingTable, rowKey{uint64(id)})
	return OK
}

var periodUnits = []struct {
	letter  byte
	seconds int64
}{{'d', daySec}, {'h', 3600}, {'m', 60}, {'s', 1}}

// formatPeriod formats seconds with the largest unit that divides them, or as "off" if they are 0.
func formatPeriod(seconds int64) string {
	for _, u := range periodUnits {
		if seconds != 0 && seconds%u.seconds == 0 {
			return fmt.Sprintf("%d%c", seconds/u.seconds, u.letter)
		}
	}
	return "off"
}

// parsePeriod parses "off", or integers with units, such as 6h or 1h30m.
func parsePeriod(text string) (seconds int64, err error) {
	if text == "off" {
		return 0, nil
	}
	for _, u := range periodUnits {
		if i := slices.Index([]byte(text), u.letter); i >= 0 {
			n, err := strconv.ParseUint(text[:i], 10, 32)
			if err != nil {
				return 0, err
			}
			seconds += int64(n) * u.seconds
			text = text[i+1:]
		}
	}
	if text != "" || seconds == 0 {
		return 0, strconv.ErrSyntax
	}
	return seconds, nil
}

// teamSettingTable has a row for each team setting whose value is not 0.
var teamSettingTable = &row.Table{Name: "team_setting", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(numericSetting))}

var teamSettingState = &table{
	// Rows are validated when they are set or loaded, so the consistency check skips this table.
	Table: teamSettingTable, forget: outlivesAccounts, check: checkedElsewhere,
	rows: func(s *State, each func(row.Row)) {
		for _, r := range teamRows(s.settings) {
			each(r)
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		value := s.settings.teamList()[key[0]].value()
		return rowOf(teamSettingTable, &numericSetting{int64(key[0]), value}), value != 0
	},
	loadRow: func(s *State, v []row.Value) error { return s.settings.loadTeamSetting(v) },
	restore: restoresSettings,
}

func teamRows(settings Settings) (rows []row.Row) {
	for id, f := range settings.teamList() {
		if f.value() != 0 {
			rows = append(rows, rowOf(teamSettingTable, &numericSetting{int64(id), f.value()}))
		}
	}
	return rows
}

func (s *Settings) loadTeamSetting(v []row.Value) error {
	var stored numericSetting
	readRow(v, &stored)
	list := s.teamList()
	id := stored.id
	value := stored.value
	if id < 0 || id >= int64(len(list)) || value == 0 || list[id].bound(value) != nil {
		return fmt.Errorf("there is no setting %d that can be %d", id, value)
	}
	list[id].set(value)
	return nil
}

// The file settings are sizes, written like 100MiB or off.

const (
	defaultMaxFile = 100 << 20
	maxFileSize    = 1 << 40
	maxFileQuota   = 1 << 50
)

// LargestFile returns the maximum size of a file, in bytes.
func (s Settings) LargestFile() int64 { return cmp.Or(s.MaxFile, defaultMaxFile) }

var sizeUnits = []struct {
	name  string
	bytes int64
}{{"TiB", 1 << 40}, {"TB", 1e12}, {"GiB", 1 << 30}, {"GB", 1e9}, {"MiB", 1 << 20}, {"MB", 1e6}, {"KiB", 1 << 10},
	{"kB", 1e3}, {"B", 1}}

// formatSize formats a size with the largest unit that divides it, or as "off" if it is 0.
func formatSize(bytes int64) string {
	for _, u := range sizeUnits {
		if bytes != 0 && bytes%u.bytes == 0 {
			return fmt.Sprint(bytes/u.bytes, u.name)
		}
	}
	return "off"
}

// parseSize parses "off", or an integer with an optional unit.
func parseSize(text string) (bytes int64, err error) {
	if text == "off" {
		return 0, nil
	}
	unit := int64(1)
	for _, u := range sizeUnits {
		if number, found := strings.CutSuffix(chars.Fold(text), chars.Fold(u.name)); found {
			text = strings.TrimSuffix(number, " ")
			unit = u.bytes
			break
		}
	}
	n, err := strconv.ParseUint(text, 10, 63)
	// Reject 0, which could mean either "none allowed" or "no limit".
	if err == nil && (n == 0 || int64(n) > maxFileQuota/unit) {
		err = strconv.ErrRange
	}
	return int64(n) * unit, err
}
