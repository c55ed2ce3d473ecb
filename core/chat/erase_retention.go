package chat

import (
	"cmp"
	"fmt"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// Retention erases messages when they reach a configured age.
//
// Erasure is irreversible, so an incorrect clock must not trigger it. Age is therefore measured in cluster time, which
// does not depend on any wall clock and stops while there is no leader. A message can expire late, but never early.
//
// Apply does not know the times of old messages, so the leader searches the store for the last expired message in each
// conversation (core/replica/erase_expire.go). Cluster time never decreases within a conversation, which means that all
// earlier messages have expired too. The leader proposes an ExpireMessages with that message's number and time.
//
// The retention period may change between the search and the entry. Apply therefore checks the time again, against the
// entry's own time and the period then in effect, and ignores messages that are already erased. The leader stores no
// progress, and a new leader simply searches again.

// SetRetention sets how long the cluster or one room keeps messages. The cluster's retention applies to direct
// conversations, group DMs and rooms without their own setting.
type SetRetention struct {
	Cluster bool // set instead of Room, so that a missing ID is not mistaken for the whole cluster
	Room    ConversationID
	// Seconds is the retention period. If it is 0, the cluster keeps everything, or the room uses the cluster's period.
	// A room can also be set to KeepForever.
	Seconds int64
}

const (
	// KeepForever exempts a room from the cluster's retention.
	KeepForever int64 = -1
	// MaxRetentionSec is the longest retention: 36,500 days.
	MaxRetentionSec int64 = 36_500 * daySec
)

// BadRetention means that a retention period is out of range, or the request does not have exactly one target.
// Rejected: specify 1 to 36,500 days or `off`, for either the cluster or one room.
const BadRetention Code = "E_BAD_RETENTION"

func (SetRetention) info() Info {
	return Info{Kind: 39, Name: "setretention", Level: Teams, From: FromAdmins | FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true}
}

func (c SetRetention) fields(v *codec.Visitor) Command {
	v.Flag(&c.Cluster)
	v.Number(&c.Room)
	v.Signed(&c.Seconds)
	return c
}

func (c SetRetention) apply(s *State, x execution) {
	r, code := s.erasure.retentionTarget(c)
	x.out.Result.Code = code
	if code != OK {
		return
	}
	if s.reports.blockTheirSubject(x.at) && s.erasure.expiresReportedMessageSooner(x.callerUID(), r, c.Seconds) {
		x.out.Result = Result{Code: NotAllowed, Label: ReportedLabel}
		return
	}
	x.out.Result.Conversation = c.Room
	if s.erasure.putRetention(r, c.Seconds) {
		x.out.Name = "the cluster"
		x.out.ErasedChanged = true
		x.out.RetentionChanged = true
		if r != nil {
			x.out.Name = r.name
		}
	}
}

// expiresReportedMessageSooner reports whether a new retention period would make a reported message that the caller
// wrote expire sooner, which would close the report. target is the room, or nil for the whole cluster.
func (er *Erasure) expiresReportedMessageSooner(caller UID, target *room, seconds int64) bool {
	return er.s.reports.anyOpen(func(open *report) bool {
		in := er.s.rooms.byID(open.conversation)
		before := cmp.Or(*er.ownRetention(in), er.retentionSec)
		after := before
		if in == target || (target == nil && in.retention == 0) {
			after = seconds
		}
		if target != nil {
			after = cmp.Or(after, er.retentionSec)
		}
		return !open.isShownTo(caller) && after > 0 && (before <= 0 || after < before)
	})
}

func (c SetRetention) audit(out *Outcome) string {
	to := formatCount(c.Seconds, "second")
	switch {
	case out.Name == "":
		return ""
	case c.Seconds == KeepForever, c.Seconds == 0 && c.Cluster:
		to = "off"
	case c.Seconds == 0:
		to = "that of the cluster"
	case c.Seconds%daySec == 0:
		to = formatCount(c.Seconds/daySec, "day")
	}
	return fmt.Sprintf("set the retention of %s to %s", out.Name, to)
}

// retentionTarget validates a command and returns its room, or nil for the cluster.
func (er *Erasure) retentionTarget(c SetRetention) (*room, Code) {
	switch {
	case c.Cluster == (c.Room != 0), c.Seconds > MaxRetentionSec,
		c.Seconds < 0 && (c.Cluster || c.Seconds != KeepForever):
		return nil, BadRetention
	case c.Cluster:
		return nil, OK
	}
	if r := er.s.rooms.find(Where{ID: c.Room}); r != nil && !r.isGroupDM() {
		return r, OK
	}
	return nil, NoSuchRoom
}

// ownRetention returns a pointer to a room's own retention setting, or to the cluster's if the room is nil.
func (er *Erasure) ownRetention(r *room) *int64 {
	if r == nil {
		return &er.retentionSec
	}
	return &r.retention
}

// putRetention sets the retention of a room, or of the cluster if r is nil, and reports whether it changed.
func (er *Erasure) putRetention(r *room, seconds int64) bool {
	own := er.ownRetention(r)
	key := rowKey{}
	if *own == seconds {
		return false
	}
	*own = seconds
	if r != nil {
		key[0] = uint64(r.thread.id)
	}
	er.s.touchRow(retentionTable, key)
	return true
}

// effectiveRetention returns the retention period in seconds that applies to a room, or to direct conversations if the
// room is nil. 0 means none. Retention does not apply while a room is being imported.
func (er *Erasure) effectiveRetention(r *room) int64 {
	if r != nil && r.importing {
		return 0
	}
	return max(cmp.Or(*er.ownRetention(r), er.retentionSec), 0)
}

// RetentionSec returns the cluster's retention period, or 0 if there is none.
func (er *Erasure) RetentionSec() int64 { return er.retentionSec }

// ShortestRetentionSec returns the shortest retention of the cluster or any room, or 0 if none is set.
func (er *Erasure) ShortestRetentionSec() int64 {
	shortest := er.retentionSec
	for r := range er.s.rooms.each {
		if r.retention > 0 && (shortest == 0 || r.retention < shortest) {
			shortest = r.retention
		}
	}
	return shortest
}

// RetentionCandidate describes a conversation whose oldest messages may have expired.
type RetentionCandidate struct {
	Conversation ConversationID
	Last         uint64 // the last sequence number to consider
	Cutoff       int64  // messages sent up to this cluster time have expired
	ByDate       bool   // the messages up to Last are imported, and Cutoff is a date in Unix milliseconds
}

// Aging lists the conversations in which the leader should look for expired messages: those that have a retention
// period and unerased messages. The cutoffs are relative to cluster time now.
func (er *Erasure) Aging(now int64) []RetentionCandidate {
	return er.candidatesWith(now, er.effectiveRetention)
}

// candidatesWith is like Aging, but takes each room's retention period from a function, so that a change can be previewed.
// It passes nil to that function for direct conversations.
func (er *Erasure) candidatesWith(now int64, retention func(*room) int64) (list []RetentionCandidate) {
	add := func(c *conversation, seconds int64) {
		if seconds > 0 && c.unerasedCount() > 0 {
			list = append(list, RetentionCandidate{Conversation: c.id, Last: c.last, Cutoff: now - seconds*second})
		}
	}
	for _, c := range er.s.conversations {
		add(c, retention(nil))
	}
	for r := range er.s.rooms.each {
		add(&r.thread, retention(r))
	}
	return list
}

// ExpireMessages is the leader command that erases the oldest messages of conversations, if they have expired under the
// current retention.
type ExpireMessages struct{ Items []Expiry }

// Expiry states that message Through of a conversation was sent at cluster time Time, so all earlier messages are at
// least as old.
type Expiry struct {
	Conversation ConversationID
	Through      uint64
	Time         int64
}

func (ExpireMessages) info() Info {
	return Info{Kind: 74, Name: "expiremessages", Level: Teams, From: FromLeader, Rate: Unlimited}
}

func (c ExpireMessages) fields(v *codec.Visitor) Command {
	for i := range v.List(&c.Items, 3) {
		item := &c.Items[i]
		v.Number(&item.Conversation)
		v.Number(&item.Through)
		v.Signed(&item.Time)
	}
	return c
}

func (c ExpireMessages) apply(s *State, x execution) {
	for _, e := range c.Items {
		t := s.threadOf(e.Conversation)
		seconds := s.erasure.effectiveRetention(s.rooms.byID(e.Conversation))
		isKept := t != nil && t.erasedPart().through < e.Through && e.Through <= t.last
		hasExpired := seconds > 0 && e.Time <= x.at.Time-seconds*second
		if isKept && hasExpired {
			s.erasure.eraseThrough(x.at, t, e.Through, x.out)
		}
	}
}

// ExpiriesForOneEntry returns as many expiries from the start of the list as one log entry can apply, given that each
// may move the read markers of all members of its conversation.
func (er *Erasure) ExpiriesForOneEntry(list []Expiry) []Expiry {
	for i, marks := 0, 0; i < len(list); i++ {
		if r := er.s.rooms.byID(list[i].Conversation); r != nil {
			marks += len(r.members)
		}
		if marks += 2; marks >= MaxItems {
			return list[:i+1]
		}
	}
	return list
}

// retentionTable has a row for each room with its own retention period. The cluster's period, if set, has key 0.
var retentionTable = &row.Table{Name: "retention", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(storedRetention))}

