package replica

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
)

// sender is the leader's side of the courier, alone: what it asks for is written down.
type sender struct {
	t   *testing.T
	m   *Machine
	now time.Duration
}

func newSender(t *testing.T) *sender {
	var hot []row.Row
	for _, r := range store.Genesis(chat.DefaultSettings()) {
		if r.Table.Hot {
			hot = append(hot, r)
		}
	}
	m, err := New(Config{Chunk: 100, Raft: raft.Config{ID: 1, Voters: []raft.ID{1, 2, 3}}}.WithUnsetSafeguardsOff(), store.Recovered{Hot: hot}, 0)
	if err != nil {
		t.Fatal(err)
	}
	m.role.Kind = raft.Leader
	return &sender{t: t, m: m, now: atRestAfter}
}

// want does something, and demands what comes of it.
func (s *sender) want(what string, do func(out *Output), want string) {
	s.t.Helper()
	var out Output
	do(&out)
	s.m.moveSnapshots(s.now, &out)
	var got []string
	for _, id := range out.Exports {
		got = append(got, fmt.Sprint("export ", id))
	}
	for _, p := range out.Sends {
		if p.Chunk != nil {
			got = append(got, fmt.Sprintf("send %d+%d to %d", p.Chunk.Offset, len(p.Chunk.Data), p.To))
		}
	}
	for _, l := range out.Loads {
		got = append(got, fmt.Sprintf("load %d+%d", l.Offset, l.Size))
	}
	for _, id := range out.Drops {
		got = append(got, fmt.Sprint("drop ", id))
	}
	if text := strings.Join(got, ", "); text != want {
		s.t.Errorf("%s: %q, want %q", what, text, want)
	}
}

func (s *sender) after(d time.Duration, want string) {
	s.t.Helper()
	s.now += d
	s.want(fmt.Sprint(d, " later"), func(*Output) {}, want)
}

func (s *sender) loaded(offset uint64, size int, want string) {
	s.t.Helper()
	in := Loaded{Load: Load{Spool: s.m.courier.spools[0].id, Peer: 2, Offset: offset, Size: size}, Data: make([]byte, size)}
	s.want(fmt.Sprint("loaded ", offset), func(out *Output) { s.m.loaded(s.now, in, out) }, want)
}

func (s *sender) acked(a ChunkAck, want string) {
	s.t.Helper()
	a.Whole = [32]byte{7}
	s.want(fmt.Sprintf("acknowledged %+v", a), func(out *Output) { s.m.chunkAck(s.now, 2, &a, out) }, want)
}

func (s *sender) exported(id uint64, want string) {
	s.t.Helper()
	in := Exported{ID: id, Snapshot: store.Snapshot{Mark: raft.Mark{Index: 5}, Size: 550, Whole: [32]byte{7}}}
	s.want("exported", func(*Output) { s.m.exported(s.now, in) }, want)
}

// A few pieces are under way at a time, read one by one. What is lost is sent again from where the peer is, also if that is
// further back than it was; at the end it is asked until it is done, and then the store may forget the snapshot.
func TestASnapshotIsSentInPieces(t *testing.T) {
	s := newSender(t)
	s.want("a peer needs one", func(*Output) { s.m.courier.want([]raft.ID{2}) }, "export 1")
	s.after(time.Minute, "") // it takes long
	s.exported(1, "load 0+100")
	s.loaded(0, 100, "send 0+100 to 2, load 100+100")
	s.loaded(100, 100, "send 100+100 to 2, load 200+100")
	s.acked(ChunkAck{Next: 100}, "")
	s.loaded(200, 100, "send 200+100 to 2, load 300+100")
	s.loaded(300, 100, "send 300+100 to 2, load 400+100")
	s.loaded(400, 100, "send 400+100 to 2")
	s.acked(ChunkAck{Next: 300}, "load 500+50")
	s.acked(ChunkAck{Next: 200}, "") // an old word
	s.after(400*time.Millisecond, "")
	s.after(100*time.Millisecond, "send 300+0 to 2") // a probe
	s.acked(ChunkAck{Next: 300}, "")
	s.after(resendAfter, "") // the store is slow, and what it gives is of no use any more
	s.loaded(500, 50, "load 300+100")
	s.loaded(300, 100, "send 300+100 to 2, load 400+100")
	s.acked(ChunkAck{Next: 100}, "") // it lost some
	s.loaded(400, 100, "load 100+100")
	s.loaded(100, 100, "send 100+100 to 2, load 200+100")
	s.acked(ChunkAck{Next: 550}, "send 550+0 to 2")
	s.loaded(200, 100, "send 550+0 to 2")
	for range 30 { // it reads and installs, and says that it lives
		s.after(resendAfter, "send 550+0 to 2")
		s.acked(ChunkAck{Next: 550}, "")
	}
	s.acked(ChunkAck{Done: true}, "drop 1")
	s.after(time.Minute, "")
}

