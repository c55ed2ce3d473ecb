package chat

// This file lets a replica query which scheduled items are due, and how many there are. Only core/replica/scheduler.go
// acts on the results.

// Schedules gives access to the scheduled items of a State. Its exported methods are for the leader, which proposes
// Fire, Rewind and TellWriter, and for a server's status. A client lists its own items with replica.ListScheduled.
type Schedules struct{ s *State }

// Schedules returns the scheduled messages, reminders and status expiries.
func (s *State) Schedules() Schedules { return Schedules{s} }

// DueWriters iterates over the accounts that have an item due at a date, most overdue first.
func (l Schedules) DueWriters(date int64) func(yield func(UID) bool) {
	return func(yield func(UID) bool) {
		for _, g := range l.s.agendas.byDue {
			if g.due[0].Due > date || !yield(g.account) {
				return
			}
		}
	}
}

// DueOf yields a Fire and the recurrence for up to most of an account's items that are due at a date, ordered by due
// time and ID. The leader still has to set Next, Fork and Evidence.
func (l Schedules) DueOf(uid UID, date int64, most int) func(yield func(Fire, Repeat) bool) {
	return func(yield func(Fire, Repeat) bool) {
		for i, it := range l.agenda(uid).due {
			if i == most || it.Due > date ||
				!yield(Fire{Account: uid, ID: it.ID, Version: it.version, Due: it.Due}, it.Repeat) {
				return
			}
		}
	}
}

// HasDue reports whether an account has an item that is due at a date.
func (l Schedules) HasDue(uid UID, date int64) bool {
	due := l.agenda(uid).due
	return len(due) > 0 && due[0].Due <= date
}

// FiredAtOnce returns how many Fire and TellWriter entries the leader may have in flight.
func (l Schedules) FiredAtOnce() int { return l.s.sizes.FiredAtOnce }

// FirstDue returns the earliest due time of any item, or 0 if there is none.
func (l Schedules) FirstDue() int64 { return l.NextWriterDue(0) }

// NextWriterDue returns the first date after date at which DueWriters yields another account, or 0.
func (l Schedules) NextWriterDue(date int64) int64 {
	if later := sortedAfter(l.s.agendas.byDue, dueKey{date, maxKey}, compareFirstDue); len(later) > 0 {
		return later[0].due[0].Due
	}
	return 0
}

// Untold returns the accounts for which a TellWriter has something to report. The slice is valid only until the next
// entry is applied.
func (l Schedules) Untold() []UID { return l.s.agendas.accountsToNotify }

// AwaitsConfirmation reports whether a cluster that was restored at log index fork has items that it would hold until a
// ConfirmRestore.
func (l Schedules) AwaitsConfirmation(fork uint64) bool {
	if fork == 0 || l.s.agendas.confirmed.index > fork {
		return false
	}
	for _, g := range l.s.agendas.byDue {
		for i := 0; i < len(g.items) && uint64(g.items[i].ID) <= fork; i++ {
			if it := g.items[i]; it.Due != 0 && it.version <= fork && it.Kind != StatusEnd {
				return true
			}
		}
	}
	return false
}

// SendOf returns the Send that an item would submit now, without its files, so that the leader can read the evidence
// for it. It returns nil if the item would send none.
func (l Schedules) SendOf(uid UID, id ScheduledID) Command {
	if it := l.find(uid, id); it != nil && it.To != "" {
		if c, code := l.sendOf(it); code == OK {
			return c
		}
	}
	return nil
}

// ScheduledTotals counts the items of all accounts.
type ScheduledTotals struct {
	Waiting      int // items with a due time
	Failed, Held int // Held excludes items that are held for review

	all int
}

// Totals returns the item counts of all accounts.
func (l Schedules) Totals() ScheduledTotals { return l.s.agendas.totals }

func (t *ScheduledTotals) count(it *scheduledItem, sign int) {
	t.all += sign
	t.Waiting += sign * int(bit(it.Due != 0))
	t.Failed += sign * int(bit(it.State == Failed))
	t.Held += sign * int(bit(it.State == Held && it.Label != ReviewLabel))
}
