package chat

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/row"
)

// This file stores the scheduled items, and lets a replica query which are due and how many there are. Only
// core/replica/scheduler.go acts on the results.

// Schedules holds the scheduled items of all accounts in memory, sorted so that finding the due items needs no scan.
// Only index and unindex change the lists of items. The leader uses the exported methods to propose Fire, Rewind and
// TellWriter. A client lists its own items with replica.ListScheduled.
type Schedules struct {
	s *State

	all              []*accountSchedule // sorted by account
	byDue            []*accountSchedule // schedules that have a due time, by earliest due time and account
	accountsToNotify []UID              // sorted accounts with pending notices; see updateAccountsToNotify
	totals           ScheduledTotals

	roomReminders []*scheduledItem // reminders that belong to a room, by ID
	// clockJumpReminders lists the recurring reminders with a suspected clock jump, sorted by clockJumpKey.
	clockJumpReminders []*scheduledItem

	queuedNotices        rowSet[queuedNotice]
	missedMentionNotices rowSet[missedMentionNotice]

	restoreConfirmation restoreConfirmation
}

// Schedules returns the scheduled messages, reminders and status expiries.
func (s *State) Schedules() *Schedules { return &s.schedules }

// DueAuthors iterates over the accounts that have a scheduled message, reminder or status expiry due at a date, most
// overdue first.
func (l *Schedules) DueAuthors(date int64) func(yield func(UID) bool) {
	return func(yield func(UID) bool) {
		for _, g := range l.byDue {
			if g.due[0].Due > date || !yield(g.account) {
				return
			}
		}
	}
}

// DueItemsOf iterates over an account's scheduled items that are due at a date, ordered by due time and ID, up to the
// given maximum. For each, it yields the Fire command that sends it and its recurrence. The leader still has to set
// Next, Fork and Evidence.
func (l *Schedules) DueItemsOf(uid UID, date int64, most int) func(yield func(Fire, Repeat) bool) {
	return func(yield func(Fire, Repeat) bool) {
		for i, it := range l.scheduleOf(uid).due {
			if i == most || it.Due > date ||
				!yield(Fire{Account: uid, ID: it.ID, Version: it.version, Due: it.Due}, it.Repeat) {
				return
			}
		}
	}
}

// HasDue reports whether an account has a scheduled message, reminder or status expiry that is due at a date.
func (l *Schedules) HasDue(uid UID, date int64) bool {
	due := l.scheduleOf(uid).due
	return len(due) > 0 && due[0].Due <= date
}

// MaxInFlight returns how many log entries that send scheduled messages or their notices (Fire and TellWriter) the
// leader may have in flight.
func (l *Schedules) MaxInFlight() int { return l.s.sizes.FiredAtOnce }

// FirstDue returns the earliest due time of any scheduled message, reminder or status expiry, or 0 if there is none.
func (l *Schedules) FirstDue() int64 { return l.NextAuthorDue(0) }

// NextAuthorDue returns the next time after date at which another account's first scheduled item becomes due, or 0 if
// there is none.
func (l *Schedules) NextAuthorDue(date int64) int64 {
	if later := sortedAfter(l.byDue, dueKey{date, maxKey}, compareFirstDue); len(later) > 0 {
		return later[0].due[0].Due
	}
	return 0
}

// Untold returns the accounts that have yet to be told about failed, held or late scheduled messages, or that have
// queued notices. The leader proposes a TellWriter for each. The slice is valid only until the next entry is applied.
func (l *Schedules) Untold() []UID { return l.accountsToNotify }

// AwaitsConfirmation reports whether a cluster that was restored from a backup at log index fork has inherited
// scheduled messages or reminders that it would withhold until a ConfirmRestore.
func (l *Schedules) AwaitsConfirmation(fork uint64) bool {
	if fork == 0 || l.restoreConfirmation.index > fork {
		return false
	}
	for _, g := range l.byDue {
		for i := 0; i < len(g.items) && uint64(g.items[i].ID) <= fork; i++ {
			if it := g.items[i]; it.Due != 0 && it.version <= fork && it.Kind != StatusExpiry {
				return true
			}
		}
	}
	return false
}

// SendCommandOf returns the Send command that a scheduled message would submit now, without its files, so that the
// leader can read the rows that it needs. It returns nil if nothing would be sent.
func (l *Schedules) SendCommandOf(uid UID, id ScheduledID) Command {
	if it := l.find(uid, id); it != nil && it.To != "" {
		if c, code := l.currentSend(it); code == OK {
			return c
		}
	}
	return nil
}

// ScheduledTotals counts the scheduled messages, reminders and status expiries of all accounts.
type ScheduledTotals struct {
	Waiting      int // items with a due time
	Failed, Held int // Held excludes items that are held for review

	all int
}

