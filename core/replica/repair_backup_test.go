package replica_test

import (
	"testing"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/store"
)

// What was set aside before a repair goes when a majority has told that it holds the same rows, at an index behind all
// of it: not when the repair is done, nor when one other agrees whose rows came from the same place, nor for an older
// index.
func TestACopyIsReleasedWhenAMajorityHoldsAll(t *testing.T) {
	for _, restart := range []bool{false, true} {
		a := start(t, nil, 1, 2, 3)
		a.step(replica.Scrubbed{Verdict: store.StateDamaged, Why: "a bit flipped"})
		snap := genesisAt(t, 9)
		a.acks(2, replica.Chunk{Snapshot: snap.Of, Term: 1, Data: snap.Data})
		if restart {
			a.site.Crash()
			a.open()
		}
		if st := a.m.Status(); st.Quarantine != "" || st.Applied != 9 {
			t.Fatalf("it is not refilled: %+v", st)
		}
		noop := raft.Entry{Index: 10, Term: 90, Time: 1}
		noop.Chain = raft.ChainNext(snap.Of.Mark.Chain, &noop)
		a.peer(raft.Message{Kind: raft.Append, From: 2, Term: 90, Index: 9, LogTerm: 1, Chain: snap.Of.Mark.Chain,
			Entries: []raft.Entry{noop}, Commit: 10})
		a.wait(time.Second)
		st := a.m.Status()
		if st.Durable != 10 {
			t.Fatalf("it has stored %d, want 10", st.Durable)
		}
		tell := func(from raft.ID, at raft.Index, digest row.Digest, is bool) {
			t.Helper()
			a.step(replica.Peer{Message: &replica.PeerMessage{From: from, To: 1,
				Digests: &replica.Digests{Index: at, Of: []replica.VoterDigest{{Voter: from, Digest: digest}}}}})
			if (a.let == 1) != is {
				t.Errorf("restarted: %t; after n%d told of entry %d the copy was released %d times",
					restart, from, at, a.let)
			}
		}
		tell(2, 8, st.Digest, false)
		tell(3, 8, st.Digest, false)
		tell(2, 10, st.Digest, false)
		tell(3, 10, st.Digest, true)
		a.site.Crash()
		store, err := a.site.Open([16]byte{}, 1)
		if err != nil {
			t.Fatal(err)
		}
		if rec, err := store.Recover(); err != nil || rec.Aside {
			t.Errorf("restarted: %t; the store still keeps a copy: %t, %v", restart, rec.Aside, err)
		}
	}
}
