// Package redelivery decides which envelopes are sent, retried and abandoned on one Socket Mode connection of a bot. It
// is a state machine, and package webapi performs its I/O.
//
// An envelope is open from when it is first sent until the bot acknowledges it or it is abandoned. Open envelopes don't
// block other envelopes. The feed's cursor may advance past an open envelope only after the cluster has recorded it in
// a note (chat.NoteDelivery), so the next connection finds the envelope either in the feed or in the note.
//
// An envelope can time out only when the bot responds to a ping, so time counts only while the bot is known to be
// connected.
//
// A ping is queued in the stream behind any envelopes that the bot has not read, so only a few may be unread at a time.
package redelivery

import (
	"math"
	"slices"
	"sort"
	"time"

	"parley/core/chat"
)

const (
	// AckTimeout is how long to wait for an acknowledgement before retrying an envelope. The timer restarts when the bot
	// acknowledges an earlier envelope, because a slow bot has not reached this one yet.
	AckTimeout = time.Minute
	// MaxRetries is the number of retries before an envelope is abandoned, as in Slack.
	MaxRetries = 3
	// Never is the Deadline of a machine that has no delivery note to write.
	Never time.Duration = math.MaxInt64

	// Up to sendWindow envelopes are sent without any response. Beyond that, at most maxUnread may be unread. That
	// limit is lower because a client library with a full queue reads only one envelope for each that the bot handles,
	// and closes the connection after 30 seconds without a ping.
	sendWindow = 32
	maxUnread  = 8

	// When more than openSoftLimit envelopes are open, the oldest that the bot has skipped are abandoned after
	// crowdedWait. In a flood (see Machine.flooded), the oldest of all are abandoned after floodWait.
	openSoftLimit = chat.MaxOpenEnvelopes / 2
	crowdedWait   = 10 * time.Second
	floodWait     = time.Second

	// maxCursorLag is how many events the feed's cursor may lag because of open envelopes. At chat.RoomQueue events,
	// rooms stop adding to the feed.
	maxCursorLag = chat.RoomQueue / 4

	// A delivery note is delayed so that it covers more changes. It is urgent if a new connection would otherwise
	// resend finished envelopes.
	urgentNoteDelay = 20 * time.Millisecond
	normalNoteDelay = 2 * time.Second

	recentAcks = 64
)

// Input is an event for Machine.Step. Only the types in this package implement it.
type Input interface{ isInput() }

type (
	// Stored is the delivery state that the cluster currently has. It is the first input, and the response to every
	// Output.Note, even one that failed.
	Stored struct {
		Delivery     chat.BotDelivery
		Cursor       uint64 // feed cursor of the bot's Socket Mode device
		RetryForever bool   // a setting of the bot
	}
	// Offer proposes an envelope for sending: either the next one from the feed or one that is due for a retry.
	Offer struct {
		Envelope chat.Envelope
		ID       string
		ToBot    bool // a DM or mention, which the bot will probably reply to
	}
	// Undeliverable reports that a due envelope can no longer be sent, because its message is erased or the bot has lost access
	// to it.
	Undeliverable struct{ Place chat.EnvelopePlace }
	// OfferedThrough reports that all envelopes in the feed up to an event have been offered.
	OfferedThrough struct{ Event uint64 }
	// Ack is the bot's acknowledgement.
	Ack struct{ ID string }
	// Pong reports that the bot responded to the ping sent at Pinged, so it has received everything sent before then.
	Pong struct{ Pinged time.Duration }
	// Tick must be sent when the Deadline is reached.
	Tick struct{}
	// Close reports that the connection is closing. The machine requests a delivery note immediately if that would
	// prevent a redelivery.
	Close struct{}
)

func (Stored) isInput()         {}
func (Offer) isInput()          {}
func (Undeliverable) isInput()  {}
func (OfferedThrough) isInput() {}
func (Ack) isInput()            {}
func (Pong) isInput()           {}
func (Tick) isInput()           {}
func (Close) isInput()          {}

// OfferResult is the response to an Offer.
type OfferResult uint8

// These are the possible verdicts.
const (
	Skip OfferResult = iota // the envelope is finished or awaits its acknowledgement
	Send
	Full // no capacity; offer it again after the next change
)

// Output holds the actions that a Step requests from the caller.
type Output struct {
	OfferResult OfferResult
	Attempt     uint64 // with Send: Slack's retry_attempt
	Ping        bool   // with Full: send a ping now, because its pong frees capacity

	Cursor        uint64 // acknowledge the feed up to this event; 0 if unchanged
	SaveCursorNow bool   // store Cursor in the cluster immediately

	Note        *chat.NoteDelivery // the note to submit; only its lists and Through are set
	LastGivenUp chat.Envelope      // the last envelope in Note.GivenUp
}

