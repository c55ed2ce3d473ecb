package chatmodel

import (
	"time"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models the expiry of imported messages by their original dates, as specified in docs/internals/rules/erasure.md.

// dateAtClusterTime pairs the date that an operator supplied with the cluster time of that entry.
type dateAtClusterTime struct{ dateMs, time int64 }

func (m *Model) setImportDate(c chat.AgeImports) chat.Result {
	if c.DateMs < 0 || c.DateMs > 1e15 {
		return errorResult(chat.BadRetention)
	}
	m.importDate.set(m.stamp.Index, dateAtClusterTime{c.DateMs, m.stamp.Time})
	return chat.Result{}
}

// CurrentDate returns the date at a log position and cluster time, or 0 if imported messages age from the time of
// import.
func (m *Model) CurrentDate(pos uint64, now int64) int64 {
	c := m.importDate.at(pos)
	return valueIf(c.dateMs != 0, c.dateMs+time.Duration(now-c.time).Milliseconds())
}

// CountOlderThan counts the leading imported messages that have reached an age on the date todayMs.
func (v *Conversation) CountOlderThan(todayMs int64, age time.Duration, pos uint64) (n uint64) {
	for todayMs > 0 && age > 0 && v.HasImported(n+1, pos) && todayMs-v.Messages[n].Date >= age.Milliseconds() {
		n++
	}
	return n
}

// expireImported erases imported messages that have expired by their original dates. It uses the model's own dates
// instead of trusting the leader's.
func (m *Model) expireImported(c chat.ExpireImported) {
	for _, item := range c.Items {
		v := m.Conversation(item.Conversation)
		if v != nil && v.ErasedThrough(Now) < item.Through &&
			item.Through <= v.CountOlderThan(m.CurrentDate(Now, m.stamp.Time), m.Retention(v, Now), Now) {
			m.observer.RecordMark(coverage.ExpiredByDate)
			m.eraseThrough(v, item.Through)
		}
	}
}
