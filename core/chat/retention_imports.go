package chat

import (
	"fmt"

	"parley/core/row"
)

// An imported message ages from its import, until an operator has it age by its date. For that the operator says once
// what the date is, and cluster time counts on from there. So no server's clock erases anything early.

// AgeImports says how retention counts the age of imported messages, also of those that are imported later.
type AgeImports struct {
	DateMs int64 // the present Unix time: they age by their dates. 0: they age from their import
}

// maxDateMs is in the year 33658. Sums with cluster time cannot overflow below it.
const maxDateMs = 1e15

// calendar ties cluster time to a date. It is zero while imported messages age from their import.
type calendar struct{ dateMs, time int64 }

func (AgeImports) info() Info {
	return Info{Kind: 165, Name: "ageimports", Level: Upkeep, From: FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true}
}

func (c AgeImports) appendTo(b []byte) []byte { return appendNumber(b, zigzag(c.DateMs)) }

func (AgeImports) decode(r *reader) Command { return AgeImports{unzigzag(r.number())} }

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
	s.erasure.calendar = calendar{}
	if c.DateMs != 0 {
		s.erasure.calendar = calendar{c.DateMs, x.at.Time}
	}
	s.touchRow(calendarTable, rowKey{})
	x.out.RetentionChanged = true
}

// ImportsDateMs returns the date that imported messages age by at a cluster time, or 0 if they age from their import.
func (s *State) ImportsDateMs(now int64) int64 {
	if c := s.erasure.calendar; c.dateMs != 0 {
		return c.dateMs + (now-c.time)/1e6
	}
	return 0
}

// importedFront returns how many messages at the beginning of a conversation are imported.
func (s *State) importedFront(id ConversationID) uint64 {
	if c := s.imported(id); c != nil {
		return c.messages
	}
	return 0
}

// WithImports takes the result of Aging(now), and adds an item ByDate for each conversation that has imported messages.
// dateMs is the date at cluster time now. With 0 it adds nothing.
func (s *State) WithImports(list []Aging, now, dateMs int64) []Aging {
	for _, a := range list {
		if last := s.importedFront(a.Conversation); dateMs > 0 && last > s.ErasedThrough(a.Conversation) {
			list = append(list,
				Aging{Conversation: a.Conversation, Last: last, Cutoff: dateMs - (now-a.Cutoff)/1e6, ByDate: true})
		}
	}
	return list
}

// CountWithImports is CountExpiries that also takes the messages that are too old by their dates.
func (s *State) CountWithImports(p *Preview, byTime, byDate []Expiry) {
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
		s.CountExpiries(p, both)
		return
	}
	all := *p
	s.CountExpiries(&all, both)
	s.CountExpiries(p, byTime)
	p.Imported = all.Messages - p.Messages
}

// ExpireImported is the leader's: it is ExpireMessages for imported messages that age by their dates. The Time of each
// item is the latest date of its messages, in Unix milliseconds.
type ExpireImported struct{ Items []Expiry }

func (ExpireImported) info() Info {
	return Info{Kind: 92, Name: "expireimported", Level: Upkeep, From: FromLeader, Rate: Unlimited}
}

func (c ExpireImported) appendTo(b []byte) []byte { return ExpireMessages(c).appendTo(b) }

func (ExpireImported) decode(r *reader) Command {
	return ExpireImported(ExpireMessages{}.decode(r).(ExpireMessages))
}

func (c ExpireImported) apply(s *State, x execution) {
	today := s.ImportsDateMs(x.at.Time)
	for _, e := range c.Items {
		t := s.threadOf(e.Conversation)
		seconds := s.retentionIn(s.roomByID(e.Conversation))
		old := today != 0 && seconds > 0 && e.Time <= today-seconds*1000
		if old && t != nil && t.erasedPart().through < e.Through &&
			e.Through <= min(t.last, s.importedFront(e.Conversation)) {
			s.eraseThrough(x.at, t, e.Through, x.out)
		}
	}
}

// calendarTable has one row while imported messages age by their dates.
var calendarTable = &row.Table{Name: "import_calendar", Key: 1, Hot: true, Later: true,
	Columns: numberColumns("id", "date", "time")}

var calendarState = &table{
	Table: calendarTable, forget: outlivesAccounts, check: checkedElsewhere, // when it is set or loaded
	rowAt: (*State).calendarRow, loadRow: (*State).loadCalendar, salvage: salvagedAt(Upkeep, (*State).loadCalendar),
	rows: singleRow((*State).calendarRow),
}

func (s *State) calendarRow(rowKey) (row.Row, bool) {
	c := s.erasure.calendar
	return numberRow(calendarTable, 0, uint64(c.dateMs), uint64(c.time)), c.dateMs != 0
}

func (s *State) loadCalendar(v []row.Value) error {
	if v[0].Int != 0 || v[1].Int <= 0 || v[1].Int > maxDateMs {
		return fmt.Errorf("row %d of the calendar cannot have the date %d", v[0].Int, v[1].Int)
	}
	s.erasure.calendar = calendar{v[1].Int, v[2].Int}
	return nil
}
