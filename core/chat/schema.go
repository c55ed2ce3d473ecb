package chat

import "parley/core/row"

// This file defines the tables of the first feature level. Later tables are defined in their features' files.

// settingTable is written when a cluster is created (see Genesis). It also stores blocks, invites and roles, but new
// kinds of state must get their own table.
var settingTable = &row.Table{
	Name:    "setting",
	Columns: []row.Column{{Name: "name", Kind: row.Text}, {Name: "value", Kind: row.Int}},
	Key:     1, Hot: true,
}

func settingName(r row.Row) string { return r.Values[0].Str }
func settingValue(r row.Row) int64 { return r.Values[1].Int }

var settingState = &table{
	Table: settingTable, rows: (*State).settingRows, check: func(s *State) error { return s.invites.checkInvites() },
	salvage: (*mender).salvageSettings,
	forget: func(s *State, d deletion) {
		s.admin.setRole(d.account, false)
		s.forgetBlocks(d.account)
	},
	fast: &fastPath{
		flush: (*State).flushSettings, load: (*loader).settings, clone: (*State).cloneSettings,
		finishLoad: (*loader).blocksAndRoles, finishSalvage: (*mender).salvageBlocksAndRoles,
	},
	restore: restoresAccounts | restoresSettings | restoresInvites | restoresBlocks,
}

// accountTable stores the rarely changing fields of an account. Rows of deleted accounts remain: ended is the log index
// of the deletion, after which the name could be reused.
var accountTable = &row.Table{
	Name: "account",
	Columns: []row.Column{
		{Name: "uid", Kind: row.Int}, {Name: "name", Kind: row.Text}, {Name: "recreated", Kind: row.Int},
		{Name: "epoch", Kind: row.Int}, {Name: "version", Kind: row.Int}, {Name: "hash", Kind: row.Blob},
		{Name: "ended", Kind: row.Int}, {Name: "ended_date", Kind: row.Int},
	},
	Key: 1, Hot: true,
}

var accountState = &table{
	Table: accountTable, rows: (*State).accountRows, check: (*State).checkAccounts,
	salvage: (*mender).salvageAccounts, forget: (*State).freeName,
	fast:    &fastPath{flush: (*State).flushAccounts, load: (*loader).accounts, clone: (*State).cloneAccounts},
	restore: restoresPasswords | restoresDevices | restoresErasures,
}

// mailboxTable stores the fields of an account that change with every message, so its rows are kept small. leases has
// 24 bytes for each device that holds a lease, sorted by device: its ID and the big-endian expiry time. tail contains
// the feed's latest events (see feed_block.go). Deleted accounts have no row.
var mailboxTable = &row.Table{
	Name: "mailbox",
	Columns: []row.Column{
		{Name: "account", Kind: row.Int}, {Name: "length", Kind: row.Int}, {Name: "cursor", Kind: row.Int},
		{Name: "floor", Kind: row.Int}, {Name: "leases", Kind: row.Blob}, {Name: "tail", Kind: row.Blob},
	},
	Key: 1, Hot: true,
}

var mailboxState = &table{
	Table: mailboxTable, rows: (*State).mailboxRows, check: (*State).checkLeases,
	learn: (*mender).learnFromFeedRow, salvage: (*mender).salvageMailboxes,
	forget: func(s *State, d deletion) { s.touchMailbox(d.account) },
	fast: &fastPath{
		flush: (*State).flushMailboxes, clone: (*State).cloneMailboxes,
		load:       func(l *loader, rows []row.Row) error { return loadAll(rows, mailboxTable, l.mailbox) },
		finishLoad: (*loader).settle, finishSalvage: (*mender).addCatchUpEvents,
	},
	restore: restoresAsInBackup,
}

// deviceTable stores the signed-in devices. cursor is used only with the login policy multi.
var deviceTable = &row.Table{
	Name: "device",
	Columns: []row.Column{
		{Name: "device", Kind: row.Blob}, {Name: "account", Kind: row.Int}, {Name: "label", Kind: row.Text},
		{Name: "epoch", Kind: row.Int}, {Name: "since", Kind: row.Int}, {Name: "cursor", Kind: row.Int},
		{Name: "seen", Kind: row.Int},
	},
	Key: 1, Hot: true,
}

