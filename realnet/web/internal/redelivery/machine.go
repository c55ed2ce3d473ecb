// Package redelivery decides which envelopes are sent, retried and abandoned on one Socket Mode connection of a bot. It
// is a state machine, and package webapi performs its I/O.
//
// An envelope is open from when it is first sent until the bot acknowledges it or it is abandoned. Open envelopes don't
// block other envelopes. The feed's cursor may advance past an open envelope only after the cluster has recorded it in
// a note (chat.NoteDelivery), so the next connection finds the envelope either in the feed or in the note. Below
// feature level chat.Everyday there are no notes, and the cursor waits instead. legacy.go describes the exception for
// bots with legacy-retries.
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
	// AckWithin is how long an envelope waits before it is repeated. The wait begins anew when the bot acknowledges an
	// earlier one, because a slow bot has not reached this one yet.
	AckWithin = time.Minute
	// Repeats is how often an envelope is repeated before it is given up, as in Slack.
	Repeats = 3
	// Never is the Deadline of a machine that has nothing to note.
	Never time.Duration = math.MaxInt64

	// So many envelopes go out without any answer. Beyond them, at most unreadStep may be unread. That is fewer,
	// because a library with a full queue reads one for each that the bot has handled, and drops a socket after 30
	// seconds without a ping.
	sendWindow = 32
	unreadStep = 8

	// Beyond keptOpen envelopes, the oldest that the bot has skipped are given up after crowdedWait. In a flood, the
	// oldest of all are given up after floodWait.
	keptOpen    = chat.MaxOpenEnvelopes / 2
	crowdedWait = 10 * time.Second
	floodWait   = time.Second

	// heldEvents is how far the cursor may lag for open envelopes. At chat.RoomQueue, rooms stop writing into the feed.
	heldEvents = chat.RoomQueue / 4

	// A note waits a little, so that it covers more. It is urgent if a new socket would repeat what is done.
	urgentNoteAfter = 20 * time.Millisecond
	noteAfter       = 2 * time.Second

	recentAcks = 64
)

// Input is one thing that happens to a Machine; the set is closed.
type Input interface{ isInput() }

type (
	// Stored is what the cluster has now. It is the first input, and the answer to each Output.Note, even a failed one.
	Stored struct {
		Delivery      chat.BotDelivery
		Cursor        uint64 // of the sockets' device
		TakesNotes    bool   // the feature level allows them
		RetryForever  bool   // the bot's setting
		LegacyRetries bool   // the bot's setting: see legacy.go
	}
	// Offer is an envelope that is ready for sending: the next of the feed, or one that is due.
	Offer struct {
		Envelope chat.Envelope
		ID       string
		ToBot    bool // it is a direct message or a mention, which the bot will probably answer
	}
	// Gone says that an envelope which is due cannot be sent: its message is erased, or the bot may not
	// have it any more.
	Gone struct{ Place chat.EnvelopePlace }
	// Passed says that all envelopes of the feed up to an event have been offered.
	Passed struct{ Event uint64 }
	// Ack is the bot's acknowledgement.
	Ack struct{ ID string }
	// Pong says that the bot has answered the ping of a time. So it has received all that was sent before.
	Pong struct{ Pinged time.Duration }
	// Inherited hands over the Detached envelopes of an earlier socket. It must follow the first Passed.
	Inherited struct{ Envelopes []chat.Envelope }
	// Tick is for the Deadline.
	Tick struct{}
	// Close says that the socket ends. It asks at once for a note, if one spares the bot a repeat.
	Close struct{}
)

func (Stored) isInput()    {}
func (Offer) isInput()     {}
func (Gone) isInput()      {}
func (Passed) isInput()    {}
func (Ack) isInput()       {}
func (Pong) isInput()      {}
func (Inherited) isInput() {}
func (Tick) isInput()      {}
func (Close) isInput()     {}

// Verdict is the answer to an Offer.
type Verdict uint8

// The verdicts.
const (
	Skip Verdict = iota // the envelope is done, or waits for its acknowledgement
	Send
	Full // offer it again when something has changed
)

