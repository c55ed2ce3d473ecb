package main

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"parley/core/chat"
	"parley/realnet"
)

// letter is a message on its way from line mode.
type letter struct {
	id   uint64
	to   string
	uid  chat.UID // the account that is meant, if it is known
	body string
	slow bool // it has been shown as pending

	replyTo uint64
	quote   *quote
}

// letters sees to it that each of one's own messages is shown once: when it is acknowledged here, or
// when the feed brings one that another device sent. An acknowledgement and the feed's event of the
// same message come in any order.
type letters struct {
	last  uint64
	under map[uint64]*letter // by id: without an answer
	acked map[place]bool     // shown, and the feed has not brought them yet
	held  []event            // own messages from the feed, perhaps one of those under way
	late  int                // acknowledged after they were shown as pending, and not told yet
}

func (l *letters) begin(to, body string) letter { return l.beginFor(0, to, body) }

func (l *letters) beginFor(uid chat.UID, to, body string) letter {
	return l.add(letter{to: to, uid: uid, body: body})
}

func (l *letters) add(x letter) letter {
	l.last++
	x.id = l.last
	if l.under == nil {
		l.under, l.acked = map[uint64]*letter{}, map[place]bool{}
	}
	l.under[x.id] = &x
	return x
}

// slow marks a letter, and those sent before it, as shown pending, and gives them in order: each has a
// timer of its own, and timers fire in any order. One that has its answer is not among them.
func (l *letters) slow(id uint64) []letter {
	var list []letter
	for _, k := range slices.Sorted(maps.Keys(l.under)) {
		if x := l.under[k]; k <= id && !x.slow {
			x.slow = true
			list = append(list, *x)
		}
	}
	return list
}

// pending reports whether any of those shown as pending has no answer yet.
func (l *letters) pending() bool {
	for _, x := range l.under {
		if x.slow {
			return true
		}
	}
	return false
}

// done takes a letter's answer: r if it was accepted. The events that now turn out to be another
// device's are to be shown.
func (l *letters) done(id uint64, r *chat.Result) (was letter, others []event) {
	was = *l.under[id]
	delete(l.under, id)
	if r != nil && !toOneself(r) {
		at := place{membersOf(r.Members, r.Conversation), r.Seq}
		if !l.release(at) {
			l.acked[at] = true
		}
	}
	if len(l.under) == 0 {
		others, l.held = l.held, nil
	}
	return was, others
}

func toOneself(r *chat.Result) bool { return r.Members[0] != 0 && r.Members[0] == r.Members[1] }

func (l *letters) release(at place) bool {
	for i := range l.held {
		if e := &l.held[i]; e.Members == at.members && e.Seq == at.seq {
			l.held = append(l.held[:i], l.held[i+1:]...)
			return true
		}
	}
	return false
}

// came takes an own message from the feed, and says whether to show it now.
func (l *letters) came(e event) bool {
	at := place{e.Members, e.Seq}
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

// answered prints a message that stands, or says why it does not.
func (d *dialogue) answered(in letterDone) []act {
	if in.err != nil {
		l, others := d.sent.done(in.id, nil)
		return slices.Concat(d.notSent(l, in.err), d.settled(), d.shown(others))
	}
	r := &in.reply.Result
	l, others := d.sent.done(in.id, r)
	l.to = called(l.to, &in.reply)
	d.onScreen(membersOf(r.Members, r.Conversation))
	var acts []act
	if news := d.paint.recreated(l.to, r.Recreated); news != "" {
		acts = []act{note{news}}
	}
	switch {
	case d.terminal && l.slow:
		d.sent.late++
		acts = append(acts, d.settled()...)
	case d.terminal && toOneself(r): // a note to oneself comes from the feed
	default:
		acts = slices.Concat(acts, d.dated(r.Date, paintLetter(d.own(), l), sentShape(l.to, in.reply)), d.presence(l.to, r.Sent))
	}
	return append(acts, d.shown(others)...)
}

// presence says, once, that somebody is not there to read.
func (d *dialogue) presence(name string, here bool) []act {
	switch known := sameName(name, d.absent); {
	case here && known:
		d.absent = ""
	case !here && !known:
		d.absent = name
		return d.hint("%s is away, and gets it on return", name)
	}
	return nil
}

// settled says that what stands on the screen as pending has been sent: a message is there once.
func (d *dialogue) settled() []act {
	n := d.sent.late
	if n == 0 || d.sent.pending() {
		return nil
	}
	d.sent.late = 0
	if n == 1 {
		return []act{note{"the pending message is sent"}}
	}
	return []act{note{fmt.Sprintf("%d pending messages are sent", n)}}
}

// notSent says why, and repeats the text if its place on the screen is long gone. At a terminal it was
// taken off the screen when it was typed.
func (d *dialogue) notSent(l letter, err error) []act {
	var p *problem
	errors.As(err, &p)
	text := note{"not sent to " + d.paint.name(l.to) + ": " + safe(l.body)}
	var acts []act
	switch {
	case errors.Is(err, realnet.ErrClosed): // the session ended before the answer came
		return []act{note{"no answer any more for " + d.paint.name(l.to) + ": " + safe(l.body)}}
	case p != nil && p.code == "E_NO_SUCH_USER":
		d.lose(l.to)
		acts = d.failure(err, noRecipient)
	case p != nil && p.code == "E_RECREATED":
		d.lose(l.to)
		acts = append(d.failure(err, ""), d.hint("@%s writes to the new account", l.to)...)
	case hasCode(err, "E_NO_SUCH_ROOM", "E_NOT_MEMBER"):
		d.lose(l.to)
		acts = d.failure(err, "")
	case p != nil && p.code == "E_EMPTY":
		acts = d.failure(err, needBoth)
	default:
		acts = d.failure(err, "")
	}
	if d.terminal || l.slow || asProblem(err).exit == exitRefused {
		acts = append(acts, text)
	}
	return acts
}

// lose stops plain lines from going to somebody who is not there: another may take the name.
func (d *dialogue) lose(name string) {
	if d.terminal && sameName(name, d.to) {
		d.to, d.toUID, d.gone = "", 0, d.to
	}
}

// came shows what the feed brought.
func (d *dialogue) came(e event) []act {
	if d.echoes(&e) || e.Kind == kindMessage && (d.fetched(&e) || e.mine() && !d.sent.came(e)) {
		return nil
	}
	acts := d.shown([]event{e})
	if d.terminal && e.Kind == kindMessage && e.From != e.Me {
		switch {
		case e.Mention:
			acts = append(acts, alert{e.author() + " in " + e.peer(), e.Body})
		case !e.inRoom() && !e.unsent():
			acts = append(acts, alert{e.author(), e.Body})
		}
	}
	return acts
}

func (d *dialogue) shown(events []event) []act {
	var acts []act
	for i := range events {
		e := &events[i]
		if news := d.paint.news(e); news != "" {
			acts = append(acts, note{news})
		}
		if e.Kind != kindMembership {
			d.onScreen(e.Members)
		}
		if e.Kind == kindMessage && e.From != e.Me {
			d.heard = e.peer()
		}
		acts = append(acts, d.line(e)...)
	}
	return acts
}

// paintLetter is a message that line mode sends.
func paintLetter(p painter, l letter) string {
	return p.sent(l.to, "") + inReplyTo(l.replyTo, l.quote) + safe(l.body)
}
