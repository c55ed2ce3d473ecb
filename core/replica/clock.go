package replica

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
)

// A replica has no wall clock. Each call brings the date, and for all else it asks its shell, here and nowhere else.
//
// One wall clock can be wrong. So before the leader does anything that is bound to a date, it asks all voters for theirs, in a round.
// The majority's date is the highest one that a quorum has reached in that round. A minority of clocks can neither advance it, nor hold
// it back while the others answer. No reading is counted on from, so this rests on no assumption about the speed of clocks.

// ClockQuery asks the shell for the wall clock, and about some time zones. One is out at a time.
type ClockQuery struct {
	Zones  []string
	Around int64 // if it is not 0, the answer also has the zones' Rules around this date
}

// ZonesBeforeMs and ZonesAfterMs say how far ZoneRules must reach from ClockQuery.Around. That covers a monthly repetition.
const (
	ZonesBeforeMs int64 = 3 * dayMs
	ZonesAfterMs  int64 = 40 * dayMs

	dayMs = 24 * 3600 * 1000
)

// ClockRead answers a ClockQuery. Zones that the shell does not know are left out.
type ClockRead struct {
	Date    int64 // Unix milliseconds
	Offsets []ZoneOffset
}

func (ClockRead) isInput() {}

// ZoneOffset says how many minutes a time zone is east of UTC now.
type ZoneOffset struct {
	Zone    string
	Minutes int

	Rules *ZoneRules // nil without ClockQuery.Around
}

// ZoneRules has the offsets of a zone over some time.
type ZoneRules struct {
	Spans []ZoneSpan // at least one, in order. The first also stands for all dates before it
}

// ZoneSpan says how many seconds a zone is east of UTC from a date on.
type ZoneSpan struct {
	From    int64
	Seconds int
}

// offsetSec is for chat.Repeat.Next.
func (z *ZoneRules) offsetSec(date int64) int {
	i := len(z.Spans) - 1
	for i > 0 && z.Spans[i].From > date {
		i--
	}
	return z.Spans[i].Seconds
}

// ClockMessage is the leader's question for a voter's wall clock, or the answer.
type ClockMessage struct {
	Round  uint64
	Date   int64 // in an answer: read after the question came
	Answer bool
}

// wallClock is all that a replica knows of wall clocks and zones. No list in it is changed in place, so a copy is a clone.
type wallClock struct {
	wanted clockNeeds // of the next ClockQuery
	asked  clockNeeds // of the one that is out …
	out    bool       // … if one is

	leaderClock
}

type leaderClock struct {
	pace  roundPace
	local localTimes

	rules       []ZoneOffset // without Rules: the shell does not know the zone
	rulesAround int64

	round clockRound
}

// clockNeeds says who waits for a ClockQuery.
type clockNeeds struct {
	local  []string // zones for localTime, sorted
	rules  []string // zones for zone, …
	around int64    // … around this date
	askers []asker
}

// asker is a leader that waits for this replica's date. It may be this replica.
type asker struct {
	leader raft.ID
	round  uint64
}

// roundPace adapts the life of rounds to slow links, with raft.Config.Adaptive.
type roundPace struct {
	life time.Duration // of the current round, if that is longer than usual
	took time.Duration // until a quorum had responded; 0: none has
	late bool          // a response missed its round
}

// next is the pace of the following round. Only late responses lengthen a round, because silence may be an outage.
func (p roundPace) next(m *Machine) roundPace {
	switch {
	case !m.cfg.Raft.Adaptive:
		return roundPace{}
	case p.took != 0:
		p.life = 2 * p.took
	case p.late:
		p.life = 2 * roundLife(m)
	}
	return roundPace{life: min(p.life, longestRound)}
}

// localTimes is the last answer for the notifier.
type localTimes struct {
	read     ClockRead
	readAt   time.Duration
	covered  []string // the zones that it was asked for; nil: there is no answer yet
	needed   []string // since the last endLocalTimes …
	outdated bool     // … and whether the answer was too old, or lacked one of them
}

// clockRound has the answers to one question.
type clockRound struct {
	id      uint64 // the term, and a count. 0: there was no round yet
	began   time.Duration
	answers []clockAnswer
}

type clockAnswer struct {
	from raft.ID
	date int64
}

const (
	// clockGoodFor is how long the leader goes without a new reading. Within that time it notices summer time, and clocks that were set.
	clockGoodFor = 10 * time.Second

	roundWait   = 100 * time.Millisecond // for the last voters, whose clocks may be the right ones
	minRoundGap = 20 * time.Millisecond  // the shortest time between two rounds

	longestRound = 8 * time.Second // a round trip of a second, with retransmissions

	maxKnownZones = 1024 // more than there are
)

