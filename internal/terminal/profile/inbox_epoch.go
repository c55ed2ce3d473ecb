package profile

import (
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
)

// After a restore, the cluster reuses the numbers of lost events, and its cursor for this device is older than the
// inbox's. The inbox therefore rewinds to that cursor and skips the events that it has already stored. After a rollback
// it can't tell which events those are, so it skips none.

// inboxEpoch identifies the cluster history that the inbox's cursor refers to.
type inboxEpoch struct {
	Epoch uint64 `json:"epoch,omitempty"` // 0 means the first epoch
	// Had is the number of the last event that the inbox stored before the restore.
	Had  uint64 `json:"had,omitempty"`
	Kept uint64 `json:"kept,omitempty"` // the last log entry that the two epochs share

	Newest int64 `json:"newest,omitempty"` // timestamp of the newest stored message; 0 if unknown
	// HadUntil is the timestamp of the newest message that the inbox stored before the restore.
	HadUntil int64 `json:"had_until,omitempty"`

	Anchor session.Anchor `json:"anchor,omitzero"` // log checksum for detecting a rollback
}

// CurrentEpoch returns the cursor's epoch, counting from 1.
func (e inboxEpoch) CurrentEpoch() uint64 { return max(e.Epoch, 1) }

// StoredBefore reports whether the inbox already stored an event before the cluster was restored. An earlier rollback
// that this device missed could have reused the event's number, so a message counts only if it is no newer than the
// last one stored then.
func (e inboxEpoch) StoredBefore(p *replica.Push) bool {
	old := e.HadUntil == 0 || (p.Event.Kind == chat.MessageEvent && p.Message != nil && p.Message.Date <= e.HadUntil)
	return p.Event.N <= e.Had && p.Event.Index <= e.Kept && old
}

// Start returns the position at which device d should resume its feed, given the cluster's current epoch.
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

// EnterEpoch makes the inbox continue after event number after in a new epoch. kept returns the last log entry of an
// earlier epoch that survived the restore.
func (in *Inbox) EnterEpoch(d *Device, epoch, after uint64, kept func(epoch uint64) uint64) error {
	next := inboxEpoch{Epoch: epoch}
	if in.uid == uint64(d.UID) {
		next.Had = in.Cursor
		next.Kept = kept(in.CurrentEpoch())
		next.Newest = in.Newest
		next.HadUntil = in.Newest
	}
	return in.switchHistory(next, after)
}

// Rewind makes the inbox continue after event number after, following a rollback of the cluster.
func (in *Inbox) Rewind(after uint64, anchor session.Anchor) error {
	return in.switchHistory(inboxEpoch{Epoch: in.Epoch, Newest: in.Newest, Anchor: anchor}, after)
}

func (in *Inbox) switchHistory(next inboxEpoch, after uint64) error {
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
