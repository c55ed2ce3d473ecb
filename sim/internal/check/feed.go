package check

import (
	"cmp"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/session"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
)

// The checker "feed": each entry makes the events that package chatmodel works out, and servers store and push just those, each with
// the text and the names that its account may see then. A device gets its feed from where it began: nothing left out, doubled or moved.

const ofFeed = "feed"

func feedChecker() Checker {
	return Checker{
		Name:   ofFeed,
		Demand: "a feed delivers the events that the chat model predicts, once and in order, and only those that its account may see",
		Begin: func(k *Checks) Hooks {
			return Hooks{Writing: k.fed}
		},
	}
}

type feedCheck struct {
	table   *row.Table // of whole blocks of events; the last ones are in the mailboxes
	mailbox *row.Table
	cursors map[session.DeviceID]uint64 // what each device has been shown
	shown   chatmodel.Acknowledgements  // … and what it has acknowledged of that
}

func newFeedCheck() feedCheck {
	return feedCheck{table: tableCalled("feed"), mailbox: tableCalled("mailbox"), cursors: map[session.DeviceID]uint64{}, shown: chatmodel.Acknowledgements{}}
}

// fed looks at a row with events of a feed that a replica is about to store.
func (k *Checks) fed(s *view.Server, r row.Row) {
	if r.Table != k.feed.table && r.Table != k.feed.mailbox {
		return
	}
	events, err := chat.EventsOf(r)
	if err != nil {
		k.fail(ofFeed, "n%d stored an invalid feed row: %v", s.ID, err)
	}
	k.Looked(ofFeed)
	for i := range events {
		k.Ledger.Model.Stored(string(s.Name), &events[i])
	}
}

// FeedEvent returns the event of that number in an account's feed. It is empty if there is none.
func (k *Checks) FeedEvent(account chat.UID, n uint64) chat.Event {
	return *cmp.Or(k.Ledger.Model.Event(account, n), &chat.Event{})
}

// FeedBegins notes from where on a device is shown its feed.
func (k *Checks) FeedBegins(dev session.DeviceID, after uint64) {
	if was, ok := k.feed.cursors[dev]; ok && was != after {
		k.fail(ofFeed, "device %s has received its feed up to event %d, but the feed resumed after event %d",
			describe.Device(dev), was, after)
	}
	k.feed.cursors[dev] = after
}

// EventDelivered looks at an event as it reaches a device.
func (k *Checks) EventDelivered(dev session.DeviceID, p *replica.Push) {
	e := &p.Event
	if was := k.feed.cursors[dev]; e.N != was+1 {
		k.fail(ofFeed, "device %s received event %d after event %d, expected consecutive events",
			describe.Device(dev), e.N, was)
	}
	k.feed.cursors[dev] = e.N
	k.Pushed(dev, p)
}
