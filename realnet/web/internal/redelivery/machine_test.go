package redelivery

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"parley/core/chat"
)

// failer is what a world needs of testing.T and rapid.T.
type failer interface{ Fatalf(string, ...any) }

// fate is what has become of an envelope, as seen from outside the machine.
type fate struct {
	chat.Envelope
	toBot   bool
	acked   bool
	givenUp bool // by the present socket, or by one whose note is stored
	wasDone bool // acknowledged or given up on an earlier socket, of which the cluster may hear late
	settled bool // no socket may send it again

	socket  int // that has sent it last
	sentAt  time.Duration
	attempt uint64
}

func (f *fate) id() string { return fmt.Sprint(f.Place) }

// world is a feed, a cluster that merges notes, and the shell of one socket at a time.
type world struct {
	t       failer
	now     time.Duration
	events  uint64
	fates   []*fate // by place
	stored  Stored
	counted uint64              // given-up envelopes, as administrators see them
	notes   []chat.NoteDelivery // all so far: a copy may still come

	m       *Machine
	socket  int
	next    int                // of fates, to be offered
	writing *chat.NoteDelivery // under way
	cursor  uint64             // that the cluster has yet to hear of

	readsLate bool // the bot does not answer at once the pings that the machine asks for
}

func newWorld(t failer, stored Stored) *world {
	w := &world{t: t, stored: stored}
	w.open()
	return w
}

func (w *world) step(in Input) (out Output) {
	w.m.Step(w.now, in, &out)
	w.cursor = max(w.cursor, out.Cursor)
	if out.Note != nil {
		w.writing = out.Note
		w.notes = append(w.notes, *out.Note)
	}
	if held := len(w.m.open) + len(w.m.givenUp); held > chat.MaxOpenEnvelopes {
		w.t.Fatalf("the machine holds %d envelopes", held)
	}
	return out
}

func (w *world) fateAt(place chat.EnvelopePlace) *fate {
	i, _ := slices.BinarySearchFunc(w.fates, place, func(f *fate, p chat.EnvelopePlace) int {
		return f.Place.Compare(p)
	})
	return w.fates[i]
}

// say appends an event with so many messages.
func (w *world) say(messages int, mention bool) {
	for seq := range uint64(messages) {
		place := chat.EnvelopePlace{After: w.events, Seq: seq + 1}
		w.fates = append(w.fates, &fate{Place: place})
		if mention {
			place.Mention = true
			w.fates = append(w.fates, &fate{Place: place, toBot: true})
		}
	}
	w.events++
	w.pump()
}

// open replaces the socket. What the last one has not stored is lost.
func (w *world) open() {
	w.m = &Machine{}
	w.socket++
	w.writing = nil
	w.cursor = 0
	w.next, _ = slices.BinarySearchFunc(w.fates, w.stored.Cursor, func(f *fate, after uint64) int {
		return f.Place.Compare(chat.EnvelopePlace{After: after})
	})
	w.step(w.stored)
	w.step(OfferedThrough{w.stored.Cursor})
	w.pump()
	for _, f := range w.fates[:w.next] {
		if !f.acked && !f.givenUp && !f.wasDone && f.socket != w.socket {
			w.t.Fatalf("the bot misses %v", f.Place)
		}
	}
}

// pump offers what is due, and then the feed.
func (w *world) pump() {
	for _, e := range w.m.Due() {
		w.offer(w.fateAt(e.Place))
	}
	for w.next < len(w.fates) && w.offer(w.fates[w.next]) != Full {
		after := w.fates[w.next].Place.After
		w.next++
		if w.next == len(w.fates) || w.fates[w.next].Place.After > after {
			w.step(OfferedThrough{after + 1})
		}
	}
}

