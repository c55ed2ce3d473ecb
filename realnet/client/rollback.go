package client

import (
	"encoding/binary"

	"parley/core/session"
	"parley/core/watch"
)

// If all servers are rolled back to an older copy of their data, the cluster keeps its epoch. Clients detect this with
// anchors, which are log checksums that the cluster rejects if they are not in its history (core/replica/rollback.go).
// This file stores the anchors of commands and feeds in the outbox.

// Crossings returns how many times this device has switched to a new history after a restore or a rollback. With an
// OutboxFile, the count covers the device's whole lifetime.
func (c *Client) Crossings() uint64 {
	return inspect(c, func(c *Client) uint64 { return c.watcher.HistorySwitches() })
}

// Anchor returns a checksum that identifies the history of all events that the feed has delivered. Store it with the
// cursor, and pass both to the next Watch.
func (f *Feed) Anchor() session.Anchor {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.anchor
}

// historyNumber is the reserved sequence number under which the outbox stores a storedHistory. Like an idempotency key,
// the record is encoded as a response.
const historyNumber = keyNumbers - keyNumberStep/2 - 1

// storedHistory is the outbox record of what a device knows about the cluster's history.
type storedHistory struct {
	session.History
	// epoch is the epoch that the anchors belong to. Version 0.2 changes the outbox's epoch without updating this
	// record.
	epoch uint64
	// feedAnchor is the anchor (log checksum) of the most recent event feed, as returned by watch.Machine.LastAnchor.
	feedAnchor session.Anchor
}

func (h storedHistory) append(p []byte) []byte {
	b := h.History.Append(nil)
	for _, v := range []uint64{h.epoch, h.feedAnchor.Index, h.feedAnchor.Check} {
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

// currentHistory returns the stored record of the cluster's history. Its anchors (log checksums) are cleared if they
// date from before a restore.
func (b *outboxState) currentHistory() storedHistory {
	h := b.history
	if h.epoch != b.pos.Epoch {
		h.Anchor = session.Anchor{}
		h.feedAnchor = session.Anchor{}
		h.epoch = b.pos.Epoch
	}
	return h
}

// setHistory updates the stored history and, if it has changed, appends its encoding to p.
func (b *outboxState) setHistory(p []byte, h storedHistory) []byte {
	if h == b.history {
		return p
	}
	b.history = h
	return h.append(p)
}

// stepHistory applies the position and history of a Save, unless another process has saved later ones.
func (b *outboxState) stepHistory(p []byte, s *session.Save) []byte {
	h := b.currentHistory()
	switch {
	case s.Pos.Epoch != b.pos.Epoch && (s.Pos.Epoch > b.pos.Epoch || s.History.Crossings > h.Crossings):
		b.pos = s.Pos
		b.through = 0 // numbering restarts lower in the new history
		h = storedHistory{History: s.History, epoch: s.Pos.Epoch}
	case s.History.Crossings > h.Crossings:
		b.pos = s.Pos
		b.through = 0
		h.History = s.History
		h.feedAnchor = watch.AfterRollback(h.feedAnchor)
	case s.Pos.After(b.pos):
		b.pos = s.Pos
	}
	if s.Pos.Epoch == h.epoch && s.History.Anchor.Index > h.Anchor.Index {
		h.Anchor = s.History.Anchor
	}
	return b.setHistory(p, h)
}

// crossedElsewhere reports whether another process has followed a cluster restore or rollback since this one
// last loaded the outbox.
func (s *OutboxFile) crossedElsewhere() bool {
	return s.epoch != 0 && (s.box.pos.Epoch > s.epoch || s.box.history.Crossings > s.crossings)
}

// feedAnchor returns the anchor (log checksum) of the most recent event feed, as of the last Load.
func (s *OutboxFile) lastFed() session.Anchor {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.box.currentHistory().feedAnchor
}

// saveAnchors stores the anchors (log checksums for rollback detection) that a client has seen since its last Save.
// Zero anchors are ignored. It doesn't sync the file, because with older anchors a device detects fewer rollbacks but
// still behaves correctly.
func (s *OutboxFile) saveAnchors(pos session.Pos, own, fed session.Anchor) error {
	return s.locked(func() error {
		if err := s.refresh(); err != nil || s.crossedElsewhere() || pos.Epoch != s.box.pos.Epoch {
			return err
		}
		h := s.box.currentHistory()
		if own.Index > h.Anchor.Index {
			h.Anchor = own
		}
		if fed.Index != 0 {
			h.feedAnchor = fed
		}
		p := s.box.setHistory(nil, h)
		if len(p) == 0 {
			return nil
		}
		return s.append(p, false)
	})
}

// keepAnchors stores the client's anchors (log checksums for rollback detection) when it closes, because reads and
// event feeds advance them without a Save.
func (c *Client) keepAnchors() {
	box, ok := c.cfg.Store.(*OutboxFile)
	if !ok || c.machine.History().Crossings != c.watcher.HistorySwitches() {
		return
	}
	fed := c.watcher.LastAnchor()
	// Don't write back an unchanged anchor, because another process may have stored a newer one.
	if fed == c.storedFed {
		fed = session.Anchor{}
	}
	_ = box.saveAnchors(c.machine.Pos(), c.machine.History().Anchor, fed) // best effort
}