// Machine is the delivery state of one connection. The zero value is ready for its first Stored input.
type Machine struct {
	initialized bool
	stored      Stored

	// through is the high-water mark: every envelope up to it is in open or givenUp, or is finished.
	through chat.EnvelopePlace
	open    []envelope // sorted by place
	// givenUp holds the abandoned envelopes that the cluster has not recorded yet, sorted by place. Together with
	// open, it has at most chat.MaxOpenEnvelopes entries.
	givenUp []chat.Envelope
	// unread holds, in send order, the envelopes that no pong or acknowledgement has shown to be read. It has at most
	// sendWindow entries.
	unread []sentEnvelope

	// flooded is set when the bot has acknowledged nothing for AckTimeout while open envelopes were blocking new ones.
	// It is cleared when few are open, or when the bot shows that it is working through them.
	flooded bool

	lastAcked chat.EnvelopePlace // the highest place that the bot has acknowledged
	acks      []string           // the last recentAcks acknowledged IDs

	passed      uint64 // see OfferedThrough
	cursor      uint64 // the last Output.Cursor. Invariant: cursor ≤ passed
	flushCursor bool   // sets SaveCursorNow on the next Output.Cursor

	storedHasDone      bool // stored lists a finished envelope as open
	storedRetriesStale bool // stored has an outdated timeout count for an envelope

	note              noteState
	noteAt            time.Duration // when a wanted note is due, or when the one in flight was sent
	nextNoteAllowedAt time.Duration // earliest time for the next note
}

type envelope struct {
	chat.Envelope
	id    string // empty until sent on this connection
	toBot bool
	due   bool          // waiting to be sent or resent
	since time.Duration // start of the acknowledgement timer; unused while due
}

type sentEnvelope struct {
	id string
	at time.Duration
}

type noteState uint8

const (
	noNote noteState = iota
	noteWanted
	noteInFlight
)

// Step processes one input and overwrites out. now must never decrease.
func (m *Machine) Step(now time.Duration, in Input, out *Output) {
	*out = Output{}
	switch in := in.(type) {
	case Stored:
		m.handleStored(now, in)
	case Offer:
		m.offer(now, in, out)
	case Undeliverable:
		m.open = slices.DeleteFunc(m.open, func(e envelope) bool { return e.Place == in.Place })
	case OfferedThrough:
		m.passed = max(m.passed, in.Event)
		m.through = maxPlace(m.through, chat.EnvelopePlace{After: in.Event})
	case Ack:
		m.acknowledge(now, in.ID)
	case Pong:
		m.unread = slices.DeleteFunc(m.unread, func(s sentEnvelope) bool { return s.at <= in.Pinged })
		m.shed(in.Pinged)
		m.expire(in.Pinged)
	case Tick:
		if now >= m.Deadline() {
			m.writeNote(now, out)
		}
	case Close:
		isAhead := m.isUnnoted(m.lastAcked) && m.lastAcked.After >= m.stored.Cursor
		if isAhead || m.note != noNote {
			m.writeNote(now, out)
		}
	}
	switch in.(type) {
	case Stored, Undeliverable, Ack, Pong: // other inputs are frequent and never finish an envelope
		m.compareWithStored()
	}
	m.moveCursor(out)
	m.planNote(now)
}

// Deadline returns when the caller should next call Step with a Tick.
func (m *Machine) Deadline() time.Duration {
	if m.note != noteWanted {
		return Never
	}
	return max(m.noteAt, m.nextNoteAllowedAt)
}

// Due returns, in order, the envelopes that the caller should offer again.
func (m *Machine) Due() (list []chat.Envelope) {
	for _, e := range m.open {
		if e.due {
			list = append(list, e.Envelope)
		}
	}
	return list
}

// Through returns the place up to which all envelopes in the feed have been handled.
func (m *Machine) Through() chat.EnvelopePlace { return m.through }

// IsNearlyFull reports whether envelopes may have to be abandoned early. The caller should then ping often.
func (m *Machine) IsNearlyFull() bool {
	return !m.stored.RetryForever && (len(m.open) > openSoftLimit)
}

func maxPlace(a, b chat.EnvelopePlace) chat.EnvelopePlace {
	if a.Compare(b) < 0 {
		return b
	}
	return a
}

func (m *Machine) find(place chat.EnvelopePlace) (int, bool) {
	return slices.BinarySearchFunc(m.open, place, func(e envelope, p chat.EnvelopePlace) int {
		return e.Place.Compare(p)
	})
}

