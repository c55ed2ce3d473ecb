package chat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/core/row"
)

// restricted has the administrator root, ada with 2FA, the guest gus, the suspended eve, cy with a profile, the SSO user
// sam, a paused bot and a backup key.
func restricted(t *testing.T) *world {
	w := withApp(t)
	w.signup("gus", "eve", "cy")
	w.signIn("sam", employee("sam"), OK)
	w.must(dev("cy"), SetProfile{Parts: ProfileTitle, Title: "cook"})
	w.must(dev("root"), CreateBot{"ci", InviteHash{9}})
	w.operateAll(SetRole{Name: "gus", Guest: true}, Suspend{"eve"}, EndDevices{Name: "root", All: true},
		Set{Name: backupRecipientName, Value: "age1" + strings.Repeat("q", 58)})
	return w
}

// salvage returns the state that is made of the store if a table has lost the rows that isLost selects.
func (w *world) salvage(table *row.Table, isLost func(row.Row) bool) (*State, []LostData) {
	left := slices.DeleteFunc(w.store.all(), func(r row.Row) bool { return r.Table == table && isLost(r) })
	rows, _ := Salvage(SurvivingRows{Settings: w.s.Settings(), Rows: left, Applied: w.at.Index, Level: w.at.Level})
	s := New(Settings{})
	if err := s.Load(slices.DeleteFunc(rows, func(r row.Row) bool { return !r.Table.Hot })); err != nil {
		w.t.Fatalf("%v", err)
	}
	lost := s.FailClosed(w.at, SalvageGaps{[]*row.Table{table}, left, w.at.Index}, &Outcome{})
	if err := s.Check(); err != nil {
		w.t.Fatalf("%v", err)
	}
	return s, lost
}

// Salvage suspends the accounts that a lost row may have restricted, and no others. It names each of them.
func TestSalvageSuspendsDoubtfulAccounts(t *testing.T) {
	for _, c := range []struct {
		table           *row.Table
		owner, suspends string
	}{
		{profileTable, "gus", "[ada ci gus sam]"},
		{factorTable, "ada", "[ada cy gus root]"},
		{providerLinkTable, "sam", "[sam]"},
		{providerTable, "", "[sam]"},
		{integrationTable, "ci", "[ci]"},
		{settingTable, "eve", "[ada ci cy eve gus root sam]"},
		{messageTable, "", "[]"},
	} {
		w := restricted(t)
		uid, _ := w.s.Lookup(c.owner)
		s, lost := w.salvage(c.table, func(r row.Row) bool {
			return uid == 0 || r.Values[0].Int == int64(uid) || strings.HasPrefix(r.Values[0].Str, suspendedPrefix)
		})
		var names []string
		for _, l := range lost {
			if a := s.recipient(l.Account); l.Kind == LostRestriction && a.suspended && len(a.devices) == 0 {
				names = append(names, l.Account)
			}
		}
		equal(t, c.table.Name, fmt.Sprint(names), c.suspends)
	}
}

// A lost backup key stops backups until an operator sets it, a lost pause stays in effect, and registration closes.
func TestSalvageKeepsOtherRestrictions(t *testing.T) {
	all := func(row.Row) bool { return true }
	w := restricted(t)
	s, _ := w.salvage(backupRecipientText.table, all)
	equal(t, "lost key", s.BackupRecipient(), UnconfirmedRecipient)
	s, _ = w.salvage(profileTable, all)
	equal(t, "intact key", s.BackupRecipient(), w.s.BackupRecipient())

	s, lost := w.salvage(pausedIntegrationTable, all)
	equal(t, "paused", s.revocations.pauseOf(w.uid("ci")) != 0, true)
	equal(t, "named", strings.Contains(fmt.Sprint(lost), "parleyd bot resume ci"), true)

	s, _ = w.salvage(settingTable, func(row.Row) bool { return false })
	equal(t, "invites needed", s.Settings().InviteOnly, true)
}