func (w *world) offer(f *fate) OfferResult {
	out := w.step(Offer{Envelope: f.Envelope, ID: f.id(), ToBot: f.toBot})
	isRepeat := f.socket == w.socket
	switch {
	case out.Ping && w.readsLate:
	case out.Ping:
		w.answerPing(w.now)
		if len(w.m.unread) > 0 {
			w.t.Fatalf("%v is held back after a pong", f.Place)
		}
		return w.offer(f)
	case out.OfferResult == Full && len(w.m.open)+len(w.m.givenUp) < chat.MaxOpenEnvelopes:
		w.t.Fatalf("%v is held back", f.Place)
	case out.OfferResult != Send:
	case f.settled || (isRepeat && (f.acked || f.givenUp)):
		w.t.Fatalf("%v is done, and comes again", f.Place)
	case isRepeat && (w.now-f.sentAt < time.Minute || out.Attempt != f.attempt+1):
		w.t.Fatalf("%v comes as attempt %d, %v after attempt %d", f.Place, out.Attempt, w.now-f.sentAt, f.attempt)
	case out.Attempt > 3 && !w.stored.RetryForever:
		w.t.Fatalf("%v comes as attempt %d", f.Place, out.Attempt)
	default:
		wasDone := f.wasDone || f.acked || f.givenUp
		*f = fate{Envelope: f.Envelope, toBot: f.toBot, wasDone: wasDone, socket: w.socket, sentAt: w.now,
			attempt: out.Attempt}
	}
	return out.OfferResult
}

func (w *world) waiting() []*fate {
	return slices.DeleteFunc(slices.Clone(w.fates), func(f *fate) bool {
		return f.socket != w.socket || f.acked || f.givenUp
	})
}

func (w *world) ack(f *fate) {
	f.acked = true
	w.step(Ack{f.id()})
	w.pump()
}

// pong answers a ping that was sent a while ago.
func (w *world) pong(ago time.Duration) {
	w.answerPing(w.now - ago)
	w.pump()
}

// answerPing checks the reason for each envelope that is given up.
func (w *world) answerPing(pinged time.Duration) {
	waiting := w.waiting()
	w.step(Pong{pinged})
	for _, f := range waiting {
		if _, isOpen := w.m.find(f.Place); isOpen {
			continue
		}
		f.givenUp = true
		isSpent := !w.stored.RetryForever && f.attempt >= 3 && pinged-f.sentAt >= time.Minute
		isInTheWay := len(waiting) > 512
		if w.stored.RetryForever || f.sentAt >= pinged || (!isSpent && !isInTheWay) {
			w.t.Fatalf("%v is given up %v after attempt %d", f.Place, pinged-f.sentAt, f.attempt)
		}
	}
}

// merge keeps an envelope open only while all notes that know of it say so.
func (w *world) merge(note chat.NoteDelivery) {
	was := w.stored.Delivery
	isOpen := func(d chat.BotDelivery, f *fate) (chat.Envelope, bool) {
		e, found := d.Find(f.Place)
		return e, found || f.Place.Compare(d.Through) > 0
	}
	w.stored.Delivery = chat.BotDelivery{Through: maxPlace(was.Through, note.Delivery.Through)}
	for _, f := range w.fates {
		before, wasOpen := isOpen(was, f)
		noted, staysOpen := isOpen(note.Delivery, f)
		isBehindCursor := before == chat.Envelope{} && f.Place.After < w.stored.Cursor
		switch {
		case !wasOpen || isBehindCursor || f.Place.Compare(w.stored.Delivery.Through) > 0:
		case staysOpen:
			e := chat.Envelope{Place: f.Place, Timeouts: max(before.Timeouts, noted.Timeouts)}
			w.stored.Delivery.Open = append(w.stored.Delivery.Open, e)
		case slices.Contains(note.GivenUp, f.Place):
			w.counted++
		}
	}
	for _, place := range note.GivenUp {
		w.fateAt(place).settled = w.fateAt(place).socket != w.socket || w.fateAt(place).givenUp
	}
}

