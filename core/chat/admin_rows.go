package chat

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/core/row"
)

// Invites, roles and suspensions are stored in the setting table, like blocks, so that stores of all versions have the
// same tables. Numbers in row names are hexadecimal. Rows with the value 0 are omitted.
const (
	// An invite's row is named invitePrefix + "hash:creator:expiry". Its value packs the invite's counters as
	// guests<<62 | admins<<32 | uses.
	invitePrefix = "invite:"
	// This row has the value 1 if signing up requires an invite.
	inviteOnlyName = "invite_only"
	// This row stores the highest message size limit that was ever in effect (see LongestBody).
	longestBodyName = "longest_body"
	// This row stores the sequence number that deduplicates operator commands (see ByOperator).
	operatorSeqName = "operator_seq"
	// rolePrefix is followed by a UID. The value 1 makes that account an administrator.
	rolePrefix = "role:"
	// suspendedPrefix is followed by a UID. The value 1 marks that account as suspended.
	suspendedPrefix = "suspended:"
)

func settingRow(name string, value int64) row.Row {
	return row.Row{Table: settingTable, Values: []row.Value{row.S(name), row.I(value)}}
}

func compareSettings(a, b row.Row) int { return strings.Compare(settingName(a), settingName(b)) }

func flagRow(prefix string, uid UID, set bool) row.Row {
	return settingRow(fmt.Sprintf("%s%016x", prefix, uint64(uid)), int64(bit(set)))
}

func (v *invite) name() string {
	return fmt.Sprintf("%s%x:%016x:%016x", invitePrefix, v.hash[:], uint64(v.by), uint64(v.expires))
}

func (v *invite) row() row.Row {
	return settingRow(v.name(), int64(bit(v.guests)<<62|v.admins<<32|v.uses))
}

// GenesisWithInvite returns the rows of Genesis plus the founding invite. The invite's first user becomes an
// administrator, but from feature level 12 on only if the team has no administrator who can sign in.
// settings.InviteOnly must be set.
func GenesisWithInvite(settings Settings, hash InviteHash) []row.Row {
	first := invite{hash: hash, expires: FirstInviteLifeNs, uses: FirstInviteUses, admins: 1}
	return genesis(settings, first.row())
}

// change records a new value for a row of the setting table, to be written by the next Flush.
func (s *State) change(r row.Row) {
	if i, found := slices.BinarySearchFunc(s.changed.admin, r, compareSettings); found {
		s.changed.admin[i] = r
	} else {
		s.changed.admin = slices.Insert(s.changed.admin, i, r)
	}
}

func (s *State) flushAdmin(eff []row.Effect) []row.Effect {
	for _, r := range s.changed.admin {
		e := row.Effect{Op: row.Put, Row: r}
		if settingValue(r) == 0 && isAdminRow(r) {
			e.Op = row.Delete
			e.Row.Values = r.Values[:settingTable.Key]
		}
		eff = append(eff, e)
	}
	s.changed.admin = emptied(s.changed.admin)
	return eff
}

// adminRows returns the invite, role, suspension and related rows of the setting table, sorted by key.
func (s *State) adminRows() (rows []row.Row) {
	for i := range s.invites.all {
		rows = append(rows, s.invites.all[i].row())
	}
	if s.settings.InviteOnly {
		rows = append(rows, settingRow(inviteOnlyName, 1))
	}
	if s.longestBody != 0 {
		rows = append(rows, settingRow(longestBodyName, int64(s.longestBody)))
	}
	if s.admin.operatorSeq != 0 {
		rows = append(rows, settingRow(operatorSeqName, int64(s.admin.operatorSeq)))
	}
	for _, a := range s.accounts {
		if a.admin {
			rows = append(rows, flagRow(rolePrefix, a.uid, true))
		}
		if a.suspended {
			rows = append(rows, flagRow(suspendedPrefix, a.uid, true))
		}
	}
	slices.SortFunc(rows, compareSettings)
	return rows
}

func isAdminRow(r row.Row) bool {
	prefixes := []string{invitePrefix, inviteOnlyName, longestBodyName, operatorSeqName, rolePrefix, suspendedPrefix}
	return fits(r, settingTable) == nil && slices.ContainsFunc(prefixes, func(p string) bool {
		return strings.HasPrefix(settingName(r), p)
	})
}

// splitAdmin separates the rows that store invites, roles and suspensions (see isAdminRow) from the other rows of the
// setting table.
func splitAdmin(settings []row.Row) (admin, rest []row.Row) {
	for _, r := range settings {
		if isAdminRow(r) {
			admin = append(admin, r)
		} else {
			rest = append(rest, r)
		}
	}
	return admin, rest
}

// loadAdmin loads invites, roles and suspensions from their rows in the setting table. The accounts must already be
// loaded. It continues after an invalid row, so that salvaging a corrupt store keeps the valid ones.
func (s *State) loadAdmin(rows []row.Row) (err error) {
	for _, r := range slices.Backward(rows) { // invites load last because they refer to administrators
		if bad := s.loadAdminRow(settingName(r), settingValue(r)); bad != nil {
			err = fmt.Errorf("setting %q: %w", settingName(r), bad)
		}
	}
	if err == nil && !slices.EqualFunc(rows, s.adminRows(), func(a, b row.Row) bool {
		return slices.Equal(a.Values, b.Values)
	}) {
		return errors.New("the rows of invites and roles are not in their form or order")
	}
	return err
}

func (s *State) loadAdminRow(name string, value int64) error {
	switch {
	case name == inviteOnlyName:
		s.settings.InviteOnly = true
		return nil
	case name == longestBodyName:
		s.longestBody = int(min(max(value, 0), MaxCommand))
		return nil
	case name == operatorSeqName:
		s.admin.operatorSeq = uint64(value)
		return nil
	case strings.HasPrefix(name, invitePrefix):
		return s.invites.load(name, uint64(value))
	}
	var uid UID
	_, digits, _ := strings.Cut(name, ":")
	_, err := fmt.Sscanf(digits, "%16x", &uid)
	switch a := s.byUID(uid); {
	case err != nil || a == nil || a.ended != 0:
		return errors.New("it names no living account")
	case strings.HasPrefix(name, rolePrefix):
		a.admin = true
	default:
		a.suspended = true
	}
	return nil
}

func (iv *Invites) load(name string, value uint64) error {
	v := invite{uses: value & (1<<32 - 1), admins: value &^ (1 << 62) >> 32, guests: value&(1<<62) != 0}
	var hash []byte
	var expires uint64
	if _, err := fmt.Sscanf(name, invitePrefix+"%64x:%16x:%16x", &hash, &v.by, &expires); err != nil {
		return err
	}
	copy(v.hash[:], hash)
	v.expires = int64(expires)
	if iv.findInvite(v.hash) >= 0 {
		return errors.New("another invite has this hash")
	}
	if err := iv.checkInvite(&v); err != nil {
		return err
	}
	iv.add(v)
	return nil
}
