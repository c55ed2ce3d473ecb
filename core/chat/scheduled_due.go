package chat

// This file lets a replica query which scheduled items are due, and how many there are. Only core/replica/scheduler.go
// acts on the results.

// Schedules holds the scheduled items of all accounts in memory, sorted so that finding the due items needs no scan.
// Only index and unindex change the lists of items. The leader uses the exported methods to propose Fire, Rewind and
// TellWriter. A client lists its own items with replica.ListScheduled.
type Schedules struct {
	s *State

	all              []*accountSchedule // sorted by account
	byDue            []*accountSchedule // agendas with a due time, by earliest due time and account
	accountsToNotify []UID              // sorted accounts with pending notices; see updateAccountsToNotify
	totals           ScheduledTotals

	roomReminders []*scheduledItem // reminders that belong to a room, by ID
	// rewindable lists the recurring reminders with a suspected clock jump, sorted by clockJumpKey.
	rewindable []*scheduledItem

	queuedNotices        rowSet[queuedNotice]
	missedMentionNotices rowSet[missedMentionNotice]

	confirmed restoreConfirmation
}

// Schedules Schedules returns the scheduled messages, reminders and status expiries.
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

// DueOf iterates over an account's scheduled items that are due at a date, ordered by due time and ID, up to the given
// maximum. For each, it yields the Fire command that sends it and its recurrence. The leader still has to set Next,
// Fork and Evidence.
func (l *Schedules) DueOf(uid UID, date int64, most int) func(yield func(Fire, Repeat) bool) {
	return func(yield func(Fire, Repeat) bool) {
		for i, it := range l.agenda(uid).due {
			if i == most || it.Due > date ||
				!yield(Fire{Account: uid, ID: it.ID, Version: it.version, Due: it.Due}, it.Repeat) {
				return
			}
		}
	}
}

// HasDue reports whether an account has a scheduled message, reminder or status expiry that is due at a date.
func (l *Schedules) HasDue(uid UID, date int64) bool {
	due := l.agenda(uid).due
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
	if fork == 0 || l.confirmed.index > fork {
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

// SendOf returns the Send command that a scheduled message would submit now, without its files, so that the leader can
// read the rows that it needs. It returns nil if nothing would be sent.
func (l *Schedules) SendOf(uid UID, id ScheduledID) Command {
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
