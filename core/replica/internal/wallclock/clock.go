package wallclock

import (
	"fmt"
	"slices"
	"time"

	"parley/core/raft"
	"parley/core/replica/internal/part"
)

// Host is the interface through which the Clock reads the replica's state, sends messages and announces new readings.
type Host interface {
	// Now returns the monotonic time of the current step.
	Now() time.Duration
	// Members returns the membership that is in force.
	Members() *raft.Members
	// Send sends a message to a peer, which passes it to Hear. The message may be lost.
	Send(to raft.ID, msg *ClockMessage)
	// LocalTimesChanged is called when LocalTime has new results.
	LocalTimesChanged()
	// DatesChanged is called when MajorityDate or Zone may have a new result.
	DatesChanged()
}

// Config contains the settings that are fixed while a replica runs.
type Config struct {
	ID   raft.ID
	Base time.Duration // the Raft election timeout
}

// Clock holds a replica's cached dates and time zones. Its slices are never modified in place, so copying a Clock
// clones it.
type Clock struct {
	cfg Config

	nextQueryNeeds queryNeeds // what the next ClockQuery must cover
	openQueryNeeds queryNeeds // what the open ClockQuery covers
	queryOpen      bool

	leaderState
}

// New returns a Clock that has not been read yet.
func New(cfg Config) Clock { return Clock{cfg: cfg} }

type leaderState struct {
	timing     roundTiming
	localTimes localTimeCache

	// zoneRules caches the rules of time zones. An element's Rules field is nil if the system does not know the zone.
	zoneRules   []ZoneOffset
	rulesAround int64

	round clockRound
}

// queryNeeds lists the time zones and the leaders' date requests that are waiting for a reading of the wall clock.
type queryNeeds struct {
	localTimeZones  []string // time zones whose current offset is needed, sorted
	ruleZones       []string // time zones whose full rules are needed
	rulesAroundDate int64    // the date around which the zones' rules are needed
	requests        []dateRequest
}

// dateRequest is a leader's pending request for this replica's date. The leader may be this replica.
type dateRequest struct {
	leader raft.ID
	round  uint64
}

// roundTiming adapts to slow links how long the leader accepts responses when it polls the voters' clocks.
type roundTiming struct {
	lifetime        time.Duration // lifetime of the current round, if it is longer than the default
	quorumLatency   time.Duration // time until a quorum had responded; 0 if none has yet
	hadLateResponse bool          // a response arrived after its round had expired
}

// nextTiming returns the timing for the next poll of the voters' clocks. Slow or late responses lengthen a poll.
// Missing responses do not, because they may indicate an outage.
func (c *Clock) nextTiming() roundTiming {
	p := c.timing
	switch {
	case p.quorumLatency != 0:
		p.lifetime = 2 * p.quorumLatency
	case p.hadLateResponse:
		p.lifetime = 2 * c.roundLifetime()
	}
	return roundTiming{lifetime: min(p.lifetime, longestRound)}
}

// localTimeCache holds the last clock reading for LocalTime.
type localTimeCache struct {
	read   ClockRead
	readAt time.Duration
	// coveredZones lists the time zones that the reading was requested for. It is nil before the first reading.
	coveredZones []string
	neededZones  []string // the zones passed to LocalTime since the last EndLocalTimes
	outdated     bool     // the reading was too old, or did not cover one of the needed zones
}

// clockRound collects the voters' responses to one request for their dates.
type clockRound struct {
	// id identifies the poll. It consists of the term in the high 32 bits and a counter, and is 0 before the first
	// poll.
	id        uint64
	startedAt time.Duration
	responses []clockResponse
}

type clockResponse struct {
	from raft.ID
	date int64
}

const (
	// readingLifetime is the longest time for which the leader relies on a clock reading. It bounds the delay in
	// noticing a daylight saving change or a clock adjustment.
	readingLifetime = 10 * time.Second

	// roundWait is how long a poll of the voters' clocks waits for the remaining voters, whose clocks may be the
	// correct ones.
	roundWait = 100 * time.Millisecond
	// minRoundGap is the shortest time between two polls of the voters' clocks.
	minRoundGap = 20 * time.Millisecond

	// longestRound limits how long a poll accepts responses. It allows for a one-second round trip with
	// retransmissions.
	longestRound = 8 * time.Second

	maxKnownZones = 1024 // more than the number of existing time zones
)

