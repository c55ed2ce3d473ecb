package client

import (
	"encoding/binary"

	"parley/core/session"
	"parley/core/watch"
)

// A cluster whose servers were all put back to an older copy keeps its epoch, and refuses the anchors that it lacks
// (core/replica/rollback.go). This file stores the anchors of commands and of feeds in the outbox.

// Crossings counts how often this device has gone on with another history, after a restore or a rollback. With an
// OutboxFile that is since the device was made.
func (c *Client) Crossings() uint64 {
	return inspect(c, func(c *Client) uint64 { return c.watcher.Crossings() })
}

// Anchor names the history of all events that the feed has given. Store it with the cursor, and give both
// to the next Watch.
func (f *Feed) Anchor() session.Anchor {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.anchor
}

// The outbox file keeps what a device knows of its history as the answer to a number that no command has,
// as it keeps keys.
const historyNumber = keyNumbers - keyStep/2 - 1

// storedHistory is that record.
type storedHistory struct {
	session.History
	epoch   uint64         // of its anchors: a program of version 0.2 changes the epoch, and leaves the record
	lastFed session.Anchor // see watch.Machine.LastFed
}

func (h storedHistory) append(p []byte) []byte {
	b := h.History.Append(nil)
	for _, v := range []uint64{h.epoch, h.lastFed.Index, h.lastFed.Check} {
		b = binary.AppendUvarint(b, v)
	}
	return appendAnswer(p, historyNumber, b)
}

func readStoredHistory(data []byte) storedHistory {
	h, rest, err := session.DecodeHistory(data)
	r := outboxReader{p: rest}
	stored := storedHistory{h, r.number(), session.Anchor{Index: r.number(), Check: r.number()}}
	if err != nil || r.bad {
		return storedHistory{}
	}
	return stored
}

// currentHistory is the record without the anchors of another epoch.
func (b *outboxState) currentHistory() storedHistory {
	h := b.history
	if h.epoch != b.pos.Epoch {
		h.Anchor = session.Anchor{}
		h.lastFed = session.Anchor{}
		h.epoch = b.pos.Epoch
	}
	return h
}

// setHistory changes the record, and appends the bytes that say so.
func (b *outboxState) setHistory(p []byte, h storedHistory) []byte {
	if h == b.history {
		return p
	}
	b.history = h
	return h.append(p)
}

// stepHistory takes in the position and the history of a Save, unless another process has saved later ones.
func (b *outboxState) stepHistory(p []byte, s *session.Save) []byte {
	h := b.currentHistory()
	switch {
	case s.Pos.Epoch != b.pos.Epoch && (s.Pos.Epoch > b.pos.Epoch || s.History.Crossings > h.Crossings):
		b.pos = s.Pos
		b.through = 0 // numbers go back
		h = storedHistory{History: s.History, epoch: s.Pos.Epoch}
	case s.History.Crossings > h.Crossings:
		b.pos = s.Pos
		b.through = 0
		h.History = s.History
		h.lastFed = watch.AfterRollback(h.lastFed)
	case s.Pos.After(b.pos):
		b.pos = s.Pos
	}
	if s.Pos.Epoch == h.epoch && s.History.Anchor.Index > h.Anchor.Index {
		h.Anchor = s.History.Anchor
	}
	return b.setHistory(p, h)
}

// crossedElsewhere tells whether another process has gone on with another history since this one loaded.
func (s *OutboxFile) crossedElsewhere() bool {
	return s.epoch != 0 && (s.box.pos.Epoch > s.epoch || s.box.history.Crossings > s.crossings)
}

// lastFed gives the anchor of the last feed, as of the last Load.
func (s *OutboxFile) lastFed() session.Anchor {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.box.currentHistory().lastFed
}

// keepAnchors stores what a client has seen since its last Save. A zero anchor changes nothing. It does not sync: with
// older anchors a device notices less, but does nothing wrong.
func (s *OutboxFile) keepAnchors(pos session.Pos, own, fed session.Anchor) error {
	return s.locked(func() error {
		if err := s.refresh(); err != nil || s.crossedElsewhere() || pos.Epoch != s.box.pos.Epoch {
			return err
		}
		h := s.box.currentHistory()
		if own.Index > h.Anchor.Index {
			h.Anchor = own
		}
		if fed.Index != 0 {
			h.lastFed = fed
		}
		p := s.box.setHistory(nil, h)
		if len(p) == 0 {
			return nil
		}
		return s.append(p, false)
	})
}

// keepAnchors is for a client that closes: reads and feeds make no Save.
func (c *Client) keepAnchors() {
	box, ok := c.cfg.Store.(*OutboxFile)
	if !ok || c.machine.History().Crossings != c.watcher.Crossings() {
		return
	}
	fed := c.watcher.LastFed()
	if fed == c.storedFed { // another process may have a newer one
		fed = session.Anchor{}
	}
	_ = box.keepAnchors(c.machine.Pos(), c.machine.History().Anchor, fed) // nothing depends on it
}
