package chat

import (
	"slices"

	"parley/core/row"
)

// Take updates the settings from a stored row, ignoring rows that contain no setting. Applying all rows of a store to
// the zero value yields the store's settings.
func (s *Settings) Take(r row.Row) {
	if r.Table == teamSettingTable {
		_ = s.loadTeamSetting(r.Values) // Load rejects a bad row
	}
	if r.Table != settingTable {
		return
	}
	list := append(s.list(), setting{name: inviteOnlyName, flag: &s.InviteOnly})
	if i := slices.IndexFunc(list, func(f setting) bool { return f.name == settingName(r) }); i >= 0 {
		list[i].set(settingValue(r))
	}
}