// While entries are applied a snapshot leaves with 12.5 MB a second: a piece of 100 bytes, then 8 µs for others. It is at
// full speed in a cluster at rest, and when the log would otherwise be cut before it is there.
func TestASnapshotLeavesTimeForOthers(t *testing.T) {
	s := newSender(t)
	s.want("a peer needs one", func(*Output) { s.m.courier.want([]raft.ID{2}) }, "export 1")
	s.m.clockedAt = s.now // an entry was applied
	s.exported(1, "load 0+100")
	s.loaded(0, 100, "send 0+100 to 2")
	if d := s.m.courierDeadline() - s.now; d != 8*time.Microsecond {
		t.Errorf("the next piece is due in %v", d)
	}
	s.after(8*time.Microsecond-1, "")
	s.after(1, "load 100+100")
	s.m.log.bytes = 2 * s.m.cfg.KeepLog
	s.loaded(100, 100, "send 100+100 to 2, load 200+100")
	s.m.log.bytes = 0
	s.loaded(200, 100, "send 200+100 to 2")
	s.after(8*time.Microsecond, "load 300+100")
	s.acked(ChunkAck{Next: 300}, "")
	s.now = s.m.clockedAt + atRestAfter
	s.loaded(300, 100, "send 300+100 to 2, load 400+100")
}

// The log behind a snapshot that travels is kept, or its receiver would need the next one at once. Only the log's bytes limit that.
func TestTheLogWaitsForASnapshotThatTravels(t *testing.T) {
	s := newSender(t)
	s.want("a peer needs one", func(*Output) { s.m.courier.want([]raft.ID{2}) }, "export 1")
	s.exported(1, "load 0+100")
	m := s.m
	m.cfg.KeepEntries, m.store.durable = 1, 100
	m.store.seq++
	m.log.marks = []logMark{{index: 100}}

	m.log.bytes = m.cfg.LogGrowth*m.cfg.KeepLog - 1
	m.compact(s.now, &Output{})
	if m.log.compact != 0 {
		t.Fatalf("the log is cut up to %d while a snapshot of 5 travels", m.log.compact)
	}
	m.log.bytes++
	m.compact(s.now, &Output{})
	if m.log.compact != 100 {
		t.Errorf("at its limit the log is cut up to %d, want 100", m.log.compact)
	}
}

// A snapshot from before an erasure has the erased text, also if the log is cut already. So the files are not clean while it travels.
func TestPurgeWaitsForAnOlderSnapshotThatTravels(t *testing.T) {
	s := newSender(t)
	s.want("a peer needs one", func(*Output) { s.m.courier.want([]raft.ID{2}) }, "export 1")
	s.exported(1, "load 0+100")
	for erasure, waits := range map[raft.Index]bool{5: false, 6: true} {
		s.m.log.compact = erasure
		round := purging{through: erasure}
		if why := round.holdsUpPurge(s.m); (why != "") != waits {
			t.Errorf("a snapshot of 5 and an erasure at %d: the purge waits for %q", erasure, why)
		}
	}
}

// Who has just got a snapshot needs the log behind it, though raft has still to hear where it reads on.
func TestTheLogWaitsForWhoHasJustGotASnapshot(t *testing.T) {
	for _, by := range []raft.ID{1, 3} {
		s := newSender(t)
		s.want("a peer needs one", func(*Output) { s.m.courier.want([]raft.ID{2}) }, "export 1")
		if by == 1 {
			s.exported(1, "load 0+100")
		} else {
			s.m.courier.exporting = 0
		}
		s.acked(ChunkAck{Mark: raft.Mark{Index: 5}, Done: true, By: by}, "")
		if got := s.m.carried(s.now + silentAfter - 1); got != 5 {
			t.Errorf("n%d sent it: the log is kept behind %d, want 5", by, got)
		}
		if got := s.m.carried(s.now + silentAfter); got == 5 {
			t.Errorf("n%d sent it: the log waits for ever", by)
		}
	}
}

