package replica_test

import (
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
)

// acks gives a replica a chunk, has its store do what is asked, and tells what it says to that to the sender.
func (a *alone) acks(from raft.ID, ch replica.Chunk) []replica.ChunkAck {
	a.t.Helper()
	a.acked = nil
	a.step(replica.Peer{Message: &replica.PeerMessage{From: from, To: 1, Chunk: &ch}})
	return a.told(from)
}

type ackTo struct {
	to raft.ID
	replica.ChunkAck
}

func (a *alone) told(id raft.ID) (acks []replica.ChunkAck) {
	for _, ack := range a.acked {
		if ack.to == id {
			acks = append(acks, ack.ChunkAck)
		}
	}
	return acks
}

func chunkAt(index raft.Index, data []byte, size int) replica.Chunk {
	s := store.Snapshot{Mark: raft.Mark{Index: index, Term: 1}, Whole: [32]byte{byte(index)}, Size: uint64(size)}
	return replica.Chunk{Snapshot: s, Data: data}
}

// While pieces of a snapshot come, the others hear of it more than once a second, be the sender's clock a little fast: else
// the leader makes another one.
func TestOthersHearOfASnapshotInTime(t *testing.T) {
	a := start(t, nil, 1, 2, 3)
	told := a.now
	for i := range 20 {
		piece := chunkAt(425, []byte("a"), 30)
		piece.Offset = uint64(i)
		if a.now-told > 600*time.Millisecond {
			t.Fatalf("n3 has not heard of it for %v", a.now-told)
		}
		if a.acks(2, piece); len(a.told(3)) > 0 {
			told = a.now
		}
		a.wait(499 * time.Millisecond)
	}
}

// A snapshot that has begun to arrive is not given up for one of another server, newer or older, while something new of
// it comes, and is as soon as nothing does. Meanwhile the other is told what arrives, and so is who sends nothing.
func TestTheSnapshotBegunIsFinished(t *testing.T) {
	for _, other := range []raft.Index{418, 430} {
		a := start(t, nil, 1, 2, 3)
		begun, another := chunkAt(425, []byte("a third of"), 30), chunkAt(other, []byte("the half"), 16)
		more := begun
		more.Offset = 10
		if acks := a.acks(2, begun); len(acks) != 1 || acks[0].Next != 10 {
			t.Fatalf("the first third of a snapshot is answered with %+v", acks)
		}
		if told := a.told(3); len(told) != 1 || told[0].By != 2 || told[0].Mark.Index != 425 {
			t.Errorf("n3 is told %+v", told)
		}
		refused := func(when string, next uint64) {
			t.Helper()
			if acks := a.acks(3, another); len(acks) != 1 || acks[0].Next != next || acks[0].By != 2 || acks[0].Mark.Index != 425 {
				t.Errorf("one at %d, %s: %+v", other, when, acks)
			}
		}
		a.wait(900 * time.Millisecond)
		refused("while another is on its way", 10)
		a.acks(2, more)
		a.wait(900 * time.Millisecond)
		refused("while another goes on", 20)
		a.acks(2, more)
		a.wait(200 * time.Millisecond)
		if a.acks(2, more); len(a.told(3)) != 0 {
			t.Errorf("n3 is told to wait while n2 sends the same again and again: %+v", a.told(3))
		}
		if acks := a.acks(3, another); len(acks) != 1 || acks[0].Next != 8 || acks[0].Mark.Index != other {
			t.Errorf("one at %d, a second after nothing new came of another: %+v", other, acks)
		}
	}
}

// A snapshot that arrived whole and is none is said to be bad at once: its sender makes another.
func TestABadSnapshotIsSaidToBeOne(t *testing.T) {
	a := start(t, nil, 1, 2, 3)
	ch := chunkAt(9, []byte("no snapshot at all"), 18)
	if acks := a.acks(2, ch); len(acks) != 1 || !acks[0].Refused || acks[0].Whole != ch.Whole {
		t.Errorf("answered with %+v, want that it is bad", acks)
	}
}

// genesisAt is a good snapshot.
func genesisAt(t *testing.T, index raft.Index) *store.Held {
	rows := store.Genesis(chat.DefaultSettings())
	held, err := store.Hold(func(put func([]byte) error) (store.Snapshot, error) {
		w := store.NewSnapshotWriter(raft.Mark{Index: index, Term: 1, Chain: raft.Chain{9}}, put)
		for _, table := range store.Catalogue() {
			w.Table(table)
			for _, r := range rows {
				if r.Table != table {
					continue
				}
				if err := w.Row(r); err != nil {
					return store.Snapshot{}, err
				}
			}
		}
		return w.Finish()
	})
	if err != nil {
		t.Fatal(err)
	}
	return held
}

// A good snapshot that does not say in which term it was committed is not taken before its sender is known to
// lead, and its sender is told so: it would wait for ten seconds otherwise. One that says so is taken from anybody.
func TestASnapshotThatComesTooEarlyIsRefused(t *testing.T) {
	a := start(t, nil, 1, 2, 3)
	snap := genesisAt(t, 9)
	acks := a.acks(2, replica.Chunk{Snapshot: snap.Of, Data: snap.Data})
	if len(acks) != 2 || acks[0].Next != snap.Of.Size || !acks[1].Refused {
		t.Errorf("answered with %+v, want that it arrived, and then that it is refused", acks)
	}
	acks = a.acks(2, replica.Chunk{Snapshot: snap.Of, Term: 1, Data: snap.Data})
	if st := a.m.Status(); len(acks) != 2 || !acks[1].Done || st.Applied != 9 || st.Raft.Role.Leader != 0 {
		t.Errorf("answered with %+v, applied up to %d of leader n%d", acks, st.Applied, st.Raft.Role.Leader)
	}
}

// Pieces that overtake each other wait for their turn; after a restart the receiver says what it has, whatever
// piece comes first.
func TestPiecesInAnyOrderAndARestart(t *testing.T) {
	a := start(t, nil, 1, 2, 3)
	snap := genesisAt(t, 9)
	piece := func(from, to int) replica.Chunk {
		return replica.Chunk{Snapshot: snap.Of, Offset: uint64(from), Data: snap.Data[from:to]}
	}
	for _, step := range []struct {
		ch   replica.Chunk
		next []uint64 // what is said to have arrived
	}{
		{piece(10, 20), []uint64{0}}, // asked of the store, which has nothing
		{piece(20, 30), nil},
		{piece(0, 10), []uint64{10}},
		{piece(10, 20), []uint64{20, 30}},
		{piece(0, 10), []uint64{30}},
		{piece(40, 50), nil},
	} {
		acks := a.acks(2, step.ch)
		if len(acks) != len(step.next) {
			t.Fatalf("bytes from %d are answered with %+v, want %v", step.ch.Offset, acks, step.next)
		}
		for i, ack := range acks {
			if ack.Next != step.next[i] {
				t.Errorf("bytes from %d are answered with %+v, want %v", step.ch.Offset, acks, step.next)
			}
		}
	}
	a.site.Crash()
	a.open()
	if acks := a.acks(3, piece(50, 60)); len(acks) != 1 || acks[0].Next != 30 {
		t.Errorf("after a restart a piece from further on is answered with %+v, want that 30 bytes are there", acks)
	}
}