func (m *Machine) isFull() bool { return len(m.open)+len(m.givenUp) >= chat.MaxOpenEnvelopes }

func (m *Machine) isUnnoted(place chat.EnvelopePlace) bool {
	return place.Compare(m.stored.Delivery.Through) > 0
}

func (m *Machine) handleStored(now time.Duration, in Stored) {
	m.stored = in
	if !m.initialized {
		m.initialized = true
		m.through = in.Delivery.Through
		for _, e := range in.Delivery.Open {
			m.open = append(m.open, envelope{Envelope: e, due: true})
		}
	}
	m.givenUp = slices.DeleteFunc(m.givenUp, func(e chat.Envelope) bool {
		_, isOpen := in.Delivery.Find(e.Place)
		return !isOpen && !m.isUnnoted(e.Place)
	})
	// Notes share a queue with operator commands, so pause after each one to use the queue at most half of the time.
	if m.note == noteInFlight {
		m.note = noNote
		m.nextNoteAllowedAt = now + min(now-m.noteAt, normalNoteDelay)
	}
}

func (m *Machine) offer(now time.Duration, in Offer, out *Output) {
	isNew := in.Envelope.Place.Compare(m.through) > 0
	i, found := m.find(in.Envelope.Place)
	switch {
	case !isNew && (!found || !m.open[i].due):
		return
	case isNew && m.isFull():
		out.OfferResult = Full
		return
	case m.awaitsReading():
		out.OfferResult = Full
		out.Ping = true
		return
	case isNew:
		m.through = in.Envelope.Place
		m.open = append(m.open, envelope{Envelope: in.Envelope})
	}
	m.open[i] = envelope{Envelope: m.open[i].Envelope, id: in.ID, toBot: in.ToBot, since: now}
	m.unread = append(m.unread, sentEnvelope{in.ID, now})
	out.OfferResult = Send
	out.Attempt = m.open[i].Timeouts
}

func (m *Machine) awaitsReading() bool {
	return len(m.unread) >= maxUnread && m.count(func(e envelope) bool { return !e.due }) >= sendWindow
}

// acknowledge handles an Ack. It assumes that an unknown ID belongs to an abandoned envelope, which precedes all open
// ones.
func (m *Machine) acknowledge(now time.Duration, id string) {
	i := slices.IndexFunc(m.open, func(e envelope) bool { return e.id == id })
	if id == "" || (i < 0 && slices.Contains(m.acks, id)) {
		return
	}
	read := slices.IndexFunc(m.unread, func(s sentEnvelope) bool { return s.id == id })
	m.unread = m.unread[read+1:] // the bot has also read all earlier envelopes
	m.acks = append(m.acks[max(0, len(m.acks)+1-recentAcks):], id)
	for behind := i + 1; behind < len(m.open); behind++ {
		m.open[behind].since = now
	}
	if i < 0 {
		m.flooded = false
		return
	}
	if newlySkipped := i - m.firstUnskipped(); newlySkipped < sendWindow {
		m.flooded = false
	}
	m.lastAcked = maxPlace(m.lastAcked, m.open[i].Place)
	m.flushCursor = m.flushCursor || m.open[i].toBot || i > 0 // a bot that skips envelopes has acted on this one
	m.open = slices.Delete(m.open, i, i+1)
}

func (e envelope) hasWaited(wait, pinged time.Duration) bool { return !e.due && pinged-e.since >= wait }

// expire retries or abandons the envelopes whose timers had expired when the ping was sent.
func (m *Machine) expire(pinged time.Duration) {
	m.giveUp(len(m.open), func(e envelope) bool {
		return e.hasWaited(AckTimeout, pinged) && e.Timeouts >= MaxRetries && !m.stored.RetryForever
	})
	for i := range m.open {
		if e := &m.open[i]; e.hasWaited(AckTimeout, pinged) {
			e.Timeouts++
			e.due = true
		}
	}
}

// firstUnskipped returns the index in open of the first envelope that comes after the last acknowledged one.
func (m *Machine) firstUnskipped() int {
	i, _ := m.find(m.lastAcked)
	return i
}