var deviceState = &table{
	// Devices are validated together with their accounts.
	Table: deviceTable, rows: (*State).deviceRows, check: checkedElsewhere,
	salvage: (*mender).salvageDevices,
	forget:  func(s *State, d deletion) { s.closeAll(d.account, nil, AccountDeleted, d.out) },
	fast: &fastPath{
		flush: (*State).flushDevices, clone: (*State).cloneDevices,
		load: func(l *loader, rows []row.Row) error { return loadAll(rows, deviceTable, l.device) },
	},
	restore: restoresDevices,
}

// conversationTable stores the direct conversations. low and high are the members' sorted UIDs, and places contains the
// log indexes of the latest messages (see thread.go).
var conversationTable = &row.Table{
	Name: "conversation",
	Columns: []row.Column{
		{Name: "id", Kind: row.Int}, {Name: "low", Kind: row.Int}, {Name: "high", Kind: row.Int},
		{Name: "last", Kind: row.Int}, {Name: "chain", Kind: row.Blob},
		{Name: "low_delivered", Kind: row.Int}, {Name: "high_delivered", Kind: row.Int},
		{Name: "low_deferred", Kind: row.Int}, {Name: "high_deferred", Kind: row.Int},
		{Name: "places", Kind: row.Blob},
	},
	Key: 1, Hot: true,
}

var conversationState = &table{
	Table: conversationTable, rows: (*State).conversationRows, check: (*State).checkConversations,
	learn: (*mender).learnFromConversationRow, salvage: (*mender).salvageConversations, forget: (*State).tellUndelivered,
	fast: &fastPath{
		flush: (*State).flushConversations, clone: (*State).cloneConversations,
		load: func(l *loader, rows []row.Row) error { return loadAll(rows, conversationTable, l.conversation) },
	},
	restore: restoresAsInBackup,
}

// messageTable stores the messages in log order. id is index<<16 | the position among that entry's messages.
var messageTable = &row.Table{
	Name: "message",
	Columns: []row.Column{
		{Name: "id", Kind: row.Int}, {Name: "conversation", Kind: row.Int}, {Name: "seq", Kind: row.Int},
		{Name: "author", Kind: row.Int}, {Name: "time", Kind: row.Int}, {Name: "date", Kind: row.Int},
		{Name: "body", Kind: row.Text}, {Name: "reply_to", Kind: row.Int}, {Name: "chain", Kind: row.Blob},
	},
	Key: 1, Sequential: true,
}

var messageState = &table{
	Table: messageTable, forget: outlivesAccounts,
	// Recovery from a corrupt store rebuilds the messages together with their conversations.
	learn: (*mender).learnFromMessageRow, salvage: salvagedElsewhere,
	restore: restoresErasures,
}

// threadTable stores the log indexes of a conversation's older messages, one block per row (see thread.go).
var threadTable = &row.Table{
	Name: "thread",
	Columns: []row.Column{
		{Name: "conversation", Kind: row.Int}, {Name: "block", Kind: row.Int}, {Name: "places", Kind: row.Blob},
	},
	Key: 2,
}

var threadState = &table{
	Table: threadTable, forget: outlivesAccounts,
	// Recovery from a corrupt store rebuilds these rows together with their conversations.
	learn: (*mender).learnFromIndexBlock, salvage: salvagedElsewhere,
	restore: restoresAsInBackup,
}

// feedTable stores the older events of each account's event feed, one block of events per row (see feed_block.go).
var feedTable = &row.Table{
	Name: "feed",
	Columns: []row.Column{
		{Name: "account", Kind: row.Int}, {Name: "block", Kind: row.Int}, {Name: "events", Kind: row.Blob},
	},
	Key: 2,
}

var feedState = &table{
	Table: feedTable, forget: func(s *State, d deletion) { s.drop(d.account, d.account.length, d.out) },
	// Recovery from a corrupt store handles these rows together with the accounts' mailbox rows.
	learn: (*mender).learnFromFeedRow, salvage: salvagedElsewhere,
	restore: restoresAsInBackup,
}
