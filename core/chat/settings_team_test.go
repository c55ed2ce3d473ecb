package chat

import "testing"

func forTeam(s *Settings) {
	s.InviteOnly = true
	s.MinPassword = 10
	s.BackupEverySec = daySec
}

// A cluster that is founded with these settings has them in its first rows, also for whoever reads a backup.
func TestFoundedWithTeamSettings(t *testing.T) {
	want := DefaultSettings()
	forTeam(&want)
	rows := GenesisWithInvite(want, InviteHash{1})
	loaded := New(Settings{})
	empty := New(want)
	equal(t, "load", loaded.Load(rows), nil)
	equal(t, "loaded", loaded.Clone().Settings(), want)
	equal(t, "load nothing", empty.Load(nil), nil)
	equal(t, "without rows", empty.Settings(), want)
	var taken Settings
	for _, r := range rows {
		taken.Take(r)
	}
	equal(t, "taken", taken, want)
	equal(t, "a row out of range",
		loaded.Load(append(Genesis(DefaultSettings()), numberRow(teamSettingTable, 0, 129))) != nil, true)
	equal(t, "an unknown row",
		loaded.Load(append(Genesis(DefaultSettings()), numberRow(teamSettingTable, 99, 1))) != nil, true)
}

// They change only in entries of level Teams, and a value that is turned off stays off after a restart.
func TestSetTeamSettings(t *testing.T) {
	w := newWorld(t, forTeam)
	w.raiseToRooms()
	equal(t, "level", LevelOf(Set{"backup-every", "1d"}), Teams)
	equal(t, "in an older entry", w.operate(Set{"min-password", "12"}).Code, BadSetting)
	w.raiseToTeams()
	for value, seconds := range map[string]int{"off": 0, "90s": 90, "1h30m": 5400, "6h0m0s": 6 * 3600, "24h": daySec} {
		equal(t, value, w.operate(Set{"backup-every", value}).Code, OK)
		equal(t, value, w.reload().Settings().BackupEverySec, seconds)
	}
	for _, c := range []Set{
		{"backup-every", ""}, {"backup-every", "6"}, {"backup-every", "0s"}, {"backup-every", "-1h"},
		{"backup-every", "1.5h"}, {"backup-every", "500ms"},
		{"backup-every", "366d"}, {"backup-every", "daily"}, {"backup-every", "1m1h"}, {"backup-keep", "0"},
		{"min-password", "-1"}, {"min-password", "129"},
	} {
		equal(t, c.Name+" "+c.Value, w.operate(c).Code, BadSetting)
	}
	equal(t, "min-password", w.reload().Settings().MinPassword, 10)
}

// Version 0.2 answers E_BAD_SETTING to an administrator who names a later setting, and so must every version that
// applies its log.
func TestOlderEntryKnowsNoLaterSetting(t *testing.T) {
	w := administeredAt(t, Rooms)
	for _, setting := range w.s.DescribeSettings() {
		if c := (Set{setting.Name, setting.Value}); LevelOf(c) > Rooms {
			equal(t, c.Name, w.do(dev("ada"), c).Code, BadSetting)
		}
	}
}

// Only an operator lets authors edit at any age. At level Teams there is no such setting, as in version 0.3.
func TestOnlyOperatorsSetEdit(t *testing.T) {
	w := administeredAt(t, Teams)
	always := Set{"edit", "always"}
	w.refused(dev("ada"), always, BadSetting)
	w.internal(Raise{Level: Upkeep})
	w.at.Level = Upkeep
	w.refused(dev("ada"), always, NotAllowed)
	equal(t, "an operator", w.operate(always).Code, OK)
	equal(t, "stored", w.reload().Settings().EditAlways, true)
}