// roundLife is how long the answers of a round count, from its beginning. A longer election timeout means slow links.
func roundLife(m *Machine) time.Duration { return max(time.Second, m.cfg.Raft.Base, m.wall.pace.life) }

// ask gives the shell a query, if somebody waits and none is out.
func (c *wallClock) ask(out *Output) {
	w := &c.wanted
	if c.out || len(w.local)+len(w.rules)+len(w.askers) == 0 {
		return
	}
	zones := slices.Concat(w.local, w.rules)
	slices.Sort(zones)
	out.Clock = &ClockQuery{Zones: slices.Compact(zones), Around: w.around}
	c.asked = c.wanted
	c.wanted = clockNeeds{}
	c.out = true
}

// read takes the shell's answer.
func (c *wallClock) read(m *Machine, in ClockRead, out *Output) {
	asked := c.asked
	c.asked = clockNeeds{}
	c.out = false
	if m.knowsEveryday() {
		m.date = in.Date
	}
	if asked.local != nil {
		c.local = localTimes{read: in, readAt: m.now, covered: asked.local}
		m.notifier.Wake()
	}
	if asked.rules != nil {
		c.keepRules(asked, in)
		m.scheduler.clockRead()
	}
	for _, a := range asked.askers {
		answer := &ClockMessage{Round: a.round, Date: in.Date, Answer: true}
		if a.leader == m.cfg.Raft.ID {
			c.hear(m, a.leader, answer)
		} else {
			out.Sends = append(out.Sends, PeerMessage{From: m.cfg.Raft.ID, To: a.leader, Clock: answer})
		}
	}
}

func findZone(list []ZoneOffset, name string) (ZoneOffset, bool) {
	if i := slices.IndexFunc(list, func(z ZoneOffset) bool { return z.Zone == name }); i >= 0 {
		return list[i], true
	}
	return ZoneOffset{Zone: name}, false
}

// localTime returns the date by this replica's own clock, and a zone's offset in minutes. fallback serves if the shell does not know
// the zone. While known is false, the shell has to be asked first: see endLocalTimes.
func (c *wallClock) localTime(m *Machine, zone string, fallback int) (date int64, offset int, known bool) {
	l := &c.local
	if i, found := slices.BinarySearch(l.needed, zone); !found {
		l.needed = slices.Insert(slices.Clip(l.needed), i, zone)
	}
	if _, covered := slices.BinarySearch(l.covered, zone); !covered || m.now-l.readAt >= clockGoodFor {
		l.outdated = true
		return 0, 0, false
	}
	if z, found := findZone(l.read.Offsets, zone); found {
		fallback = z.Minutes
	}
	return l.read.Date + (m.now - l.readAt).Milliseconds(), fallback, true
}

// endLocalTimes has the shell asked for all zones that were needed since the last call, if one of them was not known.
func (c *wallClock) endLocalTimes() {
	if c.local.outdated && c.asked.local == nil {
		c.wanted.local = c.local.needed
	}
	c.local.needed = nil
	c.local.outdated = false
}

// zone returns the rules of a zone around a date, or nil if the shell does not know it. While known is false, the shell is being asked.
func (c *wallClock) zone(name string, date int64) (rules *ZoneRules, known bool) {
	isNear := max(date-c.rulesAround, c.rulesAround-date) < dayMs
	if z, found := findZone(c.rules, name); found && isNear {
		return z.Rules, true
	}
	w := &c.wanted
	if !slices.Contains(w.rules, name) && !slices.Contains(c.asked.rules, name) {
		w.rules = append(slices.Clip(w.rules), name)
	}
	if len(w.rules) > 0 {
		w.around = date
		if isNear && c.rules != nil { // so the answer can be added to the others
			w.around = c.rulesAround
		}
	}
	return nil, false
}

func (c *wallClock) keepRules(asked clockNeeds, in ClockRead) {
	if asked.around != c.rulesAround || len(c.rules) >= maxKnownZones {
		c.rules = nil
	}
	c.rulesAround = asked.around
	for _, name := range asked.rules {
		z, _ := findZone(in.Offsets, name)
		c.rules = append(slices.Clip(c.rules), z)
	}
}

