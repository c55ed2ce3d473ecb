package socketbot

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// docs/reference/http-api.md specifies no time bounds, so these are the test's own.
const (
	// Shortly is how long after an acknowledgement a new socket may still redeliver the envelope. An acknowledgement is
	// "settled" once a socket has stayed open for this long afterwards while the bot was served (see Ledger). It
	// exceeds the time for which a server keeps a socket open without a leader or without pongs.
	Shortly = 30 * time.Second
	// ArriveWithin is how long a served bot may wait for an envelope and for its reply to be acknowledged. That is
	// enough to detect a dead socket and to try a few unresponsive servers.
	ArriveWithin = 90 * time.Second
	// RepeatWithin is how long a served bot may wait for an envelope to be redelivered. The documented one-minute timer
	// restarts when the bot acknowledges an earlier envelope, which may take ArriveWithin.
	RepeatWithin = 3 * time.Minute
	// KeptKeys is the number of a bot's most recent idempotency keys that the cluster remembers.
	KeptKeys = 1000

	// lastAttempt is the retry_attempt after which an envelope is abandoned.
	lastAttempt = 3
	// maxWaiting is how many envelopes may be unacknowledged before some are abandoned early: the documented 512, minus
	// those that may be sent while a pong is in flight.
	maxWaiting = 512 - 64
)

// Kind is the way in which a message reaches the bot.
type Kind uint8

// These are the kinds of message. The first two are commands, which the bot replies to.
const (
	Direct  Kind = iota
	Mention      // a mention of the bot in a room
	Chatter      // a message in that room that doesn't mention the bot
)

// These are the Events API event types.
const (
	MessageEvent = "message"
	MentionEvent = "app_mention"
)

func (k Kind) events() []string {
	if k == Mention {
		return []string{MessageEvent, MentionEvent}
	}
	return []string{MessageEvent}
}

// Envelope is one event of a numbered message.
type Envelope struct {
	Number int
	Event  string // the event type
	ID     string // the event_id
}

func (e Envelope) String() string { return fmt.Sprintf("the %s of number %d", e.Event, e.Number) }

// Ledger checks that a bot with one socket at a time gets the documented delivery guarantees. It reads no clock and is
// not safe for concurrent use. The bot is "served" while its own machine and a majority of the servers are healthy. The
// zero value is ready for use.
type Ledger struct {
	Clicks      ClickLedger
	Submissions ClickLedger // a form is submitted once or twice, which must count like a click on its Submit button

	messages  []*message           // indexed by number - 1
	done      int                  // the first done messages have arrived and been replied to
	delivered []*delivery          // in order of first arrival
	byID      map[string]*delivery // the same deliveries, keyed by event_id
	changes   int                  // calls that may have used an idempotency key

	servedSince time.Time // zero while the bot is not served
	settledUpTo time.Time // acknowledgements up to this time are settled
	pingedAt    time.Time
	socket      socket // the current or most recent socket
}

type message struct {
	kind              Kind
	storedAt          time.Time // zero until the send is acknowledged
	deliveries        []*delivery
	changesAtArrival  int             // Ledger.changes when it first arrived
	replyTimestamps   map[string]bool // the ts of each acknowledged reply
	keyMayHaveExpired bool            // the cluster may have forgotten a reply's key before a retry
}

// delivery is the delivery state of one envelope.
type delivery struct {
	Envelope
	firstArrival, lastArrival time.Time
	socket                    int       // number of the socket that last delivered it
	ackedAt                   time.Time // zero if not acknowledged since the last delivery
	everAcked                 bool
	attempt                   int  // the last retry_attempt
	mayBeAbandonedEarly       bool // so many were outstanding that it may be abandoned early
}

// mustBeRedelivered reports whether the envelope was never acknowledged and the servers had no reason to abandon it.
func (d *delivery) mustBeRedelivered() bool {
	return !d.everAcked && d.attempt < lastAttempt && !d.mayBeAbandonedEarly
}

type socket struct {
	number              int
	opened              time.Time
	settledUpTo         time.Time   // Ledger.settledUpTo when the socket opened
	awaitedRedeliveries []*delivery // last delivered on an earlier socket, and must be redelivered
}

func formatTime(t time.Time) string { return t.Format("15:04:05.000") }

// Give records that a message is about to be sent, and returns its number.
func (l *Ledger) Give(kind Kind) int {
	l.messages = append(l.messages, &message{kind: kind, replyTimestamps: map[string]bool{}})
	return len(l.messages)
}

// Given returns the number of the last message.
func (l *Ledger) Given() int { return len(l.messages) }

// Stored records that the cluster has acknowledged a message.
func (l *Ledger) Stored(now time.Time, number int) { l.messages[number-1].storedAt = now }

