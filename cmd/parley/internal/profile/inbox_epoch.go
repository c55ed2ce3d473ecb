package profile

import (
	"parley/core/replica"
	"parley/realnet/client"
)

// A restored cluster gives the numbers of lost events to new ones, and its cursor for this device is an older one. So the inbox
// goes back to that cursor, and leaves out the events that it had before.

// inboxEpoch says what the cursor of an inbox counts.
type inboxEpoch struct {
	Epoch uint64 `json:"epoch,omitempty"` // 0 is the first
	Had   uint64 `json:"had,omitempty"`   // the cursor in the epoch before
	Kept  uint64 `json:"kept,omitempty"`  // the last log entry that the two epochs share
}

// CurrentEpoch is the epoch of the cursor, counted from 1.
func (e inboxEpoch) CurrentEpoch() uint64 { return max(e.Epoch, 1) }

// StoredBefore tells whether an event was stored before the restore.
func (e inboxEpoch) StoredBefore(p *replica.Push) bool {
	return p.Event.N <= e.Had && p.Event.Index <= e.Kept
}

// Start is where the feed of device d goes on, in a cluster that is in this epoch.
func (in *Inbox) Start(d *Device, epoch uint64) client.WatchFrom {
	if in.uid != uint64(d.UID) || in.CurrentEpoch() > max(epoch, 1) { // another account, or a new cluster
		return client.WatchFrom{Cursor: true}
	}
	from := client.WatchFrom{After: in.Cursor, Epoch: in.CurrentEpoch()}
	if max(d.Epoch, 1) == in.CurrentEpoch() {
		from.After = max(in.Cursor, d.Cursor)
	}
	return from
}

// EnterEpoch has the inbox go on behind an event of another epoch. kept gives the last log entry that stays of an earlier one.
func (in *Inbox) EnterEpoch(d *Device, epoch, after uint64, kept func(epoch uint64) uint64) error {
	next := inboxEpoch{Epoch: epoch}
	if in.uid == uint64(d.UID) {
		next.Had, next.Kept = in.Cursor, kept(in.CurrentEpoch())
	}
	in.inboxEpoch, in.Cursor = next, after
	return in.rewrite()
}