// Totals returns the numbers of waiting, failed and held scheduled items across all accounts.
func (l *Schedules) Totals() ScheduledTotals { return l.totals }

func (t *ScheduledTotals) count(it *scheduledItem, sign int) {
	t.all += sign
	t.Waiting += sign * int(bit(it.Due != 0))
	t.Failed += sign * int(bit(it.State == Failed))
	t.Held += sign * int(bit(it.State == Held && it.Label != ReviewLabel))
}

// scheduledItem is the stored form of a scheduled message, reminder or status expiry. It is immutable: commands replace
// it. Its Files and About.Name are empty.
type scheduledItem struct {
	Scheduled
	account UID
	// version is the log index of the author's last change. Apply ignores a leader command that names another version.
	version uint64
	// groupMembers holds the UIDs of a group DM's members if that group DM did not exist yet when the message was
	// scheduled. Otherwise it is empty.
	groupMembers numberSet
	files        FileIDs
	// unreportedOutcome is the outcome (Failed, Held or SentLate) that the author has yet to be told about, or 0 if
	// there is none.
	unreportedOutcome ScheduledState
	suspectedJump     clockJump
}

func (it *scheduledItem) isPersonalReminder() bool { return it.Kind == Reminder && it.To == "" }
func (it *scheduledItem) repeats() bool            { return it.Repeat != Repeat{} }
func (it *scheduledItem) targetsRoom() bool {
	return it.ToUID != 0 && (IsRoom(it.To) || IsGroup(it.To))
}

// isFinished reports whether a scheduled message or reminder has been sent for the last time, so that it can no longer
// be changed or cancelled.
func (it *scheduledItem) isFinished() bool {
	return it.State == SentLate || (it.State == Reminded && it.Due == 0)
}

func (it *scheduledItem) setState(state ScheduledState) {
	it.State = state
	it.Cause = OK
	it.Label = ""
}

// accountSchedule holds the scheduled messages, reminders and status expiry of one account.
type accountSchedule struct {
	account    UID
	items      []*scheduledItem // all items, sorted by ID
	due        []*scheduledItem // items with a due time, sorted by due time and ID
	unreported []*scheduledItem // items whose author must be notified, sorted by ID
	bytes      int64            // total size of the items' texts
}

// dueKey orders scheduled items, or whole accounts' schedules, by due time. id is the item's ID or the account's UID.
type dueKey struct {
	due int64
	id  uint64
}

func (k dueKey) compare(other dueKey) int {
	return cmp.Or(cmp.Compare(k.due, other.due), cmp.Compare(k.id, other.id))
}

func (it *scheduledItem) dueKey() dueKey  { return dueKey{it.Due, uint64(it.ID)} }
func (g *accountSchedule) dueKey() dueKey { return dueKey{g.due[0].Due, uint64(g.account)} }

func compareScheduledID(it *scheduledItem, id ScheduledID) int { return cmp.Compare(it.ID, id) }
func compareDue(it *scheduledItem, key dueKey) int             { return it.dueKey().compare(key) }
func compareScheduleAccount(g *accountSchedule, uid UID) int   { return cmp.Compare(g.account, uid) }
func compareFirstDue(g *accountSchedule, k dueKey) int         { return g.dueKey().compare(k) }

// scheduleOf returns an account's scheduled messages and reminders. The result is never nil, but may be empty.
func (l *Schedules) scheduleOf(uid UID) *accountSchedule {
	if g := lookup(l.all, uid, compareScheduleAccount); g != nil {
		return g
	}
	return &accountSchedule{account: uid}
}

func (l *Schedules) find(uid UID, id ScheduledID) *scheduledItem {
	return lookup(l.scheduleOf(uid).items, id, compareScheduledID)
}

// put adds or replaces a scheduled message, reminder or status expiry.
func (l *Schedules) put(it scheduledItem, out *Outcome) {
	if old := l.find(it.account, it.ID); old != nil {
		l.touchClockJump(old)
		l.unindex(old)
		l.touchInterval(old)
	}
	l.index(&it)
	l.touch(&it, out)
}

func (l *Schedules) remove(it *scheduledItem, out *Outcome) {
	l.s.revocations.deleteKnowers(it.credential())
	l.unindex(it)
	l.touch(it, out)
}

func (l *Schedules) touch(it *scheduledItem, out *Outcome) {
	l.touchClockJump(it)
	l.s.touchRow(scheduledTable, rowKey{uint64(it.account), uint64(it.ID)})
	l.touchInterval(it)
	if !slices.Contains(out.NotifyChanged, it.account) {
		out.NotifyChanged = append(out.NotifyChanged, it.account)
	}
}

