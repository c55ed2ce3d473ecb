package linemode

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/realnet/client"
)

// pendingSend is a message that line mode has submitted but that has no response yet.
type pendingSend struct {
	id uint64
	to string
	// uid is the ID of the intended account or room, if known. It guards against a reused name.
	uid  chat.UID
	body string
	// slow is set once the message has been shown as pending, because its acknowledgement is late.
	slow bool

	replyTo   uint64
	placement chat.Placement
	quote     *event.Quote
	files     []event.File // uploaded attachments, which body lists at its end
}

func (l pendingSend) command() chat.Send {
	return cluster.Attach(chat.Send{To: l.to, ToUID: l.uid, Body: l.body, ReplyTo: l.replyTo, Placement: l.placement},
		l.files)
}

// pendingSends ensures that each of the user's own messages is shown exactly once: on acknowledgement if this device
// sent it, or on arrival in the feed if another device did. A message's acknowledgement and its feed event can arrive
// in either order.
type pendingSends struct {
	lastID uint64
	under  map[uint64]*pendingSend // unacknowledged messages, by ID
	// acked holds the messages that were shown on acknowledgement but have not yet arrived in the event feed.
	acked map[event.Place]bool
	// held buffers the user's own messages from the feed, because they may duplicate a message in flight.
	held []event.Event
	// late counts the messages that were shown as pending and then acknowledged, until that is reported.
	late int
}

// takeUp adds a message that an earlier process left in the outbox. Its quote is not fetched or shown.
func (l *pendingSends) takeUp(c chat.Send) pendingSend {
	x := pendingSend{to: c.To, body: c.Body}
	if c.Placement != chat.InConversation {
		x.replyTo = c.ReplyTo
		x.placement = c.Placement
	}
	return l.add(x)
}

func (l *pendingSends) add(x pendingSend) pendingSend {
	l.lastID++
	x.id = l.lastID
	if l.under == nil {
		l.under = map[uint64]*pendingSend{}
		l.acked = map[event.Place]bool{}
	}
	l.under[x.id] = &x
	return x
}

// slow marks a message and all earlier unacknowledged messages as shown pending, and returns the newly marked ones in
// order. It includes earlier messages because each has its own timer, and timers can fire out of order.
func (l *pendingSends) slow(id uint64) []pendingSend {
	var list []pendingSend
	for _, k := range slices.Sorted(maps.Keys(l.under)) {
		if x := l.under[k]; k <= id && !x.slow {
			x.slow = true
			list = append(list, *x)
		}
	}
	return list
}

// pending reports whether any message shown as pending is still unacknowledged.
func (l *pendingSends) pending() bool {
	for _, x := range l.under {
		if x.slow {
			return true
		}
	}
	return false
}

// done records the response to a message, whose result is nil if it was rejected. It returns the message, and the
// buffered feed events that are now known to be from another device and must be shown.
func (l *pendingSends) done(id uint64, r *chat.Result) (was pendingSend, others []event.Event) {
	was = *l.under[id]
	delete(l.under, id)
	if r != nil && !isNoteToSelf(r) {
		at := event.Place{Members: event.MembersOf(r.Members, r.Conversation), Seq: r.Seq}
		if !l.release(at) {
			l.acked[at] = true
		}
	}
	if len(l.under) == 0 {
		others = l.held
		l.held = nil
	}
	return was, others
}

func isNoteToSelf(r *chat.Result) bool { return r.Members[0] != 0 && r.Members[0] == r.Members[1] }

func (l *pendingSends) release(at event.Place) bool {
	for i := range l.held {
		if e := &l.held[i]; e.Members == at.Members && e.Seq == at.Seq {
			l.held = append(l.held[:i], l.held[i+1:]...)
			return true
		}
	}
	return false
}

// came records one of the user's own messages from the feed, and reports whether to show it now.
func (l *pendingSends) came(e event.Event) bool {
	at := event.Place{Members: e.Members, Seq: e.Seq}
	switch {
	case l.acked[at]:
		delete(l.acked, at)
		return false
	case len(l.under) > 0:
		l.held = append(l.held, e)
		return false
	}
	return true
}

// answered prints a message that was accepted, or explains why it wasn't.
func (d *Dialogue) answered(in sendDone) []Action {
	if in.err != nil {
		l, others := d.sent.done(in.id, nil)
		return slices.Concat(d.notSent(l, in.err), d.confirmPendingSent(), d.shown(others))
	}
	r := &in.reply.Result
	l, others := d.sent.done(in.id, r)
	l.to = render.NameIn(l.to, &in.reply)
	d.noteConversationShown(event.MembersOf(r.Members, r.Conversation))
	var acts []Action
	if news := d.paint.ReusedNameWarning(l.to, r.Recreated); news != "" {
		acts = []Action{note{news}}
	}
	switch {
	case d.fullScreen:
		clear(d.sent.acked) // the terminal UI's feed bypasses the dialogue
	case d.terminal && l.slow:
		d.sent.late++
		acts = append(acts, d.confirmPendingSent()...)
	case d.terminal && isNoteToSelf(r): // a note to self is printed from the feed
	default:
		acts = slices.Concat(acts, d.dated(r.Date, sendLine(d.own(), l),
			render.SentObject(l.to, in.reply).Placed(l.replyTo, l.placement)),
			d.offlineHint(l.to, r.Sent || r.Label != ""))
	}
	if r.Label != "" {
		acts = append(acts, note{render.SuspendedNote(r.Label)})
	}
	return append(acts, d.shown(others)...)
}