// store ends the note under way, and lets the cluster hear of the cursor.
func (w *world) store(succeeds bool) {
	if w.writing != nil && succeeds {
		w.merge(*w.writing)
	}
	if succeeds {
		w.stored.Cursor = max(w.stored.Cursor, w.cursor)
	}
	w.writing = nil
	w.step(w.stored)
	w.pump()
}

// pass lets time pass in which the cluster works. All that is acknowledged by then must be stored within it.
func (w *world) pass(d time.Duration) {
	w.store(true)
	for end := w.now + d; w.m.Deadline() <= end || w.now < end; w.store(true) {
		w.now = max(w.now, min(w.m.Deadline(), end))
		w.step(Tick{})
	}
	if d >= 3*time.Second {
		w.settle()
	}
}

func (w *world) settle() {
	for _, f := range w.fates {
		f.settled = f.settled || (f.acked && f.socket == w.socket)
	}
}

// connected lets time pass with pings.
func (w *world) connected(d time.Duration) {
	for end := w.now + d; w.now < end; w.pong(0) {
		if w.m.IsNearlyFull() {
			w.pass(time.Second)
		} else {
			w.pass(5 * time.Second)
		}
	}
}

func (w *world) act(t *rapid.T) {
	seconds := func(list ...time.Duration) time.Duration {
		return rapid.SampledFrom(list).Draw(t, "seconds") * time.Second
	}
	switch rapid.IntRange(0, 13).Draw(t, "action") {
	case 0, 1, 2:
		w.say(rapid.IntRange(1, 3).Draw(t, "messages"), rapid.Bool().Draw(t, "mention"))
	case 3, 4, 5:
		if waiting := w.waiting(); len(waiting) > 0 {
			w.ack(waiting[rapid.IntRange(0, len(waiting)-1).Draw(t, "acknowledged")])
		}
	case 6:
		w.connected(seconds(5, 55, 65, 190))
	case 7: // the bot is silent
		w.pass(seconds(3, 600))
	case 8:
		w.now += seconds(0, 3, 70)
		w.step(Tick{})
	case 9:
		w.pong(seconds(0, 20, 100))
	case 10:
		w.store(rapid.Bool().Draw(t, "succeeds"))
	case 11:
		w.open()
	case 12:
		w.step(Close{})
		w.cursor = 0 // the session has ended
		w.store(true)
		w.settle()
		w.open()
	case 13:
		if len(w.notes) > 0 {
			w.merge(w.notes[rapid.IntRange(0, len(w.notes)-1).Draw(t, "late note")])
		}
	}
}

// Whatever a bot acknowledges, and whenever its socket or server dies, it misses no envelope, and gets none again that
// is done and stored. The others come again a minute apart, and are given up after three repeats.
func TestAnyBotGetsEachEnvelopeOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t, Stored{RetryForever: rapid.IntRange(0, 3).Draw(t, "mode") == 3})
		for range rapid.IntRange(20, 80).Draw(t, "actions") {
			w.act(t)
		}
		w.connected(5 * time.Minute)
		w.pass(3 * time.Second)
		for _, f := range w.waiting() {
			if !w.stored.RetryForever || w.now-f.sentAt > 70*time.Second {
				t.Fatalf("%v still waits, since %v", f.Place, w.now-f.sentAt)
			}
		}
		hasDone := slices.ContainsFunc(w.stored.Delivery.Open, func(e chat.Envelope) bool {
			return !slices.Contains(w.waiting(), w.fateAt(e.Place))
		})
		if w.stored.Cursor != w.events || hasDone {
			t.Fatalf("the cluster has %+v after %d events", w.stored, w.events)
		}
	})
}