// Opened records the hello on a new socket.
func (l *Ledger) Opened(now time.Time) {
	l.socket = socket{number: l.socket.number + 1, opened: now, settledUpTo: l.settledUpTo}
	for _, d := range l.delivered {
		if d.mustBeRedelivered() {
			l.socket.awaitedRedeliveries = append(l.socket.awaitedRedeliveries, d)
		} else if d.everAcked && d.ackedAt.IsZero() {
			// An earlier acknowledgement may still take effect, so redelivery is not required.
			d.ackedAt = now
		}
	}
}

// Pinged records that the socket is still alive. That also settles acknowledgements from earlier sockets, because this
// socket would have redelivered those envelopes by now.
func (l *Ledger) Pinged(now time.Time) {
	if l.servedFor(now) >= Shortly && now.Sub(l.socket.opened) >= Shortly {
		l.settledUpTo = now.Add(-Shortly)
	}
	l.pingedAt = now
	if l.maxOutstanding() > maxWaiting {
		for _, d := range l.delivered {
			d.mayBeAbandonedEarly = d.mayBeAbandonedEarly || d.socket == l.socket.number
		}
	}
}

// maxOutstanding returns an upper bound on the envelopes that the current socket's server may consider unacknowledged.
func (l *Ledger) maxOutstanding() (n int) {
	for _, m := range l.messages[l.done:] {
		n += len(m.kind.events()) - len(m.deliveries)
	}
	for _, d := range l.delivered {
		mayComeAgain := d.socket != l.socket.number && d.ackedAt.After(l.settledUpTo)
		if d.ackedAt.IsZero() || mayComeAgain {
			n++
		}
	}
	return n
}

func (l *Ledger) servedFor(now time.Time) time.Duration {
	if l.servedSince.IsZero() {
		return 0
	}
	return now.Sub(l.servedSince)
}

// Arrived records an envelope and its retry_attempt on the current socket. It returns an error unless the envelope is
// new or its redelivery is allowed.
func (l *Ledger) Arrived(now time.Time, e Envelope, attempt int) error {
	if e.Number < 1 || e.Number > len(l.messages) || !slices.Contains(l.messages[e.Number-1].kind.events(), e.Event) {
		return fmt.Errorf("%v has come, and nobody has sent that", e)
	}
	d := l.byID[e.ID]
	if d == nil {
		return l.addDelivery(now, e)
	}
	if d.Envelope != e {
		return fmt.Errorf("%v has the event_id of %v", e, d)
	}
	if err := cmp.Or(l.checkRedelivery(d), l.checkAttempt(now, d, attempt)); err != nil {
		return err
	}
	l.socket.awaitedRedeliveries = slices.DeleteFunc(l.socket.awaitedRedeliveries, func(owed *delivery) bool { return owed == d })
	d.attempt = attempt
	d.lastArrival = now
	d.socket = l.socket.number
	d.ackedAt = time.Time{}
	return nil
}

func (l *Ledger) addDelivery(now time.Time, e Envelope) error {
	m := l.messages[e.Number-1]
	if m.hasReceivedEvent(e.Event) {
		return fmt.Errorf("%v has come again with another event_id", e)
	}
	if len(m.deliveries) == 0 {
		m.changesAtArrival = l.changes
	}
	if l.byID == nil {
		l.byID = map[string]*delivery{}
	}
	d := &delivery{Envelope: e, firstArrival: now, lastArrival: now, socket: l.socket.number}
	m.deliveries = append(m.deliveries, d)
	l.delivered = append(l.delivered, d)
	l.byID[e.ID] = d
	return nil
}

func (m *message) hasReceivedEvent(event string) bool {
	return slices.ContainsFunc(m.deliveries, func(d *delivery) bool { return d.Event == event })
}

// checkRedelivery returns an error unless a redelivery has one of the documented causes.
func (l *Ledger) checkRedelivery(d *delivery) error {
	if d.ackedAt.IsZero() {
		return nil
	}
	if d.socket == l.socket.number {
		if d.ackedAt.Sub(d.lastArrival) >= Shortly { // a late acknowledgement may have crossed with a retry
			return nil
		}
		return fmt.Errorf("%v was acknowledged at %s, and has come again on the same socket", d, formatTime(d.ackedAt))
	}
	if d.ackedAt.After(l.socket.settledUpTo) {
		return nil
	}
	return fmt.Errorf("%v was acknowledged at %s, and has come again on the socket of %s",
		d, formatTime(d.ackedAt), formatTime(l.socket.opened))
}

// checkAttempt verifies the retry count, and that attempts on one socket are a minute apart, allowing for the earlier
// one to have been delayed by up to Shortly.
func (l *Ledger) checkAttempt(now time.Time, d *delivery, attempt int) error {
	isEarly := now.Sub(d.lastArrival) < time.Minute-Shortly
	isWrongHere := d.socket == l.socket.number && (isEarly || attempt != d.attempt+1)
	if attempt > lastAttempt || isWrongHere {
		return fmt.Errorf("%v has come as attempt %d, after attempt %d at %s", d, attempt, d.attempt, formatTime(d.lastArrival))
	}
	return nil
}

