package session

import (
	"slices"
	"testing"
)

// clusterBackup is the cluster of a world at some time.
type clusterBackup struct {
	table  *Table
	ran    int
	pos    uint64
	fenced bool
}

// backUpOrRestore takes a backup of the cluster, or begins a new epoch with the last one. One server may stay in the old epoch.
func (w *world) backUpOrRestore() {
	b := &w.clusterBackup
	if b.table == nil || w.rng.IntN(2) == 0 {
		*b = clusterBackup{w.decide.(*Table).Clone(), len(w.ran), w.pos, w.fenced}
		return
	}
	w.epoch++
	w.log("cluster restored to %d, epoch %d", b.pos, w.epoch)
	w.takenBack = append(w.takenBack, w.ran[b.ran:]...)
	w.decide, w.ran, w.pos, w.fenced, w.proposals = b.table.Clone(), w.ran[:b.ran], b.pos, b.fenced, nil
	w.outdated = w.rng.IntN(4) - 1
}

// tookBack tells whether an outcome is about something that a restore has undone.
func (w *world) tookBack(o *Outcome) bool {
	return o != nil && slices.ContainsFunc(w.takenBack, func(r run) bool {
		return r.pos == o.Reply.Pos.Index && r.epoch <= o.Reply.Pos.Epoch && o.Reply.Pos.Epoch < w.epoch
	})
}

// Across restores of the cluster each command takes effect once, in order, unless a restore takes it back after its answer.
func TestExactlyOnceAcrossRestores(t *testing.T) {
	crossed := 0
	for seed := range *seedsFlag / 6 {
		play := func(story []string) (*world, error) {
			w := newWorld(seed, NewTable())
			w.faults.restore, w.faults.epochs, w.story = 0, 8, story
			return w, w.run(30)
		}
		w, err := play(nil)
		if err != nil {
			w, _ = play([]string{})
			for _, line := range w.story {
				t.Log(line)
			}
			t.Fatalf("seed %d: %v", seed, err)
		}
		if w.client.Pos().Epoch > 1 {
			crossed++
		}
	}
	if crossed == 0 {
		t.Error("no client has reached a new epoch")
	}
}

// A cluster that does not know the device leaves the outbox in its epoch: the client may have reached the wrong cluster.
func TestUnrelatedClusterDoesNotMoveTheOutbox(t *testing.T) {
	r := newRig(t, ClientRecovered{Pos: Pos{1, 500}, NextDSeq: 5, Through: 4}, func(c *ClientConfig) { c.FollowRestore = true })
	there := func(r *Reply) { r.Pos = Pos{2, 30} }
	r.do(quick(1, "a"))
	r.want(r.answer(5, NotApplied, otherHistory, there), "send s0 4611686018427387904:void")
	r.want(r.answer(probeNumber, NotApplied, string(NoSession), there), "send s0 5:a")
	r.want(r.answer(5, NotApplied, string(NoSession), there), "done 1: 5 notapplied E_NO_SESSION; halted E_NO_SESSION, 0 kept")
	if r.c.Pos() != (Pos{1, 500}) {
		t.Errorf("the position is %v", r.c.Pos())
	}
}