// roundLifetime returns how long the responses to a poll of the voters' clocks count, measured from its start. It grows
// with the election timeout, because a long timeout indicates slow links.
func (c *Clock) roundLifetime() time.Duration { return max(time.Second, c.cfg.Base, c.timing.lifetime) }

// NextQuery returns the next request for the wall clock and time zones that the I/O layer should serve. It returns nil if
// nothing is needed or a request is already open.
func (c *Clock) NextQuery() *ClockQuery {
	w := &c.nextQueryNeeds
	if c.queryOpen || len(w.localTimeZones)+len(w.ruleZones)+len(w.requests) == 0 {
		return nil
	}
	zones := slices.Concat(w.localTimeZones, w.ruleZones)
	slices.Sort(zones)
	query := &ClockQuery{Zones: slices.Compact(zones), Around: w.rulesAroundDate}
	c.openQueryNeeds = c.nextQueryNeeds
	c.nextQueryNeeds = queryNeeds{}
	c.queryOpen = true
	return query
}

// Read handles the shell's response to the open query.
func (c *Clock) Read(h Host, in ClockRead) {
	asked := c.openQueryNeeds
	c.openQueryNeeds = queryNeeds{}
	c.queryOpen = false
	if asked.localTimeZones != nil {
		c.localTimes = localTimeCache{read: in, readAt: h.Now(), coveredZones: asked.localTimeZones}
		h.LocalTimesChanged()
	}
	if asked.ruleZones != nil {
		c.cacheRules(asked, in)
		h.DatesChanged()
	}
	for _, a := range asked.requests {
		answer := &ClockMessage{Round: a.round, Date: in.Date, Answer: true}
		if a.leader == c.cfg.ID {
			c.Hear(h, a.leader, answer)
		} else {
			h.Send(a.leader, answer)
		}
	}
}

func findZone(list []ZoneOffset, name string) (ZoneOffset, bool) {
	if i := slices.IndexFunc(list, func(z ZoneOffset) bool { return z.Zone == name }); i >= 0 {
		return list[i], true
	}
	return ZoneOffset{Zone: name}, false
}

// LocalTime returns the date according to this replica's own clock, and a zone's offset in minutes. The offset is
// fallback if the shell does not know the zone. If known is false, the shell must be asked first: see EndLocalTimes.
func (c *Clock) LocalTime(h Host, zone string, fallback int) (date int64, offset int, known bool) {
	l := &c.localTimes
	if i, found := slices.BinarySearch(l.neededZones, zone); !found {
		l.neededZones = slices.Insert(slices.Clip(l.neededZones), i, zone)
	}
	if _, covered := slices.BinarySearch(l.coveredZones, zone); !covered || h.Now()-l.readAt >= readingLifetime {
		l.outdated = true
		return 0, 0, false
	}
	if z, found := findZone(l.read.Offsets, zone); found {
		fallback = z.Minutes
	}
	return l.read.Date + (h.Now() - l.readAt).Milliseconds(), fallback, true
}

// EndLocalTimes schedules a query for all zones passed to LocalTime since the last call, if any of them was not known.
func (c *Clock) EndLocalTimes() {
	if c.localTimes.outdated && c.openQueryNeeds.localTimeZones == nil {
		c.nextQueryNeeds.localTimeZones = c.localTimes.neededZones
	}
	c.localTimes.neededZones = nil
	c.localTimes.outdated = false
}

// ExtendLocalTimes schedules a query for the time zones passed to LocalTime, as EndLocalTimes does, but also keeps the
// zones that are already known or requested. The mailer uses it, because otherwise the mailer and the notifier would
// keep replacing each other's zones.
func (c *Clock) ExtendLocalTimes(now time.Duration) {
	if l := &c.localTimes; l.outdated {
		zones := slices.Concat(l.neededZones, c.nextQueryNeeds.localTimeZones)
		if now-l.readAt < readingLifetime {
			zones = append(zones, l.coveredZones...)
		}
		slices.Sort(zones)
		l.neededZones = slices.Compact(zones)
	}
	c.EndLocalTimes()
}