// Who falls silent is given up; who refuses gets another, later each time; a store that cannot write one is asked again
// as late, or as soon as there is much more room.
func TestAnotherSnapshotIsNotMadeAtOnce(t *testing.T) {
	s := newSender(t)
	need := func(*Output) { s.m.courier.want([]raft.ID{2}) }
	s.want("a peer needs one", need, "export 1")
	s.exported(1, "load 0+100")
	s.loaded(0, 100, "send 0+100 to 2, load 100+100")
	s.now += giveUpAfter
	s.want("silence", func(*Output) {}, "")
	s.loaded(100, 100, "drop 1")
	for i, pause := range []time.Duration{0, resendAfter, 2 * resendAfter, 4 * resendAfter} {
		id := uint64(i + 2)
		s.want("it still needs one", need, map[bool]string{true: "export 2"}[pause == 0])
		if pause > 0 {
			s.after(pause-1, "")
			s.after(1, fmt.Sprint("export ", id))
		}
		s.exported(id, "load 0+100")
		s.acked(ChunkAck{Refused: true}, "")
		s.loaded(0, 100, fmt.Sprint("drop ", id))
	}
	s.now += time.Hour
	s.m.room.free = 3 << 20 // more room would reset the backoff
	s.want("it still needs one", need, "export 6")
	room := func(free int64) func(*Output) { return func(out *Output) { s.m.disk(s.now, Disk{Free: free}, out) } }
	s.want("there is room", room(3<<20), "")
	s.want("the stage is full", func(*Output) { s.m.exported(s.now, Exported{ID: 6, Failed: true}) }, "")
	if d := s.m.courierDeadline(); d != s.now+16*resendAfter {
		t.Errorf("the deadline is in %v, want %v", d-s.now, 16*resendAfter)
	}
	s.after(16*resendAfter-1, "")
	s.after(1, "export 7")
	s.want("the stage is full", func(*Output) { s.m.exported(s.now, Exported{ID: 7, Failed: true}) }, "")
	s.want("a little more room", room(5<<20), "")
	s.want("much more room", room(10<<20), "export 8")
}

// On a slow link the sender probes instead of retransmitting. It retransmits only if the probe arrives and the data does not.
func TestSnapshotIsRetransmittedOnlyAfterALoss(t *testing.T) {
	s := newSender(t)
	s.want("a peer needs one", func(*Output) { s.m.courier.want([]raft.ID{2}) }, "export 1")
	s.exported(1, "load 0+100")
	s.loaded(0, 100, "send 0+100 to 2, load 100+100")
	for range 2 {
		s.after(resendAfter, "send 0+0 to 2")
	}
	s.acked(ChunkAck{Next: 0}, "") // the receiver is still writing the chunk
	s.acked(ChunkAck{Next: 100}, "")
	s.loaded(100, 100, "send 100+100 to 2, load 200+100")
	s.after(resendAfter, "send 100+0 to 2")
	s.acked(ChunkAck{Next: 100}, "") // the late response to an earlier probe
	s.after(resendAfter, "send 100+0 to 2")
	s.acked(ChunkAck{Next: 100}, "")
	s.after(resendAfter, "")
	s.loaded(200, 100, "load 100+100")
}

// The acknowledgement of a duplicate is no evidence of a loss, so a needless retransmission doesn't cause another.
func TestDuplicateChunkCausesNoRetransmission(t *testing.T) {
	tr := transfer{sent: 100, flow: flow{minLatency: time.Second}}
	tr.rewind()
	tr.flow.noteSent(0, 100)
	tr.noteAck(time.Second, 100) // the original
	tr.acked = 100
	tr.movedAt = time.Second
	tr.flow.state = probing
	tr.noteAck(2*time.Second, 100) // the duplicate
	if tr.flow.state != probing {
		t.Errorf("the state is %d, want %d", tr.flow.state, probing)
	}
}

// Chunks grow to their full size on a distant link, and shrink when they queue up.
func TestChunkSizeFollowsQueueingDelay(t *testing.T) {
	m := &Machine{cfg: Config{}.withDefaults()}
	var tr transfer
	for i, step := range []struct{ latencyMs, wantKiB uint64 }{
		{1000, 32}, {1000, 64}, {1100, 128}, {1000, 256}, {1000, 256}, {1500, 256}, {3000, 128}, {3000, 64}, {1000, 128},
	} {
		tr.flow.noteSent(0, 1)
		tr.noteAck(time.Duration(step.latencyMs)*time.Millisecond, 1)
		if got := tr.chunkSize(m) >> 10; got != step.wantKiB {
			t.Errorf("step %d: chunks of %d KiB, want %d", i, got, step.wantKiB)
		}
	}
}
