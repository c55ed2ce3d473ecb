package check

import (
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
)

// The checker "feed": what a device is shown is its account's feed from where it began, event by event,
// nothing left out, doubled or moved, and nothing that is not committed. An event of one number is the
// same for whoever sees it, pushed or stored.

const ofFeed = "feed"

func feedChecker() Checker {
	return Checker{
		Name:   ofFeed,
		Demand: "a feed has no gap, no double, and keeps its order",
		Begin: func(k *Checks) Hooks {
			return Hooks{Writing: k.fed, Pushed: k.shows}
		},
	}
}

type feedCheck struct {
	table   *row.Table // of whole blocks of events; the last ones are in the mailboxes
	mailbox *row.Table
	events  map[place]happened
	cursors map[session.DeviceID]uint64 // what each device has been shown
	shown   map[chat.UID]uint64         // … and the furthest of each account

	attached     map[subscriber]raft.Index // the position of the server when it granted the feed
	blockedEdits map[uint64]chat.UID       // by entry: who has blocked the author of this edit ever since
}

func newFeedCheck() feedCheck {
	return feedCheck{table: tableCalled("feed"), mailbox: tableCalled("mailbox"), events: map[place]happened{}, cursors: map[session.DeviceID]uint64{},
		shown: map[chat.UID]uint64{}, attached: map[subscriber]raft.Index{}, blockedEdits: map[uint64]chat.UID{}}
}

// place is a number in the feed of an account.
type place struct {
	account chat.UID
	n       uint64
}

type happened struct {
	kind         chat.EventKind
	index        uint64
	conversation chat.ConversationID
	from, to     uint64
}

// fed looks at a row with events of a feed that a replica is about to store.
func (k *Checks) fed(s *view.Server, r row.Row) {
	if r.Table != k.feed.table && r.Table != k.feed.mailbox {
		return
	}
	events, err := chat.EventsOf(r)
	if err != nil {
		k.fail(ofFeed, "n%d stores what is no part of a feed: %v", s.ID, err)
	}
	for _, e := range events {
		k.happens("n%d stores", uint64(s.ID), place{e.Account, e.N}, happened{e.Kind, e.Index, e.Conversation, e.From, e.To})
	}
}

func (k *Checks) happens(who string, id uint64, at place, what happened) {
	k.Looked(ofFeed)
	if first, ok := k.feed.events[at]; ok && first != what {
		k.fail(ofFeed, who+" event %d of account %d as %+v, before it was %+v", id, at.n, at.account, what, first)
		return
	}
	if what.index == 0 || what.index > uint64(len(k.Log)) {
		k.fail(ofFeed, who+" event %d of account %d, made by entry %d, but only %d are committed", id, at.n, at.account, what.index, len(k.Log))
	}
	k.feed.events[at] = what
}

// FeedGranted notes the position at which a server has granted a subscription.
func (k *Checks) FeedGranted(a *replica.Attached) {
	k.feed.attached[subscriber{a.Conn, a.Sub}] = a.Pos.Index
}

// FeedEvent returns the event of that number in an account's feed. It is empty if nobody has stored or shown it.
func (k *Checks) FeedEvent(account chat.UID, n uint64) chat.Event {
	e := k.feed.events[place{account, n}]
	return chat.Event{Account: account, N: n, Kind: e.kind, Index: e.index, Conversation: e.conversation, From: e.from, To: e.to}
}

// FeedBegins notes from where on a device is shown its feed.
func (k *Checks) FeedBegins(dev session.DeviceID, after uint64) {
	if was, ok := k.feed.cursors[dev]; ok && was != after {
		k.fail(ofFeed, "device %s was shown its feed up to %d and goes on after %d", describe.Device(dev), was, after)
	}
	k.feed.cursors[dev] = after
}

// EventDelivered looks at an event as it reaches a device.
func (k *Checks) EventDelivered(dev session.DeviceID, p *replica.Push) {
	e := &p.Event
	if was := k.feed.cursors[dev]; e.N != was+1 {
		k.fail(ofFeed, "device %s is shown event %d after event %d", describe.Device(dev), e.N, was)
	}
	k.feed.cursors[dev] = e.N
	k.feed.shown[e.Account] = max(k.feed.shown[e.Account], e.N)
	k.Pushed(dev, p)
}

// shows looks at an event that a device is shown, whether it wanted it or not.
func (k *Checks) shows(dev session.DeviceID, p *replica.Push) {
	e := &p.Event
	if transcribe.PushKind(p) == lin.PushUpgrade { // it only holds the number of its event
		return
	}
	k.happens("stream %d shows", uint64(p.Conn), place{e.Account, e.N}, happened{e.Kind, e.Index, e.Conversation, e.From, e.To})
	if before, ok := k.feed.events[place{e.Account, e.N - 1}]; ok && before.index > e.Index {
		k.fail(ofFeed, "device %s is shown event %d of entry %d after one of entry %d", describe.Device(dev), e.N, e.Index, before.index)
	}
	if p.Message == nil || k.found.Failed() {
		return
	}
	m, all := p.Message, k.Ledger.threads[e.Conversation]
	k.markIf(m.Edited != 0, coverage.EditShown)
	switch text := k.textAt(m.Index, m.Edited); {
	case m.Seq-1 >= uint64(len(all)) || all[m.Seq-1] != m.Index || e.Kind == chat.MessageEvent && m.Index != e.Index:
		k.fail(ofFeed, "device %s is shown %q as event %d, but entry %d is not message %d", describe.Device(dev), m.Body, e.N, e.Index, m.Seq)
	case text.Body != m.Body || text.Index != m.Edited:
		k.fail(ofFeed, "device %s is shown %q as event %d, but entry %d is %q", describe.Device(dev), m.Body, e.N, max(m.Index, m.Edited), text.Body)
	default:
		k.mayShowText(p)
	}
}