// Zone returns the rules of a zone around a date, or nil if the shell does not know the zone. If known is false, the
// next query asks for the rules.
func (c *Clock) Zone(name string, date int64) (rules *ZoneRules, known bool) {
	isNear := max(date-c.rulesAround, c.rulesAround-date) < dayMs
	if z, found := findZone(c.zoneRules, name); found && isNear {
		return z.Rules, true
	}
	w := &c.nextQueryNeeds
	if !slices.Contains(w.ruleZones, name) && !slices.Contains(c.openQueryNeeds.ruleZones, name) {
		w.ruleZones = append(slices.Clip(w.ruleZones), name)
	}
	if len(w.ruleZones) > 0 {
		w.rulesAroundDate = date
		// Query around the same date as before, so that the result can be added to the cached rules.
		if isNear && c.zoneRules != nil {
			w.rulesAroundDate = c.rulesAround
		}
	}
	return nil, false
}

func (c *Clock) cacheRules(asked queryNeeds, in ClockRead) {
	if asked.rulesAroundDate != c.rulesAround || len(c.zoneRules) >= maxKnownZones {
		c.zoneRules = nil
	}
	c.rulesAround = asked.rulesAroundDate
	for _, name := range asked.ruleZones {
		z, _ := findZone(in.Offsets, name)
		c.zoneRules = append(slices.Clip(c.zoneRules), z)
	}
}

// BeginRound asks all voters for their dates. The caller must be the leader of the term.
func (c *Clock) BeginRound(h Host, term raft.Term) {
	c.timing = c.nextTiming()
	c.round = clockRound{id: max(c.round.id, uint64(term)<<32) + 1, startedAt: h.Now()}
	self := c.cfg.ID
	question := &ClockMessage{Round: c.round.id}
	members := h.Members()
	for _, s := range members.Servers {
		if s.ID != self && members.Votes(s.ID) {
			h.Send(s.ID, question)
		}
	}
	c.Hear(h, self, question)
}

// Hear handles a leader's request for this replica's wall clock, or a voter's response. Any replica responds to any
// other, because a response only states the time.
func (c *Clock) Hear(h Host, from raft.ID, msg *ClockMessage) {
	r := &c.round
	switch {
	case !msg.Answer:
		others := slices.DeleteFunc(slices.Clone(c.nextQueryNeeds.requests), func(a dateRequest) bool {
			return a.leader == from && a.round <= msg.Round
		})
		if !slices.ContainsFunc(others, func(a dateRequest) bool { return a.leader == from }) {
			c.nextQueryNeeds.requests = append(others, dateRequest{from, msg.Round})
		}
	case msg.Round == r.id && h.Now() < r.startedAt+c.roundLifetime() && !r.hasResponded(from):
		r.responses = append(slices.Clip(r.responses), clockResponse{from, msg.Date})
		if c.timing.quorumLatency == 0 && h.Members().Quorum(r.hasResponded) {
			c.timing.quorumLatency = max(h.Now()-r.startedAt, 1)
			c.timing.lifetime = min(c.timing.lifetime, 2*c.timing.quorumLatency)
		}
		h.DatesChanged()
	case !r.hasResponded(from):
		c.timing.hadLateResponse = true
	}
}

func (r *clockRound) hasResponded(voter raft.ID) bool {
	return slices.ContainsFunc(r.responses, func(a clockResponse) bool { return a.from == voter })
}

func (r *clockRound) hasReached(voter raft.ID, date int64) bool {
	return slices.ContainsFunc(r.responses, func(a clockResponse) bool { return a.from == voter && a.date >= date })
}

// quorumDate returns the highest date that the clocks of a quorum have reached in this round, or 0.
func (r *clockRound) quorumDate(members *raft.Members) (date int64) {
	for _, a := range r.responses {
		if a.date > date && members.Quorum(func(id raft.ID) bool { return r.hasReached(id, a.date) }) {
			date = a.date
		}
	}
	return date
}

func (r *clockRound) isComplete(members *raft.Members) bool {
	return !slices.ContainsFunc(members.Servers, func(s raft.Server) bool {
		return members.Votes(s.ID) && !r.hasResponded(s.ID)
	})
}

// MajorityDate returns the date that a majority of the voters' clocks had reached in the last poll, or 0 if no quorum
// has responded. usableIn is how long the leader must still wait for the other voters, or part.Never if the poll has no
// date or is too old.
func (c *Clock) MajorityDate(h Host) (date int64, usableIn time.Duration) {
	r := &c.round
	members := h.Members()
	switch date = r.quorumDate(members); {
	case date == 0 || h.Now() >= r.startedAt+c.roundLifetime():
		return date, part.Never
	case r.isComplete(members):
		return date, 0
	}
	return date, max(r.startedAt+roundWait-h.Now(), 0)
}