// offlineHint says that the recipient is offline, without repeating that for consecutive messages.
func (d *Dialogue) offlineHint(name string, here bool) []Action {
	switch known := format.SameName(name, d.absent); {
	case here && known:
		d.absent = ""
	case !here && !known:
		d.absent = name
		return d.hint("%s is offline and will receive it later", name)
	}
	return nil
}

// confirmPendingSent reports that the messages shown as pending have all been sent, without printing them again.
func (d *Dialogue) confirmPendingSent() []Action {
	n := d.sent.late
	if n == 0 || d.sent.pending() {
		return nil
	}
	d.sent.late = 0
	if n == 1 {
		return []Action{note{"Your pending message was sent."}}
	}
	return []Action{note{fmt.Sprintf("Your %d pending messages were sent.", n)}}
}

// notSent explains why a message failed. It repeats the text if that may no longer be visible, which is always the case
// at a terminal, where typed messages are erased.
func (d *Dialogue) notSent(l pendingSend, err error) []Action {
	var p *problem.Error
	errors.As(err, &p)
	text := note{"not sent to " + d.paint.Conversation(l.to) + ": " + safe.Text(l.body)}
	var acts []Action
	switch {
	case errors.Is(err, client.ErrClosed): // the session ended before the response
		return []Action{note{"this message to " + d.paint.Conversation(l.to) + " may not have been sent: " + safe.Text(l.body)}}
	case d.fullScreen && problem.HasCode(err, "E_VOIDED"): // the view has restored the text as a draft
		return []Action{note{"Cancelled the message to " + d.paint.Conversation(l.to) + "."}}
	case p != nil && p.Code == "E_NO_SUCH_USER" && !chat.IsGroup(l.to):
		d.clearRecipient(l.to)
		acts = d.failure(err, noRecipient)
	case p != nil && p.Code == "E_NO_SUCH_USER" && l.uid != 0: // the group DM existed, and uid is its ID
		d.clearRecipient(l.to)
		acts = d.failure(problem.ClosedGroup(fmt.Sprintf("%s:%d", chat.ParseWhere(l.to).Name, l.uid)), "")
	case p != nil && p.Code == "E_RECREATED":
		d.clearRecipient(l.to)
		acts = append(d.failure(err, ""), d.hint("@%s writes to the new account", l.to)...)
	case problem.HasCode(err, "E_NO_SUCH_ROOM", "E_NOT_MEMBER", "E_NO_SUCH_USER", "E_BAD_GROUP"):
		d.clearRecipient(l.to)
		acts = d.failure(err, "")
	case d.fullScreen && problem.HasCode(err, string(chat.TooLarge)): // the view keeps the text
		acts = d.failure(TooLarge(l.body), "")
		text = note{"not sent to " + d.paint.Conversation(l.to) + ": " + safe.Line(l.body, 40)}
	case p != nil && p.Code == "E_EMPTY":
		acts = d.failure(err, needBoth)
	default:
		acts = d.failure(err, "")
	}
	if d.terminal || l.slow || problem.From(err).Exit == exit.Refused {
		acts = append(acts, text)
	}
	return acts
}

// clearRecipient deselects the current conversation if it is name, which is no longer valid and could be reused by
// someone else.
func (d *Dialogue) clearRecipient(name string) {
	if d.terminal && format.SameName(name, d.to) {
		d.toUID = 0
		d.gone = d.to
		d.to = ""
	}
}

// came handles an event from the feed.
func (d *Dialogue) came(e event.Event) []Action {
	d.followRename(&e)
	d.refreshRootQuote(&e)
	if d.terminal && e.Kind == event.KindMessage {
		d.noteActivities(e)
	}
	// A reply that was printed from history when the conversation was opened can now count as seen in its thread,
	// because the feed has delivered the earlier replies too.
	if d.isShownFromHistory(&e) {
		d.reading.ShowInThread(e)
	}
	if d.isAlreadyReported(&e) {
		return nil
	}
	if e.Kind == event.KindMessage && (d.isShownFromHistory(&e) || (e.Mine() && !d.sent.came(e))) {
		return nil
	}
	return append(d.shown([]event.Event{e}), d.alertFor(&e)...)
}

func (d *Dialogue) shown(events []event.Event) []Action {
	var acts []Action
	for i := range events {
		e := &events[i]
		if news := d.paint.Warning(e); news != "" {
			acts = append(acts, note{news})
		}
		if e.Kind != event.KindMembership {
			d.noteConversationShown(e.Members)
		}
		if e.Kind == event.KindMessage && e.From != e.Me {
			d.heard = e.Peer()
		}
		d.noteShown(e)
		acts = slices.Concat(acts, d.line(e), d.reminderHint(e))
	}
	return acts
}

// sendLine formats a message that line mode sends.
func sendLine(p render.Painter, l pendingSend) string {
	return p.Sent(l.to, "") + p.InReplyTo(l.replyTo, l.placement, l.quote) + p.Body(l.body, l.files)
}
