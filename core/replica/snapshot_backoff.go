package replica

import (
	"parley/core/raft"
	"parley/core/store"
)

// A sender waits longer after each snapshot that fails (courier.putOff). The usual cause is a full disk, so
// the backoff starts over when the sender or the receiver gains space.
//
// The receiver announces its space with an empty ChunkAck, which names no snapshot and which older senders therefore
// ignore. If that message is lost, or the receiver restarts first, the sender retries after its usual pause.

// rejection is the last snapshot that this replica's store failed to stage.
type rejection struct {
	sender    raft.ID // 0 if there is none, or the sender has been notified
	retryFree int64   // the free space in bytes at which the sender is notified
}

// noteRejection starts to wait for more space. Deleting the staged part of the snapshot must not count as a gain, or a
// large corrupt snapshot would be sent again and again without a pause.
func (c *courier) noteRejection(m *Machine, a *arriving) {
	c.rejection = rejection{a.from, m.room.free + int64(a.snap.Size) + m.cfg.HardSpace}
}

// announceSpace notifies the sender of a rejected snapshot once there is clearly more space.
func (c *courier) announceSpace(m *Machine, out *Output) {
	if r := c.rejection; r.sender != 0 && m.room.free >= r.retryFree {
		c.rejection = rejection{}
		m.answerChunk(r.sender, store.Snapshot{}, ChunkAck{}, out)
	}
}

// resetBackoff allows an export immediately, and makes the pause after the next failure the shortest one.
func (c *courier) resetBackoff() {
	c.retryAt = 0
	c.refusals = 0
}