func (l *Schedules) index(it *scheduledItem) {
	if it.belongsToRoom() {
		l.roomReminders = insert(l.roomReminders, it, it.ID, compareScheduledID)
	}
	if it.mayRewind() {
		l.clockJumpReminders = insert(l.clockJumpReminders, it, it.clockJumpKey(), compareClockJump)
	}
	l.updateSchedule(it, 1, func(g *accountSchedule) {
		g.items = insert(g.items, it, it.ID, compareScheduledID)
		if it.Due != 0 {
			g.due = insert(g.due, it, it.dueKey(), compareDue)
		}
		if it.unreportedOutcome != 0 {
			g.unreported = insert(g.unreported, it, it.ID, compareScheduledID)
		}
	})
}

func (l *Schedules) unindex(it *scheduledItem) {
	if it.belongsToRoom() {
		l.roomReminders = without(l.roomReminders, it.ID, compareScheduledID)
	}
	if it.mayRewind() {
		l.clockJumpReminders = without(l.clockJumpReminders, it.clockJumpKey(), compareClockJump)
	}
	l.updateSchedule(it, -1, func(g *accountSchedule) {
		g.items = without(g.items, it.ID, compareScheduledID)
		if it.Due != 0 {
			g.due = without(g.due, it.dueKey(), compareDue)
		}
		if it.unreportedOutcome != 0 {
			g.unreported = without(g.unreported, it.ID, compareScheduledID)
		}
	})
}

// updateSchedule calls change to add an item to its account's schedule (sign 1) or remove it (sign -1), and updates the
// other indexes and the totals.
func (l *Schedules) updateSchedule(it *scheduledItem, sign int, change func(*accountSchedule)) {
	g := l.scheduleOf(it.account)
	if len(g.items) == 0 {
		l.all = insert(l.all, g, g.account, compareScheduleAccount)
	}
	if len(g.due) > 0 {
		l.byDue = without(l.byDue, g.dueKey(), compareFirstDue)
	}
	change(g)
	g.bytes += int64(sign * len(it.Body))
	l.totals.count(it, sign)
	if len(g.items) == 0 {
		l.all = without(l.all, g.account, compareScheduleAccount)
	}
	if len(g.due) > 0 {
		l.byDue = insert(l.byDue, g, g.dueKey(), compareFirstDue)
	}
	l.updateAccountsToNotify(g.account)
}

var scheduledTable = &row.Table{Name: "scheduled", Key: 2, Hot: true, Later: true, Columns: columnsOf(new(scheduledItem))}

var scheduledState = &table{
	Table:   scheduledTable,
	check:   func(s *State) error { return s.schedules.check() },
	forget:  func(s *State, d deletion) { s.schedules.forget(d) },
	loadRow: loadScheduledItem, salvage: salvageScheduledItems,
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if it := s.schedules.find(UID(key[0]), ScheduledID(key[1])); it != nil {
			return rowOf(scheduledTable, it), true
		}
		return row.Row{}, false
	},
	rows: func(s *State, each func(row.Row)) {
		for _, g := range s.schedules.all {
			for _, it := range g.items {
				each(rowOf(scheduledTable, it))
			}
		}
	},
	restore: restoresSchedules,
}

func (it *scheduledItem) columns(c *columnVisitor) {
	c.number("account", &it.account)
	c.number("id", &it.ID)
	c.number("version", &it.version)
	c.number("kind", &it.Kind)
	c.number("state", &it.State)
	c.number("untold", &it.unreportedOutcome)
	c.number("created", &it.Created)
	c.number("due", &it.Due)
	c.number("minute", &it.Repeat.Minute)
	c.number("days", &it.Repeat.Days)
	c.number("month_day", &it.Repeat.MonthDay)
	c.number("target", &it.ToUID)
	c.number("reply_to", &it.ReplyTo)
	c.number("placement", &it.Placement)
	c.number("about", &it.About.ID)
	c.number("about_seq", &it.AboutSeq)
	c.number("last_due", &it.LastDue)
	c.number("sent_in", &it.SentIn)
	c.number("sent_seq", &it.SentSeq)
	c.blob("zone", &it.Repeat.Zone)
	c.blob("target_name", &it.To)
	c.blob("people", (*string)(&it.groupMembers))
	c.blob("files", (*string)(&it.files))
	c.blob("cause", (*string)(&it.Cause))
	c.blob("label", &it.Label)
	c.text("body", &it.Body)
}

func loadScheduledItem(s *State, v []row.Value) error {
	it := new(scheduledItem)
	readRow(v, it)
	l := &s.schedules
	if !s.byUID(it.account).isLiving() || l.find(it.account, it.ID) != nil || !it.wellFormed() {
		return fmt.Errorf("account %d cannot have the scheduled item %d", it.account, it.ID)
	}
	l.index(it)
	return nil
}

