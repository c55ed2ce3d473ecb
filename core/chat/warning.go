package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// Servers report persistent problems to administrators in a private room.
//
// A server may retry a Warn, and a new leader observes the same problems as its predecessor. To avoid duplicate
// messages, the state keeps the open warnings by topic. Apply posts a warning only if its topic is not open, and posts
// a resolution only if it is. The same entry writes the message and updates the list, so administrators receive one
// message for each transition, regardless of retries and leader changes. WarningDebouncer decides when a problem has
// lasted long enough.

// Warnings holds the problems that have been announced to the administrators and are not yet resolved.
type Warnings struct {
	s *State

	active []warning // in the order in which they were told
}

// Warnings returns the active warnings.
func (s *State) Warnings() *Warnings { return &s.warnings }

// WarningRoom is the room in which administrators receive warnings. The name is reserved, so users cannot create it.
const WarningRoom = "#parley"

// MaxWarning is the maximum length of a warning's text or topic, in bytes.
const MaxWarning = 1000

const (
	maxWarnings      = 100 // warnings that can be open at the same time
	warningRoomTopic = "Warnings of the servers, for administrators"
)

// warning is a warning that was posted and is not yet resolved.
type warning struct {
	index       uint64 // log index of the entry that posted it
	topic, text string
}

// Warn posts a warning to the administrators, unless one with this topic is open. If Text is empty, it resolves the
// open warning instead. A new warning is rejected with E_NO_SUCH_USER if there is no administrator.
type Warn struct {
	Topic string // identifies the problem, and stays the same when numbers in the text change
	Text  string
	// Date is the wall-clock time on the reporting server. It is needed because the leader learns the date only from
	// client calls.
	Date int64
}

func (Warn) info() Info {
	return Info{Kind: 50, Name: "warn", Level: Teams, From: FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true, Background: true}
}

func (c Warn) fields(v *codec.Visitor) Command {
	v.Text(&c.Topic, &c.Text)
	v.Signed(&c.Date)
	return c
}

func (c Warn) apply(s *State, x execution) {
	x.at.Date = c.Date
	switch i := s.warnings.find(c.Topic); {
	case c.Text == "" && i >= 0:
		s.warnings.resolve(x.at, i, x.out)
	case c.Text != "" && i < 0:
		s.warnings.open(x.at, warning{x.at.Index, strings.Clone(c.Topic), strings.Clone(c.Text)}, x.out)
	}
}

func (c Warn) audit(*Outcome) string {
	if c.Text == "" {
		return "ended the warning " + chars.Quote(c.Topic)
	}
	return "warned the administrators: " + chars.Quote(c.Text)
}

// Warnings returns the topics of the open warnings.
func (ws *Warnings) Warnings() (topics []string) {
	for _, w := range ws.active {
		topics = append(topics, w.topic)
	}
	return topics
}

func (ws *Warnings) find(topic string) int {
	return slices.IndexFunc(ws.active, func(w warning) bool { return w.topic == topic })
}

func (ws *Warnings) refuse(w warning) Code {
	switch {
	case w.text == "" || !validText(w.topic) || !validText(w.text):
		return BadText
	case max(len(w.topic), len(w.text)) > MaxWarning || len(ws.active) >= ws.s.sizes.Warnings:
		return TooLarge
	}
	return OK
}

func (ws *Warnings) open(at Stamp, w warning, out *Outcome) {
	if out.Result.Code = ws.refuse(w); out.Result.Code != OK {
		return
	}
	if !ws.s.notifyAdmins(at, "Warning: "+w.text, out) {
		out.Result.Code = NoSuchUser
		return
	}
	ws.add(w)
}

func (ws *Warnings) add(w warning) {
	ws.active = append(ws.active, w)
	ws.s.touchRow(warningTable, rowKey{w.index})
}

func (ws *Warnings) resolve(at Stamp, i int, out *Outcome) {
	w := ws.active[i]
	ws.active = slices.Delete(ws.active, i, i+1)
	ws.s.touchRow(warningTable, rowKey{w.index})
	if w.topic == RuleWarningTopic {
		w.text += ws.s.sso.closeRuleWarning()
	}
	ws.s.notifyAdmins(at, "Resolved: "+w.text, out)
}