// storedRetention is a row of retentionTable.
type storedRetention struct {
	room    ConversationID
	seconds int64
}

func (v *storedRetention) columns(c *columnVisitor) {
	c.number("room", &v.room)
	c.number("seconds", &v.seconds)
}

var retentionState = &table{
	// Rows are validated when they are set or loaded, so the consistency check skips this table.
	Table: retentionTable, forget: outlivesAccounts, check: checkedElsewhere,
	loadRow: func(s *State, v []row.Value) error { return s.erasure.loadRetention(v) }, salvage: (*mender).salvageRetention,
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		r := s.rooms.byID(ConversationID(key[0]))
		seconds := *s.erasure.ownRetention(r)
		// An import may have turned the room into a direct conversation (see rowAt).
		stored := storedRetention{ConversationID(key[0]), seconds}
		return rowOf(retentionTable, &stored), seconds != 0 && (r != nil || key[0] == 0)
	},
	rows: func(s *State, each func(row.Row)) {
		if seconds := s.erasure.retentionSec; seconds != 0 {
			each(rowOf(retentionTable, &storedRetention{0, seconds}))
		}
		for r := range s.rooms.each {
			if r.retention != 0 {
				each(rowOf(retentionTable, &storedRetention{r.thread.id, r.retention}))
			}
		}
	},
	restore: restoresRetention,
}