// beginRound asks all voters for their dates.
func (c *wallClock) beginRound(m *Machine, out *Output) {
	c.pace = c.pace.next(m)
	c.round = clockRound{id: max(c.round.id, uint64(m.role.Term)<<32) + 1, began: m.now}
	self := m.cfg.Raft.ID
	question := &ClockMessage{Round: c.round.id}
	members := m.raft.Members()
	for _, s := range members.Servers {
		if s.ID != self && members.Votes(s.ID) {
			out.Sends = append(out.Sends, PeerMessage{From: self, To: s.ID, Clock: question})
		}
	}
	c.hear(m, self, question)
}

// hear takes a question or an answer. Any replica answers any other, because an answer only says what time it is.
func (c *wallClock) hear(m *Machine, from raft.ID, msg *ClockMessage) {
	r := &c.round
	switch {
	case !msg.Answer:
		others := slices.DeleteFunc(slices.Clone(c.wanted.askers), func(a asker) bool { return a.leader == from && a.round <= msg.Round })
		if !slices.ContainsFunc(others, func(a asker) bool { return a.leader == from }) {
			c.wanted.askers = append(others, asker{from, msg.Round})
		}
	case msg.Round == r.id && m.now < r.began+roundLife(m) && !r.hasAnswered(from):
		r.answers = append(slices.Clip(r.answers), clockAnswer{from, msg.Date})
		if c.pace.took == 0 && m.raft.Members().Quorum(r.hasAnswered) {
			c.pace.took = max(m.now-r.began, 1)
			c.pace.life = min(c.pace.life, 2*c.pace.took)
		}
		m.scheduler.clockRead()
	case !r.hasAnswered(from):
		c.pace.late = true
	}
}

func (r *clockRound) hasAnswered(voter raft.ID) bool {
	return slices.ContainsFunc(r.answers, func(a clockAnswer) bool { return a.from == voter })
}

func (r *clockRound) hasReached(voter raft.ID, date int64) bool {
	return slices.ContainsFunc(r.answers, func(a clockAnswer) bool { return a.from == voter && a.date >= date })
}

// agreed returns the highest date that a quorum has answered, or 0.
func (r *clockRound) agreed(members *raft.Members) (date int64) {
	for _, a := range r.answers {
		if a.date > date && members.Quorum(func(id raft.ID) bool { return r.hasReached(id, a.date) }) {
			date = a.date
		}
	}
	return date
}

func (r *clockRound) isComplete(members *raft.Members) bool {
	return !slices.ContainsFunc(members.Servers, func(s raft.Server) bool { return members.Votes(s.ID) && !r.hasAnswered(s.ID) })
}

// majorityDate returns the date of the last round. It is 0 while no quorum has answered. usableIn is how long the leader still has to
// wait for the other voters, or never if the round is too old.
func (c *wallClock) majorityDate(m *Machine) (date int64, usableIn time.Duration) {
	r := &c.round
	members := m.raft.Members()
	switch date = r.agreed(members); {
	case date == 0 || m.now >= r.began+roundLife(m):
		return date, never
	case r.isComplete(members):
		return date, 0
	}
	return date, max(r.began+roundWait-m.now, 0)
}

// nextRoundAt is when to ask again whether the majority has reached a date. With 0, it is when the last round stops counting.
func (c *wallClock) nextRoundAt(m *Machine, date int64) time.Duration {
	r := &c.round
	members := m.raft.Members()
	until := func(from int64) time.Duration {
		return time.Duration(min(date-from, clockGoodFor.Milliseconds())) * time.Millisecond
	}
	agreed := r.agreed(members)
	switch {
	case r.id == 0:
		return m.now
	case agreed == 0 || date == 0:
		return r.began + roundLife(m)
	case r.isComplete(members):
		return r.began + max(until(agreed), minRoundGap)
	}
	wait := max(until(agreed), roundWait)
	for _, a := range r.answers { // with the missing voters, this clock may be in the majority
		wait = min(wait, max(until(min(a.date, date)), roundLife(m)))
	}
	return r.began + wait
}

// deposed forgets what only a leader knows. A query stays out until the shell answers it.
func (c *wallClock) deposed() {
	c.leaderClock = leaderClock{}
	c.wanted = clockNeeds{askers: c.wanted.askers}
	c.asked = clockNeeds{askers: c.asked.askers}
}

// summary is for Machine.Hash. It is empty as long as no leader asks for the majority's date.
func (c *wallClock) summary() string {
	if c.round.id == 0 && len(c.wanted.askers)+len(c.asked.askers) == 0 {
		return ""
	}
	return fmt.Sprint(c.wanted, c.asked, c.out, len(c.rules), c.rulesAround, c.round)
}