// repeatWarnings posts the open server warnings again if the account has just become an active administrator, because
// the warning room hides its history from new members. A log entry writes at most one message, so warnings that do not
// fit are only counted.
func (ws *Warnings) repeatWarnings(x execution, a *account) {
	if x.at.Level < levelRepeatedWarnings || !a.receivesWarnings() || len(ws.active) == 0 {
		return
	}
	text := "Still open, repeated for a new administrator:"
	for i, w := range ws.active {
		line := "\nWarning: " + w.text
		rest := fmt.Sprintf("\n`parleyd status` shows %d more.", len(ws.active)-i)
		if i > 0 && len(text)+len(line)+len(rest) > ws.s.settings.MaxBody {
			text += rest
			break
		}
		text += line
	}
	result := x.out.Result
	ws.s.notifyAdmins(x.at, text, x.out)
	x.out.Result = result
}

func (a *account) receivesWarnings() bool { return a.admin && !a.suspended }

// notifyAdmins posts to WarningRoom, and reports whether there is an administrator to read it. It first makes the
// unsuspended administrators the room's only members. That removes invited users, and also former administrators, whom
// a demotion does not remove below feature level 9.
func (s *State) notifyAdmins(at Stamp, text string, out *Outcome) bool {
	if !slices.ContainsFunc(s.byKey, (*account).receivesWarnings) {
		return false
	}
	r := s.rooms.find(Where{Name: WarningRoom})
	if r == nil { // this is the first warning, or the room was archived
		r = s.rooms.createEmpty(at, WarningRoom)
		r.private = true
		r.topic = warningRoomTopic
	}
	for _, a := range s.byKey { // add members first, because a private room is archived when it becomes empty
		if a.receivesWarnings() && r.member(a) == nil && len(r.members) < maxMembersUpperBound {
			s.emitJoined(at, s.rooms.join(r, a), out)
		}
	}
	for _, m := range slices.Clone(r.members) {
		if !m.account.receivesWarnings() {
			s.emitLeft(at, m, true, out)
			s.rooms.leave(at, m, out)
		}
	}
	if r.archived { // the room was full of non-administrators, and was archived when they left
		return s.notifyAdmins(at, text, out)
	}
	s.postToRoom(at, r, &account{}, Message{Body: s.noticeText(text)}, out) // UID 0 is shown as "system"
	return true
}

// removeNonAdminsFromWarningRooms removes all non-administrators from WarningRoom and its archived predecessors, from
// feature level 9 on. It removes all of them because a demoted user may have invited a second account or a bot.
func (s *State) removeNonAdminsFromWarningRooms(x execution) {
	if s.level < levelWarningsForAdmins {
		return
	}
	for r := range s.rooms.each {
		if r.key != WarningRoom {
			continue
		}
		for _, m := range slices.Clone(r.members) {
			if !m.account.admin {
				s.emitLeft(x.at, m, true, x.out)
				s.rooms.leave(x.at, m, x.out)
			}
		}
	}
}

var warningTable = &row.Table{
	Name: "warning", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(warning)),
}

func (w *warning) columns(c *columnVisitor) {
	c.number("told", &w.index)
	c.text("topic", &w.topic)
	c.text("text", &w.text)
}

var warningState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: warningTable, check: checkedElsewhere,
	forget:  outlivesAccounts,
	loadRow: func(s *State, v []row.Value) error { return s.warnings.load(v) }, level: Teams,
	rows: func(s *State, each func(row.Row)) {
		for _, w := range s.warnings.active {
			each(w.row())
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		i, found := slices.BinarySearchFunc(s.warnings.active, key[0], func(w warning, index uint64) int {
			return cmp.Compare(w.index, index)
		})
		if !found {
			return row.Row{}, false
		}
		return s.warnings.active[i].row(), true
	},
	restore: restoresAsInBackup,
}

func (w warning) row() row.Row { return rowOf(warningTable, &w) }

func (ws *Warnings) load(v []row.Value) error {
	var w warning
	readRow(v, &w)
	if ws.refuse(w) != OK || ws.find(w.topic) >= 0 {
		return fmt.Errorf("the warning of entry %d has a bad text or another's topic, or is one too many", w.index)
	}
	ws.active = append(ws.active, w)
	return nil
}

