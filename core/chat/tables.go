package chat

import (
	"fmt"
	"slices"

	"parley/core/row"
)

// tables lists every kind of stored state. Flush, Load, Clone, Check, Hash, Salvage and the deletion of an account all loop over it.
// Snapshots and digests have the same order, so a new table comes last. Its rows may refer to those of earlier tables.
var tables = []*table{
	settingState, accountState, mailboxState, deviceState, conversationState,
	messageState, threadState, feedState,
	roomState, membershipState, readMarkState, unsentState, editState, editLogState, editedState,
	stretchState,
	limitState, writingDayState, roomCreatorState, membershipMakerState,
	warningState,
	teamSettingState,
	resetLinkState, endedDeviceState, contactState,
	domainState, certificateState,
	activityState, activityKeyState, activeState, replyState, runState, followedState, pinState, mentionState,
	profileState, oldNameState, sharedHistoryState,
	bucketState, fileState, sharedFileState,
	webPushState, notifySettingState, notifyLevelState, subscriptionState, alertState,
	erasedState, erasedAccountState, erasureState, retentionState, removalState, referenceState, reportState, actionState,
	programState, postState, importedAccountState, importedState, openThreadState,
	choiceState, roomOptionState, quietDaysState, teamNameState, calendarState, backupRecipientState,
	continuedState, updateState, importNoteState, messageNoteState,
	sharedMentionState, mentionSourceState,
	providerState, providerLinkState, claimAddressState, signInGrantState, deviceSignInState,
	factorState, passkeyState,
	sharedAlertState,
	refusedAddressState,
	sessionTokenState,
	layoutState,
	botState, restoredRoomState, restoredMemberState,
	botOptionState, deliveryState,
	standingState,
	scheduledState, confirmationState,
	userGroupState, mentionedState,
	layoutKeys.state(), groupMentionKeys.state(),
	unreadThreadState, threadBacklogState,
	intervalState,
	sectionState, sectionPlaceState, callURLState,
	leapState, newsState, toldMissState,
	mailRelayState, emailState, missedState, mailQueueState,
	invitationState, mailFailureState,
	pausedProgramState, credentialDeviceState, singleInviteState, chosenSettingState,
	releasedNameState, reportTextState,
	backupLocationState, offSiteBackupState,
	blocksState, blocksKeys.state(), interactionTableState, slashCommandState, backlogState,
	addedMemberState,
	inviteRoomsState, guestInviterState, arrivalState, keywordState, profileZoneState,
	deletedRoomAccessState, deletedRepliesState,
	knowledgeState, pauseReasonsState, watchedBotState, ssoDoubtState,
	interactionSourceState, privateItemState,
}

// Tables lists the row kinds of the chat.
func Tables() []*row.Table {
	list := make([]*row.Table, len(tables))
	for i, t := range tables {
		list[i] = t.Table
	}
	return list
}

// A table is one kind of stored state, with all that is done to it. TestTablesAreComplete says which fields must be set.
type table struct {
	*row.Table

	// forget does what the deletion of an account means for these rows. The account is still whole.
	forget func(s *State, d deletion)
	// salvage takes the rows of a damaged store that can stand, once the earlier tables have theirs: see Salvage.
	salvage func(m *mender, rows []row.Row)
	// restore names the rules by which a restore treats later rows. See restore_rules.go.
	restore restoreRule
	// learn, if set, comes before any salvage. It notes the conversations and messages that a row proves to exist. A message
	// never moves, so sound rows agree, and their order does not matter.
	learn func(m *mender, r row.Row)

	// The rest is for hot tables.

	rows  func(s *State, each func(row.Row)) // gives all of them
	check func(s *State) error
	// rowAt gives the row that belongs under a key, if one does. Flush asks it for each key that was given to touchRow.
	rowAt func(s *State, key rowKey) (row.Row, bool)
	// loadRow takes in one row. After an error the state is as before. It also serves Clone, and Salvage if salvage is nil.
	loadRow func(s *State, v []row.Value) error
	// level is the feature level that introduced the table. If salvage is nil, a row that loads proves that level.
	level uint8
	// fast takes the place of rowAt and loadRow in the five oldest tables, which every message touches.
	fast *fastPath
}

