package replica

import (
	"testing"
	"time"

	"parley/core/raft"
	"parley/core/store"
)

// rejectSnapshot makes n2 reject a snapshot, and returns the pause before the next export.
func (s *sender) rejectSnapshot() time.Duration {
	m := s.m
	s.now = max(s.now, m.courier.retryAt)
	m.courier.want([]raft.ID{2})
	m.moveSnapshots(s.now, &Output{})
	snap := store.Snapshot{Mark: raft.Mark{Index: 5}, Size: 550, Whole: [32]byte{7}}
	m.exported(s.now, Exported{ID: m.courier.exporting, Snapshot: snap})
	m.moveSnapshots(s.now, &Output{})
	m.chunkAck(s.now, 2, &ChunkAck{Whole: snap.Whole, Refused: true}, &Output{})
	m.courier.want([]raft.ID{2})
	return m.courierDeadline() - s.now
}

// acksAfterDisk reports free space to a replica, and returns the acknowledgements that it then sends.
func acksAfterDisk(m *Machine, free int64) (acks []PeerMessage) {
	m.out = &Output{}
	m.disk(0, Disk{Free: free}, m.out)
	for _, p := range m.out.Sends {
		if p.ChunkAck != nil {
			acks = append(acks, p)
		}
	}
	return acks
}

// The backoff between snapshots starts over when the receiver or the sender gains space, and only then.
func TestSnapshotIsRetriedWhenSpaceReturns(t *testing.T) {
	const free = 40 << 20
	const size = 100 << 20
	for _, c := range []struct {
		name                     string
		receiverGain, senderGain int64
		wantDue                  bool
		wantPause                time.Duration // after the next rejection
	}{
		{"space at the receiver", size + 16<<20, 0, true, resendAfter},
		{"space at the sender", 0, 1 << 30, true, resendAfter},
		{"no change", 0, 0, false, 32 * time.Second},
		{"the staged snapshot is deleted", size, 0, false, 32 * time.Second},
	} {
		s := newSender(t)
		receiver := newSender(t).m
		acksAfterDisk(s.m, 1<<30)
		acksAfterDisk(receiver, free)
		for range 8 {
			s.rejectSnapshot()
		}
		snap := store.Snapshot{Size: size, Whole: [32]byte{7}}
		receiver.courier.arriving = &arriving{snap: snap, from: 3}
		receiver.staged(0, Staged{Snapshot: snap, Bad: true}, &Output{})

		acksAfterDisk(s.m, 1<<30+c.senderGain)
		for _, p := range acksAfterDisk(receiver, free+c.receiverGain) {
			if p.To == 3 {
				s.m.chunkAck(s.now, 2, p.ChunkAck, &Output{})
			}
		}
		if again := acksAfterDisk(receiver, free+c.receiverGain); len(again) > 0 {
			t.Errorf("%s: the same space is announced twice", c.name)
		}
		isDue := s.m.courierDeadline() <= s.now
		if pause := s.rejectSnapshot(); isDue != c.wantDue || pause != c.wantPause {
			t.Errorf("%s: an export is due: %v, and the next pause is %v; want %v and %v",
				c.name, isDue, pause, c.wantDue, c.wantPause)
		}
	}
}
