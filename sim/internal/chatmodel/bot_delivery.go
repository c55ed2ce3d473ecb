package chatmodel

import (
	"slices"

	"parley/core/chat"
)

// This file models the events that were sent to a bot and are not yet acknowledged (envelopes), as specified in
// docs/internals/rules/imports.md. The model doesn't check the format of texts or the length of lists.

type botDeliveryState struct {
	through        chat.EnvelopePlace
	unacknowledged []chat.Envelope
	abandoned      versioned[chat.GivenUp]
}

func compareEnvelopePositions(a, b chat.EnvelopePlace) int {
	key := func(p chat.EnvelopePlace) []uint64 { return []uint64{p.After, p.Seq, valueIf(p.Mention, uint64(1))} }
	return slices.Compare(key(a), key(b))
}

func isValidDelivery(c chat.NoteDelivery, feedLength uint64) bool {
	var open []chat.EnvelopePlace
	for _, e := range c.Delivery.Open {
		open = append(open, e.Place)
	}
	seen := map[chat.EnvelopePlace]bool{}
	for _, p := range slices.Concat(open, c.GivenUp) {
		if seen[p] || p.Seq == 0 || compareEnvelopePositions(p, c.Delivery.Through) > 0 {
			return false
		}
		seen[p] = true
	}
	areSorted := slices.IsSortedFunc(open, compareEnvelopePositions) &&
		slices.IsSortedFunc(c.GivenUp, compareEnvelopePositions)
	return areSorted && compareEnvelopePositions(c.Delivery.Through, chat.EnvelopePlace{After: feedLength}) <= 0
}

func (m *Model) recordBotDelivery(c chat.NoteDelivery) chat.Result {
	device := m.Device(c.Device)
	if device == nil || !device.Account.IsIntegration() {
		return errorResult(chat.NotBot)
	} else if !isValidDelivery(c, device.Account.Length(Now)) {
		return errorResult(chat.BadText)
	}
	d := &device.Account.integration.delivery
	find := func(p chat.EnvelopePlace) int {
		return slices.IndexFunc(d.unacknowledged, func(e chat.Envelope) bool { return e.Place == p })
	}
	isDone := func(p chat.EnvelopePlace) bool {
		return find(p) < 0 && (compareEnvelopePositions(p, d.through) <= 0 || p.After < m.cursorOf(device, Now))
	}
	if n := len(slices.DeleteFunc(slices.Clone(c.GivenUp), isDone)); n > 0 {
		last := c.GivenUp[len(c.GivenUp)-1]
		d.abandoned.set(m.stamp.Index,
			chat.GivenUp{Count: d.abandoned.now().Count + uint64(n), Event: c.Event, Channel: c.Channel,
				Seq: last.Seq, Date: c.Date})
	}
	var open []chat.Envelope
	for _, e := range c.Delivery.Open {
		if i := find(e.Place); i >= 0 {
			kept := d.unacknowledged[i]
			kept.Timeouts = max(kept.Timeouts, e.Timeouts)
			open = append(open, kept)
		} else if !isDone(e.Place) {
			open = append(open, e)
		}
	}
	beyond := slices.DeleteFunc(d.unacknowledged, func(e chat.Envelope) bool {
		return compareEnvelopePositions(e.Place, c.Delivery.Through) <= 0
	})
	d.unacknowledged = append(open, beyond...)
	if compareEnvelopePositions(c.Delivery.Through, d.through) > 0 {
		d.through = c.Delivery.Through
	}
	return chat.Result{}
}

func deliveryDifference(s *chat.State, a *Account) *difference {
	if !a.IsIntegration() {
		return nil
	}
	want := chat.BotDelivery{Through: a.integration.delivery.through, Open: a.integration.delivery.unacknowledged}
	got := s.Bots().Delivery(a.UID)
	return contentsDiffer(&got, &want)
}

// DrawDelivery returns a random NoteDelivery about the last events of a device's feed. One in eight points past the end
// of the feed.
func DrawDelivery(d *Device, random uint64) chat.NoteDelivery {
	draw := func(n uint64) uint64 {
		drawn := random % n
		random /= n
		return drawn
	}
	last := d.Account.Length(Now)
	last -= min(last, draw(2))
	if draw(8) == 0 {
		last += 2
	}
	c := chat.NoteDelivery{Device: d.ID, Event: "message.im", Channel: "@ada", Date: int64(draw(100))}
	c.Delivery.Through.After = last
	for after := last - min(last, 4); after < last; after++ {
		for _, mention := range []bool{false, true} {
			place := chat.EnvelopePlace{After: after, Seq: 1, Mention: mention}
			switch draw(4) {
			case 0:
			case 1:
				c.GivenUp = append(c.GivenUp, place)
			default:
				c.Delivery.Open = append(c.Delivery.Open,
					chat.Envelope{Place: place, Conversation: 1, Timeouts: draw(4)})
			}
		}
	}
	return c
}