// A fastPath handles all rows of a table at once.
type fastPath struct {
	flush func(s *State, eff []row.Effect) []row.Effect
	load  func(l *loader, rows []row.Row) error
	clone func(s, from *State)

	// These may be nil. They come after all tables, for rows that refer to later ones.
	finishLoad    func(l *loader) error
	finishSalvage func(m *mender)
}

// A deletion is the end of an account.
type deletion struct {
	at      Stamp
	account *account
	out     *Outcome
}

// outlivesAccounts is the forget of rows that stay when an account goes.
func outlivesAccounts(*State, deletion) {}

// salvagedElsewhere is the salvage of rows that are made anew with those of another table.
func salvagedElsewhere(*mender, []row.Row) {}

// checkedElsewhere is the check of rows that are checked with another table, or only when they are loaded.
func checkedElsewhere(*State) error { return nil }

// singleRow returns the rows function of a table that has at most one row, under the zero key.
func singleRow(rowAt func(*State, rowKey) (row.Row, bool)) func(*State, func(row.Row)) {
	return func(s *State, each func(row.Row)) {
		if r, ok := rowAt(s, rowKey{}); ok {
			each(r)
		}
	}
}

// rowKey is the key of a row whose key columns are one or two numbers.
type rowKey [2]uint64

// keyOf gives the key of such a row.
func keyOf(r row.Row) (key rowKey) {
	for i, v := range r.Key() {
		key[i] = uint64(v.Int)
	}
	return key
}

// maxKey is the highest number that a key column can hold.
const maxKey = 1<<63 - 1

// touchedRow is a row that differs from what was flushed last.
type touchedRow struct {
	table *row.Table
	key   rowKey
}

// touchRow notes for the next Flush that a row was made, changed or removed.
func (s *State) touchRow(t *row.Table, key rowKey) {
	touched := touchedRow{t, key}
	if n := len(s.changed.rows); n == 0 || s.changed.rows[n-1] != touched { // every entry touches the newest stretch
		s.changed.rows = append(s.changed.rows, touched)
	}
}

// flush appends an effect for each changed row of a hot table, by key.
func (t *table) flush(s *State, eff []row.Effect) []row.Effect {
	if t.fast != nil {
		return t.fast.flush(s, eff)
	}
	var keys []rowKey
	for _, touched := range s.changed.rows {
		if touched.table == t.Table {
			keys = append(keys, touched.key)
		}
	}
	slices.SortFunc(keys, func(a, b rowKey) int { return slices.Compare(a[:], b[:]) })
	for _, key := range slices.Compact(keys) {
		if r, ok := t.rowAt(s, key); ok {
			eff = append(eff, row.Effect{Op: row.Put, Row: r})
		} else {
			eff = append(eff, row.Effect{Op: row.Delete, Row: row.Row{Table: t.Table, Values: numberRow(t.Table, key[:t.Key]...).Key()}})
		}
	}
	return eff
}

// load takes in all rows of a hot table. The state must give the same rows back.
func (t *table) load(l *loader, rows []row.Row) error {
	if t.fast != nil {
		return t.fast.load(l, rows)
	}
	var differ row.Digest
	if err := loadAll(rows, t.Table, func(v []row.Value) error {
		differ.Add(row.Row{Table: t.Table, Values: v})
		return t.loadRow(l.s, v)
	}); err != nil {
		return err
	}
	if t.rows(l.s, differ.Remove); differ != (row.Digest{}) {
		return fmt.Errorf("the rows of %s are incomplete, or not in their form", t.Name)
	}
	return nil
}

// clone gives s what another state has of a hot table.
func (t *table) clone(s, from *State) {
	if t.fast != nil {
		t.fast.clone(s, from)
		return
	}
	t.rows(from, func(r row.Row) {
		if err := t.loadRow(s, r.Values); err != nil {
			panic(fmt.Sprintf("chat: clone a row of %s: %v", t.Name, err))
		}
	})
}

// keepSound takes those rows of a damaged store that can stand.
func (t *table) keepSound(m *mender, rows []row.Row) {
	if t.salvage != nil {
		t.salvage(m, rows)
		return
	}
	salvagedAt(t.level, t.loadRow)(m, rows) // a row that refers to what is gone goes too
}

// hotTables gives the tables whose rows are in memory.
func hotTables(yield func(*table) bool) {
	for _, t := range tables {
		if t.Hot && !yield(t) {
			return
		}
	}
}
