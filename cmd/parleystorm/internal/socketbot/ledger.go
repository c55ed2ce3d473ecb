package socketbot

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// docs/reference/http-api.md gives no bounds in time, so these are the storm's own.
const (
	// Shortly is for how long a new socket may repeat what is acknowledged. An acknowledgement is *settled* once a
	// socket has lived so long after it, while the bot was served. That is longer than a server keeps a socket that has
	// no leader, or that answers no ping.
	Shortly = 30 * time.Second
	// ArriveWithin is how long a bot that is served may wait for an envelope, and for its answer to be acknowledged. It
	// can notice a silent socket and try a few silent servers in that time.
	ArriveWithin = 90 * time.Second
	// RepeatWithin is how long a bot that is served may wait for the repeat of an envelope. The manual's minute begins
	// anew when the bot acknowledges an earlier one, which may take ArriveWithin.
	RepeatWithin = 3 * time.Minute
	// KeptKeys is for how many of a bot's changes the cluster remembers a key.
	KeptKeys = 1000

	// lastAttempt is the retry_attempt after which an envelope is given up.
	lastAttempt = 3
	// maxWaiting is how many envelopes may wait before some are given up early: the manual's 512, less those that may
	// be sent while a pong is under way.
	maxWaiting = 512 - 64
)

// Kind says how a message reaches the bot.
type Kind uint8

// The kinds of messages. The first two are commands, which the bot answers.
const (
	Direct  Kind = iota
	Mention      // in a room
	Chatter      // in that room, without the bot's name
)

// The types of events.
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
	Event  string // its type
	ID     string // its event_id
}

func (e Envelope) String() string { return fmt.Sprintf("the %s of number %d", e.Event, e.Number) }

// Ledger decides whether a bot with one socket at a time gets what the manual promises. It has no clock and no lock.
// The bot is *served* while its own machine and a majority of the servers are well. The zero value is ready for use.
type Ledger struct {
	messages  []*message           // by number, from 1
	done      int                  // so many of the first messages have arrived, and have their answers
	delivered []*delivery          // in the order of their first arrival
	byID      map[string]*delivery // the same
	changes   int                  // calls that may have used up a key

	servedSince time.Time // zero: the bot is not served
	settledUpTo time.Time // acknowledgements until then are settled
	pingedAt    time.Time
	socket      socket // the present one, or the last
}

type message struct {
	kind        Kind
	stored      time.Time // zero: its sender still waits
	deliveries  []*delivery
	changesThen int             // Ledger.changes when it first arrived
	answers     map[string]bool // the ts of each that was acknowledged
	keysLost    bool            // the cluster may have forgotten the key of an answer before a repeat
}

// delivery is what has become of one envelope.
type delivery struct {
	Envelope
	first, last  time.Time
	socket       int       // that brought it last
	acknowledged time.Time // zero: not since it came last
	everAcked    bool
	attempt      int  // its last retry_attempt
	crowded      bool // it has waited among so many that it may be given up early
}

// mustComeAgain says that the servers have neither heard an acknowledgement, nor had a reason to give up.
func (d *delivery) mustComeAgain() bool { return !d.everAcked && d.attempt < lastAttempt && !d.crowded }

type socket struct {
	number      int
	opened      time.Time
	settledUpTo time.Time   // when it opened
	owes        []*delivery // that must come again, and came last on an earlier socket
}

func clock(t time.Time) string { return t.Format("15:04:05.000") }

// Give notes that somebody is about to send a message, and returns its number.
func (l *Ledger) Give(kind Kind) int {
	l.messages = append(l.messages, &message{kind: kind, answers: map[string]bool{}})
	return len(l.messages)
}

// Given returns the number of the last message.
func (l *Ledger) Given() int { return len(l.messages) }

// Stored notes that the cluster has acknowledged a message.
func (l *Ledger) Stored(now time.Time, number int) { l.messages[number-1].stored = now }

