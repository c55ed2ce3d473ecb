package replica_test

import (
	"testing"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/session"
	"parley/core/store"
)

// installing is a follower of n2 whose store is about to install a snapshot; finish has it do so.
func installing(t *testing.T) (a *alone, finish func()) {
	a = start(t, nil, 1, 2, 3)
	a.wait(10 * time.Second) // the store is asked to read its rows again, and takes its time
	noop := raft.Entry{Index: 1, Term: 90, Time: 1}
	noop.Chain = raft.ChainNext(raft.Chain{1}, &noop)
	a.peer(raft.Message{Kind: raft.Append, From: 2, Term: 90, Chain: raft.Chain{1}, Entries: []raft.Entry{noop}, Commit: 1})
	if st := a.m.Status(); st.Applied != 1 || st.Durable != 1 {
		t.Fatalf("applied %d, stored %d, want the leader's first entry", st.Applied, st.Durable)
	}
	snap := genesisAt(t, 9)
	todo := []replica.Input{replica.Peer{Message: &replica.PeerMessage{From: 2, To: 1, Chunk: &replica.Chunk{Snapshot: snap.Of, Data: snap.Data}}}}
	for len(todo) > 0 {
		var out replica.Output
		a.m.Step(a.now, todo[0], &out)
		if save := out.Save; save != nil && save.Install != nil {
			return a, func() {
				saved, err := a.store.Save(*save)
				if err != nil {
					t.Fatal(err)
				}
				a.step(replica.Stored{Saved: saved})
			}
		}
		todo = append(todo[1:], a.perform(&out)...)
	}
	t.Fatal("nothing is installed")
	return nil, nil
}

// fit demands that the rows are believed, now and after a restart.
func (a *alone) fit(when string) {
	a.t.Helper()
	if st := a.m.Status(); st.Quarantine != "" || st.Applied != 9 {
		a.t.Errorf("%s: applied %d, quarantine: %q", when, st.Applied, st.Quarantine)
	}
	a.site.Crash()
	a.open()
	if st := a.m.Status(); st.Quarantine != "" || st.Applied != 9 {
		a.t.Errorf("%s, after a restart: applied %d, quarantine: %q", when, st.Applied, st.Quarantine)
	}
}

var rotten = replica.Scrubbed{Verdict: store.StateDamaged, Why: "a bit flipped"}

// Rows are found damaged while a snapshot is about to replace them: it is not they who are condemned then.
func TestRowsCondemnedDuringAnInstall(t *testing.T) {
	a, finish := installing(t)
	a.step(rotten)
	finish()
	a.fit("damage was found during the install")
}

// What is said of the rows that a snapshot has replaced is not said of its own.
func TestOldRowsAreNotHeldAgainstASnapshot(t *testing.T) {
	for what, in := range map[string]replica.Input{
		"damage that was read before the install": rotten,
		"a majority that held other rows before": replica.Peer{Message: &replica.PeerMessage{From: 2, To: 1, Digests: &replica.Digests{
			Index: 1, Of: []replica.VoterDigest{{Voter: 2, Digest: row.Digest{7}}, {Voter: 3, Digest: row.Digest{7}}}}}},
	} {
		a, finish := installing(t)
		finish()
		a.step(in)
		a.fit(what)
	}
}

// A former leader answers a call from a snapshot, while its log still has entries that were never committed.
// The client's anchor must not come from those, or the next server would report a rollback.
func TestAnswerFromASnapshotHasNoCheckOfTheOldLog(t *testing.T) {
	c := newTrio(t, 0)
	c.stored = true
	people := c.signup(20)
	c.loses = func(m *replica.PeerMessage) bool { return m.From == 1 || m.To == 1 }
	c.send(people)
	goOn := func() { // n1 is frozen, so its callers keep waiting
		for range 500 {
			c.now += 10 * time.Millisecond
			c.step(1, replica.Tick{})
			c.step(2, replica.Tick{})
		}
	}
	goOn()
	c.step(1, replica.Calls{List: people.calls[:1]})
	goOn()

	spool, err := c.stores[1].Export()
	if err != nil {
		t.Fatal(err)
	}
	snap := spool.Snapshot()
	data, err := spool.Load(0, int(snap.Size))
	if err != nil {
		t.Fatal(err)
	}
	heartbeat := raft.Message{Kind: raft.Append, From: 2, To: 1, Term: snap.Mark.Term, Chain: raft.Chain{1}}
	c.step(0, replica.Peer{Message: &replica.PeerMessage{From: 2, To: 1, Raft: &heartbeat}})
	c.step(0, replica.Peer{Message: &replica.PeerMessage{From: 2, To: 1, Chunk: &replica.Chunk{Snapshot: snap, Data: data, Term: snap.Mark.Term}}})
	if len(c.replies) == 0 || c.replies[0].Class != session.Applied {
		t.Fatalf("n1 answers %+v, want the first call applied", c.replies)
	}

	next := people.calls[0]
	next.DSeq, next.Anchor = next.DSeq+1, session.Anchor{Index: uint64(c.replies[0].Pos.Index), Check: c.replies[0].Check}
	if c.step(1, replica.Calls{List: []replica.Call{next}}); len(c.replies) != 1 || c.replies[0].Class != session.Applied {
		t.Errorf("the next call gets %+v", c.replies)
	}
}