// Output is what one Step asks for.
type Output struct {
	Verdict Verdict
	Attempt uint64 // with Send: Slack's retry_attempt
	Ping    bool   // with Full: an answered ping makes room, so send one now

	Cursor uint64 // acknowledge the feed up to this event; 0: it has not moved
	Hurry  bool   // the cluster should store that at once

	Note        *chat.NoteDelivery // has only its lists and Through
	LastGivenUp chat.Envelope      // of Note.GivenUp
}

// Machine is the state of one socket. The zero value is ready for its first Stored.
type Machine struct {
	begun  bool
	stored Stored

	through chat.EnvelopePlace // each envelope up to here is in open or in givenUp, or is done
	open    []envelope         // by place
	// of which the cluster does not know yet, by place. With open, at most chat.MaxOpenEnvelopes
	givenUp []chat.Envelope
	// that neither a pong nor an acknowledgement shows to be read, as they were sent. At most sendWindow
	unread []sending

	// flooded says that the bot has acknowledged nothing for AckWithin, while open envelopes held up new ones. It ends
	// when few are open, or when the bot shows that it works through them.
	flooded bool

	lastAcked chat.EnvelopePlace // the highest that the bot has acknowledged
	acks      []string           // the ids of the last recentAcks

	passed uint64 // see Passed
	cursor uint64 // the last Output.Cursor. Invariant: cursor ≤ passed
	hurry  bool   // for the next Output.Cursor

	storedHasDone bool // it has an envelope as open with which this socket is done
	storedIsOlder bool // it has fewer timeouts of an envelope

	note     noteState
	noteAt   time.Duration // when a wanted note is due, or when one under way began
	restedAt time.Duration // no note begins before
}

type envelope struct {
	chat.Envelope
	id    string // empty until this socket has sent it
	toBot bool
	due   bool          // it is to be sent
	since time.Duration // when its wait began, unless it is due

	detached bool // the cursor may pass it without a note
}

type sending struct {
	id string
	at time.Duration
}

type noteState uint8

const (
	noNote noteState = iota
	noteWanted
	noteUnderWay
)

// Step takes any input, and overwrites out. now never goes back.
func (m *Machine) Step(now time.Duration, in Input, out *Output) {
	*out = Output{}
	switch in := in.(type) {
	case Stored:
		m.learn(now, in)
	case Offer:
		m.offer(now, in, out)
	case Gone:
		m.open = slices.DeleteFunc(m.open, func(e envelope) bool { return e.Place == in.Place })
	case Passed:
		m.passed = max(m.passed, in.Event)
		m.through = later(m.through, chat.EnvelopePlace{After: in.Event})
	case Ack:
		m.acknowledge(now, in.ID)
	case Pong:
		m.unread = slices.DeleteFunc(m.unread, func(s sending) bool { return s.at <= in.Pinged })
		m.shed(in.Pinged)
		m.expire(in.Pinged)
	case Inherited:
		m.inherit(in.Envelopes)
	case Tick:
		if now >= m.Deadline() {
			m.writeNote(now, out)
		}
	case Close:
		isAhead := m.isUnnoted(m.lastAcked) && m.lastAcked.After >= m.stored.Cursor
		if m.stored.TakesNotes && (isAhead || m.note != noNote) {
			m.writeNote(now, out)
		}
	}
	switch in.(type) {
	case Stored, Gone, Ack, Pong: // the other inputs come too often to compare the lists, and end no envelope
		m.detachSkipped()
		m.compareWithStored()
	}
	m.moveCursor(out)
	m.planNote(now)
}

// Deadline returns when Step(now, Tick{}) is next worth calling.
func (m *Machine) Deadline() time.Duration {
	if m.note != noteWanted {
		return Never
	}
	return max(m.noteAt, m.restedAt)
}

// Due lists the envelopes that the shell is to offer again, in their order.
func (m *Machine) Due() (list []chat.Envelope) {
	for _, e := range m.open {
		if e.due {
			list = append(list, e.Envelope)
		}
	}
	return list
}