// WarningDebouncer debounces warnings and their resolutions. Every server has one and passes it the cluster's status
// once per Interval, so a new leader knows how long a problem has lasted. Only the leader submits the resulting
// commands, except for the report after an outage.
//
// A warning is posted once its problem has lasted for Threshold, and is resolved once the problem has been absent for a
// tenth of that. Shorter gaps are ignored, so a flapping server produces a single warning.
type WarningDebouncer struct {
	Threshold time.Duration

	hasObserved    bool
	lastObservedAt time.Duration
	problems       []observedProblem
	outageDuration time.Duration // how long the latest calls to Observe have seen no majority
}

// maxObservationGap is the longest gap between calls to Observe across which a problem counts as continuous.
const maxObservationGap = time.Minute

// observedProblem records when a problem that may still exist was first and last observed.
type observedProblem struct {
	topic       string
	since, last time.Duration
}

// HealthSample is the cluster's status at one moment.
type HealthSample struct {
	Now      time.Duration // read from this server's monotonic clock
	Problems []Warn        // current problems. A topic starts with its server's name and a space, if it has a server
	// UnresponsiveServers lists the servers that did not respond, or that are still catching up or crashing repeatedly.
	// Their warnings stay open, because a server's crash does not resolve a problem such as a full disk.
	UnresponsiveServers []string
	OpenTopics          []string // topics of the open warnings, from Warnings.Warnings
	IsLeader            bool     // this server leads, and a majority follows it

	NoMajority bool          // no leader has a majority
	LeaderFor  time.Duration // how long the current leader has led, unless NoMajority is set
}

// Interval returns how often Observe should be called.
func (w *WarningDebouncer) Interval() time.Duration { return min(w.Threshold/40, maxObservationGap/4) }

// Observe takes one observation of the cluster's status, and returns the Warn commands that should now be submitted to
// post or resolve warnings. A command that has no effect is returned again: a warning after another period of
// Threshold, and a resolution at the next call.
func (w *WarningDebouncer) Observe(l HealthSample) (due []Warn) {
	if !w.hasObserved || l.Now-w.lastObservedAt > maxObservationGap { // earlier observations are missing or too old
		w.problems = nil
		w.lastObservedAt = l.Now
		for _, topic := range l.OpenTopics {
			w.observe(topic, l.Now)
		}
	}
	due = w.reportOutage(l)
	w.hasObserved = true
	w.lastObservedAt = l.Now
	for _, topic := range l.OpenTopics {
		if server, _, _ := strings.Cut(topic, " "); slices.Contains(l.UnresponsiveServers, server) {
			w.observe(topic, l.Now)
		}
	}
	for _, seen := range l.Problems {
		if s := w.observe(seen.Topic, l.Now); l.IsLeader && l.Now-s.since >= w.Threshold &&
			!slices.Contains(l.OpenTopics, seen.Topic) {
			due = append(due, seen)
			s.since = l.Now
		}
	}
	w.problems = slices.DeleteFunc(w.problems, func(s observedProblem) bool { return l.Now-s.last >= w.Threshold/10 })
	for _, topic := range l.OpenTopics {
		if l.IsLeader && w.find(topic) == nil {
			due = append(due, Warn{Topic: topic})
		}
	}
	return due
}

// minReportedOutage is the minimum outage that is reported. It is longer than an election takes.
const minReportedOutage = 10 * time.Second

// reportOutage reports a period without a majority after it has ended, because no warning could be committed during it.
// Any server may report it, because the new leader may have been down. If the leader has led for more than half of that
// period, only this server was disconnected, and nothing is reported.
func (w *WarningDebouncer) reportOutage(l HealthSample) []Warn {
	lasted := w.outageDuration
	if l.NoMajority {
		w.outageDuration += l.Now - w.lastObservedAt
		return nil
	}
	w.outageDuration = 0
	if lasted < max(w.Threshold, minReportedOutage) || l.LeaderFor > lasted/2 {
		return nil
	}
	return []Warn{{Topic: "cluster outage",
		Text: "the cluster had no majority for " + lasted.Round(time.Second).String() +
			", so nobody could send, and the posts of webhooks were refused. The logs of the servers say why"}}
}

func (w *WarningDebouncer) find(topic string) *observedProblem {
	if i := slices.IndexFunc(w.problems, func(s observedProblem) bool { return s.topic == topic }); i >= 0 {
		return &w.problems[i]
	}
	return nil
}

func (w *WarningDebouncer) observe(topic string, now time.Duration) *observedProblem {
	if w.find(topic) == nil {
		w.problems = append(w.problems, observedProblem{topic: topic, since: now})
	}
	s := w.find(topic)
	s.last = now
	return s
}
