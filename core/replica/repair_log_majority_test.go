package replica_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/replica/storagetest"
	"parley/core/store"
	"parley/internal/testing/tier"
)

// stored is how far a store has come with a log, and which of its entries are damaged.
type stored struct {
	compact, applied, commit, last raft.Index
	holeFrom, holeTo               raft.Index // 0: none
}

// survivors are a bare majority of the voters, on stores that refuse what the contract forbids. The others are gone.
type survivors struct {
	t        *testing.T
	name     string
	now      time.Duration
	machines []*replica.Machine
	stores   []store.Store
	spools   map[[2]uint64]store.Spool
}

func newSurvivors(t *testing.T, log []raft.Entry, all ...stored) *survivors {
	c := &survivors{t: t, name: fmt.Sprintf("%+v", all), spools: map[[2]uint64]store.Spool{}}
	voters := []raft.ID{1, 2, 3, 4, 5}[:2*len(all)-1]
	for i, s := range all {
		id := raft.ID(i + 1)
		chain := raft.Chain{1}
		site := storagetest.NewMemory(storagetest.Birth{Node: id, Chain: chain,
			Genesis: store.Genesis(chat.DefaultSettings()), Tables: store.Catalogue()})
		st, err := site.Open([16]byte{}, id)
		c.must(err)
		_, err = st.Save(store.Save{Seq: 1, Hard: &raft.Hard{Term: 1, Commit: s.commit}, Append: log[:s.last],
			Applied: s.applied, Compact: s.compact})
		c.must(err)
		rec, err := st.Recover()
		c.must(err)
		if s.holeFrom != 0 {
			rec.Verdict = store.EntryDamaged
			rec.End = markOf(log[s.last-1])
			rec.Why = "entries are damaged"
			rec.Raft.Entries = slices.DeleteFunc(rec.Raft.Entries, func(e raft.Entry) bool {
				return s.holeFrom <= e.Index && e.Index <= s.holeTo
			})
		}
		m, err := replica.New(replica.Config{Raft: raft.Config{ID: id, Voters: voters, Seed: uint64(id), Chain: chain},
			Epoch: 1}.WithUnsetSafeguardsOff(), rec, 0)
		c.must(err)
		c.machines = append(c.machines, m)
		c.stores = append(c.stores, st)
	}
	return c
}

func (c *survivors) must(err error) {
	if err != nil {
		c.t.Fatalf("%s: %v", c.name, err)
	}
}

// step tells one replica something, and then all of them what comes of it.
func (c *survivors) step(at int, in replica.Input) {
	for todo := []happening{{at, in}}; len(todo) > 0; todo = todo[1:] {
		var out replica.Output
		at := todo[0].at
		store := c.stores[todo[0].at]
		c.machines[at].Step(c.now, todo[0].in, &out)
		if out.Fatal != "" {
			c.t.Fatalf("%s: n%d: %s", c.name, at+1, out.Fatal)
		}
		answer := func(in replica.Input, err error) {
			c.must(err)
			todo = append(todo, happening{at, in})
		}
		if out.Save != nil {
			saved, err := store.Save(*out.Save)
			answer(replica.Stored{Saved: saved}, err)
		}
		for _, id := range out.Exports {
			spool, err := store.Export()
			c.spools[[2]uint64{uint64(at), id}] = spool
			answer(replica.Exported{ID: id, Snapshot: spool.Snapshot()}, err)
		}
		for _, l := range out.Loads {
			data, err := c.spools[[2]uint64{uint64(at), l.Spool}].Load(l.Offset, l.Size)
			answer(replica.Loaded{Load: l, Data: data}, err)
		}
		for _, s := range out.Stages {
			next, err := store.Stage(s.Snapshot, s.Offset, s.Data)
			answer(replica.Staged{Snapshot: s.Snapshot, Next: next}, err)
		}
		for _, m := range out.Sends {
			if int(m.To) <= len(c.machines) {
				todo = append(todo, happening{int(m.To) - 1, replica.Peer{Message: &m}})
			}
		}
	}
}

// applies says that all come to apply an entry after the given one.
func (c *survivors) applies(after raft.Index) bool {
	for ; c.now < 3*time.Second; c.now += 25 * time.Millisecond {
		for i := range c.machines {
			c.step(i, replica.Tick{})
		}
		if !slices.ContainsFunc(c.machines, func(m *replica.Machine) bool { return m.Status().Applied <= after }) {
			return true
		}
	}
	return false
}

// While a replica that the majority needs repairs its log, nobody leads, so its peers never learn that more is
// committed. What they have must do: however far each has committed, applied and compacted, all go on if a peer's log
// reaches to the end of the damage. Nothing of the damaged log is lost. Without such a peer the replica waits, unless
// it has applied what follows the damage.
func TestMendingNeedsNoLeader(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const end = 4
	log := logOf(1, 1, 1, 1)
	var damaged, peers []stored
	for commit := range raft.Index(end + 1) {
		for applied := range commit + 1 {
			for from := raft.Index(1); from <= end; from++ {
				for to := from; to <= min(from+2, end); to++ {
					damaged = append(damaged, stored{0, applied, commit, end, from, to})
				}
			}
		}
		for last := max(commit, end-2); last <= end; last++ {
			peers = append(peers, stored{compact: commit, applied: commit, commit: commit, last: last})
		}
	}
	for i, d := range damaged {
		for _, peer := range peers {
			all := []stored{d, peer}
			if i%7 == 0 { // of five voters
				all = append(all, peer)
			}
			c := newSurvivors(t, log, all...)
			want := peer.last >= d.holeTo || d.applied > d.holeTo || d.applied == end
			if got := c.applies(end); got != want {
				t.Fatalf("%s: they go on: %t, want %t; n1 is mending: %q",
					c.name, got, want, c.machines[0].Status().Mending)
			}
			if mark, ok := c.markAt(end); want && (!ok || mark != markOf(log[end-1])) {
				t.Fatalf("%s: entry %d is %+v", c.name, end, mark)
			}
		}
	}
}

// entryMarkAt is what the store of n1 has at an index.
func (c *survivors) markAt(i raft.Index) (raft.Mark, bool) {
	rec, err := c.stores[0].Recover()
	c.must(err)
	for _, e := range rec.Raft.Entries {
		if e.Index == i {
			return markOf(e), true
		}
	}
	return rec.Raft.Compact, rec.Raft.Compact.Index == i
}
