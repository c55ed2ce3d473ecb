package replica_test

import (
	"slices"
	"testing"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
)

// A quarantined replica cannot cut its log, which is in memory. If no snapshot comes it takes no more entries at some
// point, and says why. What it has acknowledged it keeps.
func TestTheLogOfAQuarantinedReplicaIsBounded(t *testing.T) {
	a := start(t, nil, 1, 2, 3)
	a.keep = 64 << 10
	a.site.Crash()
	a.open()
	last, chain := raft.Index(0), raft.Chain{1}
	send := func(n int) (took raft.Index) {
		was := last
		for range n {
			e := raft.Entry{Index: last + 1, Term: 90, Time: 1, Kind: raft.Command, Data: make([]byte, 4<<10)}
			if last == 0 {
				e.Kind, e.Data = raft.Noop, nil
			}
			e.Chain = raft.ChainNext(chain, &e)
			m := raft.Message{Kind: raft.Append, From: 2, Term: 90, Index: last, Chain: chain, Entries: []raft.Entry{e}, Commit: last}
			if last > 0 {
				m.LogTerm = 90
			}
			a.peer(m)
			if a.m.Status().Raft.Last.Index == last {
				break
			}
			last, chain = e.Index, e.Chain
		}
		return last - was
	}
	send(1)
	a.step(replica.Scrubbed{Verdict: store.StateDamaged, Why: "a bit flipped"})
	took := send(1000)
	if st := a.m.Status(); took < 60 || took > 64 || st.Quarantine == "a bit flipped" || st.Full {
		t.Errorf("it took %d entries of 4 KiB: %q, full: %t", took, st.Quarantine, st.Full)
	}
}

// Rows that turn out to be wrong while a snapshot of them is made, or sent, are not for others.
func TestASnapshotOfWrongRowsIsGivenUp(t *testing.T) {
	for _, made := range []bool{true, false} {
		a := start(t, nil, 1, 2, 3)
		var out replica.Output
		do := func(in replica.Input) {
			out = replica.Output{}
			a.m.Step(a.now, in, &out)
		}
		wrong := func() { do(replica.Scrubbed{Verdict: store.StateDamaged, Why: "a row is gone"}) }
		do(replica.Peer{Message: &replica.PeerMessage{From: 2, To: 1, Refill: &replica.Refill{}}})
		if len(out.Exports) != 1 {
			t.Fatalf("exports %v, want one", out.Exports)
		}
		snap, id := genesisAt(t, 9), out.Exports[0]
		if !made {
			wrong()
		}
		do(replica.Exported{ID: id, Snapshot: snap.Of})
		if made {
			load := out.Loads[0]
			wrong()
			do(replica.Loaded{Load: load, Data: snap.Data})
		}
		if len(out.Loads) > 0 || len(out.Drops) != 1 || out.Drops[0] != id {
			t.Errorf("made before: %t; loads %v, drops %v", made, out.Loads, out.Drops)
		}
		for _, m := range out.Sends {
			if m.Chunk != nil {
				t.Errorf("made before: %t; a piece is sent to %v", made, m.To)
			}
		}
	}
}

// Who waits for an entry asks another for a snapshot at once, and does not wait for one that has no rows to send.
func TestWhoHasNoRowsPromisesNone(t *testing.T) {
	a := start(t, nil, 1, 2, 3)
	snap := genesisAt(t, 9)
	a.acks(2, replica.Chunk{Snapshot: snap.Of, Term: 1, Data: snap.Data})
	for _, unfit := range []bool{false, true} {
		if unfit {
			a.step(replica.Scrubbed{Verdict: store.StateDamaged, Why: "a row is gone"})
		}
		var out replica.Output
		a.m.Step(a.now, replica.Peer{Message: &replica.PeerMessage{From: 3, To: 1, Missing: &replica.Missing{From: 3}}}, &out)
		gone := slices.ContainsFunc(out.Sends, func(m replica.PeerMessage) bool { return m.Entries != nil && m.Entries.Gone })
		if gone == unfit {
			t.Errorf("in quarantine: %t; it says that a snapshot will do: %t", unfit, gone)
		}
	}
}

// A server that is away is not waited for if another had the same rows, and still has its own. A copy cannot stand in for it:
// the one that is away may be the last to have those rows.
func TestWritesGoOnWithoutOneOfTwoThatAgreed(t *testing.T) {
	right, wrong := row.Digest{1}, row.Digest{2}
	type told = replica.VoterDigest
	for _, c := range []struct {
		name    string
		then    []told
		differs bool
	}{
		{"n2 stands in for n3", []told{{2, right, false}, {4, right, true}, {5, right, true}}, false},
		{"n2 was overwritten", []told{{2, wrong, true}, {4, wrong, false}, {5, wrong, true}}, true},
	} {
		a := start(t, nil, 1, 2, 3, 4, 5)
		a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
		tell := func(at raft.Index, all []told) bool {
			a.step(replica.Peer{Message: &replica.PeerMessage{From: 2, To: 1, Digests: &replica.Digests{Index: at, Of: all}}})
			return a.m.Status().Diverged
		}
		if !tell(10, []told{{2, right, false}, {3, right, false}, {4, wrong, false}, {5, wrong, true}}) {
			t.Errorf("%s: at 10 it does not matter that they differ", c.name)
		}
		if got := tell(20, c.then); got != c.differs {
			t.Errorf("%s: diverged: %t", c.name, got)
		}
	}
}

// Where nobody is known to be right writes stop. They go on when all who differed agree, though others may be away whose
// voices would decide: of seven two are down here, and those that were wrong are refilled. It is not enough that most
// agree, who may all have their rows from one: then writes would stop and go on with each comparison.
func TestWritesGoOnWhenAllWhoDifferedAgree(t *testing.T) {
	right, wrong := row.Digest{1}, row.Digest{2}
	type told = replica.VoterDigest
	for _, c := range []struct {
		voters  []raft.ID
		first   []told
		then    []told
		differs bool
	}{
		{[]raft.ID{1, 2, 3, 4, 5, 6, 7}, []told{{2, right, false}, {3, right, false}, {4, wrong, false}, {5, wrong, true}},
			[]told{{2, right, false}, {3, right, false}, {4, right, true}, {5, right, true}}, false},
		{[]raft.ID{1, 2, 3, 4, 5}, []told{{5, right, false}, {2, wrong, false}, {3, wrong, true}, {4, wrong, true}},
			[]told{{2, wrong, false}, {3, wrong, true}, {4, wrong, true}}, true},
		{[]raft.ID{1, 2, 3}, []told{{2, wrong, true}, {3, right, false}}, []told{{2, wrong, true}, {3, right, false}}, true},
	} {
		a := start(t, nil, c.voters...)
		tell := func(at raft.Index, v told) bool {
			a.step(replica.Peer{Message: &replica.PeerMessage{From: v.Voter, To: 1, Digests: &replica.Digests{Index: at, Of: []told{v}}}})
			return a.m.Status().Diverged
		}
		for _, v := range c.first {
			tell(10, v)
		}
		if !a.m.Status().Diverged {
			t.Errorf("%d voters: at 10 it does not matter that they differ", len(c.voters))
		}
		for i, v := range c.then {
			if got := tell(20, v); got != (c.differs || i < len(c.then)-1) {
				t.Errorf("%d voters, %v at 20: diverged: %t", len(c.voters), v, got)
			}
		}
	}
}