func (it *scheduledItem) wellFormed() bool {
	made := Schedule{
		Kind: it.Kind, To: it.To, ToUID: it.ToUID, ReplyTo: it.ReplyTo, Placement: it.Placement, Files: it.files,
		About: it.About, AboutSeq: it.AboutSeq,
	}
	validState := Pending <= it.State && it.State <= SentLate && it.unreportedOutcome <= SentLate && it.version >= uint64(it.ID)
	validTime := it.Due >= 0 && (!it.repeats() || (it.Kind == Reminder && it.Repeat.isValid()))
	validTexts := validText(it.Body) && validText(it.To) && validText(it.Label) &&
		FileIDsOf(it.files.List()...) == it.files
	return made.hasValidFieldsForKind() && validState && validTime && validTexts
}

// salvageScheduledItems recovers the scheduled messages and reminders from a corrupt store, and removes the files of
// those that are lost. A message that has lost a file stays, and fails when it is due.
func salvageScheduledItems(m *mender, rows []row.Row) {
	salvagedAt(Level10, loadScheduledItem)(m, rows)
	for _, f := range slices.Collect(m.s.files.each) {
		if m.s.schedules.isOrphanedFile(f) {
			m.s.files.remove(f, new(Outcome))
		}
	}
}

func (l *Schedules) isOrphanedFile(f *file) bool {
	if f.attachedTo != isScheduled {
		return false
	}
	it := l.find(f.owner, ScheduledID(f.message))
	return it == nil || !slices.Contains(it.files.List(), f.ID)
}

func (l *Schedules) check() error {
	var totals ScheduledTotals
	waiting := 0
	for _, g := range l.all {
		for _, it := range g.items {
			if !l.s.byUID(it.account).isLiving() || !it.wellFormed() {
				return fmt.Errorf("scheduled item %d of account %d is not valid", it.ID, it.account)
			}
			totals.count(it, 1)
		}
	}
	for _, g := range l.byDue {
		waiting += len(g.due)
	}
	if totals != l.Totals() || waiting != totals.Waiting {
		return fmt.Errorf("scheduled items come to %+v, counted were %+v, and %d are listed by time",
			totals, l.Totals(), waiting)
	}
	for f := range l.s.files.each {
		if l.isOrphanedFile(f) {
			return fmt.Errorf("file %d belongs to no scheduled message", f.ID)
		}
	}
	return nil
}

// forget erases the scheduled messages and reminders of a deleted account.
func (l *Schedules) forget(d deletion) {
	items := slices.Clone(l.scheduleOf(d.account.uid).items)
	if len(items) == 0 {
		return
	}
	told := len(d.out.NotifyChanged)
	for _, it := range slices.Backward(items) {
		l.notifyRoomManagers(d.at, it, "that account was deleted. To keep the reminder, set a new one.")
		l.eraseItem(d.at, it, d.out)
	}
	d.out.NotifyChanged = d.out.NotifyChanged[:told] // the account's feeds are ending, so do not notify it
	l.s.erasure.recordChange(d.at)
}

// restoreConfirmation records when an operator last confirmed a restore from a backup while scheduled messages or
// reminders existed. Its table has one row, or none if index is 0.
type restoreConfirmation struct {
	// id is the key of the table's only row, and is always 0.
	id            int64
	index, epoch  uint64
	confirmedDate int64
}

func (v *restoreConfirmation) columns(c *columnVisitor) {
	c.number("id", &v.id)
	c.number("entry", &v.index)
	c.number("epoch", &v.epoch)
	c.number("date", &v.confirmedDate)
}

var confirmationTable = &row.Table{Name: "scheduled_restore", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(restoreConfirmation))}

var confirmationState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: confirmationTable, forget: outlivesAccounts, check: checkedElsewhere,
	rowAt: confirmationRow, rows: singleRow(confirmationRow),
	loadRow: loadConfirmation, salvage: salvagedAt(Level10, loadConfirmation),
	restore: restoresOnceConfirmed,
}

func confirmationRow(s *State, _ rowKey) (row.Row, bool) {
	return rowOf(confirmationTable, &s.schedules.restoreConfirmation), s.schedules.restoreConfirmation.index != 0
}

func loadConfirmation(s *State, v []row.Value) error {
	var c restoreConfirmation
	readRow(v, &c)
	if c.id != 0 || c.index == 0 {
		return fmt.Errorf("row %d has no confirmation of a restore", c.id)
	}
	s.schedules.restoreConfirmation = c
	return nil
}