// MajorityDateAtMost returns the lowest date that a quorum's clocks had not passed in the last poll, or 0. That is an
// upper bound on the majority's date at the time of the poll. It can be later than MajorityDate if voters are missing,
// and a minority of slow clocks cannot lower it.
func (c *Clock) MajorityDateAtMost(h Host) (date int64) {
	r := &c.round
	for _, a := range r.responses {
		isBehind := func(id raft.ID) bool { return r.hasResponded(id) && !r.hasReached(id, a.date+1) }
		if (date == 0 || a.date < date) && h.Members().Quorum(isBehind) {
			date = a.date
		}
	}
	return date
}

// NextRoundAt returns when to poll the voters' clocks again to see whether a majority has reached the given date. For
// date 0, it returns when the last poll expires.
func (c *Clock) NextRoundAt(h Host, date int64) time.Duration {
	r := &c.round
	members := h.Members()
	until := func(from int64) time.Duration {
		return time.Duration(min(date-from, readingLifetime.Milliseconds())) * time.Millisecond
	}
	agreed := r.quorumDate(members)
	switch {
	case r.id == 0:
		return h.Now()
	case agreed == 0 || date == 0:
		return r.startedAt + c.roundLifetime()
	case r.isComplete(members):
		return r.startedAt + max(until(agreed), minRoundGap)
	}
	wait := max(until(agreed), roundWait)
	// If the missing voters responded, this clock could be part of the majority, so ask again when it reaches the date.
	for _, a := range r.responses {
		wait = min(wait, max(until(min(a.date, date)), c.roundLifetime()))
	}
	return r.startedAt + wait
}

// Deposed discards the state that only a leader needs. A query remains open until the shell responds to it.
func (c *Clock) Deposed() {
	c.leaderState = leaderState{}
	c.nextQueryNeeds = queryNeeds{requests: c.nextQueryNeeds.requests}
	c.openQueryNeeds = queryNeeds{requests: c.openQueryNeeds.requests}
}

// Summary describes the state for the replica's hash. It is empty unless a leader has asked for the majority's date.
func (c *Clock) Summary() string {
	if c.round.id == 0 && len(c.nextQueryNeeds.requests)+len(c.openQueryNeeds.requests) == 0 {
		return ""
	}
	return fmt.Sprint(c.nextQueryNeeds, c.openQueryNeeds, c.queryOpen, len(c.zoneRules), c.rulesAround, c.round)
}

// ClockQuery asks the shell for the wall clock time and the offsets of some time zones. Only one query is open at a
// time.
type ClockQuery struct {
	Zones  []string
	Around int64 // if not 0, the response must include the zones' Rules around this date
}

// ZonesBeforeMs and ZonesAfterMs specify how far ZoneRules must extend before and after ClockQuery.Around. The range
// covers a schedule that repeats yearly.
const (
	ZonesBeforeMs int64 = 3 * dayMs
	ZonesAfterMs  int64 = 375 * dayMs

	dayMs = 24 * 3600 * 1000
)

// ClockRead is the response to a ClockQuery. It omits the zones that the shell does not know.
type ClockRead struct {
	Date    int64 // Unix milliseconds
	Offsets []ZoneOffset
}

// ZoneOffset is the current offset of a time zone, in minutes east of UTC.
type ZoneOffset struct {
	Zone    string
	Minutes int

	Rules *ZoneRules // nil unless ClockQuery.Around is set
}

// ZoneRules lists the UTC offsets of a time zone over a period.
type ZoneRules struct {
	Spans []ZoneSpan // non-empty and sorted; the first span also covers all earlier dates
}

// ZoneSpan is a zone's offset, in seconds east of UTC, starting at the date From.
type ZoneSpan struct {
	From    int64
	Seconds int
}

// OffsetSec returns how many seconds a zone is east of UTC at a date. It is not a method, because package replica
// exports ZoneRules.
func OffsetSec(z *ZoneRules, date int64) int {
	i := len(z.Spans) - 1
	for i > 0 && z.Spans[i].From > date {
		i--
	}
	return z.Spans[i].Seconds
}

// ClockMessage is the leader's request for a voter's wall clock time, or the voter's response.
type ClockMessage struct {
	Round  uint64
	Date   int64 // in a response, the time that was read after the request arrived
	Answer bool
}