func (er *Erasure) loadRetention(v []row.Value) error {
	var stored storedRetention
	readRow(v, &stored)
	r, code := er.retentionTarget(SetRetention{stored.room == 0, stored.room, stored.seconds})
	if code != OK || stored.seconds == 0 {
		return fmt.Errorf("no room %d, or it cannot have a retention of %d seconds", stored.room, stored.seconds)
	}
	*er.ownRetention(r) = stored.seconds
	return nil
}

// salvageRetention recovers the rooms' retention settings from a corrupt store. It turns the cluster's retention off,
// because a row that exempted a room may have been lost undetectably.
func (m *mender) salvageRetention(rows []row.Row) {
	m.loadValidRows(Teams, m.s.erasure.loadRetention, rows)
	if m.s.erasure.putRetention(nil, 0) {
		m.reportLoss(LostData{Kind: LostRetention})
	}
}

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
	s.erasure.importDateMapping = dateMapping{}
	if c.DateMs != 0 {
		s.erasure.importDateMapping = dateMapping{c.DateMs, x.at.Time}
	}
	s.touchRow(dateMappingTable, rowKey{})
	x.out.RetentionChanged = true
}

// ImportsDateMs returns the date at cluster time now that is used to measure the age of imported messages. It returns 0
// if their age is measured from their import.
func (er *Erasure) ImportsDateMs(now int64) int64 {
	if c := er.importDateMapping; c.dateMs != 0 {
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

// AddImportCandidates extends the retention candidates that Aging(now) returned with a ByDate entry for each
// conversation that has imported messages. dateMs is the date at cluster time now. If it is 0, nothing is added.
func (er *Erasure) AddImportCandidates(list []RetentionCandidate, now, dateMs int64) []RetentionCandidate {
	for _, a := range list {
		if last := er.leadingImportedCount(a.Conversation); dateMs > 0 && last > er.ErasedThrough(a.Conversation) {
			list = append(list,
				RetentionCandidate{Conversation: a.Conversation, Last: last, Cutoff: dateMs - (now-a.Cutoff)/1e6, ByDate: true})
		}
	}
	return list
}

// CountExpiriesWithImports is like AddExpiriesToPreview, but also handles imported messages that have expired by their
// original dates.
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
		er.AddExpiriesToPreview(p, both)
		return
	}
	all := *p
	er.AddExpiriesToPreview(&all, both)
	er.AddExpiriesToPreview(p, byTime)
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

// dateMappingTable has one row while the age of imported messages is measured from their original dates.
var dateMappingTable = &row.Table{Name: "import_calendar", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(dateMapping))}

func (v *dateMapping) columns(c *columnVisitor) {
	c.singletonKey("id")
	c.number("date", &v.dateMs)
	c.number("time", &v.time)
}

var calendarState = &table{
	// Rows are validated when they are set or loaded, so the consistency check skips this table.
	Table: dateMappingTable, forget: outlivesAccounts, check: checkedElsewhere,
	rowAt:   func(s *State, key rowKey) (row.Row, bool) { return s.erasure.dateMappingRow(key) },
	loadRow: func(s *State, v []row.Value) error { return s.erasure.loadDateMapping(v) }, level: Upkeep,
	rows:    singleRow(func(s *State, key rowKey) (row.Row, bool) { return s.erasure.dateMappingRow(key) }),
	restore: restoresRetention,
}

func (er *Erasure) dateMappingRow(rowKey) (row.Row, bool) {
	c := er.importDateMapping
	return rowOf(dateMappingTable, &c), c.dateMs != 0
}

func (er *Erasure) loadDateMapping(v []row.Value) error {
	var c dateMapping
	if hasZeroKey := readRow(v, &c); !hasZeroKey || c.dateMs <= 0 || c.dateMs > maxDateMs {
		return fmt.Errorf("the key of the calendar is not 0, or its date %d is invalid", c.dateMs)
	}
	er.importDateMapping = c
	return nil
}
