package chat

import (
	"fmt"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// By default, an imported message's age is measured from its import. An operator can choose to use its original date
// instead. The operator then supplies the current date once, and cluster time advances it from there, so a wrong server
// clock cannot erase anything early.

// AgeImports sets how retention measures the age of imported messages, including future imports.
type AgeImports struct {
	DateMs int64 // the current Unix time, to use original dates; 0 to use the time of import
}

// maxDateMs is a date in the year 33658. Adding cluster time to an earlier date cannot overflow.
const maxDateMs = 1e15

// dateMapping maps cluster time to a date. It is zero while the age of imported messages is measured from their import.
type dateMapping struct{ dateMs, time int64 }

func (AgeImports) info() Info {
	return Info{Kind: 165, Name: "ageimports", Level: Upkeep, From: FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true}
}

func (c AgeImports) fields(v *codec.Visitor) Command {
	v.Signed(&c.DateMs)
	return c
}

func (c AgeImports) audit(*Outcome) string {
	if c.DateMs == 0 {
		return "let imported messages age from their import"
	}
	return "let imported messages age by their dates"
}

func (c AgeImports) apply(s *State, x execution) {
	if c.DateMs < 0 || c.DateMs > maxDateMs {
		x.out.Result.Code = BadRetention
		return
	}
	s.erasure.calendar = dateMapping{}
	if c.DateMs != 0 {
		s.erasure.calendar = dateMapping{c.DateMs, x.at.Time}
	}
	s.touchRow(calendarTable, rowKey{})
	x.out.RetentionChanged = true
}

// ImportsDateMs returns the date at cluster time now that is used to measure the age of imported messages. It returns 0
// if their age is measured from their import.
func (er *Erasure) ImportsDateMs(now int64) int64 {
	if c := er.calendar; c.dateMs != 0 {
		return c.dateMs + (now-c.time)/1e6
	}
	return 0
}

// leadingImportedCount returns the number of imported messages at the start of a conversation.
func (er *Erasure) leadingImportedCount(id ConversationID) uint64 {
	if c := er.s.imports.find(id); c != nil {
		return c.messages
	}
	return 0
}

// AddImportCandidates extends the retention candidates that Aging(now) returned with a ByDate entry for each conversation that
// has imported messages. dateMs is the date at cluster time now. If it is 0, nothing is added.
func (er *Erasure) AddImportCandidates(list []RetentionCandidate, now, dateMs int64) []RetentionCandidate {
	for _, a := range list {
		if last := er.leadingImportedCount(a.Conversation); dateMs > 0 && last > er.ErasedThrough(a.Conversation) {
			list = append(list,
				RetentionCandidate{Conversation: a.Conversation, Last: last, Cutoff: dateMs - (now-a.Cutoff)/1e6, ByDate: true})
		}
	}
	return list
}

// CountExpiriesWithImports is like CountExpiries, but also handles imported messages that have expired by their original dates.
func (er *Erasure) CountExpiriesWithImports(p *Preview, byTime, byDate []Expiry) {
	both := append([]Expiry(nil), byTime...)
	place := map[ConversationID]int{}
	for i, e := range both {
		place[e.Conversation] = i
	}
	for _, e := range byDate {
		if i, found := place[e.Conversation]; found {
			both[i].Through = max(both[i].Through, e.Through)
		} else {
			both = append(both, e)
		}
	}
	if p.ByDate {
		er.CountExpiries(p, both)
		return
	}
	all := *p
	er.CountExpiries(&all, both)
	er.CountExpiries(p, byTime)
	p.Imported = all.Messages - p.Messages
}

// ExpireImported is the leader command that works like ExpireMessages for imported messages that age by their original
// dates. Each item's Time is the latest date of its messages, in Unix milliseconds.
type ExpireImported struct{ Items []Expiry }

func (ExpireImported) info() Info {
	return Info{Kind: 92, Name: "expireimported", Level: Upkeep, From: FromLeader, Rate: Unlimited}
}

func (c ExpireImported) fields(v *codec.Visitor) Command {
	return ExpireImported(ExpireMessages(c).fields(v).(ExpireMessages))
}

func (c ExpireImported) apply(s *State, x execution) {
	today := s.erasure.ImportsDateMs(x.at.Time)
	for _, e := range c.Items {
		t := s.threadOf(e.Conversation)
		seconds := s.erasure.effectiveRetention(s.rooms.byID(e.Conversation))
		old := today != 0 && seconds > 0 && e.Time <= today-seconds*1000
		if old && t != nil && t.erasedPart().through < e.Through &&
			e.Through <= min(t.last, s.erasure.leadingImportedCount(e.Conversation)) {
			s.erasure.eraseThrough(x.at, t, e.Through, x.out)
		}
	}
}

// calendarTable has one row while the age of imported messages is measured from their original dates.
var calendarTable = &row.Table{Name: "import_calendar", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(dateMapping))}

func (v *dateMapping) columns(c *columnVisitor) {
	c.zero("id")
	c.number("date", &v.dateMs)
	c.number("time", &v.time)
}

var calendarState = &table{
	// Rows are validated when they are set or loaded, so the consistency check skips this table.
	Table: calendarTable, forget: outlivesAccounts, check: checkedElsewhere,
	rowAt: func(s *State, key rowKey) (row.Row, bool) { return s.erasure.calendarRow(key) }, loadRow: func(s *State, v []row.Value) error { return s.erasure.loadCalendar(v) }, level: Upkeep,
	rows:    singleRow(func(s *State, key rowKey) (row.Row, bool) { return s.erasure.calendarRow(key) }),
	restore: restoresRetention,
}

func (er *Erasure) calendarRow(rowKey) (row.Row, bool) {
	c := er.calendar
	return rowOf(calendarTable, &c), c.dateMs != 0
}

func (er *Erasure) loadCalendar(v []row.Value) error {
	var c dateMapping
	if hasZeroKey := readRow(v, &c); !hasZeroKey || c.dateMs <= 0 || c.dateMs > maxDateMs {
		return fmt.Errorf("the key of the calendar is not 0, or its date %d is invalid", c.dateMs)
	}
	er.calendar = c
	return nil
}