// Acknowledged records that the bot acknowledged an envelope on the current socket, which delivered it.
func (l *Ledger) Acknowledged(now time.Time, e Envelope) {
	d := l.byID[e.ID]
	d.ackedAt = now
	d.everAcked = true
}

// Changing records that the bot is starting a call with an idempotency key.
func (l *Ledger) Changing() { l.changes++ }

// Answered records that the cluster acknowledged a reply to a command. All replies to one command use the same
// idempotency key, so they must be the same message.
func (l *Ledger) Answered(number int, ts string) error {
	m := l.messages[number-1]
	m.replyTimestamps[ts] = true
	m.keyMayHaveExpired = m.keyMayHaveExpired || l.changes-m.changesAtArrival > KeptKeys
	if len(m.replyTimestamps) > 1 && !m.keyMayHaveExpired {
		return fmt.Errorf("the answer to number %d was repeated with its key, and has got another ts, %s", number, ts)
	}
	return nil
}

// Tick records whether the bot is currently served. It returns an error if an envelope or a reply is overdue.
func (l *Ledger) Tick(now time.Time, served bool) error {
	if !served {
		l.servedSince = time.Time{}
	} else if l.servedSince.IsZero() {
		l.servedSince = now
	}
	if l.servedFor(now) < ArriveWithin {
		return nil
	}
	if err := l.socket.missingRedelivery(); err != nil && now.Sub(l.socket.opened) >= ArriveWithin {
		return err
	}
	if err := l.overdueRedelivery(now); err != nil {
		return err
	}
	err := l.Lacks(len(l.messages))
	if err == nil {
		return nil
	}
	stored := l.messages[l.done].storedAt
	if stored.IsZero() || now.Sub(stored) < ArriveWithin {
		return nil
	}
	return fmt.Errorf("%w. The message was stored at %s, and the bot has been served for %v since%s",
		err, formatTime(stored), ArriveWithin, l.describeUnanswered())
}

func (l *Ledger) overdueRedelivery(now time.Time) error {
	for i := 0; l.servedFor(now) >= RepeatWithin && i < len(l.delivered); i++ {
		if d := l.delivered[i]; d.mustBeRedelivered() && d.socket == l.socket.number &&
			l.pingedAt.Sub(d.lastArrival) > RepeatWithin {
			return fmt.Errorf("%v came at %s, was not acknowledged, and is not repeated", d, formatTime(d.lastArrival))
		}
	}
	return nil
}

func (s socket) missingRedelivery() error {
	if len(s.awaitedRedeliveries) == 0 {
		return nil
	}
	return fmt.Errorf("%v was never acknowledged, and the socket of %s has not brought it again",
		s.awaitedRedeliveries[0], formatTime(s.opened))
}

func (l *Ledger) describeUnanswered() string {
	i := slices.IndexFunc(l.delivered, func(d *delivery) bool { return !d.everAcked })
	if i < 0 {
		return ""
	}
	d := l.delivered[i]
	return fmt.Sprintf(". The bot has not acknowledged %v, which came first at %s and last at %s",
		d, formatTime(d.firstArrival), formatTime(d.lastArrival))
}

// Lacks returns an error for the first missing envelope or reply among the messages up to number.
func (l *Ledger) Lacks(number int) error {
	for ; l.done < min(number, len(l.messages)); l.done++ {
		m := l.messages[l.done]
		for _, event := range m.kind.events() {
			if !m.hasReceivedEvent(event) {
				return fmt.Errorf("%v has not come", Envelope{Number: l.done + 1, Event: event})
			}
		}
		if m.kind != Chatter && len(m.replyTimestamps) == 0 {
			return fmt.Errorf("no answer to number %d is acknowledged", l.done+1)
		}
	}
	if number > len(l.messages) {
		return fmt.Errorf("number %d has not been sent", number)
	}
	return nil
}

// Unsettled returns an error if an acknowledgement is not settled yet, or an envelope has yet to be redelivered.
func (l *Ledger) Unsettled() error {
	for _, d := range l.delivered {
		if d.ackedAt.After(l.settledUpTo) {
			return fmt.Errorf("no socket has lived for %v since %v was acknowledged", Shortly, d)
		}
	}
	return l.socket.missingRedelivery()
}

// Compare checks the command numbers of the replies found in the conversations at the end. Each acknowledged reply must
// appear exactly once.
func (l *Ledger) Compare(found []int) error {
	count := map[int]int{}
	for _, number := range found {
		if number < 1 || number > len(l.messages) || l.messages[number-1].kind == Chatter {
			return fmt.Errorf("there is an answer to number %d, which is no command", number)
		}
		count[number]++
	}
	for i, m := range l.messages {
		switch n := count[i+1]; {
		case n < len(m.replyTimestamps):
			return fmt.Errorf("the answer to number %d was acknowledged, and is not there", i+1)
		case n > 1 && !m.keyMayHaveExpired:
			return fmt.Errorf("the answer to number %d is there %d times", i+1, n)
		}
	}
	return nil
}
