package redelivery

import (
	"slices"

	"parley/core/chat"
)

// With legacy-retries, an envelope is retried until it is acknowledged, as in release 0.5. It is abandoned only when
// more than openSoftLimit envelopes are open.
//
// Without delivery notes, the feed's cursor cannot wait that long: a bot that ignores some events would fill its feed,
// and would receive acknowledged commands again after every reconnect. Such an envelope is detached instead. The cursor
// passes it, and it stays in this server's memory, where the bot's next connection inherits it.

// Detached returns the open envelopes that the next connection might not find in the feed or in a delivery note.
func (m *Machine) Detached() (list []chat.Envelope) {
	for _, e := range m.open {
		if e.detached {
			list = append(list, e.Envelope)
		}
	}
	return list
}

// inherit adopts the detached envelopes of an earlier connection. It ignores those that the feed will still deliver.
func (m *Machine) inherit(list []chat.Envelope) {
	for _, e := range list {
		if i, found := m.find(e.Place); !found && e.Place.Compare(m.through) <= 0 && !m.isFull() {
			m.open = slices.Insert(m.open, i, envelope{Envelope: e, due: true, detached: true})
		}
	}
}

// detachSkipped detaches envelopes that have used up the usual retries, once the bot has acknowledged an envelope
// of the same event or a later event. A reconnect would otherwise repeat that acknowledged envelope.
func (m *Machine) detachSkipped() {
	hasAcked := m.lastAcked != chat.EnvelopePlace{}
	if m.stored.LegacyRetries && !m.stored.TakesNotes && hasAcked {
		m.releaseCursor(func(e envelope) bool { return e.Timeouts > Repeats && e.Place.After <= m.lastAcked.After })
	}
}

// releaseCursor lets the cursor pass the matching envelopes without a delivery note. With legacy-retries it detaches
// them, and otherwise it abandons them.
func (m *Machine) releaseCursor(matches func(envelope) bool) {
	if !m.stored.LegacyRetries {
		m.giveUp(len(m.open), matches)
		return
	}
	for i, e := range m.open {
		m.open[i].detached = e.detached || matches(e)
	}
}