// shed abandons envelopes when too many are open. It spares DMs and mentions for as long as there are others. Except in
// a flood, it also spares envelopes that the bot has not skipped, which may just be a slow bot's backlog.
func (m *Machine) shed(pinged time.Duration) {
	if !m.IsNearlyFull() {
		m.flooded = m.flooded && len(m.open) >= sendWindow
		return
	}
	isSilent := slices.ContainsFunc(m.open[m.firstUnskipped():], func(e envelope) bool {
		return e.hasWaited(AckTimeout, pinged)
	})
	m.flooded = m.flooded || (m.isFull() && isSilent)
	mayGo := func(e envelope) bool {
		if m.flooded {
			return e.hasWaited(floodWait, pinged)
		}
		return e.Place.Compare(m.lastAcked) < 0 && e.hasWaited(crowdedWait, pinged)
	}
	m.giveUp(len(m.open)-openSoftLimit, func(e envelope) bool { return !e.toBot && mayGo(e) })
	m.giveUp(m.count(func(e envelope) bool { return e.toBot })-openSoftLimit, mayGo)
}

func (m *Machine) count(matches func(envelope) bool) (n int) {
	for _, e := range m.open {
		if matches(e) {
			n++
		}
	}
	return n
}

// giveUp abandons matching open envelopes, oldest first. The parameter most limits their number.
func (m *Machine) giveUp(most int, matches func(envelope) bool) {
	kept := m.open[:0]
	for _, e := range m.open {
		if most <= 0 || !matches(e) {
			kept = append(kept, e)
			continue
		}
		most--
		m.givenUp = append(m.givenUp, e.Envelope)
	}
	m.open = kept
	slices.SortFunc(m.givenUp, func(a, b chat.Envelope) int { return a.Place.Compare(b.Place) })
}

// safeCursor returns how far the feed's cursor may advance: up to the first open or abandoned envelope that the cluster
// has not recorded.
func (m *Machine) safeCursor() uint64 {
	cursor := m.passed
	i := sort.Search(len(m.open), func(i int) bool { return m.isUnnoted(m.open[i].Place) })
	if i < len(m.open) {
		cursor = min(cursor, m.open[i].Place.After)
	}
	if i := sort.Search(
		len(m.givenUp), func(i int) bool { return m.isUnnoted(m.givenUp[i].Place) },
	); i < len(m.givenUp) {
		cursor = min(cursor, m.givenUp[i].Place.After)
	}
	return cursor
}

func (m *Machine) isCursorLagging() bool { return m.passed-m.cursor >= maxCursorLag }

func (m *Machine) moveCursor(out *Output) {
	if cursor := m.safeCursor(); cursor > m.cursor {
		out.Cursor = cursor
		out.SaveCursorNow = m.flushCursor || cursor-m.cursor >= maxCursorLag
		m.cursor = cursor
		m.flushCursor = false
	}
}

func (m *Machine) planNote(now time.Duration) {
	switch delay := m.noteDelay(); {
	case m.note == noteInFlight:
	case delay == Never:
		m.note = noNote
	case m.note == noNote:
		m.note = noteWanted
		m.noteAt = now + delay
	default:
		m.noteAt = min(m.noteAt, now+delay)
	}
}

func (m *Machine) compareWithStored() {
	m.storedHasDone = false
	m.storedRetriesStale = false
	open := m.open
	for _, noted := range m.stored.Delivery.Open {
		for len(open) > 0 && open[0].Place.Compare(noted.Place) < 0 {
			open = open[1:]
		}
		if len(open) > 0 && open[0].Place == noted.Place {
			m.storedRetriesStale = m.storedRetriesStale || noted.Timeouts < open[0].Timeouts
			open = open[1:]
		} else if noted.Place.Compare(m.through) <= 0 {
			m.storedHasDone = true
		}
	}
}

// noteDelay returns how long the next delivery note may be delayed, or Never if none is needed. A bot that acknowledges
// everything promptly and in order needs no notes.
func (m *Machine) noteDelay() time.Duration {
	hasUnnoted := len(m.open) > 0 && m.isUnnoted(m.open[len(m.open)-1].Place)
	isAckBeyondCursor := m.lastAcked.After >= m.cursor && m.isUnnoted(m.lastAcked)
	switch {
	case isAckBeyondCursor, m.isCursorLagging(), len(m.givenUp) > 0, m.storedHasDone:
		return urgentNoteDelay
	case hasUnnoted, m.storedRetriesStale:
		return normalNoteDelay
	}
	return Never
}

func (m *Machine) writeNote(now time.Duration, out *Output) {
	m.note = noteInFlight
	m.noteAt = now
	out.Note = &chat.NoteDelivery{Delivery: chat.BotDelivery{Through: m.through}}
	for _, e := range m.open {
		out.Note.Delivery.Open = append(out.Note.Delivery.Open, e.Envelope)
	}
	for _, e := range m.givenUp {
		out.Note.GivenUp = append(out.Note.GivenUp, e.Place)
		out.LastGivenUp = e
	}
}