// Through returns the place up to which the feed has nothing new.
func (m *Machine) Through() chat.EnvelopePlace { return m.through }

// IsCrowded says that envelopes may have to be given up early, so the shell should ping often.
func (m *Machine) IsCrowded() bool {
	return !m.stored.RetryForever && (len(m.open) > keptOpen || (!m.stored.TakesNotes && m.holdsFeed()))
}

func later(a, b chat.EnvelopePlace) chat.EnvelopePlace {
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

func (m *Machine) learn(now time.Duration, in Stored) {
	m.stored = in
	if !m.begun {
		m.begun = true
		m.through = in.Delivery.Through
		for _, e := range in.Delivery.Open {
			m.open = append(m.open, envelope{Envelope: e, due: true})
		}
	}
	m.givenUp = slices.DeleteFunc(m.givenUp, func(e chat.Envelope) bool {
		_, isOpen := in.Delivery.Find(e.Place)
		return !isOpen && !m.isUnnoted(e.Place)
	})
	// notes share one queue with operators' commands, so a socket uses it half of the time at most
	if m.note == noteUnderWay {
		m.note = noNote
		m.restedAt = now + min(now-m.noteAt, noteAfter)
	}
}

func (m *Machine) offer(now time.Duration, in Offer, out *Output) {
	isNew := in.Envelope.Place.Compare(m.through) > 0
	i, found := m.find(in.Envelope.Place)
	switch {
	case !isNew && (!found || !m.open[i].due):
		return
	case isNew && m.isFull():
		out.Verdict = Full
		return
	case m.awaitsReading():
		out.Verdict = Full
		out.Ping = true
		return
	case isNew:
		m.through = in.Envelope.Place
		m.open = append(m.open, envelope{Envelope: in.Envelope})
	}
	m.open[i] = envelope{Envelope: m.open[i].Envelope, id: in.ID, toBot: in.ToBot, since: now,
		detached: m.open[i].detached}
	m.unread = append(m.unread, sending{in.ID, now})
	out.Verdict = Send
	out.Attempt = m.open[i].Timeouts
}

func (m *Machine) awaitsReading() bool {
	return len(m.unread) >= unreadStep && m.count(func(e envelope) bool { return !e.due }) >= sendWindow
}

// acknowledge takes an unknown id for that of an envelope which is given up, and so earlier than the open ones.
func (m *Machine) acknowledge(now time.Duration, id string) {
	i := slices.IndexFunc(m.open, func(e envelope) bool { return e.id == id })
	if id == "" || (i < 0 && slices.Contains(m.acks, id)) {
		return
	}
	read := slices.IndexFunc(m.unread, func(s sending) bool { return s.id == id })
	m.unread = m.unread[read+1:] // the bot has read those before it too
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
	m.lastAcked = later(m.lastAcked, m.open[i].Place)
	m.hurry = m.hurry || m.open[i].toBot || i > 0 // a bot that leaves some unanswered has acted on this one
	m.open = slices.Delete(m.open, i, i+1)
}

func (e envelope) hasWaited(wait, pinged time.Duration) bool { return !e.due && pinged-e.since >= wait }

// expire repeats or gives up the envelopes whose wait had ended before a ping.
func (m *Machine) expire(pinged time.Duration) {
	if !m.stored.LegacyRetries {
		m.giveUp(len(m.open), func(e envelope) bool {
			return e.hasWaited(AckWithin, pinged) && e.Timeouts >= Repeats && !m.stored.RetryForever
		})
	}
	for i := range m.open {
		if e := &m.open[i]; e.hasWaited(AckWithin, pinged) {
			e.Timeouts++
			e.due = true
		}
	}
}

// firstUnskipped returns the index in open of the first envelope behind all that the bot has acknowledged.
func (m *Machine) firstUnskipped() int {
	i, _ := m.find(m.lastAcked)
	return i
}

// shed makes room. It spares direct messages and mentions while there are others. Except in a flood, it also spares
// what the bot has not skipped: that may be the backlog of a slow bot.
func (m *Machine) shed(pinged time.Duration) {
	if !m.IsCrowded() {
		m.flooded = m.flooded && len(m.open) >= sendWindow
		return
	}
	holdsUpOthers := m.isFull() || (!m.stored.TakesNotes && m.holdsFeed())
	isSilent := slices.ContainsFunc(m.open[m.firstUnskipped():], func(e envelope) bool {
		return e.hasWaited(AckWithin, pinged)
	})
	m.flooded = m.flooded || (holdsUpOthers && isSilent)
	mayGo := func(e envelope) bool {
		if m.flooded {
			return e.hasWaited(floodWait, pinged)
		}
		return e.Place.Compare(m.lastAcked) < 0 && e.hasWaited(crowdedWait, pinged)
	}
	m.giveUp(len(m.open)-keptOpen, func(e envelope) bool { return !e.toBot && mayGo(e) })
	m.giveUp(m.count(func(e envelope) bool { return e.toBot })-keptOpen, mayGo)
	if !m.stored.TakesNotes {
		m.releaseCursor(func(e envelope) bool { return e.Place.After+heldEvents <= m.passed && mayGo(e) })
	}
}

func (m *Machine) count(matches func(envelope) bool) (n int) {
	for _, e := range m.open {
		if matches(e) {
			n++
		}
	}
	return n
}

// giveUp gives up at most so many open envelopes: the oldest that match.
func (m *Machine) giveUp(most int, matches func(envelope) bool) {
	kept := m.open[:0]
	for _, e := range m.open {
		if most <= 0 || !matches(e) {
			kept = append(kept, e)
			continue
		}
		most--
		if m.stored.TakesNotes {
			m.givenUp = append(m.givenUp, e.Envelope)
		}
	}
	m.open = kept
	slices.SortFunc(m.givenUp, func(a, b chat.Envelope) int { return a.Place.Compare(b.Place) })
}

// safeCursor returns the last event before the first envelope that only this socket knows to be open or given up.
func (m *Machine) safeCursor() uint64 {
	cursor := m.passed
	i := sort.Search(len(m.open), func(i int) bool { return m.isUnnoted(m.open[i].Place) })
	for i < len(m.open) && m.open[i].detached {
		i++
	}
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

func (m *Machine) holdsFeed() bool { return m.passed-m.cursor >= heldEvents }

func (m *Machine) moveCursor(out *Output) {
	if cursor := m.safeCursor(); cursor > m.cursor {
		out.Cursor = cursor
		out.Hurry = m.hurry || cursor-m.cursor >= heldEvents
		m.cursor = cursor
		m.hurry = false
	}
}

func (m *Machine) planNote(now time.Duration) {
	switch delay := m.noteDelay(); {
	case m.note == noteUnderWay:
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
	m.storedIsOlder = false
	open := m.open
	for _, noted := range m.stored.Delivery.Open {
		for len(open) > 0 && open[0].Place.Compare(noted.Place) < 0 {
			open = open[1:]
		}
		if len(open) > 0 && open[0].Place == noted.Place {
			m.storedIsOlder = m.storedIsOlder || noted.Timeouts < open[0].Timeouts
			open = open[1:]
		} else if noted.Place.Compare(m.through) <= 0 {
			m.storedHasDone = true
		}
	}
}

// noteDelay returns how long a note may wait. A bot that acknowledges all in order and soon needs none.
func (m *Machine) noteDelay() time.Duration {
	hasUnnoted := len(m.open) > 0 && m.isUnnoted(m.open[len(m.open)-1].Place)
	isAckBeyondCursor := m.lastAcked.After >= m.cursor && m.isUnnoted(m.lastAcked)
	switch {
	case !m.stored.TakesNotes:
		return Never
	case isAckBeyondCursor, m.holdsFeed(), len(m.givenUp) > 0, m.storedHasDone:
		return urgentNoteAfter
	case hasUnnoted, m.storedIsOlder:
		return noteAfter
	}
	return Never
}

func (m *Machine) writeNote(now time.Duration, out *Output) {
	m.note = noteUnderWay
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