// Opened notes the hello of a new socket.
func (l *Ledger) Opened(now time.Time) {
	l.socket = socket{number: l.socket.number + 1, opened: now, settledUpTo: l.settledUpTo}
	for _, d := range l.delivered {
		if d.mustComeAgain() {
			l.socket.owes = append(l.socket.owes, d)
		} else if d.everAcked && d.acknowledged.IsZero() {
			// an earlier acknowledgement may count yet, so it need not come again
			d.acknowledged = now
		}
	}
}

// Pinged notes that the socket still lives. That also settles what was acknowledged on earlier sockets, because this
// one would have brought it again by now.
func (l *Ledger) Pinged(now time.Time) {
	if l.servedFor(now) >= Shortly && now.Sub(l.socket.opened) >= Shortly {
		l.settledUpTo = now.Add(-Shortly)
	}
	l.pingedAt = now
	if l.mayWait() > maxWaiting {
		for _, d := range l.delivered {
			d.crowded = d.crowded || d.socket == l.socket.number
		}
	}
}

// mayWait counts the envelopes for whose acknowledgements the present socket's server may wait.
func (l *Ledger) mayWait() (n int) {
	for _, m := range l.messages[l.done:] {
		n += len(m.kind.events()) - len(m.deliveries)
	}
	for _, d := range l.delivered {
		mayComeAgain := d.socket != l.socket.number && d.acknowledged.After(l.settledUpTo)
		if d.acknowledged.IsZero() || mayComeAgain {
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

// Arrived notes an envelope of the present socket, with its retry_attempt. It fails unless the envelope
// is new, or may come again.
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
	if err := cmp.Or(l.checkRepeat(d), l.checkAttempt(now, d, attempt)); err != nil {
		return err
	}
	l.socket.owes = slices.DeleteFunc(l.socket.owes, func(owed *delivery) bool { return owed == d })
	d.attempt = attempt
	d.last = now
	d.socket = l.socket.number
	d.acknowledged = time.Time{}
	return nil
}

func (l *Ledger) addDelivery(now time.Time, e Envelope) error {
	m := l.messages[e.Number-1]
	if m.has(e.Event) {
		return fmt.Errorf("%v has come again with another event_id", e)
	}
	if len(m.deliveries) == 0 {
		m.changesThen = l.changes
	}
	if l.byID == nil {
		l.byID = map[string]*delivery{}
	}
	d := &delivery{Envelope: e, first: now, last: now, socket: l.socket.number}
	m.deliveries = append(m.deliveries, d)
	l.delivered = append(l.delivered, d)
	l.byID[e.ID] = d
	return nil
}

func (m *message) has(event string) bool {
	return slices.ContainsFunc(m.deliveries, func(d *delivery) bool { return d.Event == event })
}

// checkRepeat has the manual's reasons for which an envelope comes again.
func (l *Ledger) checkRepeat(d *delivery) error {
	if d.acknowledged.IsZero() {
		return nil
	}
	if d.socket == l.socket.number {
		if d.acknowledged.Sub(d.last) >= Shortly { // so late that it may have crossed a repeat
			return nil
		}
		return fmt.Errorf("%v was acknowledged at %s, and has come again on the same socket", d, clock(d.acknowledged))
	}
	if d.acknowledged.After(l.socket.settledUpTo) {
		return nil
	}
	return fmt.Errorf("%v was acknowledged at %s, and has come again on the socket of %s",
		d, clock(d.acknowledged), clock(l.socket.opened))
}

// checkAttempt demands a minute between the attempts on one socket, of which the first may have been Shortly under way.
func (l *Ledger) checkAttempt(now time.Time, d *delivery, attempt int) error {
	isEarly := now.Sub(d.last) < time.Minute-Shortly
	isWrongHere := d.socket == l.socket.number && (isEarly || attempt != d.attempt+1)
	if attempt > lastAttempt || isWrongHere {
		return fmt.Errorf("%v has come as attempt %d, after attempt %d at %s", d, attempt, d.attempt, clock(d.last))
	}
	return nil
}

// Acknowledged notes that the bot acknowledges an envelope on the present socket, which has brought it.
func (l *Ledger) Acknowledged(now time.Time, e Envelope) {
	d := l.byID[e.ID]
	d.acknowledged = now
	d.everAcked = true
}

// Changing notes that the bot begins a call with a key.
func (l *Ledger) Changing() { l.changes++ }

// Answered notes that the cluster has acknowledged an answer to a command. All answers to it have one
// key, so they are one message.
func (l *Ledger) Answered(number int, ts string) error {
	m := l.messages[number-1]
	m.answers[ts] = true
	m.keysLost = m.keysLost || l.changes-m.changesThen > KeptKeys
	if len(m.answers) > 1 && !m.keysLost {
		return fmt.Errorf("the answer to number %d was repeated with its key, and has got another ts, %s", number, ts)
	}
	return nil
}

// Tick notes whether the bot is served. It fails if an envelope or an answer is overdue.
func (l *Ledger) Tick(now time.Time, served bool) error {
	if !served {
		l.servedSince = time.Time{}
	} else if l.servedSince.IsZero() {
		l.servedSince = now
	}
	if l.servedFor(now) < ArriveWithin {
		return nil
	}
	if err := l.socket.debt(); err != nil && now.Sub(l.socket.opened) >= ArriveWithin {
		return err
	}
	if err := l.overdueRepeat(now); err != nil {
		return err
	}
	err := l.Lacks(len(l.messages))
	if err == nil {
		return nil
	}
	stored := l.messages[l.done].stored
	if stored.IsZero() || now.Sub(stored) < ArriveWithin {
		return nil
	}
	return fmt.Errorf("%w. The message was stored at %s, and the bot has been served for %v since%s",
		err, clock(stored), ArriveWithin, l.describeUnanswered())
}

func (l *Ledger) overdueRepeat(now time.Time) error {
	for i := 0; l.servedFor(now) >= RepeatWithin && i < len(l.delivered); i++ {
		if d := l.delivered[i]; d.mustComeAgain() && d.socket == l.socket.number &&
			l.pingedAt.Sub(d.last) > RepeatWithin {
			return fmt.Errorf("%v came at %s, was not acknowledged, and is not repeated", d, clock(d.last))
		}
	}
	return nil
}

func (s socket) debt() error {
	if len(s.owes) == 0 {
		return nil
	}
	return fmt.Errorf("%v was never acknowledged, and the socket of %s has not brought it again",
		s.owes[0], clock(s.opened))
}

func (l *Ledger) describeUnanswered() string {
	i := slices.IndexFunc(l.delivered, func(d *delivery) bool { return !d.everAcked })
	if i < 0 {
		return ""
	}
	d := l.delivered[i]
	return fmt.Sprintf(". The bot has not acknowledged %v, which came first at %s and last at %s",
		d, clock(d.first), clock(d.last))
}

// Lacks names the first envelope or answer that is missing, of the messages up to a number.
func (l *Ledger) Lacks(number int) error {
	for ; l.done < min(number, len(l.messages)); l.done++ {
		m := l.messages[l.done]
		for _, event := range m.kind.events() {
			if !m.has(event) {
				return fmt.Errorf("%v has not come", Envelope{Number: l.done + 1, Event: event})
			}
		}
		if m.kind != Chatter && len(m.answers) == 0 {
			return fmt.Errorf("no answer to number %d is acknowledged", l.done+1)
		}
	}
	if number > len(l.messages) {
		return fmt.Errorf("number %d has not been sent", number)
	}
	return nil
}

// Unsettled names an acknowledgement that is not settled yet, or an envelope that must come again.
func (l *Ledger) Unsettled() error {
	for _, d := range l.delivered {
		if d.acknowledged.After(l.settledUpTo) {
			return fmt.Errorf("no socket has lived for %v since %v was acknowledged", Shortly, d)
		}
	}
	return l.socket.debt()
}

// Compare takes the numbers of the answers that the conversations have in the end. Each command must have
// its answer once.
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
		case n < len(m.answers):
			return fmt.Errorf("the answer to number %d was acknowledged, and is not there", i+1)
		case n > 1 && !m.keysLost:
			return fmt.Errorf("the answer to number %d is there %d times", i+1, n)
		}
	}
	return nil
}
