package chat

import (
	"slices"

	"parley/core/row"
)

// Take sets what a stored row says of the settings. Other rows change nothing. All rows of a store make its settings
// out of the zero value.
func (s *Settings) Take(r row.Row) {
	if r.Table == teamSettingTable {
		_ = s.takeForTeam(r.Values) // Load refuses a bad row
	}
	if r.Table != settingTable {
		return
	}
	list := append(s.list(), setting{name: inviteOnlyName, flag: &s.InviteOnly})
	if i := slices.IndexFunc(list, func(f setting) bool { return f.name == r.Values[0].Str }); i >= 0 {
		list[i].set(r.Values[1].Int)
	}
}