// A command behind a flood of unanswered envelopes comes in little more than a minute, and the mention
// before it is not given up.
func TestFloodDelaysNoCommand(t *testing.T) {
	w := newWorld(t, Stored{})
	w.say(1, true)
	w.say(2500, false)
	w.say(1, true)
	w.connected(75 * time.Second)
	if command := w.fates[len(w.fates)-1]; command.socket == 0 || w.fates[1].givenUp {
		t.Errorf("the command is %+v, and the first mention %+v", command, w.fates[1])
	}
	w.connected(5 * time.Minute)
	if w.counted != uint64(len(w.fates)) {
		t.Errorf("%d of %d envelopes count as given up", w.counted, len(w.fates))
	}
}

// A bot that works through a long backlog in order gets nothing twice, and loses nothing.
func TestSlowBotGetsNoRepeats(t *testing.T) {
	w := newWorld(t, Stored{})
	w.say(1100, false)
	for _, f := range w.fates[:30] {
		w.connected(5 * time.Second)
		w.ack(f)
	}
	if i := slices.IndexFunc(w.fates, func(f *fate) bool { return f.attempt > 0 || f.givenUp }); i >= 0 {
		t.Errorf("got %+v", w.fates[i])
	}
}

// A library that acknowledges twice does not keep other envelopes waiting. The repeats outlast sockets.
func TestRepeatsAreCountedAcrossSockets(t *testing.T) {
	w := newWorld(t, Stored{})
	w.say(1, false)
	for range 4 {
		for range 2 {
			w.say(1, false)
			w.ack(w.fates[len(w.fates)-1])
			w.ack(w.fates[len(w.fates)-1])
			w.connected(35 * time.Second)
		}
		w.open()
	}
	if w.counted != 1 {
		t.Errorf("%d envelopes count as given up, and the first is %+v", w.counted, w.fates[0])
	}
}

// A bot that acknowledges everything in order costs the log no entry.
func TestPromptBotNeedsNoNotes(t *testing.T) {
	w := newWorld(t, Stored{})
	for range 10 {
		w.say(1, true)
		for _, f := range w.waiting() {
			w.ack(f)
		}
		w.connected(5 * time.Second)
	}
	if len(w.notes) > 0 {
		t.Errorf("got %+v", w.notes)
	}
}

// Once a flood is known, commands that are far apart in it do not wait a minute each.
func TestFloodOutlastsCommands(t *testing.T) {
	w := newWorld(t, Stored{})
	w.say(1100, false)
	w.connected(time.Minute)
	for i := range 2 {
		w.say(1100, false)
		w.say(1, true)
		w.connected(10 * time.Second)
		command := w.fates[len(w.fates)-1]
		if command.socket == 0 {
			t.Fatalf("command %d has not come", i)
		}
		w.ack(command)
	}
}

// A bot that answers pings while it handles an envelope keeps its backlog.
func TestSlowFirstCommandLosesNoBacklog(t *testing.T) {
	w := newWorld(t, Stored{})
	for range 110 {
		w.say(10, false)
	}
	for _, f := range w.fates[:3] {
		w.connected(50 * time.Second)
		w.ack(f)
	}
	if i := slices.IndexFunc(w.fates, func(f *fate) bool { return f.attempt > 0 || f.givenUp }); i >= 0 {
		t.Errorf("got %+v", w.fates[i])
	}
}

// A bot that reads and handles in one loop never has more than 32 envelopes before a ping. It gets all, even if it
// answers no ping and acknowledges only some.
func TestPingWaitsBehindFewEnvelopes(t *testing.T) {
	for _, acksEvery := range []int{1, 5} {
		w := newWorld(t, Stored{})
		w.readsLate = true
		w.say(300, false)
		for i, f := range w.fates {
			if f.socket == 0 || (i+32 < len(w.fates) && w.fates[i+32].socket != 0) {
				t.Fatalf("the bot acknowledges one in %d and has read %d envelopes, and %d are sent",
					acksEvery, i, w.next)
			}
			w.now += 200 * time.Millisecond
			if i%acksEvery == 0 {
				w.ack(f)
			}
		}
	}
}
