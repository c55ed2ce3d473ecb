package profile

import (
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
)

// A restored cluster gives the numbers of lost events to new ones, and its cursor for this device is an older one. So
// the inbox goes back to that cursor, and leaves out the events that it had before. After a rollback nobody knows which
// those are, so it leaves out none.

// inboxEpoch says what the cursor of an inbox counts.
type inboxEpoch struct {
	Epoch uint64 `json:"epoch,omitempty"` // 0 is the first
	Had   uint64 `json:"had,omitempty"`   // the cursor in the epoch before
	Kept  uint64 `json:"kept,omitempty"`  // the last log entry that the two epochs share

	Newest   int64 `json:"newest,omitempty"`    // the latest date of a message that was stored; 0: not known
	HadUntil int64 `json:"had_until,omitempty"` // Newest in the epoch before

	Anchor session.Anchor `json:"anchor,omitzero"` // shows the cluster which history the cursor is of
}

// CurrentEpoch is the epoch of the cursor, counted from 1.
func (e inboxEpoch) CurrentEpoch() uint64 { return max(e.Epoch, 1) }

// StoredBefore tells whether an event was stored before the restore. The cluster may have gone back in time before
// that, unseen by this device, and given its numbers to later events. So only a message that is old enough counts.
func (e inboxEpoch) StoredBefore(p *replica.Push) bool {
	old := e.HadUntil == 0 || (p.Event.Kind == chat.MessageEvent && p.Message != nil && p.Message.Date <= e.HadUntil)
	return p.Event.N <= e.Had && p.Event.Index <= e.Kept && old
}

// Start is where the feed of device d goes on, in a cluster that is in this epoch.
func (in *Inbox) Start(d *Device, epoch uint64) client.WatchFrom {
	if in.uid != uint64(d.UID) || in.CurrentEpoch() > max(epoch, 1) { // another account, or a new cluster
		return client.WatchFrom{Cursor: true}
	}
	from := client.WatchFrom{After: in.Cursor, Epoch: in.CurrentEpoch(), Anchor: in.Anchor}
	if max(d.Epoch, 1) == in.CurrentEpoch() {
		from.After = max(in.Cursor, d.Cursor)
	}
	return from
}

// EnterEpoch has the inbox go on behind an event of another epoch. kept gives the last log entry that
// stays of an earlier one.
func (in *Inbox) EnterEpoch(d *Device, epoch, after uint64, kept func(epoch uint64) uint64) error {
	next := inboxEpoch{Epoch: epoch}
	if in.uid == uint64(d.UID) {
		next.Had = in.Cursor
		next.Kept = kept(in.CurrentEpoch())
		next.Newest = in.Newest
		next.HadUntil = in.Newest
	}
	return in.enter(next, after)
}

// GoBack has the inbox go on behind an event of a cluster that went back in time.
func (in *Inbox) GoBack(after uint64, anchor session.Anchor) error {
	return in.enter(inboxEpoch{Epoch: in.Epoch, Newest: in.Newest, Anchor: anchor}, after)
}

func (in *Inbox) enter(next inboxEpoch, after uint64) error {
	for _, f := range in.folders {
		if err := in.load(f); err != nil {
			return err
		}
		for _, e := range f.entries {
			e.Former = true
		}
	}
	in.inboxEpoch = next
	in.Cursor = after
	return in.rewrite()
}
