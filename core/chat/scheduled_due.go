package chat

// What a replica asks about the items: which are due, and how many there are. Only
// core/replica/scheduler.go acts on the answers.

// Schedules are the scheduled items of a state. Its exported methods are for the leader, which proposes Fire and
// TellWriter, and for a server's status. A client lists its own items with replica.ListScheduled.
type Schedules struct{ s *State }

// Schedules returns the scheduled messages, reminders and ends of statuses.
func (s *State) Schedules() Schedules { return Schedules{s} }

// DueWriters yields the accounts that have an item which is due at a date, the one with the oldest first.
func (l Schedules) DueWriters(date int64) func(yield func(UID) bool) {
	return func(yield func(UID) bool) {
		for _, g := range l.s.agendas.byDue {
			if g.due[0].Due > date || !yield(g.account) {
				return
			}
		}
	}
}

// DueOf yields a Fire for each of the first items of an account that are due at a date, by their times and ids, and how
// the item repeats. The leader still has to set Next, Fork and Evidence.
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

// HasDue says whether an account has an item that is due at a date.
func (l Schedules) HasDue(uid UID, date int64) bool {
	due := l.agenda(uid).due
	return len(due) > 0 && due[0].Due <= date
}

// FiredAtOnce is how many Fire and TellWriter entries the leader may have under way: Sizes.FiredAtOnce, or its default.
func (l Schedules) FiredAtOnce() int { return l.s.sizes.FiredAtOnce }

// FirstDue is the earliest time of all items; 0: none has a time.
func (l Schedules) FirstDue() int64 { return l.NextWriterDue(0) }

// NextWriterDue is the first date after this one at which DueWriters yields a further account; 0: there is none.
func (l Schedules) NextWriterDue(date int64) int64 {
	if later := following(l.s.agendas.byDue, dueKey{date, maxKey}, compareFirstDue); len(later) > 0 {
		return later[0].due[0].Due
	}
	return 0
}

// Untold returns the accounts for which a TellWriter has something to say. The list is lent until the next entry.
func (l Schedules) Untold() []UID { return l.s.agendas.untold }

// AwaitsConfirmation says that a cluster which was restored at the entry fork holds items until a ConfirmRestore.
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

// SendOf returns the Send that an item would make now, without its files. The leader reads the evidence for that. It is
// nil if the item makes none.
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
	Waiting      int // that have a time
	Failed, Held int // Held only counts items that are held after a restore

	all int
}

// Totals counts the items.
func (l Schedules) Totals() ScheduledTotals { return l.s.agendas.totals }

func (t *ScheduledTotals) count(it *item, sign int) {
	t.all += sign
	t.Waiting += sign * int(bit(it.Due != 0))
	t.Failed += sign * int(bit(it.State == Failed))
	t.Held += sign * int(bit(it.State == Held && it.Label != ReviewLabel))
}
