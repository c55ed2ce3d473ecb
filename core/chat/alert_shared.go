package chat

import (
	"cmp"
	"fmt"

	"parley/core/row"
)

// From feature level Upkeep on, the pending push notifications (alerts) of a message that notifies several accounts are
// stored as one database row. In memory, each account still has its own Alert.

// sharedAlert lists the accounts that still have an alert for one message. It is removed with the last of those alerts.
type sharedAlert struct {
	message  uint64
	accounts []UID // ascending
}

func compareShared(shared *sharedAlert, message uint64) int {
	return cmp.Compare(shared.message, message)
}

func (ns *Notifications) sharedAlert(message uint64) *sharedAlert {
	return lookup(ns.sharedAlerts, message, compareShared)
}

func (ns *Notifications) shareAlert(message uint64, accounts []UID) {
	ns.sharedAlerts = insert(ns.sharedAlerts, &sharedAlert{message, accounts}, message, compareShared)
}

// unshareAlert removes an account from a message's shared row after the account's alert was dropped.
func (ns *Notifications) unshareAlert(uid UID, message uint64) {
	if shared := ns.sharedAlert(message); shared != nil {
		if shared.accounts = without(shared.accounts, uid, cmp.Compare); len(shared.accounts) == 0 {
			ns.sharedAlerts = without(ns.sharedAlerts, message, compareShared)
		}
	}
}

// storedSharedAlert is the row that stores the common fields of a message's alerts, and their recipients.
type storedSharedAlert struct {
	Alert
	// accounts is a numberSet with one element per recipient: uid<<2, plus 2 if the message mentions the recipient,
	// plus 1 if the recipient follows the thread.
	accounts string
}

func (a *storedSharedAlert) columns(c *columnVisitor) {
	c.number("message", &a.Message)
	c.number("time", &a.Time)
	c.number("conversation", &a.Conversation)
	c.number("seq", &a.Seq)
	c.number("root", &a.Root)
	c.number("author", &a.Author)
	c.flag("in_thread", &a.Reasons.InThread)
	c.blob("accounts", &a.accounts)
}

var sharedAlertTable = &row.Table{
	Name: "shared_alert", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(storedSharedAlert)),
}

var sharedAlertState = &table{
	Table: sharedAlertTable, salvage: (*mender).sharedAlerts,
	// Rows are validated when they are created or loaded, so the consistency check skips this table.
	loadRow: func(s *State, v []row.Value) error { return s.notifications.loadSharedAlert(v) }, check: checkedElsewhere,
	// Deleting an account needs no work here, because alertState removes it from the shared rows.
	forget: outlivesAccounts,
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if shared := s.notifications.sharedAlert(key[0]); shared != nil {
			return s.notifications.sharedAlertRow(shared), true
		}
		return row.Row{}, false
	},
	rows: func(s *State, each func(row.Row)) {
		for _, shared := range s.notifications.sharedAlerts {
			each(s.notifications.sharedAlertRow(shared))
		}
	},
	restore: restoresNothingPending,
}

func (ns *Notifications) sharedAlertRow(shared *sharedAlert) row.Row {
	var alert *Alert
	list := make([]uint64, len(shared.accounts))
	for i, uid := range shared.accounts {
		alert = ns.s.byUID(uid).alert(shared.message)
		list[i] = uint64(uid)<<2 | bit(alert.Reasons.Mentioned)<<1 | bit(alert.Reasons.Followed)
	}
	return rowOf(sharedAlertTable, &storedSharedAlert{*alert, string(encodeNumberSet(list, len(list)))})
}

// loadSharedAlert loads one row into a pending notification for each listed account. It skips accounts for which the
// notification is invalid. Load still detects that, because encoding the state no longer reproduces the row.
func (ns *Notifications) loadSharedAlert(v []row.Value) error {
	var stored storedSharedAlert
	readRow(v, &stored)
	alert := stored.Alert
	var accounts []UID
	for _, n := range numberSet(stored.accounts).list() {
		alert.Reasons.Mentioned = n&2 != 0
		alert.Reasons.Followed = n&1 != 0
		if uid := UID(n >> 2); ns.loadAlertOf(uid, alert) == nil {
			accounts = insert(accounts, uid, uid, cmp.Compare)
		}
	}
	if len(accounts) == 0 {
		return fmt.Errorf("nobody can wait for message %d of conversation %d", alert.Seq, alert.Conversation)
	}
	ns.shareAlert(alert.Message, accounts)
	return nil
}

func (m *mender) sharedAlerts(rows []row.Row) {
	standing := rowsWhere(rows, func(a storedSharedAlert) bool { return m.hasMessageOf(a.Alert) })
	m.loadValidRows(Upkeep, m.s.notifications.loadSharedAlert, standing)
}
